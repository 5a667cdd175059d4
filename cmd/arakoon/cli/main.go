package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"

	"github.com/spf13/pflag"

	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/legacy"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Main runs the arakoon command with the arguments in os.Args and then exits the process. It does
// not return. A binary with the name etcd runs "arakoon etcd".
//
// Nodes started by the command can execute the given user functions. Use function.All to build the
// set, or pass nil for none.
func Main(functions command.Functions) {
	args := os.Args[1:]
	if filepath.Base(os.Args[0]) == "etcd" {
		args = append([]string{"etcd"}, args...)
	}
	os.Exit(run(functions, args, os.Stdin, os.Stdout, os.Stderr))
}

// run executes one command line with the given standard streams and returns the exit code.
func run(functions command.Functions, args []string, in io.Reader, out, errw io.Writer) int {
	a := &term.App{Functions: functions, Stdin: in, Stdout: out, Stderr: errw, Flush: func() {}}
	defer func() { a.Flush() }()
	if legacy.IsCommandLine(args) {
		return legacy.Run(a, args)
	}
	ctx, stop := term.Interruptible()
	defer stop()
	a.Ctx = ctx
	root := rootCommand(a)
	root.SetArgs(replaceFormerName(args, root.PersistentFlags()))
	// An error before the start of a command is a mistake in the command line.
	started := false
	trackCommandStart(root, &started)
	err := root.ExecuteContext(ctx)
	if err != nil && !started {
		err = term.UsageErrorf("%s%s", flagErrorText(err), flagAdvice(err))
		a.Flags.Output = requestedOutput(args)
	}
	code := interrupted(ctx, term.ExitCode(err))
	a.PrintError(datafile.ExplainConfigError(err), code)
	return code
}

var (
	exclusiveFlagsError = regexp.MustCompile(`^if any flags in the group .*; \[(\S+) ([^ \]]+).* were all set$`)
	booleanFlagError    = regexp.MustCompile(`flag: must be true or false$`)
)

// flagErrorText returns the message of err, and rewords the most obscure ones of cobra.
func flagErrorText(err error) string {
	text := exclusiveFlagsError.ReplaceAllString(err.Error(), "--$1 and --$2 cannot be used together")
	return booleanFlagError.ReplaceAllString(text, "flag: the flag takes no value, so replace = with a space")
}

// flagAdvice returns the text to append to an error about an unknown flag, or "".
func flagAdvice(err error) string {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	switch {
	case !ok:
		return ""
	case unknown.GetSpecifiedShortnames() != "":
		return "; put -- before a key or value that begins with -"
	case unknown.GetSpecifiedName() == "name" || unknown.GetSpecifiedName() == "config-file":
		return "; restore and cluster recover accept etcd's flags after --"
	case unknown.GetSpecifiedName() == "etcd":
		return "; get, set, delete, list and watch accept it. " +
			"For transactions and leases, use an etcd client such as etcdctl"
	}
	return ""
}

// requestedOutput returns the value of --output in an invalid command line. Cobra stops at the first
// mistake, and may not have reached that flag.
func requestedOutput(args []string) string {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.ParseErrorsAllowlist.UnknownFlags = true
	output := f.StringP("output", "o", term.OutputTable, "")
	_ = f.Parse(args) // the caller reports cobra's error
	return *output
}

// interrupted returns term.ExitInterrupted if the command failed after a signal cancelled ctx, and code
// otherwise. It preserves term.ExitUnknown, because the caller needs to know that an update may have
// been applied.
func interrupted(ctx context.Context, code int) int {
	if ctx.Err() == nil || code == term.ExitOK || code == term.ExitUnknown {
		return code
	}
	return term.ExitInterrupted
}
