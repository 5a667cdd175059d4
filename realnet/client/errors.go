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

// Errors returned by the methods of [Client] and [Admin]. They are wrapped in an [*Error], so test for
// them with [errors.Is].
var (
	// ErrNotFound indicates that a key does not exist.
	ErrNotFound = errors.New("not found")
	// ErrAssertionFailed indicates that an assertion did not hold. Nothing was changed.
	ErrAssertionFailed = errors.New("assertion failed")
	// ErrNoMaster indicates that no master accepted the request before the context was done,
	// because none could be reached or the master was too busy. Nothing was changed.
	ErrNoMaster = errors.New("no master is reachable")
	// ErrOutcomeUnknown indicates that an update was sent but its result is unknown. The update may
	// have been executed, or may still be executed later. The Client never retries such an update.
	ErrOutcomeUnknown = errors.New("the outcome of the update is unknown")
	// ErrUnavailable indicates that no node served a read in time, or that a node did not respond
	// to a command that was addressed to it.
	ErrUnavailable = errors.New("no node responded")
	// ErrLimit indicates that a request or its response exceeds a limit of the cluster, or that an
	// update was rejected because the disk is full. Nothing was changed.
	ErrLimit = errors.New("a limit is exceeded")
	// ErrZeroLimit indicates that a range read was called with the limit 0. It was not sent.
	ErrZeroLimit = errors.New("a limit of 0 would return no keys: pass a positive limit or client.NoLimit")
	// ErrStale indicates that no reachable node was recent enough to serve a local read. Either the
	// nodes have not applied the log up to the index passed to AtLeast, or their state is not
	// readable yet, for example just after a restart.
	ErrStale = errors.New("no node is fresh enough")
	// ErrUserFunction indicates that a user function failed, exceeded its resource limit, or is
	// missing on a node. Nothing was changed.
	ErrUserFunction = errors.New("the user function failed")
	// ErrDenied indicates that the user does not have a required role. Error.Message names the
	// role. Nothing was changed.
	ErrDenied = errors.New("denied")
	// ErrTLS indicates that the TLS configurations of the client and the nodes are incompatible.
	// Error.Cause describes the problem and how to fix it. Nothing was changed.
	ErrTLS = errors.New("no connection")
	// ErrWrongCluster indicates that all endpoints belong to another cluster than Config.Cluster, or
	// that Config.Cluster is empty and the endpoints belong to different clusters. Nothing was
	// changed.
	//
	// Clusters with the same ID are distinguished by their incarnations. A Client stays with the first
	// cluster that it finds working, and with the successors that recoveries and restores create for
	// it. If all nodes belong to another one, for example because the cluster was created again with
	// empty disks, calls fail with ErrWrongCluster. Only a new Client can use that cluster.
	ErrWrongCluster = errors.New("wrong cluster")
	// ErrNoClusterID indicates that Config.Cluster is empty and that the nodes have kept closing the
	// connection for Config.StallTimeout instead of reporting their ID, as the OCaml Arakoon does.
	// Set Config.Cluster and Config.Nodes to use such nodes. Nothing was changed.
	ErrNoClusterID = errors.New("the cluster ID is required")
	// ErrRefused indicates that a node rejected the request for a reason not covered by the other
	// errors. Error.Code and Error.Message contain the reason.
	ErrRefused = errors.New("refused")
	// ErrClosed indicates that the Client has been closed.
	ErrClosed = errors.New("the client is closed")
	// ErrUnknownNode indicates that a node name is neither listed in Config.Nodes nor the name of a
	// known cluster member.
	ErrUnknownNode = errors.New("no such node is configured")
)

// Error describes a failed call. It wraps one of the package's Err variables and, if there is one,
// the underlying cause.
type Error struct {
	Op       string       // name of the protocol command, such as "GET"
	Key      string       // key, prefix or name that the request refers to, or empty
	Code     command.Code // return code of the Arakoon protocol, or 0 (CodeOK) if the server sent none
	Message  string       // error message from the server
	Endpoint string       // node that returned Code and Message, or whose TLS setup failed
	Attempts int          // number of attempts made
	Failures []Failure    // last failure of each endpoint, or nil if Code is set
	Err      error        // one of the package's Err variables
	Cause    error        // underlying context or connection error, or nil
}

// Failure records the most recent error from one endpoint during a call.
type Failure struct {
	Endpoint string
	Err      error
}

// Error returns a single-line message that contains the command, the key, the cause, the number of
// attempts, and the most recent failure of each endpoint.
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
	if (e.Op == wire.OpChangeUser.String() || e.Op == wire.OpEnableFeature.String() || e.Op == wire.OpLoad.String()) && e.Code != command.CodeOK && e.Err != ErrOutcomeUnknown {
		return fmt.Sprintf("%s: %v: %s", &b, e.Err, e.Message) // the server's message is a complete sentence
	}
	if errors.Is(e.Err, ErrNoMaster) && errors.Is(e.Cause, context.Canceled) && len(e.Failures) == 0 {
		// The caller cancelled the request before any attempt failed, so there is no evidence that
		// the cluster has no master.
		b.WriteString(": not sent")
	} else {
		fmt.Fprintf(&b, ": %v", e.Err)
	}
	// The server's message is omitted for CodeNotFound, because it adds no information.
	if e.Code != command.CodeOK && e.Code != command.CodeNotFound {
		fmt.Fprintf(&b, ": %s returned %v", e.Endpoint, &command.Error{Code: e.Code, Message: e.Message})
	}
	switch {
	case errors.Is(e.Cause, context.DeadlineExceeded):
		b.WriteString(": timed out")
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

// Responded reports whether any node responded during the call, even if only with an error.
func (e *Error) Responded() bool {
	return e.Code != command.CodeOK || slices.ContainsFunc(e.Failures, Failure.responded)
}

// ReportedMaster returns the name of the master to which another node referred the call, or "" if no
// node did.
func (e *Error) ReportedMaster() string {
	for _, f := range e.Failures {
		if master, ok := errors.AsType[otherMasterError](f.Err); ok {
			return string(master)
		}
	}
	return ""
}

func (f Failure) responded() bool {
	return errors.Is(f.Err, errNoMasterKnown) || errors.Is(f.Err, errNotJoined) || errors.Is(f.Err, errReplaced) ||
		errors.Is(f.Err, errUnrelated) || errors.As(f.Err, new(otherMasterError)) ||
		errors.As(f.Err, new(*command.Error))
}

// Unwrap returns Err and, if it is not nil, Cause, so that [errors.Is] and [errors.As] can match
// either.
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

// Retryable reports whether err is a temporary failure after which the call can be repeated without
// the risk of executing an update twice. This is the case for [ErrNoMaster], [ErrUnavailable] and
// [ErrStale].
func Retryable(err error) bool {
	return errors.Is(err, ErrNoMaster) || errors.Is(err, ErrUnavailable) || errors.Is(err, ErrStale)
}

// These texts begin the messages with which a node rejects any kind of update if its disk is full or its data exceeds
// the size limit. The protocol has no return code for these cases.
const (
	diskFullText  = "the disk of the master is nearly full"
	sizeLimitText = "the data exceeds its size limit"
)

func isNoSpace(message string) bool {
	return strings.HasPrefix(message, diskFullText) || strings.HasPrefix(message, sizeLimitText)
}

// NoSpace reports whether the call failed with [ErrLimit] because a disk is full or the data exceeds its size limit.
// A smaller request would then fail too.
func (e *Error) NoSpace() bool { return e.Err == ErrLimit && isNoSpace(e.Message) }

// sentinelFor maps a server's error response to one of the package's Err variables.
func sentinelFor(e *command.Error, op wire.Op) error {
	switch e.Code {
	case command.CodeNotFound:
		return ErrNotFound
	case command.CodeAssertionFailed:
		return ErrAssertionFailed
	case command.CodeNoLongerMaster, command.CodeGoingDown:
		// Reads are retried after these codes, so this case applies only to updates and to commands
		// that are sent to a named node.
		return ErrOutcomeUnknown
	case command.CodeDenied:
		return ErrDenied
	case command.CodeInconsistentRead:
		return ErrStale
	case command.CodeUserFunctionFailure:
		return ErrUserFunction
	case command.CodeBadInput:
		if isNoSpace(e.Message) {
			return ErrLimit
		}
		if op == wire.OpUserFunction || command.AboutCall(e.Message) {
			return ErrUserFunction
		}
		if op == wire.OpChangeUser || op == wire.OpEnableFeature || op == wire.OpLoad || op == wire.OpWatch {
			return ErrRefused
		}
		return ErrLimit
	default:
		return ErrRefused
	}
}

// attemptLog records the attempts and failures of one call, for use in the *Error that is returned
// if the call fails.
type attemptLog struct {
	op       wire.Op
	key      string
	attempts int
	failures []Failure
}

// recordFailure records err as the most recent failure of endpoint, replacing any earlier one.
func (s *attemptLog) recordFailure(endpoint string, err error) {
	i := slices.IndexFunc(s.failures, func(f Failure) bool { return f.Endpoint == endpoint })
	if i < 0 {
		s.failures = append(s.failures, Failure{})
		i = len(s.failures) - 1
	}
	s.failures[i] = Failure{endpoint, err}
}

// fail returns the error for a call that ended without a final response from a server.
func (s *attemptLog) fail(err, cause error) error {
	return &Error{Op: s.op.String(), Key: s.key, Attempts: s.attempts, Failures: s.failures, Err: err, Cause: cause}
}

// refused returns the error for a call that the server at endpoint rejected with e.
func (s *attemptLog) refused(endpoint string, e *command.Error) error {
	return s.responded(sentinelFor(e, s.op), endpoint, e)
}

// responded returns an error that wraps err, for a call to which the server at endpoint responded with e.
func (s *attemptLog) responded(err error, endpoint string, e *command.Error) error {
	return &Error{Op: s.op.String(), Key: s.key, Attempts: s.attempts, Endpoint: endpoint,
		Code: e.Code, Message: e.Message, Err: err}
}
