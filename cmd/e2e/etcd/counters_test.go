//go:build e2e

package etcd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	// counterInterval is the time between two increments of a counterLoad.
	counterInterval = 5 * time.Millisecond
	// callTimeout is longer than the servers' own timeouts, so that they decide when a call fails.
	callTimeout = 45 * time.Second
)

var (
	errNotOnce   = errors.New("an update did not run exactly once")
	errStaleRead = errors.New("a linearizable read was stale")
)

// counterStore increments and reads counters. A counter that does not exist has the value 0.
type counterStore interface {
	// increment increments a counter whose value should be current, and returns the new value.
	increment(ctx context.Context, key string, current int64) (int64, error)
	// read is a linearizable read.
	read(ctx context.Context, key string) (int64, error)
}

// dialMember returns a plain gRPC connection to one member. It is used instead of etcd's client
// library, which hides failures by retrying. Calls wait while the member is down.
func dialMember(t *testing.T, c cluster, member int, opts ...grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	const reconnectDelay = 10 * time.Millisecond
	opts = append(opts,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithNoProxy(),
		grpc.WithDisableRetry(),
		grpc.WithDefaultCallOptions(grpc.WaitForReady(true)),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: reconnectDelay, Multiplier: 1, MaxDelay: reconnectDelay},
			MinConnectTimeout: callTimeout,
		}))
	conn, err := grpc.NewClient("passthrough:///"+c.Endpoints()[member], opts...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// etcdCounters uses the version of a key as the counter. Its transaction has no comparison, so a
// transaction that runs twice increments the counter twice.
type etcdCounters struct{ kv pb.KVClient }

// etcdStores returns one store for each of the given members.
func etcdStores(t *testing.T, c cluster, members ...int) []counterStore {
	var stores []counterStore
	for _, member := range members {
		stores = append(stores, etcdCounters{pb.NewKVClient(dialMember(t, c, member))})
	}
	return stores
}

func (s etcdCounters) increment(ctx context.Context, key string, _ int64) (int64, error) {
	response, err := s.kv.Txn(ctx, &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte(key), Value: []byte("v")}}},
		{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte(key)}}},
	}})
	if err != nil {
		return 0, err
	}
	if len(response.Responses) != 2 {
		return 0, fmt.Errorf("the transaction returned %d responses instead of 2", len(response.Responses))
	}
	return versionIn(response.Responses[1].GetResponseRange()), nil
}

func (s etcdCounters) read(ctx context.Context, key string) (int64, error) {
	response, err := s.kv.Range(ctx, &pb.RangeRequest{Key: []byte(key)})
	return versionIn(response), err
}

func versionIn(response *pb.RangeResponse) int64 {
	if len(response.GetKvs()) == 0 {
		return 0
	}
	return response.Kvs[0].Version
}

// nativeCounters stores counters as decimal values through the native port.
type nativeCounters struct{ client *client.Client }

func nativeStore(t *testing.T, c arakoonCluster) counterStore {
	t.Helper()
	library, err := client.New(c.nodes.ClientConfig())
	require.NoError(t, err)
	t.Cleanup(func() { _ = library.Close() })
	return nativeCounters{library}
}

func (s nativeCounters) increment(ctx context.Context, key string, current int64) (int64, error) {
	previous, err := s.client.Replace(ctx, key, client.Some(strconv.AppendInt(nil, current+1, 10)))
	if err != nil || !previous.Some {
		return 1, err
	}
	value, err := strconv.ParseInt(string(previous.Bytes), 10, 64)
	return value + 1, err
}

func (s nativeCounters) read(ctx context.Context, key string) (int64, error) {
	value, err := s.client.Get(ctx, key)
	if errors.Is(err, client.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(value), 10, 64)
}

// counter is a key with at most one increment in flight. A counter is not used again after a failed
// increment, so that an unknown outcome cannot hide a duplicate of another increment.
type counter struct {
	key    string
	acked  int64 // the number of acknowledged increments
	failed bool
}

// ledger holds the counters of one key space. Several loads can use it one after the other.
type ledger struct {
	mu   sync.Mutex
	all  []*counter
	idle []*counter
	// latest is a copy of the counter whose increment was acknowledged most recently.
	latest counter
	// violation is the first wrong response, or nil.
	violation error
}

func newLedger() *ledger { return &ledger{latest: counter{key: "counter/none"}} }

// take returns a counter that only the caller may use until it calls release.
func (l *ledger) take() *counter {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.idle) == 0 {
		c := &counter{key: fmt.Sprint("counter/", len(l.all))}
		l.all = append(l.all, c)
		return c
	}
	c := l.idle[0]
	l.idle = l.idle[1:]
	return c
}

func (l *ledger) release(c *counter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.idle = append(l.idle, c)
}

func (l *ledger) acknowledge(c *counter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.acked++
	l.latest = *c
}

func (l *ledger) lastAcknowledged() counter {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.latest
}

func (l *ledger) report(violation error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.violation == nil {
		l.violation = violation
	}
}

// audit returns the first wrong response that a load has seen. Otherwise it reads all counters and
// checks that every acknowledged increment ran once, and every failed one at most once. No load may
// be running.
func (l *ledger) audit(ctx context.Context, store counterStore) error {
	if l.violation != nil {
		return l.violation
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for _, c := range l.all {
		value, err := store.read(ctx, c.key)
		if err != nil {
			return err
		}
		if value != c.acked && (!c.failed || value != c.acked+1) {
			return fmt.Errorf("%w: %s ends at %d after %d acknowledged increments", errNotOnce, c.key, value, c.acked)
		}
	}
	return nil
}

// counterLoad is an open-loop load. In every interval it starts an increment, whose result is read
// back through the next store, and an independent read. New calls therefore arrive at every stage
// of a failover, even if earlier calls are stuck. No call is retried.
type counterLoad struct {
	ledger  *ledger
	stores  []counterStore
	updates *load.Recorder
	reads   *load.Recorder
	// acked counts the acknowledged increments of each store.
	acked []atomic.Int64
	// stop starts no further calls, and waits for the calls in flight.
	stop func()

	mu      sync.Mutex
	longest time.Duration // the duration of the longest call since the last call of take
	// inFlight counts the calls that have begun since the last call of waitCallsInFlight.
	inFlight *sync.WaitGroup
}

// start starts a load that uses the stores in turn.
func (l *ledger) start(t *testing.T, stores ...counterStore) *counterLoad {
	w := &counterLoad{
		ledger:   l,
		stores:   stores,
		updates:  load.NewRecorder(),
		reads:    load.NewRecorder(),
		acked:    make([]atomic.Int64, len(stores)),
		inFlight: new(sync.WaitGroup),
	}
	running, cancel := context.WithCancel(t.Context())
	var calls sync.WaitGroup
	w.stop = func() {
		cancel()
		calls.Wait()
	}
	t.Cleanup(w.stop)
	calls.Go(func() {
		ticker := time.NewTicker(counterInterval)
		defer ticker.Stop()
		for i := 0; running.Err() == nil; i = (i + 1) % len(stores) {
			store := i
			calls.Go(func() { w.increment(t.Context(), store) })
			calls.Go(func() { w.read(t.Context(), store, l.lastAcknowledged()) })
			<-ticker.C
		}
	})
	return w
}

func (w *counterLoad) increment(ctx context.Context, store int) {
	c := w.ledger.take()
	value, ok := w.call(ctx, w.updates, func(ctx context.Context) (int64, error) {
		return w.stores[store].increment(ctx, c.key, c.acked)
	})
	if !ok {
		c.failed = true
		return
	}
	w.acked[store].Add(1)
	w.ledger.acknowledge(c)
	if value != c.acked {
		w.ledger.report(fmt.Errorf("%w: increment %d of %s returned %d", errNotOnce, c.acked, c.key, value))
	}
	w.read(ctx, (store+1)%len(w.stores), *c)
	w.ledger.release(c)
}

// read checks that a read includes the increments of c, which were acknowledged before it starts.
func (w *counterLoad) read(ctx context.Context, store int, c counter) {
	value, ok := w.call(ctx, w.reads, func(ctx context.Context) (int64, error) {
		return w.stores[store].read(ctx, c.key)
	})
	if ok && value < c.acked {
		w.ledger.report(fmt.Errorf("%w: %s was %d after %d acknowledged increments", errStaleRead, c.key, value, c.acked))
	}
}

func (w *counterLoad) call(ctx context.Context, recorder *load.Recorder, f func(context.Context) (int64, error)) (value int64, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	w.mu.Lock()
	inFlight := w.inFlight
	inFlight.Add(1)
	w.mu.Unlock()
	defer inFlight.Done()
	start := time.Now()
	value, err := f(ctx)
	took := time.Since(start)
	w.mu.Lock()
	w.longest = max(w.longest, took)
	w.mu.Unlock()
	if err != nil {
		recorder.Fail(0, 1, fmt.Errorf("the call of %s failed after %v: %w", start.Format("15:04:05.000"), took.Round(time.Millisecond), err))
		return 0, false
	}
	recorder.Ack(0, took)
	return value, true
}

// waitCallsInFlight waits until the calls that have already begun have ended, while the load goes on.
func (w *counterLoad) waitCallsInFlight() {
	w.mu.Lock()
	earlier := w.inFlight
	w.inFlight = new(sync.WaitGroup)
	w.mu.Unlock()
	earlier.Wait()
}

// waitProgress waits until every store has acknowledged count more increments.
func (w *counterLoad) waitProgress(t *testing.T, count int64) {
	t.Helper()
	var goals []int64
	for i := range w.acked {
		goals = append(goals, w.acked[i].Load()+count)
	}
	waitFor(t, func() error {
		for i, goal := range goals {
			if missing := goal - w.acked[i].Load(); missing > 0 {
				return fmt.Errorf("store %d has acknowledged %d of %d increments", i, count-missing, count)
			}
		}
		return nil
	})
}

// loadResult holds the measurements of a counterLoad for one period.
type loadResult struct {
	updates, reads load.Window
	// longestCall includes the calls that failed.
	longestCall time.Duration
}

// take returns the measurements since the previous call.
func (w *counterLoad) take() loadResult {
	w.mu.Lock()
	defer w.mu.Unlock()
	result := loadResult{updates: w.updates.Take(), reads: w.reads.Take(), longestCall: w.longest}
	w.longest = 0
	return result
}

// finish stops the load and returns its last measurements.
func (w *counterLoad) finish() loadResult {
	// The time spent waiting for stuck calls is not a gap, because no new calls are started.
	result := w.take()
	w.stop()
	rest := w.take()
	rest.updates.Stall = 0
	rest.reads.Stall = 0
	result.updates.Add(&rest.updates)
	result.reads.Add(&rest.reads)
	result.longestCall = max(result.longestCall, rest.longestCall)
	return result
}

// gap returns the longest time without an acknowledged update.
func (r loadResult) gap() time.Duration { return r.updates.Stall }

// failures returns an error if any call failed.
func (r loadResult) failures() error {
	if r.updates.Failed+r.reads.Failed == 0 {
		return nil
	}
	return fmt.Errorf("%d updates and %d reads failed: %w", r.updates.Failed, r.reads.Failed, errors.Join(r.updates.Why, r.reads.Why))
}

func (r loadResult) String() string {
	return fmt.Sprintf("%d updates (%d failed), %d reads (%d failed), gap %v, longest call %v",
		r.updates.Acked, r.updates.Failed, r.reads.Acked, r.reads.Failed, r.gap().Round(time.Millisecond), r.longestCall.Round(time.Millisecond))
}

// faultyCounters is a store in memory. Increment number faultyAfter and all later reads are faulty.
type faultyCounters struct {
	step int64 // the amount that a faulty increment adds
	lag  int64 // the amount by which a faulty read is behind

	mu         sync.Mutex
	increments int
	values     map[string]int64
}

const faultyAfter = 10

func (s *faultyCounters) increment(_ context.Context, key string, _ int64) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.increments++
	result := s.values[key] + 1
	if s.increments == faultyAfter {
		s.values[key] += s.step
	} else {
		s.values[key]++
	}
	return result, nil
}

func (s *faultyCounters) read(_ context.Context, key string) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.increments >= faultyAfter {
		return s.values[key] - s.lag, nil
	}
	return s.values[key], nil
}

func TestControlCounterLoadDetectsAnomalies(t *testing.T) {
	cases := []struct {
		name  string
		store *faultyCounters
		want  error
	}{
		{"none", &faultyCounters{step: 1}, nil},
		{"duplicate update", &faultyCounters{step: 2}, errNotOnce},
		{"lost update", &faultyCounters{step: 0}, errStaleRead},
		{"stale read", &faultyCounters{step: 1, lag: 1}, errStaleRead},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			c.store.values = map[string]int64{}
			counters := newLedger()
			w := counters.start(t, c.store)
			w.waitProgress(t, 2*faultyAfter)
			w.stop()
			require.ErrorIs(t, counters.audit(t.Context(), c.store), c.want)
		})
	}
}
