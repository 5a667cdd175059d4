package term

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Exit codes shared by all commands.
const (
	ExitOK          = 0
	ExitFailure     = 1
	ExitUsage       = 2
	ExitNotFound    = 3
	ExitAssertion   = 4
	ExitUnavailable = 5
	ExitUnknown     = 6 // timed out, or the outcome is unknown
	ExitDenied      = 7 // permission denied, or TLS failure
	ExitLimit       = 8
	ExitIntegrity   = 9  // corruption was found
	ExitDegraded    = 10 // the cluster serves requests, but has a problem
	ExitInterrupted = 130
)

// ExitNames holds the names of the exit codes, for errors in JSON output. They must not change.
var ExitNames = map[int]string{
	ExitUsage:        "usage",
	ExitNotFound:     "not_found",
	ExitAssertion:    "assertion_failed",
	ExitUnavailable:  "unavailable",
	ExitUnknown:      "outcome_unknown",
	ExitDenied:       "denied",
	ExitLimit:        "limit_exceeded",
	ExitIntegrity:    "corrupt",
	ExitDegraded:     "degraded",
	ExitInterrupted:  "interrupted",
	ExitTLogDir:      "directory",
	ExitHomeDir:      "directory",
	ExitTLXDir:       "directory",
	ExitHeadDir:      "directory",
	ExitStoreCorrupt: "store_corrupt",
	ExitLogCorrupt:   "log_corrupt",
	ExitLogMissing:   "log_missing",
	ExitNewerVersion: "newer_version_required",
	ExitConfig:       "configuration",
}

func exitName(code int) string { return cmp.Or(ExitNames[code], "failure") }

// ErrIntegrity indicates that a command found corrupt data.
var ErrIntegrity = errors.New("corruption detected")

// ExitCode returns the process exit code for err.
func ExitCode(err error) int {
	var usage *usageError
	var exit *ExitError
	var config *config.Error
	switch {
	case err == nil:
		return ExitOK
	case errors.As(err, &usage), errors.Is(err, adminclient.ErrNoAdminPort),
		errors.Is(err, client.ErrWrongCluster), errors.Is(err, client.ErrNoClusterID):
		return ExitUsage
	case errors.As(err, &exit):
		return exit.Code
	case errors.As(err, &config):
		return config.Code
	case errors.Is(err, ErrIntegrity), errors.As(err, new(*archive.DamageError)):
		return ExitIntegrity
	case errors.Is(err, client.ErrDenied), errors.As(err, new(*certs.Error)):
		return ExitDenied
	case errors.Is(err, client.ErrNotFound):
		return ExitNotFound
	case errors.Is(err, client.ErrAssertionFailed):
		return ExitAssertion
	case errors.Is(err, client.ErrLimit):
		return ExitLimit
	case errors.Is(err, client.ErrOutcomeUnknown), errors.As(err, new(*members.UnfinishedError)):
		return ExitUnknown
	case errors.Is(err, client.ErrNoMaster), errors.Is(err, client.ErrUnavailable), errors.Is(err, client.ErrStale),
		errors.Is(err, adminclient.ErrLoopbackOnly):
		return ExitUnavailable
	case errors.Is(err, context.DeadlineExceeded):
		return ExitUnknown
	}
	return ExitFailure
}

// unreachableAdvice is the suggested next step when no node has responded.
const unreachableAdvice = "check that the nodes are running and that cluster_id, the addresses and client_port in the configuration are correct"

// unreachableEndpointsAdvice replaces unreachableAdvice for a command that uses no configuration file.
const unreachableEndpointsAdvice = "check that the nodes are running and that --endpoints lists their client addresses"

// NextStep returns a suggested next step for err. It returns "" if there is no suggestion or the
// error message already contains one.
func NextStep(err error) string {
	var call *client.Error
	var mistake *certs.Error
	var refused *adminclient.StatusError
	hasStep := errors.As(err, new(remedy.Error))
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown):
		return "read the key to check whether the update was applied before you retry it"
	case errors.As(err, &refused) && refused.Status == http.StatusUnauthorized:
		return "" // the node has added a step
	case errors.Is(err, client.ErrDenied) && !hasStep:
		return "connect as a user with that role, by a certificate (--tls-cert), a password (--user) or a token " +
			"(--token-file). An admin can add users (user add) and grant roles (user role)"
	case errors.Is(err, client.ErrTLS) && errors.As(err, &mistake) && mistake.Reason == certs.PeerUsesTLS:
		return "to connect with TLS, pass the cluster's CA certificate with --tls-ca-cert and your own certificate with --tls-cert"
	case errors.Is(err, client.ErrWrongCluster) && !hasStep:
		return "check --endpoints and --cluster, or " + EnvEndpoints + " and " + EnvCluster
	case errors.Is(err, client.ErrNoClusterID):
		return "pass --cluster ID with the cluster_id of the node's configuration file, and check that the port is its client_port"
	case errors.Is(err, context.Canceled):
		return "" // interrupted by the user
	case errors.As(err, &call) && errors.Is(err, client.ErrNoMaster) && !call.Responded():
		return unreachableAdvice
	case errors.As(err, &call) && errors.Is(err, client.ErrNoMaster) && call.ReportedMaster() != "":
		return "this command must reach the master " + call.ReportedMaster() + " directly. If you use a tunnel, " +
			"forward the client port of that node. Otherwise run arakoon status"
	case errors.Is(err, client.ErrNoMaster):
		return "run arakoon status"
	case errors.Is(err, client.ErrUnavailable) && errors.Is(err, context.DeadlineExceeded):
		return "increase --timeout, or run arakoon status"
	case errors.Is(err, client.ErrUnavailable):
		return unreachableAdvice
	case errors.Is(err, client.ErrStale):
		return "wait until the node has caught up, or read without a stamp"
	case errors.As(err, &call) && call.NoSpace():
		return "" // the node has added a step
	case errors.Is(err, client.ErrLimit):
		return "send smaller requests"
	case errors.As(err, new(*ExitError)):
		return "" // the message already includes a next step
	}
	return fileAdvice(err)
}

// Exit codes of a node that fails to start. They follow those of the OCaml Arakoon.
const (
	ExitTLogDir      = 43 // tlog_dir is missing or not writable
	ExitHomeDir      = 44 // home is missing or not writable
	ExitStoreCorrupt = 45 // the store is corrupt
	ExitTLXDir       = 46 // tlx_dir is missing or not writable
	ExitHeadDir      = 47 // head_dir is missing or not writable
	ExitLogCorrupt   = 49 // the log is corrupt
	ExitLogMissing   = 50 // a log file is missing, or the files belong to another node
	ExitNewerVersion = 51 // the cluster or files need another release or a missing user function
	ExitConfig       = 66 // invalid configuration, or a lock or port is in use
)
