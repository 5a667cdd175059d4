package mvcc_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
	"github.com/openvstorage/arakoon-go/model/revisions"
)

func drawer(seed uint64) *mvcctest.Generator {
	return &mvcctest.Generator{Below: rand.New(rand.NewPCG(seed, 0)).IntN, Master: true}
}

// Every result and every batch of a random history equals that of the model.
func TestRandomRequests_AgreeWithTheModel(t *testing.T) {
	seeds := uint64(15)
	if testing.Short() {
		seeds = 5
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := history{t: t, d: drawer(seed), space: &memory{}, model: revisions.New(), compacts: seed%3 != 0}
			for step := range 400 {
				h.oldLayout = step < int(seed%5)*70 // the later updates build on records in the old layout
				h.step()
			}
		})
	}
}

type history struct {
	t        *testing.T
	d        *mvcctest.Generator
	space    *memory
	model    *revisions.Model
	compacts bool
	// oldLayout is true if the records are converted to the old layout after each update.
	oldLayout bool
	index     Index
	watchers  [6]*watch
}

type watch struct {
	Watcher
	told         revisions.WatchChecker
	subscription *Subscription
	notified     bool
}

func (h *history) step() {
	u := h.d.Update()
	if _, is := u.(Compact); is && !h.compacts {
		return
	}
	if n := h.space.counters(h.t); n.ObsoleteBytes > 0 && h.d.Below(3) == 0 {
		u = Trim{Revision: n.Compacted}
	}
	writes, got := h.space.writes, h.space.do(u)
	h.agree(u, got)
	require.True(h.t, got.Refusal == 0 || writes == h.space.writes, "a refused update has written: %+v", u)
	if h.oldLayout {
		mvcctest.RewriteInOldLayout(h.space)
	}
	h.d.Revision = h.model.Revision()
	q := h.d.Query()
	h.agree(q, Query(h.space, q, plenty))
	require.Equal(h.t, h.model.Apply(Range{Span: everything}).Count, h.space.counters(h.t).Keys)
	require.Len(h.t, h.model.Apply(ListLeases{}).Leases, int(h.space.counters(h.t).Leases))
	if h.d.Below(3) == 0 {
		require.NoError(h.t, h.index.Advance(h.space))
		h.checkNoMissedWakeups()
	}
	h.watch(&h.watchers[h.d.Below(len(h.watchers))])
}

// agree also takes the result through its encoding.
func (h *history) agree(r Request, got Result) {
	got, err := DecodeResult(EncodeResult(got))
	require.NoError(h.t, err)
	if want := h.model.Apply(r); !revisions.Agree(got, want) {
		h.t.Fatalf("%s\ngives %+v\nwant  %+v", revisions.Format(r), got, want)
	}
}

func (h *history) watch(slot **watch) {
	w := *slot
	if w == nil {
		w = &watch{Watcher: h.d.Watcher(), notified: true}
		w.told.Watcher, w.subscription = w.Watcher, h.index.Subscribe(w.Span, func() { w.notified = true })
		*slot = w
	}
	if !w.notified && h.d.Below(4) != 0 {
		return
	}
	b, err := w.Next(h.space, h.index.Poll(w.subscription), []int{0, 400, plenty}[h.d.Below(3)])
	require.NoError(h.t, err)
	require.NoError(h.t, w.told.CheckBatch(h.model, b), "%+v", w.Watcher)
	if w.notified = b.More; b.Compacted != 0 || h.d.Below(20) == 0 {
		h.index.Unsubscribe(w.subscription)
		*slot = nil
	}
}

// checkNoMissedWakeups checks that the index has woken every watcher that has pending events.
func (h *history) checkNoMissedWakeups() {
	for _, w := range h.watchers {
		if now := h.model.Revision(); w != nil && !w.notified && w.Cursor <= now {
			told := w.told
			require.NoError(h.t, told.CheckBatch(h.model, Batch{Revision: now, Progress: now}), "a watcher sleeps")
		}
	}
}

// If any disk read fails, an update reports the error and writes nothing, and a watcher misses no
// event.
func TestFailingReads_ChangeNothing(t *testing.T) {
	d, m := drawer(1), &memory{}
	for range 200 {
		u, before, w := d.Update(), m.copy(), Watcher{Span: everything, Previous: true, Cursor: max(d.Revision-3, m.counters(t).Compacted)}
		m.reads = 0
		d.Revision = m.do(u).Revision
		for read := 1; read <= m.reads; read++ {
			failing := before.copy()
			failing.failsAt = read
			failing.refuses(t, u, ErrUnreadable)

			failing.reads = 0
			watcher := w
			if _, err := watcher.Next(failing, QuietRange{}, plenty); failing.Err() != nil {
				require.Equal(t, ErrUnreadable, err)
				require.Equal(t, w, watcher)
			}
		}
	}
}

// No input makes Execute panic, and a decoded request survives another encoding.
func FuzzExecute(f *testing.F) {
	d, filled := drawer(2), &memory{}
	for range 40 {
		u := d.Update()
		d.Revision = filled.do(u).Revision
		f.Add(Encode(u))
		f.Add(Encode(u)[:d.Below(len(Encode(u)))])
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		require.NotEqual(t, ErrInconsistent, Execute(filled.copy(), encoded).Refusal)
		_, _ = DecodeResult(encoded)
		if r, err := Decode(encoded); err == nil {
			again, err := Decode(Encode(r))
			require.NoError(t, err)
			require.Equal(t, r, again)
		}
	})
}
