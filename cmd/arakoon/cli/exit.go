package cli

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Exit codes shared by all commands. A node that fails to start uses the codes in startup_error.go.
const (
	exitOK          = 0
	exitFailure     = 1
	exitUsage       = 2
	exitNotFound    = 3
	exitAssertion   = 4
	exitUnavailable = 5
	exitUnknown     = 6 // timed out, or the outcome is unknown
	exitDenied      = 7 // permission denied, or TLS failure
	exitLimit       = 8
	exitIntegrity   = 9 // corruption was found
	exitInterrupted = 130
)

// exitNames holds the names of the exit codes, for errors in JSON output. They must not change.
var exitNames = map[int]string{
	exitUsage:        "usage",
	exitNotFound:     "not_found",
	exitAssertion:    "assertion_failed",
	exitUnavailable:  "unavailable",
	exitUnknown:      "outcome_unknown",
	exitDenied:       "denied",
	exitLimit:        "limit_exceeded",
	exitIntegrity:    "corrupt",
	exitInterrupted:  "interrupted",
	exitTLogDir:      "directory",
	exitHomeDir:      "directory",
	exitTLXDir:       "directory",
	exitHeadDir:      "directory",
	exitStoreCorrupt: "store_corrupt",
	exitLogCorrupt:   "log_corrupt",
	exitLogMissing:   "log_missing",
	exitNewerVersion: "newer_version_required",
	exitConfig:       "configuration",
}

func exitName(code int) string { return cmp.Or(exitNames[code], "failure") }

// usageError reports invalid command-line arguments.
type usageError struct{ text string }

func (e *usageError) Error() string { return e.text }

// errIntegrity indicates that a command found corrupt data.
var errIntegrity = errors.New("corruption detected")

// exitCode returns the process exit code for err.
func exitCode(err error) int {
	var usage *usageError
	var exit *exitError
	var config *config.Error
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &usage), errors.Is(err, adminclient.ErrNoAdminPort),
		errors.Is(err, client.ErrWrongCluster), errors.Is(err, client.ErrNoClusterID):
		return exitUsage
	case errors.As(err, &exit):
		return exit.code
	case errors.As(err, &config):
		return config.Code
	case errors.Is(err, errIntegrity), errors.As(err, new(*archive.DamageError)):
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
		errors.Is(err, adminclient.ErrLoopbackOnly):
		return exitUnavailable
	case errors.Is(err, context.DeadlineExceeded):
		return exitUnknown
	}
	return exitFailure
}

// unreachableAdvice is the suggested next step when no node has responded.
const unreachableAdvice = "check that the nodes are running and that cluster_id, the addresses and client_port in the configuration are correct"

// isDiskFull reports whether the master rejected an update because its disk is full.
//
// The Arakoon protocol has no return code for this case, so isDiskFull matches the error message.
// Use the result only to choose advice, because a node of another version may use a different
// message.
func isDiskFull(err error) bool {
	return errors.Is(err, client.ErrLimit) && strings.Contains(err.Error(), replica.ErrDiskFull.Error())
}

// nextStep returns a suggested next step for err. It returns "" if there is no suggestion or the
// error message already contains one.
func nextStep(err error) string {
	var call *client.Error
	var mistake *certs.Error
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown):
		return "read the key to check whether the update was applied before you retry it"
	case errors.Is(err, client.ErrDenied) && strings.Contains(err.Error(), "anonymous is not a known user"):
		return "connect with a certificate (--tls-cert), or on a cluster without TLS with an existing file that holds a user's token (--token-file)"
	case errors.Is(err, client.ErrDenied):
		return "your user name is the name in your certificate (--tls-cert); an admin can add the user (user add) and grant roles (role grant)"
	case errors.Is(err, client.ErrTLS) && errors.As(err, &mistake) && mistake.Reason == certs.PeerUsesTLS:
		return "to connect with TLS, pass the cluster's CA certificate with --tls-ca-cert and your own certificate with --tls-cert"
	case errors.Is(err, client.ErrWrongCluster):
		return "check --endpoints and --cluster, or " + envEndpoints + " and " + envCluster
	case errors.Is(err, client.ErrNoClusterID):
		return "pass --cluster ID with the cluster_id of the node's configuration file, and check that the port is its client_port"
	case errors.Is(err, context.Canceled):
		return "" // interrupted by the user
	case errors.As(err, &call) && errors.Is(err, client.ErrNoMaster) && !call.Answered():
		return unreachableAdvice
	case errors.Is(err, client.ErrNoMaster):
		return "run arakoon status"
	case errors.Is(err, client.ErrUnavailable) && errors.Is(err, context.DeadlineExceeded):
		return "increase --timeout, or run arakoon status"
	case errors.Is(err, client.ErrUnavailable):
		return unreachableAdvice
	case errors.Is(err, client.ErrStale):
		return "wait until the node has caught up, or read without a stamp"
	case isDiskFull(err) && strings.Contains(err.Error(), replica.CompactAdvice):
		return ""
	case isDiskFull(err):
		return "delete keys or free up disk space; for details, run arakoon node status"
	case errors.Is(err, client.ErrLimit):
		return "send smaller requests"
	case errors.As(err, new(*exitError)):
		return "" // the message already includes a next step
	}
	return fileAdvice(err)
}
