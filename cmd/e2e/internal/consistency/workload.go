package consistency

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// CounterPrefix follows the prefix of a [Workload] in the keys of its counters.
const CounterPrefix = "counter/"

// Workload performs random reads and updates on one key space, and records their results. The
// clients may use different protocols. It is safe for concurrent use.
//
// Each round has its own shared keys, which keeps the histories short enough to check.
type Workload struct {
	Counters *Counters
	// Acks records the successful updates.
	Acks Acks

	prefix string

	mu      sync.Mutex
	rounds  []*Round // the rounds that have not been retired, oldest first
	started int      // the number of rounds so far
}

// Round is the history of the keys that the clients share between two calls of [Workload.NextRound].
type Round struct {
	*History
	Number   int
	inFlight sync.WaitGroup
}

// NewWorkload returns a workload in round 0 for the given number of clients. All its keys begin
// with prefix, and must not exist yet.
func NewWorkload(prefix string, clients int) *Workload {
	w := &Workload{Counters: newCounters(prefix+CounterPrefix, clients), prefix: prefix}
	w.NextRound()
	return w
}

// NextRound moves the clients to new shared keys, and returns the number of the new round.
func (w *Workload) NextRound() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	number := w.started
	w.started++
	w.rounds = append(w.rounds, &Round{History: newHistory(fmt.Sprintf("%sround%d/", w.prefix, number)), Number: number})
	return number
}

// Current returns the history of the current round, for a caller that sends its own operations.
// [Workload.Retire] does not wait for those.
func (w *Workload) Current() *History {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.rounds[len(w.rounds)-1].History
}

// enter returns the current round. The caller must call inFlight.Done after its operation.
func (w *Workload) enter() *Round {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.rounds[len(w.rounds)-1]
	r.inFlight.Add(1)
	return r
}

// Operate performs one random operation for the client with the given number, which must have no
// other operation in flight. It reports whether the operation was an update, and returns an error if
// the operation had no result. A missing key or a failed assertion is a result.
//
// Only the timeout interrupts the operation, so that stopping a client causes no unknown outcome.
func (w *Workload) Operate(store Store, clientID int, rng *rand.Rand, timeout time.Duration) (update bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	r := w.enter()
	defer r.inFlight.Done()
	sent := time.Now()
	switch percent := rng.IntN(100); {
	case percent < 20:
		err = w.Counters.read(ctx, store, rng)
	case percent < 40:
		err = r.read(ctx, store, clientID, rng)
	case percent < 70:
		update = true
		err = w.Counters.increment(ctx, store, clientID)
	default:
		update = true
		err = r.update(ctx, store, clientID, rng)
	}
	if update && err == nil {
		w.Acks.Record(sent)
	}
	if storeError(err) != nil {
		return update, nil
	}
	return update, err
}

// Retire removes all rounds but the latest keep, waits for their operations in flight, and returns
// them, oldest first. The caller then checks each one with [History.ReadAll] and [History.Check].
// If keep is 0, no further operation may begin before the next call of [Workload.NextRound].
func (w *Workload) Retire(keep int) []*Round {
	w.mu.Lock()
	count := max(len(w.rounds)-keep, 0)
	retired := slices.Clone(w.rounds[:count])
	w.rounds = slices.Delete(w.rounds, 0, count)
	w.mu.Unlock()
	for _, r := range retired {
		r.inFlight.Wait()
	}
	return retired
}
