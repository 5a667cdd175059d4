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

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/consistency"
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
	counters *consistency.Counters
	acks     ackTracker

	// histories has one entry per round. Only the test's goroutine uses it.
	histories []*consistency.History
	// current is the last entry of histories, in which the clients record new operations.
	current atomic.Pointer[consistency.History]
	paused  atomic.Bool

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
	w := &workload{workloadOptions: opts, seed: seed, counters: consistency.NewCounters("counter/", opts.clients)}
	w.nextRound()
	return w
}

// nextRound moves the clients to a new set of shared keys, and returns the number of the round.
// Round 0 is the time before the first fault.
func (w *workload) nextRound() int {
	round := len(w.histories)
	h := consistency.NewHistory(fmt.Sprintf("round%d/", round))
	w.histories = append(w.histories, h)
	w.current.Store(h)
	return round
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
	case err == nil || consistency.StoreError(err) != nil:
	case consistency.NotExecuted(err):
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
	// It is nil if no caller is waiting.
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
	store := consistency.Native{Client: w.client}
	sent := time.Now()
	var err error
	switch percent := w.rng.IntN(100); {
	case percent < 20:
		return w.load.counters.Read(ctx, store, w.rng)
	case percent < 40:
		return w.load.current.Load().Read(ctx, store, w.id, w.rng)
	case percent < 70:
		err = w.load.counters.Increment(ctx, store, w.id)
	default:
		err = w.load.current.Load().Update(ctx, store, w.id, w.rng)
	}
	if err == nil {
		w.load.acks.record(sent)
	}
	return err
}
