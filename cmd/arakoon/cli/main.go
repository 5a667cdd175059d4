package cli

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/spf13/pflag"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Main is the whole command: it reads the process's arguments, and exits. Its nodes have the given user
// functions, which may be nil.
func Main(functions command.Functions) {
	os.Exit(run(functions, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// run is Main without the process.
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
	if err != nil && !a.verbStarted {
		text := err.Error()
		var unknown *pflag.NotExistError
		if errors.As(err, &unknown) && unknown.GetSpecifiedShortnames() != "" {
			text += "; a key or value that begins with - goes behind --"
		}
		err = &usageError{text}
	}
	a.explain(err)
	return interrupted(ctx, exitCode(err))
}

// interrupted changes the code of a failure that a signal caused, unless it says
// more: that an update may have happened.
func interrupted(ctx context.Context, code int) int {
	if ctx.Err() == nil || code == exitOK || code == exitUnknown {
		return code
	}
	return exitInterrupted
}
