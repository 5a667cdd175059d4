package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Times of the workload.
const (
	opTimeout     = time.Second            // then an update's outcome is unknown: it must not block its client while a node is stopped
	patience      = 10 * time.Second       // the same where nodes are only replaced: nobody may have to give up
	stall         = 300 * time.Millisecond // of silence, then a client looks for the master again
	pace          = 8 * time.Millisecond   // between two operations of a client, on average
	reconnectPace = 40 * time.Millisecond  // more for one that connects anew each time
)

// workload is the clients that write and read all the time.
type workload struct {
	counters     *counters
	current      atomic.Pointer[history] // of the running round
	quiet        atomic.Bool             // the clients pause
	acks         ackClock
	cfg          client.Config
	reconnecting int // so many of the clients begin anew for each operation
	seed         uint64
	timeout      time.Duration         // of an operation
	refused      atomic.Int64          // operations that nobody took within that time
	unknown      atomic.Int64          // updates that may or may not have been carried out
	killed       sync.Map              // names of the nodes that were switched off
	failure      atomic.Pointer[error] // the first that no such node explains

	stop context.CancelFunc
	wg   sync.WaitGroup
}

// ackClock tells when the first update was acknowledged that was sent after a
// given moment.
type ackClock struct {
	mu    sync.Mutex
	after time.Time
	first chan time.Time // capacity 1

	last time.Time     // of the newest acknowledgement
	gap  time.Duration // the longest between two
}

// watch begins to wait for an update that is sent from now on.
func (a *ackClock) watch() <-chan time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.after, a.first = time.Now(), make(chan time.Time, 1)
	return a.first
}

// longestGap returns the longest time without an acknowledgement since it was last called.
func (a *ackClock) longestGap() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	gap := a.gap
	a.gap, a.last = 0, time.Now()
	return gap
}

func (a *ackClock) note(sent time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.gap, a.last = max(a.gap, time.Since(a.last)), time.Now()
	if a.first != nil && sent.After(a.after) {
		a.first <- time.Now()
		a.first = nil
	}
}

// start sets one client per counter going.
func (w *workload) start() error {
	ctx, stop := context.WithCancel(context.Background())
	w.stop = stop
	for i := range w.counters.all {
		c, err := client.New(w.cfg)
		if err != nil {
			stop()
			return err
		}
		u := &user{w: w, id: i, c: c, rng: rand.New(rand.NewPCG(w.seed, uint64(i)))}
		w.wg.Go(func() { u.run(ctx) })
	}
	return nil
}

// end stops the clients and waits for their last operation.
func (w *workload) end() {
	w.stop()
	w.wg.Wait()
}

// user is one client of the workload.
type user struct {
	w   *workload
	id  int
	c   *client.Client
	rng *rand.Rand
	n   int // values written so far: every value is unique
}

// run does operations until ctx ends.
func (u *user) run(ctx context.Context) {
	for ctx.Err() == nil {
		if !u.w.quiet.Load() {
			u.step()
		}
		if u.id < u.w.reconnecting {
			_ = u.c.Close()              // idle
			u.c, _ = client.New(u.w.cfg) // start has checked cfg
			time.Sleep(reconnectPace)
		}
		time.Sleep(pace/2 + time.Duration(u.rng.Int64N(int64(pace))))
	}
	_ = u.c.Close() // idle
}

// step does one operation.
func (u *user) step() {
	ctx, cancel := context.WithTimeout(context.Background(), u.w.timeout)
	defer cancel()
	switch k := u.rng.IntN(100); {
	case k < 30:
		u.count(ctx)
	case k < 50:
		u.readCounter(ctx)
	default:
		u.share(ctx, u.w.current.Load())
	}
}

// count counts the own counter up.
func (u *user) count(ctx context.Context) {
	c := u.w.counters.all[u.id]
	from, to := c.next()
	sent := time.Now()
	before, err := u.c.TestAndSet(ctx, c.key, from, to)
	if err != nil {
		u.w.note(err)
		return
	}
	u.w.counters.counted(c, before)
	u.acked(sent)
}

// note counts an operation that got no answer from the store, and returns its error. It is
// refused if it was certainly not carried out, though the client asked for as long as it may.
func (w *workload) note(err error) error {
	switch answer, certain := refusal(err); {
	case err == nil || answer != nil:
	case certain:
		w.refused.Add(1)
		w.failure.CompareAndSwap(nil, &err)
	default:
		w.unknown.Add(1)
		if !w.ofKilled(err) {
			w.failure.CompareAndSwap(nil, &err)
		}
	}
	return err
}

// ofKilled reports whether an error is that of a broken connection to a node that was killed.
func (w *workload) ofKilled(err error) (killed bool) {
	if e := (*client.Error)(nil); errors.As(err, &e) {
		for name := range w.killed.Range {
			killed = killed || strings.HasPrefix(fmt.Sprint(e.Cause), name.(string))
		}
	}
	return killed
}

// unserved returns the first operation that was refused, or left in doubt by a node that lives.
func (w *workload) unserved() error {
	if err := w.failure.Load(); err != nil {
		return fmt.Errorf("a client was not served: %w", *err)
	}
	return nil
}

func (u *user) acked(sent time.Time) {
	u.w.counters.noteAck()
	u.w.acks.note(sent)
}

// readCounter reads anybody's counter.
func (u *user) readCounter(ctx context.Context) {
	c := u.w.counters.all[u.rng.IntN(len(u.w.counters.all))]
	floor := c.floor()
	got, err := u.c.MultiGetOption(ctx, []string{c.key})
	u.w.note(err)
	if err == nil {
		u.w.counters.read(c, floor, got[0], "a client")
	}
}

// value makes a value that nobody else writes.
func (u *user) value() []byte {
	u.n++
	return fmt.Appendf(nil, "c%d.%d", u.id, u.n)
}

// share does one operation on a pair of keys that all clients share.
func (u *user) share(ctx context.Context, h *history) {
	pair := u.rng.IntN(pairs)
	a, b := h.keysOf(pair)
	if u.rng.IntN(2) == 0 {
		a, b = b, a
	}
	sent, call := time.Now(), h.now()
	var acked bool
	switch k := u.rng.IntN(100); {
	case k < 30:
		v := u.value()
		acked = h.update(u.id, call, command.Set{Key: a, Value: v}, command.None, u.w.note(u.c.Set(ctx, a, v)))
	case k < 40:
		acked = h.update(u.id, call, command.Delete{Key: a}, command.None, u.w.note(u.c.Delete(ctx, a)))
	case k < 50:
		acked = u.testAndSet(ctx, h, a, call)
	case k < 60:
		acked = u.sequence(ctx, h, a, b, call)
	case k < 90:
		v, err := u.c.Get(ctx, a)
		h.query(u.id, call, command.Get{Key: a}, command.Answer{Value: v}, u.w.note(err))
	default:
		keys := []string{a, b}
		options, err := u.c.MultiGetOption(ctx, keys)
		h.query(u.id, call, command.MultiGetOption{Keys: keys}, command.Answer{Options: options}, u.w.note(err))
	}
	if acked {
		u.acked(sent)
	}
}

func (u *user) testAndSet(ctx context.Context, h *history, key string, call int64) bool {
	op := command.TestAndSet{Key: key, Wanted: command.Some(u.value())}
	before, err := u.c.TestAndSet(ctx, key, op.Expected, op.Wanted)
	return h.update(u.id, call, op, before, u.w.note(err))
}

// sequence sets both keys of a pair, if the first is there.
func (u *user) sequence(ctx context.Context, h *history, a, b string, call int64) bool {
	va, vb := u.value(), u.value()
	op := command.Sequence{Updates: []command.Update{command.AssertExists{Key: a},
		command.Set{Key: a, Value: va}, command.Set{Key: b, Value: vb}}}
	err := u.c.Apply(ctx, client.NewSequence().AssertExists(a).Set(a, va).Set(b, vb))
	return h.update(u.id, call, op, command.None, u.w.note(err))
}
