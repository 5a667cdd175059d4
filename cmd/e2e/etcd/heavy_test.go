//go:build e2e

package etcd

import (
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	// memoryLimit is the memory limit of each Arakoon node under a heavy load, in bytes.
	memoryLimit = 1 << 30
	// heavyTimeout limits a heavy load. It only decides how soon a broken test fails.
	heavyTimeout = 2 * time.Minute
	megabyte     = 1_000_000
	// listPrefix is the prefix of the keys that are listed, and listEnd is the end of their range.
	listPrefix = "list/"
	listEnd    = "list0"
)

// heavyLoad is a load that a well-behaved client may cause, and that needs much of a node's memory.
type heavyLoad struct {
	name string
	// storedMB is the number of values of a megabyte that are stored below listPrefix beforehand.
	storedMB    int
	connections int
	// linkRate is the speed of each connection in bytes per second, or 0 for no limit.
	linkRate int
	// run runs once per connection, after all of them have a session. If it is nil, the load consists
	// of opening the sessions and holding them.
	run func(ctx context.Context, kv pb.KVClient) error
}

var heavyLoads = []heavyLoad{
	{name: "100 puts of 1 MB", connections: 1, run: putAtOnce(100, megabyte)},
	{name: "1000 puts of 100 kB", connections: 1, run: putAtOnce(1000, megabyte/10)},
	{name: "8 lists of 40 MB at 10 MBps", storedMB: 40, connections: 8, linkRate: 10 * megabyte, run: listAll(40)},
	{name: "1 list of 200 MB", storedMB: 200, connections: 1, run: listAll(200)},
	{name: "5000 connections", connections: 5000},
}

func randomValue(size int) []byte {
	value := make([]byte, size)
	_, _ = rand.Read(value) // It never fails.
	return value
}

func putAtOnce(n, valueBytes int) func(context.Context, pb.KVClient) error {
	return func(ctx context.Context, kv pb.KVClient) error {
		value := randomValue(valueBytes)
		return runAll(n, n, func(i int) error {
			_, err := kv.Put(ctx, &pb.PutRequest{Key: fmt.Append(nil, "put/", i), Value: value})
			return err
		})
	}
}

func listAll(wantMB int) func(context.Context, pb.KVClient) error {
	return func(ctx context.Context, kv pb.KVClient) error {
		request := &pb.RangeRequest{Key: []byte(listPrefix), RangeEnd: []byte(listEnd)}
		list, err := kv.Range(ctx, request, grpc.MaxCallRecvMsgSize(math.MaxInt32))
		if err != nil {
			return err
		}
		size := 0
		for _, entry := range list.Kvs {
			size += len(entry.Value)
		}
		if size != wantMB*megabyte || list.More {
			return fmt.Errorf("the list has %d bytes of values instead of %d MB, and more is %v", size, wantMB, list.More)
		}
		return nil
	}
}

// runAll calls f for each i from 0 to n-1, with at most limit calls at a time. The error reports
// the number of failures and the first of them.
func runAll(n, limit int, f func(i int) error) error {
	var group errgroup.Group
	group.SetLimit(limit)
	var failed atomic.Int64
	for i := range n {
		group.Go(func() error {
			err := f(i)
			if err != nil {
				failed.Add(1)
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return fmt.Errorf("%d of %d failed, starting with: %w", failed.Load(), n, err)
	}
	return nil
}

// startLimitedArakoon starts three nodes with the default configuration and memoryLimit.
func startLimitedArakoon(t *testing.T) cluster {
	c := arakoonCluster{harness.NewCluster(t, localcluster.Options{Etcd: true})}
	harness.SetLeasePeriod(t, c.nodes, defaultPeriod)
	harness.LimitMemory(t, c.nodes, harness.Binary(t), memoryLimit)
	require.NoError(t, c.startAll(t.Context()))
	c.waitHealthy(t)
	t.Cleanup(func() {
		if assert.NoError(t, c.nodes.Failed()) {
			assert.LessOrEqual(t, peakMemory(t, c), int64(memoryLimit), "peak resident memory of a node")
		}
	})
	return c
}

func startUnlimitedEtcd(t *testing.T) cluster {
	return etcdCluster{etcdcluster.Start(t, etcdcluster.Options{})}
}

// peakMemory returns the highest peak resident memory of any member, in bytes.
func peakMemory(t *testing.T, c cluster) (peak int64) {
	for _, pid := range c.PIDs() {
		_, most, err := harness.Memory(pid)
		assert.NoError(t, err)
		peak = max(peak, most)
	}
	return peak
}

func requireLinux(t *testing.T) {
	if runtime.GOOS != "linux" {
		harness.Skip(t, "this test needs Linux to measure peak memory")
	}
}

// storeList stores values of a megabyte below listPrefix.
func storeList(ctx context.Context, t *testing.T, kv pb.KVClient, values int) {
	value := randomValue(megabyte)
	require.NoError(t, runAll(values, 2, func(i int) error {
		_, err := kv.Put(ctx, &pb.PutRequest{Key: fmt.Append(nil, listPrefix, i), Value: value})
		return err
	}))
}

// withLink makes a connection pass through wrap.
func withLink(wrap func(net.Conn) net.Conn) grpc.DialOption {
	return grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		return wrap(conn), nil
	})
}

// measure runs the load at one member, with a session on each of its connections, and returns the
// time that it took.
func (l heavyLoad) measure(t *testing.T, c cluster, member int) time.Duration {
	ctx, cancel := context.WithTimeout(t.Context(), heavyTimeout)
	defer cancel()
	other := pb.NewKVClient(dialMember(t, c, leaderOf(t, c)))
	storeList(ctx, t, other, l.storedMB)

	var opts []grpc.DialOption
	if l.linkRate > 0 {
		opts = append(opts, withLink(func(conn net.Conn) net.Conn { return harness.Throttle(conn, l.linkRate) }))
	}
	var conns []*grpc.ClientConn
	for range l.connections {
		conns = append(conns, dialMember(t, c, member, opts...))
	}
	start := time.Now()
	sessions := openSessions(ctx, t, other, conns)
	took := time.Since(start)
	if l.run == nil {
		time.Sleep(2 * sessionTTL)
	} else {
		start = time.Now()
		assert.NoError(t, runAll(len(conns), len(conns), func(i int) error { return l.run(ctx, pb.NewKVClient(conns[i])) }))
		took = time.Since(start)
	}
	start = time.Now()
	assert.NoError(t, sessions.verify(ctx), "leases and watches on the connections of the load")
	t.Logf("the load took %s, and the final event reached all watchers in %s", harness.Format(took), harness.Format(time.Since(start)))
	return took
}

// TestHeavyLoadsAreServed runs each load against a new cluster, at the master and at a follower. No
// request may fail, although the nodes have a memory limit. It reports the time and the peak memory,
// and without -short also those of an etcd that has no limit.
func TestHeavyLoadsAreServed(t *testing.T) {
	requireLinux(t)
	type candidate struct {
		name  string
		start func(*testing.T) cluster
	}
	candidates := []candidate{{"arakoon", startLimitedArakoon}}
	if !testing.Short() {
		candidates = append(candidates, candidate{"etcd", startUnlimitedEtcd})
	}
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "load\tat")
	for _, each := range candidates {
		fmt.Fprintf(table, "\t%s time\t%[1]s peak", each.name)
	}
	for _, l := range heavyLoads {
		for offset, role := range []string{"master", "follower"} {
			fmt.Fprintf(table, "\n%s\t%s", l.name, role)
			for _, each := range candidates {
				cells := "\t-\t-"
				passed := t.Run(l.name+"/"+role+"/"+each.name, func(t *testing.T) {
					c := each.start(t)
					took := l.measure(t, c, (leaderOf(t, c)+offset)%clusterSize)
					cells = fmt.Sprintf("\t%.1f s\t%d MiB", took.Seconds(), peakMemory(t, c)>>20)
				})
				if !passed {
					cells += " (FAILED)"
				}
				fmt.Fprint(table, cells)
			}
		}
	}
	require.NoError(t, table.Flush())
	t.Logf("time of each load, and highest peak resident memory of any member:\n%s", &text)
}

// countingConn counts the bytes that have been read.
type countingConn struct {
	net.Conn
	read *atomic.Int64
}

func (c countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.read.Add(int64(n))
	return n, err
}

// A reader at 1 kB/s would hold the memory of its list for days. The list is so large that the node
// has no memory for a second one.
func TestStalledReaderDelaysOtherListOnlyBriefly(t *testing.T) {
	const (
		listMB    = 200
		stallRate = 1000
		maxDelay  = 30 * time.Second
	)
	requireLinux(t)
	for offset, role := range []string{"master", "follower"} {
		t.Run(role, func(t *testing.T) {
			c := startLimitedArakoon(t)
			ctx, cancel := context.WithTimeout(t.Context(), heavyTimeout)
			defer cancel()
			other := pb.NewKVClient(dialMember(t, c, leaderOf(t, c)))
			storeList(ctx, t, other, listMB)
			member := (leaderOf(t, c) + offset) % clusterSize
			conn := dialMember(t, c, member)
			sessions := openSessions(ctx, t, other, []*grpc.ClientConn{conn})
			timeList := func() time.Duration {
				start := time.Now()
				require.NoError(t, listAll(listMB)(ctx, pb.NewKVClient(conn)))
				return time.Since(start)
			}
			alone := timeList()

			var read atomic.Int64
			stalled := dialMember(t, c, member, withLink(func(conn net.Conn) net.Conn {
				return countingConn{harness.Throttle(conn, stallRate), &read}
			}))
			// The node is expected to end this transfer.
			go func() { _ = listAll(listMB)(ctx, pb.NewKVClient(stalled)) }()
			waitFor(t, func() error {
				if n := read.Load(); n < stallRate {
					return fmt.Errorf("the stalled reader's response has not begun: it has received %d bytes", n)
				}
				return nil
			})
			delayed := timeList()

			t.Logf("the list took %s alone and %s beside the stalled reader, with a peak of %d MiB",
				harness.Format(alone), harness.Format(delayed), peakMemory(t, c)>>20)
			assert.LessOrEqual(t, delayed-alone, maxDelay)
			assert.NoError(t, sessions.verify(ctx), "lease and watch on the connection of the waiting list")
		})
	}
}
