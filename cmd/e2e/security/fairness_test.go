//go:build e2e

package security

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

const (
	// greedyInFlight and modestInFlight are the numbers of requests that the two large users keep
	// in flight.
	greedyInFlight = 256
	modestInFlight = 16
	// minShare is the part of the throughput that each of them must get.
	minShare = 1.0 / 3
	// maxLatencyRatio limits the small user's median latency, relative to the greedy user's.
	maxLatencyRatio = 1.0 / 5
	// fairnessWarmUp is the time for opening the connections and filling the queues.
	fairnessWarmUp = 3 * time.Second
)

// requestKind describes the requests of one user.
type requestKind struct {
	// keys is the number of keys that a read returns, or 0 for puts.
	keys       int
	valueBytes int
}

// contest describes the requests of the large users and of the small user.
type contest struct {
	name         string
	large, small requestKind
}

var (
	putContest  = contest{"puts", requestKind{valueBytes: 100_000}, requestKind{valueBytes: 100}}
	readContest = contest{"reads", requestKind{keys: 10_000, valueBytes: 16}, requestKind{keys: 1, valueBytes: 16}}
)

// port is one of the two ports that serve clients.
type port struct {
	name string
	// connect stores the keys that the requests read, and returns one function per request in flight.
	connect func(ctx context.Context, user *attacker, prefix string, kind requestKind, inFlight int) []func() error
}

var (
	nativePort = port{"native", connectNative}
	etcdPort   = port{"etcd", connectEtcd}
)

// connectNative uses one connection per request in flight, because a node serves the reads of one
// connection in order.
func connectNative(ctx context.Context, user *attacker, prefix string, kind requestKind, inFlight int) (calls []func() error) {
	master := user.master(ctx)
	op, request := wire.OpSet, wire.AppendUpdate(nil, command.Set{Key: prefix, Value: incompressible(kind.valueBytes)})
	if kind.keys > 0 {
		user.fillNative(ctx, prefix, kind.keys, kind.valueBytes)
		op, request = wire.OpRangeEntries, encodeQuery(nativeRangeOf(prefix))
	}
	for range inFlight {
		c, err := user.dialClient(ctx, master)
		require.NoError(user.t, err)
		calls = append(calls, func() error { return c.mustServe(op, request) })
	}
	return calls
}

// connectEtcd uses one connection for all requests, as etcd's client does.
func connectEtcd(ctx context.Context, user *attacker, prefix string, kind requestKind, inFlight int) (calls []func() error) {
	cl := user.newEtcdClient(ctx, user.master(ctx))
	put := &pb.PutRequest{Key: []byte(prefix), Value: incompressible(kind.valueBytes)}
	call := func() error {
		_, err := cl.Put(ctx, put)
		return err
	}
	if kind.keys > 0 {
		user.fillEtcd(ctx, prefix, kind.keys, kind.valueBytes, 0)
		list, err := cl.Range(ctx, rangeOf(prefix))
		require.NoError(user.t, err)
		require.Len(user.t, list.Kvs, kind.keys)
		// Decoding the responses would make the test slower than the node.
		request := slices.Concat(field(1, []byte(prefix)), field(2, rangeOf(prefix).RangeEnd))
		call = func() error { return cl.call(ctx, methodRange, request) }
	}
	return slices.Repeat([]func() error{call}, inFlight)
}

// fairness holds the measurements of the three users.
type fairness struct{ greedy, modest, small load.Window }

func (f *fairness) greedyShare() float64 {
	return float64(f.greedy.Acked) / float64(f.greedy.Acked+f.modest.Acked)
}

func (f *fairness) latencyRatio() float64 {
	return f.small.At(50).Seconds() / f.greedy.At(50).Seconds()
}

// measureFairness runs a contest at the master of a new cluster. The small user shares the port of
// the greedy user.
func measureFairness(t *testing.T, opts localcluster.Options, c contest, greedyPort, modestPort port) *fairness {
	opts.TLS = true
	opts.Etcd = true
	a := newAttacker(t, opts, true)
	length := harness.Duration(10*time.Second, 4*time.Second)
	ctx, cancel := context.WithTimeout(t.Context(), length+harness.Timeout)
	var callers sync.WaitGroup
	defer callers.Wait()
	defer cancel()
	startWithUsers(ctx, a)

	users := [][]func() error{
		greedyPort.connect(ctx, a.withKeyOf(writerUser), dataPrefix, c.large, greedyInFlight),
		modestPort.connect(ctx, a.withKeyOf(lockUser), lockPrefix, c.large, modestInFlight),
		greedyPort.connect(ctx, a.withKeyOf(workloadUser), workloadKey, c.small, 1),
	}
	var recorders []*load.Recorder
	for _, calls := range users {
		recorder := load.NewRecorder()
		recorders = append(recorders, recorder)
		for i, call := range calls {
			callers.Go(func() { repeatUntilFailure(recorder, i, call) })
		}
	}
	var f fairness
	for _, period := range []time.Duration{fairnessWarmUp, length} {
		time.Sleep(period)
		f = fairness{recorders[0].Take(), recorders[1].Take(), recorders[2].Take()}
		require.NoError(t, errors.Join(f.greedy.Why, f.modest.Why, f.small.Why))
	}
	harness.LogWindow(t, fmt.Sprintf("%d in flight on the %s port", greedyInFlight, greedyPort.name), &f.greedy)
	harness.LogWindow(t, fmt.Sprintf("%d in flight on the %s port", modestInFlight, modestPort.name), &f.modest)
	harness.LogWindow(t, fmt.Sprintf("1 small request on the %s port", greedyPort.name), &f.small)
	t.Logf("shares: greedy %.0f%%, modest %.0f%%; median latencies: greedy %v, modest %v, small %v",
		100*f.greedyShare(), 100*(1-f.greedyShare()), f.greedy.At(50), f.modest.At(50), f.small.At(50))
	require.NoError(t, a.cluster.Failed())
	require.NotZero(t, f.small.Acked, "requests of the small user")
	return &f
}

func repeatUntilFailure(recorder *load.Recorder, caller int, call func() error) {
	for {
		start := time.Now()
		if err := call(); err != nil {
			recorder.Fail(caller, 1, err)
			return
		}
		recorder.Ack(caller, time.Since(start))
		// The pause keeps a caller whose requests are fast from taking a CPU from the node.
		time.Sleep(time.Until(start.Add(time.Millisecond)))
	}
}

func TestUsersGetFairShares(t *testing.T) {
	for _, c := range []contest{putContest, readContest} {
		for _, ports := range [][2]port{{etcdPort, nativePort}, {nativePort, etcdPort}} {
			t.Run(c.name+"/greedy-on-"+ports[0].name, func(t *testing.T) {
				f := measureFairness(t, localcluster.Options{}, c, ports[0], ports[1])
				assert.GreaterOrEqual(t, f.greedyShare(), minShare, "share of the greedy user")
				assert.GreaterOrEqual(t, 1-f.greedyShare(), minShare, "share of the modest user")
				assert.Less(t, f.latencyRatio(), maxLatencyRatio, "median latency of the small user, relative to the greedy user's")
			})
		}
	}
}
