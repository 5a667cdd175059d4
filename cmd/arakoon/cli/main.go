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
		err = &usageError{err.Error() + flagAdvice(err)}
		a.flags.output = requestedOutput(args)
	}
	code := interrupted(ctx, exitCode(err))
	a.printError(err, code)
	return code
}

// flagAdvice returns the text to append to an error about an unknown flag, or "".
func flagAdvice(err error) string {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	switch {
	case !ok:
		return ""
	case unknown.GetSpecifiedShortnames() != "":
		return "; put -- before a key or value that begins with -"
	case unknown.GetSpecifiedName() == "etcd":
		return "; get, set, delete, delete-prefix, range, prefix and watch accept it. For transactions and leases, use an etcd client such as etcdctl"
	}
	return ""
}

// requestedOutput returns the value of --output in an invalid command line. Cobra stops at the first
// mistake, and may not have reached that flag.
func requestedOutput(args []string) string {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.ParseErrorsAllowlist.UnknownFlags = true
	output := f.StringP("output", "o", outputTable, "")
	_ = f.Parse(args) // the caller reports cobra's error
	return *output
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
