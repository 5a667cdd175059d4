package etcdsim

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/openvstorage/arakoon-go/sim/simtest"
)

var noRandomFaults = simtest.Config{Seeds: 1, Without: simtest.AllFaults, Configure: EnablePort, Linearizable: true}

func TestSimtestAloneLinksNoGRPC(t *testing.T) {
	packages, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "..").Output()
	require.NoError(t, err)
	assert.Contains(t, string(packages), "github.com/openvstorage/arakoon-go/realnet/server\n")
	assert.NotContains(t, string(packages), "grpc")
	assert.NotContains(t, string(packages), "go.etcd.io")
}

// This test fails if a new version of the client lacks the variable that internals.go sets, or if any of
// its goroutines waits for something outside the bubble.
func TestClientRunsInVirtualTime(t *testing.T) {
	require.True(t, watchesPatched, unsupportedVersion)
	simtest.Run(t, noRandomFaults, func(t *testing.T, c *simtest.Cluster) {
		ctx := t.Context()
		holder := Client(c)
		events := Client(c).Watch(ctx, "lock/", clientv3.WithPrefix(), clientv3.WithRev(1))
		session, err := concurrency.NewSession(holder, concurrency.WithTTL(5))
		require.NoError(t, err)
		require.NoError(t, concurrency.NewMutex(session, "lock").Lock(ctx))
		require.True(t, (<-events).Events[0].IsCreate())

		time.Sleep(time.Minute)
		require.Empty(t, events, "the session keeps its lease alive")
		c.CutOff(time.Minute, holder)
		require.Equal(t, clientv3.EventTypeDelete, (<-events).Events[0].Type)
		<-session.Done()
	})
}

func TestClientUsesEveryEndpointAndFollowsChanges(t *testing.T) {
	simtest.Run(t, noRandomFaults, func(t *testing.T, c *simtest.Cluster) {
		cli, err := clientv3.New(ClientConfig(c))
		require.NoError(t, err)
		defer cli.Close()
		members := func() int {
			seen := map[uint64]bool{}
			for range 10 {
				r, err := cli.Get(t.Context(), "key")
				require.NoError(t, err)
				seen[r.Header.MemberId] = true
				time.Sleep(10 * time.Millisecond)
			}
			return len(seen)
		}
		require.Equal(t, 3, members())
		cli.SetEndpoints(cli.Endpoints()[1:]...)
		require.Equal(t, 2, members())
	})
}

func TestClientNeedsThePort(t *testing.T) {
	simtest.Run(t, simtest.Config{Seeds: 1}, func(t *testing.T, c *simtest.Cluster) {
		require.PanicsWithValue(t, "etcdsim: the nodes have no etcd port. Next: set Configure: etcdsim.EnablePort in the simtest.Config.", func() { Client(c) })
	})
}

// increment adds one to a counter. It does not know whether a failed transaction took effect.
func increment(ctx context.Context, cli *clientv3.Client) (done bool) {
	read, err := cli.Get(ctx, "counter")
	if err != nil {
		return false
	}
	var n int
	var revision int64
	if len(read.Kvs) > 0 {
		n, _ = strconv.Atoi(string(read.Kvs[0].Value))
		revision = read.Kvs[0].ModRevision
	}
	txn, err := cli.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision("counter"), "=", revision)).Then(clientv3.OpPut("counter", fmt.Sprint(n+1))).Commit()
	return err == nil && txn.Succeeded
}

// The report of a blind retry shows the one fault that it needs, and marks both executions.
func TestReportPointsAtABlindRetry(t *testing.T) {
	// The minimization must finish, however slow the machine is.
	const limit = "simtest.minimize"
	defer flag.Set(limit, flag.Lookup(limit).Value.String())
	require.NoError(t, flag.Set(limit, "1h"))

	report := simtest.Fails(t, simtest.Config{Seeds: 50, Configure: EnablePort}, func(t *testing.T, c *simtest.Cluster) {
		var clients sync.WaitGroup
		for range 2 {
			cli := Client(c)
			clients.Go(func() {
				for range 10 {
					for !increment(t.Context(), cli) {
						time.Sleep(100 * time.Millisecond)
					}
					time.Sleep(time.Second)
				}
			})
		}
		clients.Wait()
		c.Invariant(func(s simtest.State) error {
			if value, _ := s.Etcd().Get("counter"); string(value) != "20" {
				return fmt.Errorf("the counter is %s", value)
			}
			return nil
		})
	})
	assert.Regexp(t, `still fails with 1 of its \d+ random faults`, report)
	assert.Regexp(t, `(?s)etcdsim_test.go:\d+: Txn\(if ModRevision\("counter"\).*UNKNOWN OUTCOME: The update took effect.*RAN TWICE`, report)
	assert.NotContains(t, report, "STALE READ")
	assert.Regexp(t, `-simtest.seed=\d+ -simtest.faults=\w[\d.]+\n`, report)
}

func TestReportStartsFromAnExpiredLease(t *testing.T) {
	report := simtest.Fails(t, noRandomFaults, func(t *testing.T, c *simtest.Cluster) {
		cli := Client(c)
		lease, err := cli.Grant(t.Context(), 4)
		require.NoError(t, err)
		_, err = cli.Put(t.Context(), "owner", "ann", clientv3.WithLease(lease.ID))
		require.NoError(t, err)
		c.Always(func(s simtest.State) error {
			if _, found := s.Etcd().Get("owner"); !found {
				return errors.New("nobody owns the lock")
			}
			return nil
		})
		for range 10 { // more leases than a report lists
			_, err = cli.Grant(t.Context(), 60)
			require.NoError(t, err)
		}
		time.Sleep(6 * time.Second)
	})
	assert.Regexp(t, `broke after this update:\n.*without a call: lease \w+ expired\n.*> deleted "owner", which was "ann"\n`+
		`.*Previous write of each key:\n.*call 2, .*Put\("owner", "ann", lease`, report)
	assert.Contains(t, report, "Grant(4 s)")
}

func TestReportPointsAtAStaleRead(t *testing.T) {
	report := simtest.Fails(t, noRandomFaults, func(t *testing.T, c *simtest.Cluster) {
		endpoints := map[string]func(*clientv3.Config){}
		for i, name := range c.Nodes() {
			endpoints[name] = func(cfg *clientv3.Config) { cfg.Endpoints = []string{fmt.Sprintf("10.0.0.%d:2379", i+1)} }
		}
		master := c.Master()
		follower := c.Nodes()[(strings.Index("012", master[1:])+1)%3]
		writer := Client(c, endpoints[master])
		reader := Client(c, endpoints[follower])
		_, err := writer.Put(t.Context(), "stock", "1")
		require.NoError(t, err)
		_, err = reader.Get(t.Context(), "stock")
		require.NoError(t, err)

		c.Partition(time.Second, follower)
		_, err = writer.Put(t.Context(), "stock", "0")
		require.NoError(t, err)
		read, err := reader.Get(t.Context(), "stock", clientv3.WithSerializable())
		require.NoError(t, err)
		require.Equal(t, "0", string(read.Kvs[0].Value))
	})
	assert.Regexp(t, `etcdsim_test.go:\d+: serializable Get\("stock"\)\n\s+= "1".*\n\s+\^ STALE READ: Node n\d was 1 update behind. The current result was "0"`, report)
	assert.NotContains(t, report, "UNKNOWN OUTCOME")
}

// A check that reads the wrong key space would pass forever, or fail without a bug in the program.
func TestCheckOfNativeKeysIsAMistake(t *testing.T) {
	const variable = "ETCDSIM_TEST_CHILD"
	if outcome := os.Getenv(variable); outcome != "" {
		simtest.Fails(t, noRandomFaults, func(_ *testing.T, c *simtest.Cluster) {
			Client(c)
			c.Invariant(func(s simtest.State) error {
				if _, found := s.Get("key"); !found && outcome == "fails" {
					return errors.New("the key is missing")
				}
				return nil
			})
		})
		return
	}
	for _, outcome := range []string{"passes", "fails"} {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), variable+"="+outcome)
		output, err := child.CombinedOutput()
		require.Error(t, err, "the check %s", outcome)
		assert.Regexp(t, `(?s)Next: read from State.Etcd.*misuses this package`, string(output))
	}
}
