package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// What a caller may branch on, with errors.Is. The error itself is an *Error.
var (
	// ErrNotFound: the key is absent.
	ErrNotFound = errors.New("not found")
	// ErrAssertionFailed: an assertion did not hold; nothing was changed.
	ErrAssertionFailed = errors.New("assertion failed")
	// ErrNoMaster: no node that is the master could be reached in time; nothing
	// was changed.
	ErrNoMaster = errors.New("no master in reach")
	// ErrOutcomeUnknown: the update was sent, and nobody can say whether it was or
	// will be executed. It is never repeated by the Client itself.
	ErrOutcomeUnknown = errors.New("the outcome of the update is unknown")
	// ErrUnavailable: no node answered the read in time.
	ErrUnavailable = errors.New("no node answered")
	// ErrLimit: too large for the cluster's limits; nothing was changed.
	ErrLimit = errors.New("a limit is exceeded")
	// ErrStale: no node has reached the stamp that AtLeast asks for.
	ErrStale = errors.New("no node is fresh enough")
	// ErrUserFunction: the user function failed or did too much, or a node lacks it; nothing was
	// changed.
	ErrUserFunction = errors.New("the user function failed")
	// ErrDenied: the client's user lacks a role, which Error.Message names; nothing was changed.
	ErrDenied = errors.New("denied")
	// ErrTLS: the client and the nodes are not set up for each other; Error.Cause says how, and what to
	// do. Nothing was changed.
	ErrTLS = errors.New("no connection")
	// ErrRefused: a server refused the request for another reason: Error.Code and
	// Error.Message say which.
	ErrRefused = errors.New("refused")
	// ErrClosed: the Client was closed.
	ErrClosed = errors.New("the client is closed")
	// ErrUnknownNode: no such node is in Config.Nodes, or known as a member.
	ErrUnknownNode = errors.New("no such node is configured")
)

// Error is every error of a call. Err is one of the above.
type Error struct {
	Op       string       // the command, as Arakoon names it
	Key      string       // what it was about, if one key
	Code     command.Code // the server's code; CodeOK if no server answered
	Message  string       // the server's message
	Endpoint string       // node and address that Code and Message came from
	Attempts int          // requests sent
	Failures []Failure    // the last failure of each endpoint that had one
	Err      error        // one of the package's errors
	Cause    error        // what ended it: the context's error, a broken connection; may be nil
}

// Failure is the last error of one endpoint.
type Failure struct {
	Endpoint string
	Err      error
}

// Error gives command, key, cause, attempts and each endpoint's last failure in one line.
func (e *Error) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "arakoon: %s", e.Op)
	if e.Key != "" {
		fmt.Fprintf(&b, " %q", shorten(e.Key))
	}
	switch e.Err {
	case ErrTLS:
		return fmt.Sprintf("%s: %v to %s: %v", &b, e.Err, e.Endpoint, e.Cause)
	case ErrDenied:
		return fmt.Sprintf("%s: %v: %s", &b, e.Err, e.Message)
	}
	if (e.Op == wire.OpChangeUser.String() || e.Op == wire.OpEnableFeature.String()) && e.Code != command.CodeOK && e.Err != ErrOutcomeUnknown {
		return fmt.Sprintf("%s: %v: %s", &b, e.Err, e.Message) // the message is a whole sentence
	}
	if errors.Is(e.Err, ErrNoMaster) && errors.Is(e.Cause, context.Canceled) && len(e.Failures) == 0 {
		b.WriteString(": not sent") // the caller ended it: that says nothing about masters
	} else {
		fmt.Fprintf(&b, ": %v", e.Err)
	}
	if e.Code != command.CodeOK && e.Code != command.CodeNotFound { // of that there is no more to say
		fmt.Fprintf(&b, ": %s said %v", e.Endpoint, &command.Error{Code: e.Code, Message: e.Message})
	}
	switch {
	case errors.Is(e.Cause, context.DeadlineExceeded):
		b.WriteString(": the time for it ran out")
	case e.Cause != nil:
		fmt.Fprintf(&b, ": %v", e.Cause)
	}
	if e.Attempts > 1 {
		fmt.Fprintf(&b, " after %d attempts", e.Attempts)
	}
	for i, f := range e.Failures {
		sep := "; "
		if i == 0 {
			sep = " (last failures: "
		}
		fmt.Fprintf(&b, "%s%s: %v", sep, f.Endpoint, f.Err)
	}
	if len(e.Failures) > 0 {
		b.WriteByte(')')
	}
	return b.String()
}

// Answered reports whether any node has answered at all, if only with a refusal.
func (e *Error) Answered() bool {
	return e.Code != command.CodeOK || slices.ContainsFunc(e.Failures, Failure.answered)
}

func (f Failure) answered() bool {
	return errors.Is(f.Err, errNoMasterKnown) || errors.As(f.Err, new(otherMasterError)) || errors.As(f.Err, new(*command.Error))
}

// Unwrap lets errors.Is and errors.As see both the kind and the cause.
func (e *Error) Unwrap() []error {
	if e.Cause == nil {
		return []error{e.Err}
	}
	return []error{e.Err, e.Cause}
}

func shorten(s string) string {
	if len(s) > 64 {
		return s[:64] + "..."
	}
	return s
}

// Retryable reports whether err leaves no doubt that nothing was executed and
// that the same call may succeed later.
func Retryable(err error) bool {
	return errors.Is(err, ErrNoMaster) || errors.Is(err, ErrUnavailable) || errors.Is(err, ErrStale)
}

// sentinelFor is the package's error for a failure that a server gave.
func sentinelFor(e *command.Error, op wire.Op) error {
	switch e.Code {
	case command.CodeNotFound:
		return ErrNotFound
	case command.CodeAssertionFailed:
		return ErrAssertionFailed
	case command.CodeNoLongerMaster, command.CodeGoingDown: // only updates get here: reads are retried
		return ErrOutcomeUnknown
	case command.CodeDenied:
		return ErrDenied
	case command.CodeInconsistentRead:
		return ErrStale
	case command.CodeUserFunctionFailure:
		return ErrUserFunction
	case command.CodeBadInput:
		if op == wire.OpUserFunction || command.AboutCall(e.Message) {
			return ErrUserFunction
		}
		if op == wire.OpChangeUser || op == wire.OpEnableFeature || op == wire.OpWatch {
			return ErrRefused
		}
		return ErrLimit
	default:
		return ErrRefused
	}
}

// attemptLog collects the attempts of one call, for the *Error that ends it.
type attemptLog struct {
	op       wire.Op
	key      string
	attempts int
	failures []Failure
}

// recordFailure keeps the last failure of each endpoint.
func (s *attemptLog) recordFailure(endpoint string, err error) {
	i := slices.IndexFunc(s.failures, func(f Failure) bool { return f.Endpoint == endpoint })
	if i < 0 {
		s.failures = append(s.failures, Failure{})
		i = len(s.failures) - 1
	}
	s.failures[i] = Failure{endpoint, err}
}

// fail returns the error of a call that no server's answer has ended.
func (s *attemptLog) fail(err, cause error) error {
	return &Error{Op: s.op.String(), Key: s.key, Attempts: s.attempts, Failures: s.failures, Err: err, Cause: cause}
}

// refused returns the error of a call that a server has refused.
func (s *attemptLog) refused(endpoint string, e *command.Error) error {
	return &Error{Op: s.op.String(), Key: s.key, Attempts: s.attempts, Endpoint: endpoint,
		Code: e.Code, Message: e.Message, Err: sentinelFor(e, s.op)}
}
