package devcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/serve"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/node"
)

// DevCommand returns the command "arakoon dev".
func DevCommand(a *term.App) *cobra.Command {
	var once bool
	var o devOptions
	c := &cobra.Command{
		Use:   "dev",
		Short: "Run a local three-node cluster for development",
		Long: `Run a three-node cluster on this machine until Ctrl-C. Each node is a separate
process that listens on free loopback ports. The data is kept in --dir and reused by
the next run. Nodes are not restarted automatically, so you can kill one and watch
the failover. A directory that another user owns or can write to is refused.
While the cluster runs, your commands use it unless they find another configuration.

Nodes and clients use TLS with certificates in the same directory. The admin ports
also accept plain HTTP for browsers. With --plaintext, clients need no certificates,
and every user of this machine has full access.

The nodes also serve the etcd API, the first one on port 2379 if that is free. With
--plaintext, programs that default to http://localhost:2379 need no settings.

With --once, run an unattended demo: start the cluster, write and read keys, kill
the master with SIGKILL, write and read through the new master, restart the killed
node, wait until all three content digests match, and clean up. The exit code is 0
if every step succeeds.`,
		Example: `  arakoon dev
  arakoon dev --plaintext
  arakoon dev --dir /tmp/ark --lease 5s
  arakoon dev --once`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.etcdPort < 0 || o.etcdPort > math.MaxUint16 {
				return term.UsageErrorf("--etcd-port %d: must be between 1 and %d", o.etcdPort, math.MaxUint16)
			}
			if o.etcdPort != 0 && !o.etcd {
				return term.UsageErrorf("--etcd-port and --etcd=false cannot be used together")
			}
			a.Flush = serve.SpoolOutputs(a)
			if once {
				return runDemo(cmd.Context(), a, o)
			}
			o.preferredEtcdPort = usualEtcdPort
			return dev(cmd.Context(), a, o)
		},
	}
	c.Flags().BoolVar(&once, "once", false, "run an unattended failover demo and exit")
	c.Flags().StringVar(&o.dir, "dir", "", "data directory (default arakoon-dev in the temporary directory; with --once, a new directory that is removed afterwards)")
	c.Flags().DurationVar(&o.lease, "lease", core.FastLease, "lease period of a new cluster")
	c.Flags().BoolVar(&o.plaintext, "plaintext", false, "create the cluster without TLS; it listens only on loopback")
	c.Flags().BoolVar(&o.plaintext, "clear-text", false, "former name of --plaintext")
	c.Flags().Lookup("clear-text").Hidden = true
	c.Flags().BoolVar(&o.etcd, "etcd", true, "serve the etcd API; --etcd=false turns it off")
	c.Flags().IntVar(&o.etcdPort, "etcd-port", 0, "etcd port of the first node (default 2379, or another port if that is in use)")
	return c
}

// usualEtcdPort is the port at which etcd's clients expect a server.
const usualEtcdPort = 2379

// devOptions holds the flags of the dev command.
type devOptions struct {
	dir       string
	lease     time.Duration
	plaintext bool
	etcd      bool
	etcdPort  int // the required etcd port of the first node, or 0
	// preferredEtcdPort is used if etcdPort is 0 and the port is free. It is 0 for the demo, which has
	// no etcd clients.
	preferredEtcdPort int
}

// openCluster creates or reopens a local cluster whose nodes run the current executable. It does
// not start the nodes, and returns an error if one is already running.
func openCluster(o devOptions) (*localcluster.Cluster, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	if err := claimDir(o.dir); err != nil {
		return nil, err
	}
	c, err := localcluster.Open(localcluster.Options{Dir: o.dir, Lease: o.lease, TLS: !o.plaintext, PlainAdmin: true,
		Binary: self, Env: []string{selfEnv}, StopGrace: node.CloseTimeout + ProcessAllowance})
	if err != nil {
		return nil, err
	}
	for _, n := range c.Config().Nodes {
		if running, err := offline.Running(n.TLogDir); running || err != nil {
			return nil, errors.Join(err, fmt.Errorf("node %s is already running in %s: stop it first, or choose another --dir", n.Name, c.Dir()))
		}
	}
	if o.plaintext {
		if err := checkPlaintext(c); err != nil {
			return nil, err
		}
	}
	if err := setEtcdPorts(c, o); err != nil {
		return nil, err
	}
	return c, renewIfDue(c)
}

// checkPlaintext returns an error if an existing cluster does not match --plaintext.
func checkPlaintext(c *localcluster.Cluster) error {
	cfg := c.Config()
	if cfg.TLS.CA != "" {
		return fmt.Errorf("the cluster in %s was created with TLS: omit --plaintext, remove that directory, or choose another --dir", c.Dir())
	}
	for _, n := range cfg.Nodes {
		for _, host := range slices.Concat([]string{n.AdminHost()}, n.IPs, n.Listen.Hosts()) {
			if host != "localhost" && !net.ParseIP(host).IsLoopback() {
				return fmt.Errorf("--plaintext allows only loopback addresses, but node %s has the address %s: change it in %s, or choose another --dir", n.Name, host, cfg.File)
			}
		}
	}
	return nil
}

// setEtcdPorts chooses the etcd ports for this run. It does so at every start, because another
// program may have taken or released the preferred port since the previous one.
func setEtcdPorts(c *localcluster.Cluster, o devOptions) error {
	switch {
	case !o.etcd:
		return c.CloseEtcdPorts()
	case o.etcdPort != 0 && !localcluster.PortIsFree(o.etcdPort):
		return fmt.Errorf("cannot listen on --etcd-port %d: stop the program that uses it, or choose another port", o.etcdPort)
	case o.etcdPort == 0 && o.preferredEtcdPort != 0 && localcluster.PortIsFree(o.preferredEtcdPort):
		return c.ServeEtcd(o.preferredEtcdPort)
	default:
		return c.ServeEtcd(o.etcdPort)
	}
}

// renewIfDue renews the certificates of a development cluster if they are about to expire, so that
// the user never has to.
func renewIfDue(c *localcluster.Cluster) error {
	if c.Config().TLS.CA == "" {
		return nil
	}
	ca, err := c.Authority()
	if err == nil && certs.DaysLeft(ca.End()) <= certs.WarnDays {
		_, err = tlssetup.Renew(ca, c.Config(), tlssetup.ExpiryAfter(authority.DefaultDays))
	}
	return err
}

// selfEnv is added to the environment of the node processes that the dev command starts.
const selfEnv = "ARAKOON_CHILD=1"

// dev runs a local cluster until ctx is cancelled.
func dev(ctx context.Context, a *term.App, o devOptions) (err error) {
	o.dir = cmp.Or(o.dir, filepath.Join(os.TempDir(), "arakoon-dev"))
	dirLabel := "data directory:"
	if _, err := os.Stat(filepath.Join(o.dir, "cluster.ini")); err == nil {
		dirLabel = "reusing data directory:"
	}
	c, err := openCluster(o)
	if err != nil {
		return err
	}
	defer func() {
		fmt.Fprintln(a.Stderr, "stopping the nodes")
		err = errors.Join(err, c.Close())
	}()
	// If the announcement fails, printUsage shows how to select the cluster.
	if announcement, err := configfile.AnnounceDev(c.ConfigPath()); err == nil {
		defer func() { _ = announcement.Close() }() // exiting releases the lock in any case
	}
	for _, name := range c.Names() {
		if err := c.Start(name); err != nil {
			return err
		}
	}
	fmt.Fprintf(a.Stderr, "starting three nodes; %s %s\n", dirLabel, c.Dir())
	start := time.Now()
	wait, cancel := context.WithTimeout(ctx, firstMasterTimeout(c))
	defer cancel()
	master, err := c.WaitMaster(wait)
	if ctx.Err() != nil {
		return nil // interrupted by the user
	}
	if err != nil {
		return errors.Join(err, errors.New(nodeLogs(c)))
	}
	printUsage(a, c, master, time.Since(start))
	printEtcdUsage(a, c.Config(), cmp.Or(o.etcdPort, o.preferredEtcdPort))
	watch(ctx, a, c, master)
	return nil
}

// ProcessAllowance is the time that a node's process may need to start or to exit on a busy machine.
var ProcessAllowance = 15 * time.Second

// firstMasterTimeout returns how long to wait for the first election.
func firstMasterTimeout(c *localcluster.Cluster) time.Duration {
	return 6*c.Config().LeasePeriod + ProcessAllowance
}

func printUsage(a *term.App, c *localcluster.Cluster, master string, took time.Duration) {
	w := a.Stderr
	fmt.Fprintf(w, "%s is master after %.1f s (lease period %v)\n\n", master, took.Seconds(), c.Config().LeasePeriod)
	for _, n := range c.Config().Nodes {
		fmt.Fprintf(w, "  %s  clients 127.0.0.1:%d  status http://127.0.0.1:%d/  pid %d\n", n.Name, n.ClientPort, n.AdminPort, c.PID(n.Name))
	}
	fmt.Fprint(w, "\nUse it from another terminal:\n\n")
	if cmp.Or(os.Getenv(term.EnvConfig), os.Getenv(term.EnvEndpoints), configfile.ForClient()) != c.ConfigPath() {
		fmt.Fprintf(w, "  export %s=%s\n", term.EnvConfig, c.ConfigPath())
	}
	fmt.Fprintf(w, `  %[1]s set colour green
  %[1]s get colour
  %[1]s status

Kill the master, check the status, and restart the node:

  kill -9 %[2]d
  %[1]s status
  %[1]s server --node %[3]s

Press Ctrl-C to stop the nodes. The data is kept.

`, os.Args[0], c.PID(master), master)
}

// printEtcdUsage explains how to connect with etcdctl, if the cluster has etcd ports. wanted is the
// port that the first node has unless it was in use.
func printEtcdUsage(a *term.App, cfg *config.Config, wanted int) {
	var endpoints []string
	for _, n := range cfg.Nodes {
		if n.EtcdPort != 0 {
			endpoints = append(endpoints, fmt.Sprint("127.0.0.1:", n.EtcdPort))
		}
	}
	if len(endpoints) == 0 {
		return
	}
	if cfg.Nodes[0].EtcdPort != wanted {
		fmt.Fprintf(a.Stderr, "Port %d is in use, so etcd clients with default settings do not reach this cluster.\n",
			wanted)
	}
	fmt.Fprintf(a.Stderr, "etcd clients use a separate key space:\n\n  export ETCDCTL_ENDPOINTS=%s\n",
		strings.Join(endpoints, ","))
	if t := &cfg.TLS; t.CA != "" {
		fmt.Fprintf(a.Stderr, "  export ETCDCTL_CACERT=%s ETCDCTL_CERT=%s ETCDCTL_KEY=%s\n", t.CA, t.Cert, t.Key)
	}
	fmt.Fprint(a.Stderr, "  etcdctl put colour blue\n\n")
}

// watch reports node exits and changes of master until ctx is cancelled.
func watch(ctx context.Context, a *term.App, c *localcluster.Cluster, master string) {
	reported := map[string]bool{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(300 * time.Millisecond):
		}
		ended := c.Ended()
		for _, name := range c.Names() {
			if ended[name] != nil && !reported[name] {
				reported[name] = true
				fmt.Fprintf(a.Stderr, "%v\n", ended[name])
			}
			page, err := c.Status(ctx, name)
			if err == nil && page.Serving && name != master {
				master = name
				fmt.Fprintf(a.Stderr, "%s is master now\n", master)
			}
		}
	}
}
