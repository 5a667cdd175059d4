// Package nodetest starts real Arakoon nodes inside a Go test, on free loopback ports and temporary
// directories. To test a program under simulated faults, use package simtest instead.
package nodetest

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/internal/reserve"
	"github.com/openvstorage/arakoon-go/realnet/node"
)

// readyTimeout limits the wait for a node. It is generous because a test machine may be busy.
const readyTimeout = time.Minute

// Cluster is a set of nodes that belongs to one test. Its nodes are numbered from 0. Its methods must be
// called by the goroutine of the test, and fail the test on errors.
type Cluster struct {
	t       testing.TB
	configs []node.Config
	nodes   []*node.Node // nil for a node that is stopped
	client  *client.Client
}

// Start starts a cluster with the given number of nodes, usually 1 or 3, and waits until all of them
// are ready. When the test ends, the nodes are stopped and their files are deleted.
//
// Start chooses the Name, Dir and Members of each node, so cfg must not set them or File. It takes the
// other settings from cfg. If cfg.Etcd is set, every node has an etcd port.
func Start(t testing.TB, size int, cfg node.Config) *Cluster {
	t.Helper()
	if size < 1 || cfg.Name != "" || cfg.Dir != "" || cfg.File != "" || cfg.Members != nil {
		t.Fatal("nodetest: the size must be positive, and Name, Dir, File and Members must not be set")
	}
	c := &Cluster{t: t, nodes: make([]*node.Node, size)}
	for i := range size {
		m := node.Member{Name: fmt.Sprint("n", i), Host: "127.0.0.1", ClientPort: c.freePort(), MessagingPort: c.freePort()}
		if cfg.Etcd != nil {
			m.EtcdPort = c.freePort()
		}
		cfg.Members = append(cfg.Members, m)
	}
	dir := t.TempDir()
	t.Cleanup(c.close)
	for i, m := range cfg.Members {
		cfg.Name = m.Name
		cfg.Dir = filepath.Join(dir, m.Name)
		c.configs = append(c.configs, cfg)
		c.Restart(i)
	}
	c.WaitReady()
	var err error
	if c.client, err = client.New(client.Config{Endpoints: c.Endpoints()}); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *Cluster) freePort() int {
	port, release, err := reserve.Port()
	if err != nil {
		c.t.Fatal("nodetest: cannot choose a free port:", err)
	}
	c.t.Cleanup(release)
	return port
}

// Client returns a client of the whole cluster, which stays usable while a minority of the nodes is
// stopped. It is closed when the test ends.
func (c *Cluster) Client() *client.Client { return c.client }

// Endpoints returns the host:port addresses of the client ports, for client.Config.Endpoints.
func (c *Cluster) Endpoints() []string {
	return c.addresses(func(m node.Member) int { return m.ClientPort })
}

// EtcdEndpoints returns the host:port addresses of the etcd ports, for etcd's client.
func (c *Cluster) EtcdEndpoints() []string {
	c.t.Helper()
	if c.configs[0].Etcd == nil {
		c.t.Fatal("nodetest: the nodes have no etcd ports, because Config.Etcd was not set to etcd.Start")
	}
	return c.addresses(func(m node.Member) int { return m.EtcdPort })
}

func (c *Cluster) addresses(port func(node.Member) int) (all []string) {
	for _, m := range c.configs[0].Members {
		all = append(all, net.JoinHostPort(m.Host, strconv.Itoa(port(m))))
	}
	return all
}

// Config returns the configuration of node i, which includes its directory.
func (c *Cluster) Config(i int) node.Config { return c.configs[i] }

// Stop stops node i without transferring leadership. It does nothing if the node is stopped. As after a
// crash, an update that is in flight or uses a connection to that node may fail with an unknown outcome.
func (c *Cluster) Stop(i int) {
	c.t.Helper()
	if c.nodes[i] == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := c.nodes[i].Stop(ctx); err != nil {
		c.t.Errorf("nodetest: node %d has failed: %v", i, err)
	}
	c.nodes[i] = nil
}

// Restart stops node i if it is running, and starts it with the same files and ports. It does not wait
// until the node is ready.
func (c *Cluster) Restart(i int) {
	c.t.Helper()
	c.Stop(i)
	n, err := node.Open(c.t.Context(), c.configs[i])
	if err != nil {
		c.t.Fatalf("nodetest: cannot start node %d: %v", i, err)
	}
	c.nodes[i] = n
}

// WaitReady waits until every node that is running is ready. That requires a majority, and fails the
// test after a minute.
func (c *Cluster) WaitReady() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), readyTimeout)
	defer cancel()
	for _, n := range c.nodes {
		if n == nil {
			continue
		}
		if err := n.WaitReady(ctx); err != nil {
			c.t.Fatal("nodetest:", err)
		}
	}
}

func (c *Cluster) close() {
	if c.client != nil {
		_ = c.client.Close()
	}
	for i := range c.nodes {
		c.Stop(i)
	}
}
