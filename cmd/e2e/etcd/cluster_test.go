//go:build e2e

package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/openvstorage/arakoon-go/cmd/e2e/etcd/control"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	clusterSize = 3
	// leasePeriod is the length of Arakoon's master lease.
	leasePeriod = time.Second
	// requestTimeout limits a single request to a cluster whose members are being killed.
	requestTimeout = 10 * time.Second
)

// cluster is a running cluster of Arakoon or etcd. Its members are numbered from 0.
type cluster interface {
	// Endpoints returns the host:port on which each member serves the etcd API.
	Endpoints() []string
	// PIDs returns the process ID of each member, or 0 for a member that is not running.
	PIDs() []int
	// Leader waits until a member is the leader, and returns its number.
	Leader(ctx context.Context) (int, error)
	// Kill kills a member with SIGKILL and waits for it to exit.
	Kill(i int) error
	// Stop stops a member with SIGTERM and waits for it to exit.
	Stop(i int) error
	// Start restarts a member and waits until it is ready.
	Start(ctx context.Context, i int) error
	// Close kills all members.
	Close() error
}

// store is an implementation of the etcd API.
type store struct {
	name   string
	binary func(testing.TB) string
	// launch starts an empty cluster in dir and waits until it is ready.
	launch func(ctx context.Context, binary, dir string, spec control.Spec) (cluster, error)
}

var (
	arakoon  = store{name: "arakoon", binary: harness.Binary, launch: launchArakoon}
	realEtcd = store{name: "etcd", binary: etcdcluster.Binary, launch: launchEtcd}
)

// comparedStores returns the stores on which the comparative tests run.
func comparedStores() []store {
	return harness.Size([]store{realEtcd, arakoon}, []store{arakoon})
}

// start starts a cluster of three members that runs until the test ends.
func (s store) start(t *testing.T) cluster {
	t.Helper()
	return s.startIn(t, harness.Dir(t))
}

func (s store) startIn(t *testing.T, dir string) cluster {
	t.Helper()
	c, err := s.launch(t.Context(), s.binary(t), dir, control.Spec{Members: clusterSize})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, c.Close()) })
	return c
}

type etcdCluster struct{ *etcdcluster.Cluster }

func launchEtcd(ctx context.Context, binary, dir string, spec control.Spec) (cluster, error) {
	flags := []string{
		// Only processes are killed, so the page cache preserves unsynced writes.
		"--unsafe-no-fsync",
		"--heartbeat-interval=20",
		"--election-timeout=200",
		"--watch-progress-notify-interval=1s",
		"--bcrypt-cost=4",
	}
	opts := etcdcluster.Options{Members: spec.Members, Flags: flags}
	c, err := etcdcluster.Launch(ctx, binary, dir, opts)
	if err != nil {
		return nil, err
	}
	return etcdCluster{c}, nil
}

func (c etcdCluster) Close() error {
	c.Cluster.Close()
	return nil
}

type arakoonCluster struct{ nodes *localcluster.Cluster }

func launchArakoon(ctx context.Context, binary, dir string, spec control.Spec) (cluster, error) {
	nodes, err := localcluster.Open(localcluster.Options{
		Dir:      dir,
		Binary:   binary,
		Nodes:    spec.Members,
		Lease:    leasePeriod,
		Etcd:     true,
		Settings: []localcluster.Setting{{Key: "etcd_progress_ms", Value: "1000"}},
	})
	if err != nil {
		return nil, err
	}
	c := arakoonCluster{nodes}
	if err := c.startAll(ctx); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (c arakoonCluster) startAll(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, harness.Timeout)
	defer cancel()
	if _, err := harness.Up(ctx, c.nodes); err != nil {
		return err
	}
	if err := harness.EnableEtcd(ctx, c.nodes); err != nil {
		return fmt.Errorf("enabling the etcd key space: %w", err)
	}
	for i := range c.nodes.Names() {
		if err := c.waitReady(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

func (c arakoonCluster) waitReady(ctx context.Context, i int) error {
	name := c.nodes.Names()[i]
	if err := harness.Poll(ctx, harness.Timeout, func() error { return harness.Ready(ctx, c.nodes, name) }); err != nil {
		return fmt.Errorf("node %s is not ready: %w", name, err)
	}
	return nil
}

func (c arakoonCluster) Endpoints() []string {
	var endpoints []string
	for _, name := range c.nodes.Names() {
		endpoints = append(endpoints, fmt.Sprint("127.0.0.1:", c.nodes.Config().Node(name).EtcdPort))
	}
	return endpoints
}

func (c arakoonCluster) PIDs() []int {
	var pids []int
	for _, name := range c.nodes.Names() {
		pids = append(pids, c.nodes.PID(name))
	}
	return pids
}

func (c arakoonCluster) Leader(ctx context.Context) (int, error) {
	master, err := harness.WaitMaster(ctx, c.nodes)
	return slices.Index(c.nodes.Names(), master), err
}

func (c arakoonCluster) Kill(i int) error {
	return c.nodes.Kill(c.nodes.Names()[i])
}

func (c arakoonCluster) Stop(i int) error {
	return c.nodes.Stop(c.nodes.Names()[i])
}

func (c arakoonCluster) Start(ctx context.Context, i int) error {
	if err := c.nodes.Start(c.nodes.Names()[i]); err != nil {
		return err
	}
	return c.waitReady(ctx, i)
}

// Close also reports a node that has crashed. It kills the nodes instead of stopping them,
// because the upstream suites use hundreds of clusters.
func (c arakoonCluster) Close() error {
	errs := []error{c.nodes.Failed()}
	for _, name := range c.nodes.Names() {
		if c.nodes.PID(name) != 0 {
			errs = append(errs, c.nodes.Kill(name))
		}
	}
	return errors.Join(append(errs, c.nodes.Close())...)
}

// connect returns n clients, which are closed when the test ends. Each client spreads its requests
// over all members.
func connect(t *testing.T, c cluster, n int) []*clientv3.Client {
	t.Helper()
	clients := make([]*clientv3.Client, n)
	for i := range clients {
		client, err := clientv3.New(clientv3.Config{Endpoints: c.Endpoints(), Logger: zap.NewNop()})
		require.NoError(t, err)
		t.Cleanup(func() { _ = client.Close() })
		clients[i] = client
	}
	return clients
}

// crashMembers repeatedly pauses, kills the member that pick returns, and restarts it. It continues
// for the given length, but for at least as many kills as there are members. The argument of pick
// is the number of kills so far.
func crashMembers(ctx context.Context, c cluster, length, pause time.Duration, pick func(int) int) (kills int, err error) {
	for start := time.Now(); kills < clusterSize || time.Since(start) < length; kills++ {
		if err := harness.Sleep(ctx, pause); err != nil {
			return kills, err
		}
		member := pick(kills)
		if err := c.Kill(member); err != nil {
			return kills, err
		}
		if err := c.Start(ctx, member); err != nil {
			return kills, err
		}
	}
	return kills, nil
}
