package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// app holds the state of one invocation of the arakoon command.
type app struct {
	functions      command.Functions
	stdin          io.Reader
	stdout, stderr io.Writer
	flags          flags
	flush          func() // flushes buffered stdout and stderr (see spoolOutputs)
	// commandStarted is set when a command's RunE function is entered. Errors returned before that
	// are usage errors.
	commandStarted bool
	// ctx is cancelled when a termination signal arrives. It is nil if no signal handler is
	// installed.
	ctx context.Context
}

// Environment variables that provide defaults for the global flags.
const (
	envConfig    = "ARAKOON_CONFIG"
	envCluster   = "ARAKOON_CLUSTER"
	envEndpoints = "ARAKOON_ENDPOINTS"
	envCA        = "ARAKOON_TLS_CA_CERT"
	envTokenFile = "ARAKOON_TOKEN_FILE"
	envCert      = "ARAKOON_TLS_CERT"
	envKey       = "ARAKOON_TLS_KEY"
)

// defaultTimeout is the default of --timeout. It is long enough for an election with Arakoon's
// lease period of 10 s.
const defaultTimeout = 30 * time.Second

// flags holds the global flags, which all commands accept, and --etcd.
type flags struct {
	config    string
	cluster   string
	endpoints []string
	tls       certs.Paths
	tokenFile string
	timeout   time.Duration
	output    string
	hex       bool
	base64    bool
	etcd      bool // see addEtcdFlag

	// clusterGiven is true if cluster is from --cluster. Unlike ARAKOON_CLUSTER, which applies only to
	// endpoints, the flag must also match a configuration file.
	clusterGiven bool
}

// interruptible returns a context that is cancelled by SIGINT, SIGTERM or SIGHUP, so that a command
// can clean up before it exits. SIGHUP is not handled if the process already ignores it, for
// example under nohup.
func interruptible() (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signal.NotifyContext(context.Background(), signals...)
}

// printError prints err to standard error, with a hint and a suggested next step if there are any.
// With JSON output, it prints them as one object. It prints nothing for nil or a silentError.
func (a *app) printError(err error, code int) {
	var silent *silentError
	if err == nil || errors.As(err, &silent) {
		return
	}
	report := errorReport{Code: exitName(code), ExitCode: code, Message: strings.TrimPrefix(errorText(err), "arakoon: "), Next: nextStep(err)}
	if errors.As(err, new(*usageError)) {
		report.Next = "arakoon help, or arakoon help COMMAND"
	}
	if hinted, ok := errors.AsType[*hintedError](err); ok {
		report.Hint = hinted.hint
	}
	if a.isJSON() {
		a.printDiagnostic(object{"error": report})
		return
	}
	fmt.Fprintf(a.stderr, "arakoon: %s\n", report.Message)
	if report.Hint != "" {
		fmt.Fprintln(a.stderr, "  hint: "+report.Hint)
	}
	if report.Next != "" {
		fmt.Fprintln(a.stderr, "  next: "+report.Next)
	}
}

// errorReport is the JSON form of an error. The command-line reference documents its fields.
type errorReport struct {
	Code     string `json:"code"`
	ExitCode int    `json:"exit_code"`
	Message  string `json:"message"`
	Hint     string `json:"hint,omitempty"`
	Next     string `json:"next,omitempty"`
}

// printDiagnostic is like json, but prints to standard error.
func (a *app) printDiagnostic(o object) {
	o["api_version"] = apiVersion
	text, _ := encodeJSON(o) // strings and numbers can always be encoded
	fmt.Fprintln(a.stderr, text)
}

// errorText returns the message of err, with the messages of the context package replaced by "timed
// out" and "interrupted".
func errorText(err error) string {
	return strings.NewReplacer(context.DeadlineExceeded.Error(), "timed out", context.Canceled.Error(), "interrupted").Replace(err.Error())
}

// silentError wraps an error that the command's output has already reported. It determines the exit
// code but is not printed.
type silentError struct{ err error }

func (e *silentError) Error() string { return e.err.Error() }
func (e *silentError) Unwrap() error { return e.err }

func (a *app) printConfigWarnings(warnings []config.Warning) {
	for _, w := range warnings {
		fmt.Fprintln(a.stderr, "warning: "+w.String())
	}
}

func (a *app) printWarnings(warnings []string) {
	for _, w := range warnings {
		fmt.Fprintln(a.stderr, "warning: "+w)
	}
}
