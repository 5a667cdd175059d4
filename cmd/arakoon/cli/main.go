package cli

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/spf13/pflag"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Main runs the arakoon command with the arguments in os.Args and then exits the process. It does
// not return.
//
// Nodes started by the command can execute the given user functions. Use function.All to build the
// set, or pass nil for none.
func Main(functions command.Functions) {
	os.Exit(run(functions, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// run executes one command line with the given standard streams and returns the exit code.
func run(functions command.Functions, args []string, in io.Reader, out, errw io.Writer) int {
	a := &app{functions: functions, stdin: in, stdout: out, stderr: errw, flush: func() {}}
	defer func() { a.flush() }()
	if isArakoonForm(args) {
		return a.runArakoon(args)
	}
	ctx, stop := interruptible()
	defer stop()
	a.ctx = ctx
	root := a.root()
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err != nil && !a.commandStarted {
		text := err.Error()
		var unknown *pflag.NotExistError
		if errors.As(err, &unknown) && unknown.GetSpecifiedShortnames() != "" {
			text += "; put -- before a key or value that begins with -"
		}
		err = &usageError{text}
	}
	a.printError(err)
	return interrupted(ctx, exitCode(err))
}

// interrupted returns exitInterrupted if the command failed after a signal cancelled ctx, and code
// otherwise. It preserves exitUnknown, because the caller needs to know that an update may have
// been applied.
func interrupted(ctx context.Context, code int) int {
	if ctx.Err() == nil || code == exitOK || code == exitUnknown {
		return code
	}
	return exitInterrupted
}
