package term

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core/remedy"
)

// usageError reports invalid command-line arguments.
type usageError struct{ text string }

func (e *usageError) Error() string { return e.text }

// UsageErrorf returns an error about invalid command-line arguments, whose exit code is ExitUsage.
func UsageErrorf(format string, args ...any) error { return &usageError{fmt.Sprintf(format, args...)} }

// ExitError is an error with a specific exit code, typically the reason why a node cannot start.
// Its message includes the cause and the next step.
type ExitError struct {
	Code int
	err  error
}

func (r *ExitError) Error() string { return r.err.Error() }
func (r *ExitError) Unwrap() error { return r.err }

// WithExitCode returns err with the given exit code. The message of err must include the next step.
func WithExitCode(code int, err error) error { return &ExitError{code, err} }

// ExitErrorf is like WithExitCode, but formats the error as fmt.Errorf does.
func ExitErrorf(code int, format string, args ...any) error {
	return &ExitError{code, fmt.Errorf(format, args...)}
}

// Silent wraps an error that the command's output has already reported. The result determines the
// exit code but is not printed.
func Silent(err error) error { return &SilentError{err} }

// SilentError is the type of the errors that Silent returns.
type SilentError struct{ err error }

func (e *SilentError) Error() string { return e.err.Error() }
func (e *SilentError) Unwrap() error { return e.err }

// WithHint adds a hint to an error, without changing its message or its exit code.
func WithHint(err error, hint string) error { return &hintedError{err, hint} }

type hintedError struct {
	error
	hint string
}

func (e *hintedError) Unwrap() error { return e.error }

// PrintError prints err to standard error, with a hint and a suggested next step if there are any.
// With JSON output, it prints them as one object. It prints nothing for nil or a result of Silent.
func (a *App) PrintError(err error, code int) {
	if err == nil || errors.As(err, new(*SilentError)) {
		return
	}
	err = remedy.Adapt(err, a.EtcdFlags)
	report := ErrorReport{Code: exitName(code), ExitCode: code, Message: strings.TrimPrefix(ErrorText(err), "arakoon: "),
		Next: NextStep(err)}
	if errors.As(err, new(*usageError)) {
		report.Next = "arakoon help, or arakoon help COMMAND"
	}
	if !a.EtcdFlags && len(a.Endpoints()) > 0 {
		report.Hint = etcdFlagsHint(remedy.Split(err).Next)
		if report.Next == unreachableAdvice {
			report.Next = unreachableEndpointsAdvice
		}
	}
	if hinted, ok := errors.AsType[*hintedError](err); ok {
		report.Hint = hinted.hint
	}
	if a.IsJSON() {
		a.PrintDiagnostic(Object{"error": report})
		return
	}
	fmt.Fprintf(a.Stderr, "arakoon: %s\n", report.Message)
	if report.Hint != "" {
		fmt.Fprintln(a.Stderr, "  hint: "+report.Hint)
	}
	if report.Next != "" {
		fmt.Fprintln(a.Stderr, "  next: "+report.Next)
	}
}

// etcdFlagsHint returns the other form of a step, for a command that does not know how the nodes were started.
// It returns "" if both forms are equal.
func etcdFlagsHint(step remedy.Step) string {
	if step.Flags.Text == step.File.Text {
		return ""
	}
	return "if the cluster was started with etcd's flags, " + step.Flags.Text
}

// ErrorReport is the JSON form of an error. The command-line reference documents its fields.
type ErrorReport struct {
	Code     string `json:"code"`
	ExitCode int    `json:"exit_code"`
	Message  string `json:"message"`
	Hint     string `json:"hint,omitempty"`
	Next     string `json:"next,omitempty"`
}

// ErrorText returns the message of err, with the messages of the context package replaced by "timed
// out" and "interrupted".
func ErrorText(err error) string {
	return strings.NewReplacer(context.DeadlineExceeded.Error(), "timed out", context.Canceled.Error(), "interrupted").Replace(err.Error())
}
