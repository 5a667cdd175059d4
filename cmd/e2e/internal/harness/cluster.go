package harness

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// Timeout limits waits for a state that a healthy cluster reaches within seconds, such as having
// a master. It is generous because it only decides how soon a broken test fails.
const Timeout = time.Minute

// MaxLag is the number of instances by which a node may trail another and still count as caught
// up. It is not zero because the nodes are queried one after the other, under load.
const MaxLag = 200

// NewCluster writes the configuration of a cluster, but starts no node. Any nodes started later are
// stopped when the test ends. opts.Dir defaults to a new temporary directory, and opts.Binary to a
// build of the working tree.
func NewCluster(t testing.TB, opts localcluster.Options) *localcluster.Cluster {
	t.Helper()
	if opts.Dir == "" {
		opts.Dir = filepath.Join(Dir(t), "cluster")
	}
	if opts.Binary == "" {
		opts.Binary = Binary(t)
	}
	cluster, err := localcluster.Open(opts)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, cluster.Close(), "stopping the cluster") })
	return cluster
}

// StartCluster is like [NewCluster], but also starts all nodes and waits for a master.
func StartCluster(t testing.TB, opts localcluster.Options) (cluster *localcluster.Cluster, master string) {
	t.Helper()
	cluster = NewCluster(t, opts)
	master, err := Up(t.Context(), cluster)
	require.NoError(t, err)
	return cluster, master
}

var leasePeriodLine = regexp.MustCompile(`(?m)^lease_period_ms = .*\n`)

// SetLeasePeriod changes the configuration file, which each node reads at its next start. A period
// of zero selects the server's default.
func SetLeasePeriod(t testing.TB, c *localcluster.Cluster, period time.Duration) {
	t.Helper()
	require.NoError(t, c.Edit(func(text string) string { return leasePeriodLine.ReplaceAllString(text, "") }))
	if period != 0 {
		require.NoError(t, SetGlobal(c, localcluster.Setting{Key: "lease_period_ms", Value: fmt.Sprint(period.Milliseconds())}))
	}
}

// StartAll starts the nodes that are not running.
func StartAll(c *localcluster.Cluster) error {
	var errs []error
	for _, name := range c.Names() {
		if c.PID(name) == 0 {
			errs = append(errs, c.Start(name))
		}
	}
	return errors.Join(errs...)
}

// Up starts the nodes that are not running, and waits for a master.
func Up(ctx context.Context, c *localcluster.Cluster) (master string, err error) {
	if err := StartAll(c); err != nil {
		return "", err
	}
	return WaitMaster(ctx, c)
}

// WaitMaster waits up to [Timeout] for a node to serve as master, and returns its name.
func WaitMaster(ctx context.Context, c *localcluster.Cluster) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	return c.WaitMaster(ctx)
}

// WaitHealthy waits up to [Timeout] until all nodes follow the same master, are connected to each
// other, and have caught up.
func WaitHealthy(ctx context.Context, c *localcluster.Cluster) error {
	err := Poll(ctx, Timeout, func() error { return checkHealthy(ctx, c) })
	if err != nil {
		return fmt.Errorf("the cluster did not become healthy: %w", err)
	}
	return nil
}

func checkHealthy(ctx context.Context, c *localcluster.Cluster) error {
	var pages []admin.StatusPage
	var commit uint64
	for _, name := range c.Names() {
		page, err := c.Brief(ctx, name)
		if err != nil {
			return err
		}
		pages = append(pages, page)
		commit = max(commit, page.Commit)
	}
	for _, page := range pages {
		switch {
		case page.Master == "":
			return fmt.Errorf("node %s has no master", page.Name)
		case page.Master != pages[0].Master:
			return fmt.Errorf("nodes disagree on the master: %s follows %s, but %s follows %s", page.Name, page.Master, pages[0].Name, pages[0].Master)
		case len(page.Connected) != len(pages)-1:
			return fmt.Errorf("%s is not connected to all peers", page.Name)
		case page.Applied+MaxLag < commit:
			return fmt.Errorf("node %s is lagging: it has applied only %d of %d instances", page.Name, page.Applied, commit)
		}
	}
	return nil
}

// Ready queries the /readyz endpoint of a node, and returns nil if the node is ready to serve.
func Ready(ctx context.Context, c *localcluster.Cluster, name string) error {
	ctx, cancel := context.WithTimeout(ctx, localcluster.StatusTimeout)
	defer cancel()
	_, err := adminclient.Request(ctx, c.Config(), http.MethodGet, c.Config().Node(name), "/readyz")
	return err
}
