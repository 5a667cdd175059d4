package cli

import (
	"context"
	"errors"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Exit codes of every verb. Those of a server that refuses to start are
// Arakoon's (40 to 50, 66; see refuse.go).
const (
	exitOK          = 0
	exitFailure     = 1
	exitUsage       = 2
	exitNotFound    = 3
	exitAssertion   = 4
	exitUnavailable = 5
	exitUnknown     = 6 // timed out, or the outcome is unknown
	exitDenied      = 7 // a role is missing, or TLS refuses
	exitLimit       = 8
	exitIntegrity   = 9 // damage was found
	exitInterrupted = 130
)

// usageError is a mistake in the arguments.
type usageError struct{ text string }

func (e *usageError) Error() string { return e.text }

// errIntegrity is damage that a tool has found and told.
var errIntegrity = errors.New("damage was found")

// exitCode says with which code an error ends the process.
func exitCode(err error) int {
	var usage *usageError
	var refusal *refusal
	var config *config.Error
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &usage), errors.Is(err, adminclient.ErrNone):
		return exitUsage
	case errors.As(err, &refusal):
		return refusal.code
	case errors.As(err, &config):
		return config.Code
	case errors.Is(err, errIntegrity):
		return exitIntegrity
	case errors.Is(err, client.ErrDenied), errors.As(err, new(*certs.Error)):
		return exitDenied
	case errors.Is(err, client.ErrNotFound):
		return exitNotFound
	case errors.Is(err, client.ErrAssertionFailed):
		return exitAssertion
	case errors.Is(err, client.ErrLimit):
		return exitLimit
	case errors.Is(err, client.ErrOutcomeUnknown), errors.As(err, new(*members.Unfinished)):
		return exitUnknown
	case errors.Is(err, client.ErrNoMaster), errors.Is(err, client.ErrUnavailable), errors.Is(err, client.ErrStale),
		errors.Is(err, adminclient.ErrOwnMachine):
		return exitUnavailable
	case errors.Is(err, context.DeadlineExceeded):
		return exitUnknown
	}
	return exitFailure
}

// unreachableAdvice is the next step where no node has answered.
const unreachableAdvice = "check that the nodes run, and that the configuration has their cluster_id, addresses and client_port"

// isDiskFull reports whether the master refused an update for lack of disk space. Arakoon's
// protocol has no return code for that, so only the message tells it from other limits. No more
// than the advice may depend on it: a node of another version may word the message differently.
func isDiskFull(err error) bool {
	return errors.Is(err, client.ErrLimit) && strings.Contains(err.Error(), replica.ErrDiskFull.Error())
}

// nextStep says what to do about an error of the client; "" if it says so itself.
func nextStep(err error) string {
	var call *client.Error
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown):
		return "read the key to see whether the update happened before you repeat it"
	case errors.Is(err, client.ErrDenied):
		return "the user is the name in your certificate (--tls-cert); an admin can add it (user add) and give it roles (role grant)"
	case errors.Is(err, context.Canceled):
		return "" // the user has interrupted it
	case errors.As(err, &call) && errors.Is(err, client.ErrNoMaster) && !call.Answered():
		return unreachableAdvice
	case errors.Is(err, client.ErrNoMaster):
		return "look with: arakoon status"
	case errors.Is(err, client.ErrUnavailable) && errors.Is(err, context.DeadlineExceeded):
		return "allow it more time with --timeout, or look with: arakoon status"
	case errors.Is(err, client.ErrUnavailable):
		return unreachableAdvice
	case errors.Is(err, client.ErrStale):
		return "wait until the node has caught up, or read without a stamp"
	case isDiskFull(err):
		return "delete keys, or make room on the disk; look with: arakoon node status"
	case errors.Is(err, client.ErrLimit):
		return "send less at once"
	case errors.As(err, new(*refusal)):
		return "" // it says so itself
	}
	return fileAdvice(err)
}
