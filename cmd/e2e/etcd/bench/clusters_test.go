//go:build e2e

package bench

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// role identifies a side of a comparison. It appears in metric names and in the JSON output.
type role string

const (
	ours      role = "ours"        // the working tree
	etcd      role = "etcd"        // the real etcd
	base      role = "base"        // the earlier build
	plaintext role = "plaintext"   // the working tree without TLS, in the TLS rows
	leases    role = "lease-reads" // the working tree with the option lease_reads, in the rows of reads
	echo      role = "echo"        // a server that stores nothing
	plainCopy role = "copy"        // a copy of a file with a checksum and a sync, in BenchmarkBulk
)

// baselines lists the roles that the working tree is compared with, in the order of the output.
var baselines = []role{etcd, base, plaintext, leases, echo, plainCopy}

// cluster is three running servers of either database.
type cluster struct {
	role      role
	pids      []int
	masterPID func(ctx context.Context) (int, error)
	// dial returns a new client for the given type of connections.
	dial func(ctx context.Context, c connections) (load.Store, error)

	data  *load.Data
	large *load.Data // the keys with large values, or nil until a row needs them
	admin load.Store // the client that fills and verifies the keys
}

// connect returns a new client, which is closed when the benchmark ends.
func (c *cluster) connect(b *testing.B, conns connections) load.Store {
	store, err := c.dial(b.Context(), conns)
	require.NoError(b, err, "connecting to %s", c.role)
	b.Cleanup(func() { _ = store.Close() }) // No request is in flight.
	return store
}

// fill writes every key once.
func (c *cluster) fill(b *testing.B, conns connections) {
	c.data = load.NewData("", keyCount, valueBytes)
	c.admin = c.connect(b, conns)
	require.NoError(b, c.data.Fill(b.Context(), c.admin, stallTimeout), "filling %s", c.role)
}

// verify checks that the cluster has not lost an update.
func (c *cluster) verify(b *testing.B) {
	require.NoError(b, c.data.Verify(b.Context(), c.admin, stallTimeout), "verifying all keys of %s", c.role)
	if c.large != nil {
		require.NoError(b, c.large.Verify(b.Context(), c.admin, stallTimeout), "verifying the large values of %s", c.role)
	}
}

// dataOf returns the keys that a row uses.
func (c *cluster) dataOf(b *testing.B, r row) *load.Data {
	if !r.large {
		return c.data
	}
	if c.large == nil {
		c.large = load.NewData("/large/", largeKeyCount, largeValueBytes)
		require.NoError(b, c.large.Fill(b.Context(), c.admin, stallTimeout), "filling %s with large values", c.role)
	}
	return c.large
}

// side connects the clients of a row. They keep their connections for all rounds.
func (c *cluster) side(b *testing.B, r row) side {
	count := r.clients
	switch r.connections {
	case shared, follower:
		count = 1
	case spread:
		count = 8
	case own, bare:
	}
	stores := make([]load.Store, count)
	for i := range stores {
		stores[i] = c.connect(b, r.connections)
		if r.readBack {
			stores[i] = readBackStore{stores[i]}
		}
	}
	var clients []load.Requester
	if r.operation != nil {
		clients = c.setUpOperation(b, r, stores)
	}
	data := c.dataOf(b, r)
	start := func(ctx context.Context) (workload, error) {
		if r.operation != nil {
			return load.StartAndWait(ctx, clients, stallTimeout), nil
		}
		if r.watchers > 0 {
			return startWatchedLoad(ctx, data, r, stores)
		}
		return data.Start(ctx, r.load(), stores...), nil
	}
	return side{role: c.role, pids: c.pids, masterPID: c.masterPID, start: start}
}

func etcdCluster(members *etcdcluster.Cluster) *cluster {
	c := &cluster{role: etcd, pids: members.PIDs()}
	c.masterPID = func(ctx context.Context) (int, error) {
		leader, err := members.Leader(ctx)
		return c.pids[leader], err
	}
	return c
}

// startEtcd starts and fills a cluster of the real etcd.
func startEtcd(b *testing.B, opts etcdcluster.Options) *cluster {
	members := etcdcluster.Start(b, opts)
	c := etcdCluster(members)
	c.dial = func(ctx context.Context, conns connections) (load.Store, error) {
		if conns == spread {
			return dialEtcd(members.Endpoints()...)
		}
		leader, err := members.Leader(ctx)
		if err != nil {
			return nil, err
		}
		if conns == follower {
			return dialFollower(members.Endpoints(), leader)
		}
		// Like the native client, this one uses only the leader. A follower would have to
		// forward each request.
		return dialEtcd(members.Endpoints()[leader])
	}
	c.fill(b, shared)
	return c
}

// startNative starts and fills an Arakoon cluster whose clients use the native protocol.
func startNative(b *testing.B, r role, opts localcluster.Options) *cluster {
	nodes := harness.NewCluster(b, opts)
	c := startNodes(b, r, nodes)
	c.dial = func(ctx context.Context, conns connections) (load.Store, error) {
		if conns == bare {
			return dialBare(ctx, nodes)
		}
		cfg := nodes.ClientConfig()
		// Otherwise hundreds of clients would each request the list of members every second.
		cfg.FixedNodes = true
		// Hundreds of clients start their TLS handshakes at once. On a slow machine these exceed
		// the default timeout, and the retries then keep all of them from completing.
		cfg.DialTimeout = stallTimeout
		library, err := client.New(cfg)
		return load.Arakoon{Client: library}, err
	}
	c.fill(b, shared)
	checkpoint(b, nodes)
	if !testing.Short() {
		c.warmHeap(b)
	}
	return c
}

func dialBare(ctx context.Context, nodes *localcluster.Cluster) (load.Store, error) {
	master, err := harness.WaitMaster(ctx, nodes)
	if err != nil {
		return nil, err
	}
	conn, err := rawload.Dial(ctx, nodes.Dialer(), nodes.Address(master), nodes.Config().ClusterID)
	return &rawload.ConnStore{Conn: conn}, err
}

// startEtcdPorts starts an empty Arakoon cluster with default settings and nodeMemory per node. The
// endpoints are the addresses of its etcd ports. If relay is nil, the nodes connect to each other directly.
func startEtcdPorts(b *testing.B, r role, opts localcluster.Options, relay harness.Relay) (
	c *cluster, operator *harness.Operator, endpoints []string,
) {
	opts.Etcd = true
	operator = harness.NewOperator(b, opts)
	nodes := operator.Cluster
	harness.SetLeasePeriod(b, nodes, 0)
	harness.LimitMemory(b, nodes, operator.Binary, nodeMemory)
	if relay != nil {
		harness.StartWithRelays(b, nodes, relay)
	}
	c = startNodes(b, r, nodes)
	return c, operator, enableEtcd(b, nodes)
}

// enableEtcd enables the etcd API of a running cluster, and returns the addresses of its etcd ports.
func enableEtcd(b *testing.B, nodes *localcluster.Cluster) (endpoints []string) {
	ctx, cancel := context.WithTimeout(b.Context(), harness.Timeout)
	defer cancel()
	require.NoError(b, harness.EnableEtcd(ctx, nodes))
	require.NoError(b, harness.WaitHealthy(ctx, nodes))
	for _, node := range nodes.Config().Nodes {
		endpoints = append(endpoints, fmt.Sprint("127.0.0.1:", node.EtcdPort))
	}
	return endpoints
}

// startEtcdAPI starts and fills an Arakoon cluster whose clients use the etcd API.
func startEtcdAPI(b *testing.B, r role, binary string, relay harness.Relay, settings ...localcluster.Setting) *cluster {
	c, operator, endpoints := startEtcdPorts(b, r, localcluster.Options{Binary: binary, Settings: settings}, relay)
	nodes := operator.Cluster
	c.dial = func(ctx context.Context, conns connections) (load.Store, error) {
		if conns == spread {
			return dialEtcd(endpoints...)
		}
		master, err := harness.WaitMaster(ctx, nodes)
		if err != nil {
			return nil, err
		}
		return dialFollower(endpoints, slices.Index(nodes.Names(), master))
	}
	c.fill(b, spread)
	checkpoint(b, nodes)
	return c
}

func startNodes(b *testing.B, r role, nodes *localcluster.Cluster) *cluster {
	_, err := harness.Up(b.Context(), nodes)
	require.NoError(b, err)
	c := &cluster{role: r}
	for _, name := range nodes.Names() {
		c.pids = append(c.pids, nodes.PID(name))
	}
	c.masterPID = func(ctx context.Context) (int, error) {
		master, err := harness.WaitMaster(ctx, nodes)
		return nodes.PID(master), err
	}
	return c
}

// checkpoint moves the data from memory tables to pages. Otherwise this would happen during the
// reads, and at a different time in each cluster.
func checkpoint(b *testing.B, nodes *localcluster.Cluster) {
	require.NoError(b, harness.WaitHealthy(b.Context(), nodes))
	library, err := client.New(nodes.ClientConfig())
	require.NoError(b, err)
	defer library.Close()
	for _, name := range nodes.Names() {
		require.NoError(b, library.Admin().FlushStore(b.Context(), name))
	}
}

// warmHeap makes the master allocate until its garbage collector has run. Before that, each
// allocation touches new pages and a range costs three times as much, so the rounds would measure
// which cluster collects first.
func (c *cluster) warmHeap(b *testing.B) {
	// Each range allocates more than 120 KB, and some earlier builds first collect at 512 MiB.
	const ranges = 5000
	run := c.data.Start(b.Context(), row{kind: load.Ranges, clients: 4, batch: 1000}.load(), c.admin)
	for run.Total() < ranges && run.Wait(b.Context(), settleStep) {
	}
	require.NoError(b, run.Stop(), "warming up %s", c.role)
}

// baseName returns the commit or the file name of the earlier build.
func baseName() string { return filepath.Base(cmp.Or(os.Getenv(baseEnv), harness.PreviousRelease)) }

// baseBinary returns the binary of the earlier build.
func baseBinary(b *testing.B) string {
	value := os.Getenv(baseEnv)
	if value == "" {
		return harness.BinaryAt(b, harness.PreviousRelease)
	}
	path := harness.FromRoot(b, value)
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		return path
	}
	commit, err := harness.Output(harness.Root(b), "git", "rev-parse", "--verify", value+"^{commit}")
	require.NoError(b, err, "%s=%s is neither a file nor a commit", baseEnv, value)
	return harness.BinaryAt(b, commit)
}
