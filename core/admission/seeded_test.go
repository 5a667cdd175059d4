package admission

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// tick is the simulated time between two steps of every request.
const tick = 100 * time.Millisecond

// habit describes how the requests of one connection behave.
type habit struct {
	conn        *Conn
	maxBytes    int64
	bytesPerSec int64 // 0 for a client that neither sends nor reads
	impatient   bool  // the client cancels requests at random
	steady      bool  // all requests and responses have maxBytes
	reconnects  bool  // each request uses a new connection
}

// request follows the order of resources as a port does: it receives its bytes, reserves memory for
// the response, scans, and sends the response.
type request struct {
	habit   *habit
	began   core.Time
	step    int
	left    int64 // bytes or turns that remain in the current step
	claims  [4]*Claim
	stalled bool
}

type world struct {
	t        *testing.T
	rng      *rand.Rand
	c        *Controller
	now      core.Time
	requests []*request
}

func (w *world) size(h *habit, r Resource) int64 {
	limit := min(h.maxBytes, w.c.MaxClaim(r))
	if h.steady || w.rng.IntN(4) == 0 {
		return limit
	}
	return 1 + w.rng.Int64N(limit)>>w.rng.IntN(12)
}

func (w *world) claim(r *request, k int, resource Resource, size int64) {
	r.claims[k] = new(r.habit.conn.NewClaim(resource, Class(w.rng.IntN(2))))
	r.claims[k].Owner = r
	require.NoError(w.t, w.c.Acquire(w.now, r.claims[k], size))
	r.left = size
}

// transfer moves the bytes of one tick and reports whether the transfer is complete.
func (w *world) transfer(r *request, claim *Claim) bool {
	w.c.BeginTransfer(w.now, claim)
	n := min(r.left, r.habit.bytesPerSec/int64(time.Second/tick))
	w.c.Moved(w.now, claim, n)
	r.left -= n
	if r.left == 0 {
		w.c.EndTransfer(claim)
	}
	return r.left == 0
}

// advance performs the request's next step, and reports whether the request has ended.
func (w *world) advance(r *request) bool {
	if r.stalled || r.habit.impatient && w.rng.IntN(20) == 0 {
		return true
	}
	for _, claim := range r.claims {
		if claim != nil && claim.Waiting() {
			return false
		}
	}
	switch r.step {
	case 0:
		w.claim(r, 0, Requests, w.size(r.habit, Requests))
	case 1:
		// Half of the requests of a stalled client get as far as the response.
		skips := r.habit.bytesPerSec == 0 && r.left%2 == 0
		if !skips && !w.transfer(r, r.claims[0]) {
			return false
		}
		w.claim(r, 1, Responses, w.size(r.habit, Responses))
	case 2:
		w.claim(r, 2, ShortScans+Resource(w.rng.IntN(2)), 1)
	case 3:
		w.claim(r, 3, Processors, 1)
		r.left = w.rng.Int64N(2)
	case 4:
		if r.left > 0 {
			r.left--
			w.c.Charge(r.claims[2], r.claims[3], Quantum)
			w.c.Yield(w.now, r.claims[3])
			return false
		}
		w.c.Release(r.claims[3])
		w.c.Release(r.claims[2])
		w.c.Release(r.claims[0])
		if size := w.size(r.habit, Responses); w.rng.IntN(2) == 0 {
			w.c.Resize(r.claims[1], size)
		} else {
			w.c.Overdraw(r.claims[1], size)
		}
		r.left = r.claims[1].Size()
	default:
		return w.transfer(r, r.claims[1])
	}
	r.step++
	return false
}

// run lets the given time pass. If repeat is true, each request that ends is followed by a new one.
func (w *world) run(d time.Duration, repeat bool) {
	for end := w.now.Add(d); w.now < end && len(w.requests) > 0; w.now = w.now.Add(tick) {
		for _, claim := range w.c.Stalled(w.now) {
			r := claim.Owner.(*request)
			require.Zero(w.t, r.habit.bytesPerSec, "a transfer that makes progress was ended")
			r.stalled = true
		}
		w.rng.Shuffle(len(w.requests), func(i, j int) { w.requests[i], w.requests[j] = w.requests[j], w.requests[i] })
		var open []*request
		for _, r := range w.requests {
			r.stalled = r.stalled || !repeat && r.habit.bytesPerSec == 0
			if !w.advance(r) {
				open = append(open, r)
			} else if next := w.end(r); repeat {
				open = append(open, next)
			}
			w.checkCapacities()
		}
		w.requests = open
		w.checkAccounts()
	}
}

// waitsSince reports whether a request that began before mark is still open, although its client
// makes progress.
func (w *world) waitsSince(mark core.Time) bool {
	return slices.ContainsFunc(w.requests, func(r *request) bool { return r.began < mark && r.habit.bytesPerSec > 0 })
}

// end releases the claims of a request, and returns its successor.
func (w *world) end(r *request) *request {
	for _, claim := range r.claims {
		if claim != nil {
			w.c.Release(claim)
		}
	}
	if h := r.habit; h.reconnects {
		old := h.conn
		h.conn = w.c.Open(old.Client())
		w.c.Close(old)
	}
	return &request{habit: r.habit, began: w.now}
}

func (w *world) checkCapacities() {
	for _, claim := range w.c.Granted() {
		if claim.Waiting() {
			w.t.Fatal("a waiting claim was reported as granted")
		}
	}
	for id := range w.c.pools {
		if p := &w.c.pools[id]; p.held < 0 || p.held > p.capacity {
			w.t.Fatalf("pool %s holds %d of %d", poolNames[id], p.held, p.capacity)
		}
	}
}

// checkAccounts compares the controller's totals with the resources that the requests really hold.
func (w *world) checkAccounts() {
	var held [poolCount + 1]int64
	allowances := map[*Conn]int64{}
	for _, r := range w.requests {
		for _, claim := range r.claims {
			if claim == nil || claim.Waiting() {
				continue
			}
			held[claim.pool] += claim.size
			if claim.pool == noPool {
				allowances[claim.conn] += claim.size
			}
		}
	}
	for id := range w.c.pools {
		if held[id] != w.c.pools[id].held {
			w.t.Fatalf("the claims hold %d of pool %s, which counts %d", held[id], poolNames[id], w.c.pools[id].held)
		}
	}
	for _, bytes := range allowances {
		if bytes > 2*AllowanceBytes {
			w.t.Fatalf("a connection holds %d bytes outside the budget", bytes)
		}
	}
}

// Clients of all kinds keep the controller overloaded. Its budget is never exceeded, every request
// of a client that makes progress ends while the overload continues, and
// nothing is left afterwards. Run one seed with -run 'Seeded/SEED$'.
func TestController_SeededOverload(t *testing.T) {
	const warmUp, horizon = 5 * time.Minute, 2 * time.Hour
	seeds := uint64(60)
	if testing.Short() {
		seeds = 4
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			limits := Limits{Memory: MinMemory << rng.IntN(3), Processors: 8 + rng.Int64N(8)}
			w := &world{t: t, rng: rng, c: New(limits)}
			var habits []*habit
			for client := range 2 + rng.IntN(4) {
				for range 1 + rng.IntN(3) {
					h := &habit{conn: w.c.Open(fmt.Sprint(client)), maxBytes: []int64{SmallBytes, MediumBytes, 1 << 30}[rng.IntN(3)],
						bytesPerSec: []int64{0, 20 << 20, 200 << 20}[rng.IntN(3)], impatient: rng.IntN(5) == 0, reconnects: rng.IntN(4) == 0}
					if len(habits) == 0 {
						h.bytesPerSec = 20 << 20
					}
					habits = append(habits, h)
					for range 1 + rng.IntN(12) {
						w.requests = append(w.requests, &request{habit: h})
					}
				}
			}
			if seed%2 == 0 { // a client whose transfers overlap, so that the large pools never become empty by themselves
				for k := range int64(30) {
					h := &habit{conn: w.c.Open("steady"), maxBytes: MediumBytes + 1, bytesPerSec: 400_000 + 37_000*k, steady: true}
					habits = append(habits, h)
					w.requests = append(w.requests, &request{habit: h})
				}
			}
			w.run(warmUp, true)
			for mark := w.now; w.waitsSince(mark); w.run(time.Second, true) {
				require.Less(t, w.now.Sub(mark), horizon, "a request starves")
			}
			w.run(horizon, false)
			require.Empty(t, w.requests, "deadlock")
			for _, h := range habits {
				w.c.Close(h.conn)
			}
			require.Empty(t, w.c.clients)
			require.False(t, w.c.Contended())
		})
	}
}
