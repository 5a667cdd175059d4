package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

func (a *app) devVerb() *cobra.Command {
	var once bool
	var o devOptions
	c := &cobra.Command{
		Use:   "dev",
		Short: "run a cluster of three nodes on this machine",
		Long: `Run a cluster of three nodes on this machine, three processes on free ports of
loopback, until ctrl-C. The data stays in the folder, and the next run goes on with
it. Nothing is restarted by itself: kill a node and watch.

Nodes and clients speak TLS, with certificates in that folder. The admin ports speak
plain HTTP too, for browsers.

With --once it makes a tour by itself: it starts the cluster, writes, reads, kills the
master with SIGKILL, writes and reads again through the new one, restarts the dead
node, waits until all three content digests agree, cleans up and ends with 0, or says
what went wrong.`,
		Example: `  arakoon dev
  arakoon dev --dir /tmp/ark --lease 5s
  arakoon dev --once`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			a.flush = a.spoolOutputs()
			if once {
				return a.tour(cmd.Context(), o)
			}
			return a.dev(cmd.Context(), o)
		},
	}
	c.Flags().BoolVar(&once, "once", false, "make the tour unattended and end")
	c.Flags().StringVar(&o.dir, "dir", "", "folder of the data (default: arakoon-dev in the folder for temporary files; with --once a new one that is removed)")
	c.Flags().DurationVar(&o.lease, "lease", 2*time.Second, "lease period of a new cluster")
	c.Flags().BoolVar(&o.clearText, "clear-text", false, "a new cluster speaks no TLS, for clients that can't")
	c.Flags().BoolVar(&o.etcd, "etcd", false, "a new cluster speaks etcd's API too")
	return c
}

// devOptions are the flags of dev.
type devOptions struct {
	dir       string
	lease     time.Duration
	clearText bool
	etcd      bool
}

// openCluster prepares a cluster of processes of this same binary, none of which runs.
func openCluster(o devOptions) (*localcluster.Cluster, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	c, err := localcluster.Open(localcluster.Options{Dir: o.dir, Lease: o.lease, TLS: !o.clearText, PlainAdmin: true, Etcd: o.etcd, Binary: self, Env: []string{selfEnv}})
	if err != nil {
		return nil, err
	}
	for _, n := range c.Config().Nodes {
		if o.etcd && n.EtcdPort == 0 {
			return nil, fmt.Errorf("the cluster in %s was made without --etcd: remove that folder, or take another --dir", c.Dir())
		}
		if running, err := offline.Running(n.TLogDir); running || err != nil {
			return nil, errors.Join(err, fmt.Errorf("%s runs already in %s: stop it first, or take another --dir", n.Name, c.Dir()))
		}
	}
	return c, renewIfDue(c)
}

// renewIfDue keeps a cluster to try things with from ever asking for new certificates.
func renewIfDue(c *localcluster.Cluster) error {
	if c.Config().TLS.CA == "" {
		return nil
	}
	ca, err := c.Authority()
	if err == nil && certs.DaysLeft(ca.End()) <= certs.WarnDays {
		_, err = ca.Renew(tlssetup.EndAfter(authority.DefaultDays))
	}
	return err
}

// selfEnv is set for the nodes that this binary starts.
const selfEnv = "ARAKOON_CHILD=1"

// dev runs a cluster until ctrl-C.
func (a *app) dev(ctx context.Context, o devOptions) (err error) {
	if o.dir == "" {
		o.dir = filepath.Join(os.TempDir(), "arakoon-dev")
	}
	place := "their data is in"
	if _, err := os.Stat(filepath.Join(o.dir, "cluster.ini")); err == nil {
		place = "they go on with the data in"
	}
	c, err := openCluster(o)
	if err != nil {
		return err
	}
	defer func() {
		fmt.Fprintln(a.stderr, "stopping the nodes")
		err = errors.Join(err, c.Close())
	}()
	for _, name := range c.Names() {
		if err := c.Start(name); err != nil {
			return err
		}
	}
	fmt.Fprintf(a.stderr, "three nodes are starting; %s %s\n", place, c.Dir())
	start := time.Now()
	wait, cancel := context.WithTimeout(ctx, firstMasterTimeout(c))
	defer cancel()
	master, err := c.WaitMaster(wait)
	if ctx.Err() != nil {
		return nil // ctrl-C
	}
	if err != nil {
		return errors.Join(err, errors.New(nodeLogs(c)))
	}
	etcdUsage, err := c.OpenToEtcd(wait)
	if err != nil {
		return err
	}
	a.printUsage(c, master, time.Since(start))
	fmt.Fprint(a.stderr, etcdUsage)
	a.watch(ctx, c, master)
	return nil
}

// firstMasterTimeout is how long a first master may take: a few leases, and time to
// start processes on a busy machine.
func firstMasterTimeout(c *localcluster.Cluster) time.Duration {
	return 6*c.Config().LeasePeriod + 15*time.Second
}

func (a *app) printUsage(c *localcluster.Cluster, master string, took time.Duration) {
	w := a.stderr
	fmt.Fprintf(w, "%s is master after %.1f s (lease period %v)\n\n", master, took.Seconds(), c.Config().LeasePeriod)
	for _, n := range c.Config().Nodes {
		fmt.Fprintf(w, "  %s  clients 127.0.0.1:%d  status http://127.0.0.1:%d/  pid %d\n", n.Name, n.ClientPort, n.AdminPort, c.PID(n.Name))
	}
	fmt.Fprintf(w, `
Use it from another terminal:

  export %[1]s=%[2]s
  %[3]s set colour green
  %[3]s get colour
  %[3]s status
  %[3]s node status --watch

Kill the master, look at the status again, and bring it back:

  kill -9 %[4]d
  %[3]s status
  %[3]s server --node %[5]s

ctrl-C here stops the nodes; the data stays.

`, envConfig, c.ConfigPath(), os.Args[0], c.PID(master), master)
}

// watch reports what changes until ctrl-C.
func (a *app) watch(ctx context.Context, c *localcluster.Cluster, master string) {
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
				fmt.Fprintf(a.stderr, "%v\n", ended[name])
			}
			page, err := c.Status(ctx, name)
			if err == nil && page.Serving && name != master {
				master = name
				fmt.Fprintf(a.stderr, "%s is master now\n", master)
			}
		}
	}
}
