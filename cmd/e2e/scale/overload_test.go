//go:build e2e

package scale

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/kubeload"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

const (
	// bulkPuts is the number of puts in a transaction of a bulkCluster, and bulkDeadline is its deadline.
	bulkPuts     = 100
	bulkDeadline = 5 * time.Second
)

// bulkCluster is a cluster of three nodes that receives transactions of many puts. Each transaction also
// writes a marker, which is a key of its own that shows whether it was executed.
type bulkCluster struct {
	*kubeCluster
	// puts are built in advance, because the clients share the processors with the nodes.
	puts []*pb.RequestOp
	sent atomic.Int64
	// results maps the marker of each finished transaction to its error, which may be nil.
	results sync.Map
}

func startBulkCluster(t *testing.T) *bulkCluster {
	b := &bulkCluster{kubeCluster: startKubeCluster(t, 3, harness.Binary(t), 0)}
	for i := range 100_000 {
		b.puts = append(b.puts, bulkPut(fmt.Sprintf("bulk/%06d", i)))
	}
	return b
}

func bulkPut(key string) *pb.RequestOp {
	put := &pb.PutRequest{Key: []byte(key), Value: make([]byte, valueBytes)}
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}}
}

// send sends one transaction. Successive calls use the connections in turn.
func (b *bulkCluster) send(ctx context.Context, conns kubeload.Conns) error {
	ctx, cancel := context.WithTimeout(ctx, bulkDeadline)
	defer cancel()
	n := int(b.sent.Add(1))
	marker := fmt.Sprint("marker/", n)
	first := rand.IntN(len(b.puts) - bulkPuts)
	puts := slices.Concat(b.puts[first:first+bulkPuts-1], []*pb.RequestOp{bulkPut(marker)})
	_, err := conns[n%len(conns)].Txn(ctx, &pb.TxnRequest{Success: puts})
	b.results.Store(marker, err)
	return err
}

func (b *bulkCluster) startClosedLoop(t *testing.T, conns kubeload.Conns, clients int) *load.Run {
	send := func(ctx context.Context, _ int) error { return b.send(ctx, conns) }
	return rawload.Calls{Clients: clients, Request: send}.Start(t.Context())
}

// sample logs and returns the results of a running load after a warm-up.
func sample(t *testing.T, name string, run *load.Run) *load.Window {
	length := harness.Size(10*time.Second, 4*time.Second)
	sleep(t, length/2)
	run.Take()
	sleep(t, length)
	window := run.Take()
	harness.LogWindow(t, name, &window)
	require.Positive(t, window.Acked, name)
	return &window
}

// latency returns the mean time per successful transaction of one client that uses all nodes for a second.
func (b *bulkCluster) latency(t *testing.T, name string) time.Duration {
	run := b.startClosedLoop(t, b.conns, 1)
	sleep(t, time.Second)
	require.NoError(t, run.Stop())
	window := run.Take()
	harness.LogWindow(t, name, &window)
	return window.Took / time.Duration(max(window.Acked, 1))
}

// invitesRetry reports whether clients take an error to mean that their update was not executed.
func invitesRetry(err error) bool {
	return errors.Is(err, rpctypes.ErrGRPCRequestTooManyRequests) || grpcstatus.Code(err) == codes.Unavailable
}

// audit verifies that all acknowledged transactions were executed, and no refused ones.
func (b *bulkCluster) audit(t *testing.T) {
	requireEqual(t, b.Cluster)
	request := &pb.RangeRequest{Key: []byte("marker/"), RangeEnd: []byte("marker0"), KeysOnly: true}
	markers, err := b.connsTo(b.Master())[0].Range(t.Context(), request)
	require.NoError(t, err)
	executed := map[any]bool{}
	for _, entry := range markers.Kvs {
		executed[string(entry.Key)] = true
	}
	failures := map[string]int{}
	for marker, result := range b.results.Range {
		err, failed := result.(error)
		if !failed {
			require.True(t, executed[marker], "%s was acknowledged, but not executed", marker)
			continue
		}
		require.False(t, invitesRetry(err) && executed[marker], "%s was executed, but refused with: %v", marker, err)
		failures[fmt.Sprintf("%v, executed=%t", grpcstatus.Code(err), executed[marker])]++
	}
	t.Logf("failed transactions: %v", failures)
}

// TestOverloadIsRefusedAsNotExecuted offers three times the capacity in an open loop.
func TestOverloadIsRefusedAsNotExecuted(t *testing.T) {
	const (
		connsPerNode = 8
		recoveryTime = 2 * time.Second
	)
	length := harness.Duration(30*time.Second, 8*time.Second)
	b := startBulkCluster(t)
	var conns kubeload.Conns
	for _, node := range slices.Repeat(b.Names(), connsPerNode) {
		conns = append(conns, kubeload.Dial(t, b.EtcdAddress(node))...)
	}
	closed := b.startClosedLoop(t, conns, kubeClients)
	capacity := sample(t, "closed loop", closed).Rate()
	require.NoError(t, closed.Stop())
	sleep(t, recoveryTime)
	normal := b.latency(t, "one client before the overload")

	var offered int
	var servedDuringLoad, refused, unknown atomic.Int64
	var calls sync.WaitGroup
	start := time.Now()
	interval := time.Duration(float64(time.Second) / (3 * capacity))
	for ; time.Since(start) < length; offered++ {
		time.Sleep(time.Until(start.Add(time.Duration(offered) * interval)))
		calls.Go(func() {
			switch err := b.send(t.Context(), conns); {
			case invitesRetry(err):
				refused.Add(1)
			case err != nil:
				unknown.Add(1)
			case time.Since(start) < length:
				servedDuringLoad.Add(1)
			}
		})
	}
	sleep(t, recoveryTime)
	after := b.latency(t, "one client after the overload")
	calls.Wait()

	possible := capacity * length.Seconds()
	t.Logf("offered %d transactions, or %.2f times the capacity: %d were refused, and %d have an unknown outcome",
		offered, float64(offered)/possible, refused.Load(), unknown.Load())
	harness.LogAtLeast(t, "throughput relative to the peak", float64(servedDuringLoad.Load())/possible, 0.8)
	harness.LogAtMost(t, "percentage of unknown outcomes", 100*float64(unknown.Load())/float64(offered), 1)
	harness.LogAtMost(t, fmt.Sprintf("mean latency %v after the overload", recoveryTime), after, 2*normal)
	assert.Positive(t, refused.Load(), "refused transactions")
	b.audit(t)
}

// TestSlowFollowerRefusesAndRecovers throttles a follower while the master is saturated.
func TestSlowFollowerRefusesAndRecovers(t *testing.T) {
	// minRate is far below the target, so that only a master without a floor on its rate fails the test.
	const minRate, targetRate = 0.25, 0.5
	b := startBulkCluster(t)
	node := healthyFollower(t, b.Cluster)
	follower := b.connsTo(node)
	update := func(ctx context.Context) error { return b.send(ctx, follower) }
	read := func(ctx context.Context) error {
		_, err := follower[0].Range(ctx, &pb.RangeRequest{Key: []byte("any key")})
		return err
	}
	bulk := b.startClosedLoop(t, b.connsTo(b.Master()), kubeload.BatchClients)
	full := sample(t, "master", bulk)
	release := throttle(t, b.Cluster, node, throttledPercent)
	slowed := sample(t, "master beside the throttled follower", bulk)
	assert.NoError(t, slowed.Why, "transactions at the master")
	harness.LogAtLeast(t, "relative rate of the master", slowed.Rate()/full.Rate(), targetRate)
	assert.GreaterOrEqual(t, slowed.Rate()/full.Rate(), minRate, "relative rate of the master")

	if update(t.Context()) == nil {
		t.Logf("%s still serves, so it is throttled further", node)
		release()
		release = throttle(t, b.Cluster, node, throttledPercent/3)
	}
	behind, cancel := context.WithTimeout(t.Context(), harness.Size(30*time.Second, 15*time.Second))
	defer cancel()
	expect := func(symptom string, check func() error) {
		assert.NoError(t, harness.Poll(behind, harness.Timeout, check), "%s at a follower that is behind", symptom)
	}
	expect("update", func() error { return checkRefusedAtOnce(t.Context(), update) })
	expect("linearizable read", func() error { return checkRefusedAtOnce(t.Context(), read) })
	for _, port := range []int{b.Config().Node(node).AdminPort, b.Config().Node(node).EtcdPort} {
		expect("readiness", func() error { return checkNotReady(port) })
	}
	expect("status", func() error {
		if out, _ := b.Run("status"); !regexp.MustCompile(node + `.*behind`).MatchString(out) {
			return fmt.Errorf("the output does not name the lag of %s:\n%s", node, out)
		}
		return nil
	})

	release()
	start := time.Now()
	serves := func(ctx context.Context) error {
		return errors.Join(update(ctx), read(ctx), harness.Ready(ctx, b.Cluster, node))
	}
	// A follower that is no faster than a saturated master may catch up only after the load has ended.
	loaded, cancel := context.WithTimeout(t.Context(), harness.Size(10*time.Second, 3*time.Second))
	defer cancel()
	underLoad := harness.Poll(loaded, harness.Timeout, func() error { return serves(loaded) }) == nil
	finish(t, "master beside the follower that is behind", bulk)
	b.WaitFor("the follower to serve again", serves)
	t.Logf("%s served again after %s (under load: %t)", node, harness.Format(time.Since(start)), underLoad)
	b.audit(t)
}

// checkRefusedAtOnce returns nil if a node refuses a request within a second, because it is behind.
func checkRefusedAtOnce(ctx context.Context, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, bulkDeadline)
	defer cancel()
	start := time.Now()
	result := grpcstatus.Convert(request(ctx))
	took := time.Since(start)
	if result.Code() != codes.Unavailable || !strings.Contains(result.Message(), "behind") || took > time.Second {
		return fmt.Errorf("the request returned %v %q after %s", result.Code(), result.Message(), harness.Format(took))
	}
	return nil
}

// checkNotReady returns nil if a port reports that its node is not ready. A timeout does not count.
func checkNotReady(port int) error {
	client := http.Client{Timeout: bulkDeadline}
	response, err := client.Get(fmt.Sprintf("http://127.0.0.1:%d/readyz", port))
	if err != nil {
		return err
	}
	_ = response.Body.Close()
	if response.StatusCode != http.StatusServiceUnavailable {
		return fmt.Errorf("%s returned %s", response.Request.URL, response.Status)
	}
	return nil
}
