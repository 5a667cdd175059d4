package term

import (
	"context"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// App holds the state of one invocation of the arakoon command.
type App struct {
	Functions      command.Functions
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Flags          Flags
	Flush          func() // flushes buffered stdout and stderr (see serve.SpoolOutputs)
	// Ctx is cancelled when a termination signal arrives. It is nil if no signal handler is
	// installed.
	Ctx context.Context
	// EtcdFlags is true if this process runs a node that was started with etcd's flags.
	EtcdFlags bool
	// Login holds the token of --user. It is nil until the command has logged in.
	Login *client.Login
	// ForOutage is true if the command has the annotation ForOutage.
	ForOutage bool
}

// ForOutage is the key of an annotation for the commands that an operator needs while there is no master. With --user,
// they fall back on a login that gives no access to keys.
const ForOutage = "for-outage"

// Endpoints returns the value of --endpoints, or else that of ARAKOON_ENDPOINTS unless a configuration file was named.
func (a *App) Endpoints() []string {
	if e := os.Getenv(EnvEndpoints); len(a.Flags.Endpoints) == 0 && a.Flags.Config == "" && e != "" {
		return strings.Split(e, ",")
	}
	return a.Flags.Endpoints
}

// Environment variables that provide defaults for the global flags.
const (
	EnvConfig    = "ARAKOON_CONFIG"
	EnvCluster   = "ARAKOON_CLUSTER"
	EnvEndpoints = "ARAKOON_ENDPOINTS"
	EnvCA        = "ARAKOON_TLS_CA_CERT"
	EnvTokenFile = "ARAKOON_TOKEN_FILE"
	EnvUser      = "ARAKOON_USER"
	EnvCert      = "ARAKOON_TLS_CERT"
	EnvKey       = "ARAKOON_TLS_KEY"
)

// DefaultTimeout is the default of --timeout. It is long enough for an election with Arakoon's
// lease period of 10 s.
const DefaultTimeout = 30 * time.Second

// Flags holds the global flags, which all commands accept, and --etcd.
type Flags struct {
	Config    string
	Cluster   string
	Endpoints []string
	TLS       certs.Paths
	TokenFile string
	User      string // NAME or NAME:PASSWORD
	Timeout   time.Duration
	Output    string
	Encoding
	Etcd bool // only the commands that work on either key space have this flag

	// ClusterGiven is true if Cluster is from --cluster. Unlike ARAKOON_CLUSTER, which applies only to
	// endpoints and to the default files, the flag must also match a file that the caller has named.
	ClusterGiven bool
}

// Interruptible returns a context that is cancelled by SIGINT, SIGTERM or SIGHUP, so that a command
// can clean up before it exits. SIGHUP is not handled if the process already ignores it, for
// example under nohup.
func Interruptible() (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signal.NotifyContext(context.Background(), signals...)
}

// EtcdFlagUsage is the help text of --etcd.
const EtcdFlagUsage = "use the etcd key space instead of the native one"

// OtherKeySpace names the key space that the value of --etcd does not select, and the way to select
// it.
func OtherKeySpace(etcd bool) (name, advice string) {
	if etcd {
		return "native", "repeat the command without --etcd"
	}
	return "etcd", "repeat the command with --etcd"
}

// OptionalArgument returns the only argument of a command, or "" if there is none.
func OptionalArgument(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return args[0]
}
