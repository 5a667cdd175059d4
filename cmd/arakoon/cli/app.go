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

// app is one run of the command.
type app struct {
	functions      command.Functions
	stdin          io.Reader
	stdout, stderr io.Writer
	flags          flags
	flush          func() // writes what waits for stdout and stderr; see spoolOutputs
	// verbStarted is set when a verb's own code has begun: errors before that are about
	// the arguments.
	verbStarted bool
	ctx         context.Context // a signal ends it; nil: signals end the process
}

// Environment variables that stand in for flags.
const (
	envConfig    = "ARAKOON_CONFIG"
	envCluster   = "ARAKOON_CLUSTER"
	envEndpoints = "ARAKOON_ENDPOINTS"
	envCA        = "ARAKOON_TLS_CA_CERT"
	envCert      = "ARAKOON_TLS_CERT"
	envKey       = "ARAKOON_TLS_KEY"
)

// defaultTimeout bounds a client verb: an election at the default lease fits in.
const defaultTimeout = 30 * time.Second

// flags are those of all verbs.
type flags struct {
	config    string
	cluster   string
	endpoints []string
	tls       certs.Paths
	timeout   time.Duration
	output    string
	hex       bool
	base64    bool
}

// interruptible is a context that a signal ends, so that nothing half made is left: ctrl-C,
// SIGTERM, or a terminal that is closed, unless nohup was to prevent that.
func interruptible() (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signal.NotifyContext(context.Background(), signals...)
}

// explain prints an error: cause, then next step.
func (a *app) explain(err error) {
	var silent *silentError
	if err == nil || errors.As(err, &silent) {
		return
	}
	fmt.Fprintf(a.stderr, "arakoon: %s\n", strings.TrimPrefix(errorText(err), "arakoon: "))
	var usage *usageError
	if errors.As(err, &usage) {
		fmt.Fprintln(a.stderr, "  next: arakoon help, or arakoon help VERB")
	} else if next := nextStep(err); next != "" {
		fmt.Fprintln(a.stderr, "  next: "+next)
	}
}

// errorText returns the text of an error, with plain words in place of Go's context errors.
func errorText(err error) string {
	return strings.NewReplacer(context.DeadlineExceeded.Error(), "no answer in time", context.Canceled.Error(), "interrupted").Replace(err.Error())
}

// silentError ends the process with the code of err and prints nothing: the
// output has said it.
type silentError struct{ err error }

func (e *silentError) Error() string { return e.err.Error() }
func (e *silentError) Unwrap() error { return e.err }

// warn prints what a configuration file says without effect.
func (a *app) warn(warnings []config.Warning) {
	for _, w := range warnings {
		fmt.Fprintln(a.stderr, "warning: "+w.String())
	}
}

// advise prints what is left to do.
func (a *app) advise(warnings []string) {
	for _, w := range warnings {
		fmt.Fprintln(a.stderr, "warning: "+w)
	}
}
