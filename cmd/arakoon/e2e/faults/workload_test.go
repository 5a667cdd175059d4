//go:build e2e

package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	// shortTimeout limits operations in tests that crash or pause nodes. It keeps a paused node
	// from blocking a client for the whole round.
	shortTimeout = time.Second
	// longTimeout limits operations in tests in which the cluster should stay available.
	longTimeout = 10 * time.Second
	// operationInterval is the average pause between two operations of a client.
	operationInterval = 8 * time.Millisecond
	// reconnectInterval is the additional pause of a client that reconnects for each operation.
	reconnectInterval = 40 * time.Millisecond
)

type workloadOptions struct {
	config  client.Config
	clients int
	// reconnecting is the number of clients that open a new connection for each operation.
	reconnecting int
	// timeout limits each operation, including the client's retries.
	timeout time.Duration
}

// workload is a set of clients that read and write continuously and record the results.
type workload struct {
	workloadOptions
	seed     uint64
	counters *counters
	acks     ackTracker

	// histories has one entry per round. Only the test's goroutine uses it.
	histories []*history
	// current is the last entry of histories, in which the clients record new operations.
	current atomic.Pointer[history]
	// values counts the values written to shared keys, so that each one is unique.
	values atomic.Int64
	paused atomic.Bool

	// refused counts operations that certainly were not executed, although the client retried
	// until its timeout.
	refused atomic.Int64
	// unknown counts operations that may or may not have been executed.
	unknown atomic.Int64
	// stoppedNodes is the set of names of nodes that may cause unknown outcomes, because the test
	// has stopped them.
	stoppedNodes sync.Map

	mu sync.Mutex
	// failures holds the errors that stoppedNodes does not explain.
	failures []error

	cancel context.CancelFunc
	wg     sync.WaitGroup
}

func newWorkload(opts workloadOptions, seed uint64) *workload {
	w := &workload{workloadOptions: opts, seed: seed, counters: newCounters(opts.clients)}
	w.nextRound()
	return w
}

// nextRound moves the clients to a new set of shared keys, and returns the number of the round.
// Round 0 is the time before the first fault.
func (w *workload) nextRound() int {
	h := &history{round: len(w.histories), start: time.Now()}
	w.histories = append(w.histories, h)
	w.current.Store(h)
	return h.round
}

// start starts the clients. It may be called again after stop.
func (w *workload) start(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	w.cancel = cancel
	t.Cleanup(w.stop)
	for id := range w.clients {
		c, err := client.New(w.config)
		require.NoError(t, err)
		worker := &worker{load: w, id: id, client: c, rng: rand.New(rand.NewPCG(w.seed, uint64(id)))}
		w.wg.Go(func() { worker.run(ctx) })
	}
}

// stop stops the clients and waits for their operations in flight.
func (w *workload) stop() {
	w.cancel()
	w.wg.Wait()
}

// countFailure counts err if it means that an operation got no response from the store.
func (w *workload) countFailure(err error) {
	switch {
	case err == nil || storeError(err) != nil:
	case notExecuted(err):
		w.refused.Add(1)
		w.addFailure(err)
	default:
		w.unknown.Add(1)
		if !w.causedByStoppedNode(err) {
			w.addFailure(err)
		}
	}
}

func (w *workload) addFailure(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failures = append(w.failures, err)
}

// causedByStoppedNode reports whether err is a broken connection to one of stoppedNodes.
func (w *workload) causedByStoppedNode(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	if !ok {
		return false
	}
	for name := range w.stoppedNodes.Range {
		if strings.HasPrefix(fmt.Sprint(e.Cause), name.(string)) {
			return true
		}
	}
	return false
}

// checkAvailable returns the errors of the operations that were refused, and of those whose outcome
// a running node left unknown.
func (w *workload) checkAvailable() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return errors.Join(w.failures...)
}

// ackTracker records when updates are acknowledged. It is safe for concurrent use.
type ackTracker struct {
	mu    sync.Mutex
	count int64
	// waiter receives the time of the first acknowledgement of an update sent after waitingSince.
	// It is nil if nobody is waiting.
	waiter       chan time.Time
	waitingSince time.Time
	lastAck      time.Time
	longestGap   time.Duration
}

// record notes the acknowledgement of an update that was sent at the given time.
func (a *ackTracker) record(sent time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	a.count++
	a.longestGap = max(a.longestGap, now.Sub(a.lastAck))
	a.lastAck = now
	if a.waiter != nil && sent.After(a.waitingSince) {
		a.waiter <- now
		a.waiter = nil
	}
}

// next returns a channel that receives the time of the first acknowledgement of an update that is
// sent after this call. It supersedes the channels of earlier calls.
func (a *ackTracker) next() <-chan time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.waitingSince = time.Now()
	a.waiter = make(chan time.Time, 1)
	return a.waiter
}

// takeLongestGap returns the longest time without an acknowledgement since its previous call.
func (a *ackTracker) takeLongestGap() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	gap := a.longestGap
	a.longestGap = 0
	a.lastAck = time.Now()
	return gap
}

func (a *ackTracker) total() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.count
}

// worker is one client of a workload.
type worker struct {
	load   *workload
	id     int
	client *client.Client
	rng    *rand.Rand
}

func (w *worker) run(ctx context.Context) {
	for ctx.Err() == nil {
		if !w.load.paused.Load() {
			w.load.countFailure(w.operate())
		}
		if w.id < w.load.reconnecting {
			_ = w.client.Close()
			w.client, _ = client.New(w.load.config) // start has validated the configuration.
			time.Sleep(reconnectInterval)
		}
		time.Sleep(operationInterval/2 + time.Duration(w.rng.Int64N(int64(operationInterval))))
	}
	_ = w.client.Close()
}

// operate performs one random operation. Stopping the workload does not cancel the operation,
// because that would count as a failure.
func (w *worker) operate() error {
	ctx, cancel := context.WithTimeout(context.Background(), w.load.timeout)
	defer cancel()
	switch percent := w.rng.IntN(100); {
	case percent < 30:
		return w.incrementCounter(ctx)
	case percent < 50:
		return w.readCounter(ctx)
	case percent < 80:
		return w.updateSharedKeys(ctx)
	default:
		return w.readSharedKeys(ctx)
	}
}

func (w *worker) incrementCounter(ctx context.Context) error {
	c := w.load.counters.all[w.id]
	from := c.acknowledged()
	sent := time.Now()
	found, err := w.client.TestAndSet(ctx, c.key, encodeCounter(from), encodeCounter(from+1))
	if err != nil {
		return err
	}
	w.load.counters.recordIncrement(c, found)
	w.load.acks.record(sent)
	return nil
}

func (w *worker) readCounter(ctx context.Context) error {
	c := w.load.counters.random(w.rng)
	floor := c.floor()
	values, err := w.client.MultiGetOption(ctx, []string{c.key})
	if err != nil {
		return err
	}
	w.load.counters.recordRead(c, floor, values[0], "a client")
	return nil
}

func (w *worker) updateSharedKeys(ctx context.Context) error {
	h := w.load.current.Load()
	keys := h.randomPair(w.rng)
	a, b := keys[0], keys[1]
	value := w.uniqueValue()
	sent := time.Now()
	call := h.now()

	var update command.Update
	var err error
	result := command.None
	switch w.rng.IntN(6) {
	case 0:
		update = command.Delete{Key: a}
		err = w.client.Delete(ctx, a)
	case 1:
		update = command.TestAndSet{Key: a, Wanted: command.Some(value)}
		result, err = w.client.TestAndSet(ctx, a, command.None, command.Some(value))
	case 2:
		second := w.uniqueValue()
		update = command.Sequence{Updates: []command.Update{
			command.AssertExists{Key: a},
			command.Set{Key: a, Value: value},
			command.Set{Key: b, Value: second},
		}}
		err = w.client.Apply(ctx, client.NewSequence().AssertExists(a).Set(a, value).Set(b, second))
	default:
		update = command.Set{Key: a, Value: value}
		err = w.client.Set(ctx, a, value)
	}
	h.recordUpdate(w.id, call, update, result, err)
	if err == nil {
		w.load.acks.record(sent)
	}
	return err
}

func (w *worker) readSharedKeys(ctx context.Context) error {
	h := w.load.current.Load()
	keys := h.randomPair(w.rng)
	call := h.now()
	if w.rng.IntN(4) == 0 {
		values, err := w.client.MultiGetOption(ctx, keys)
		h.recordQuery(w.id, call, command.MultiGetOption{Keys: keys}, command.QueryResult{Options: values}, err)
		return err
	}
	value, err := w.client.Get(ctx, keys[0])
	h.recordQuery(w.id, call, command.Get{Key: keys[0]}, command.QueryResult{Value: value}, err)
	return err
}

func (w *worker) uniqueValue() []byte {
	return fmt.Appendf(nil, "c%d.%d", w.id, w.load.values.Add(1))
}
