package native

import (
	"container/list"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
)

// After waking watchers, the hub sleeps for pausePerWatcher per watcher woken, up to maxHubPause.
// The pause batches more instances into each message, which leaves most of the CPU time for
// updates.
const (
	pausePerWatcher = 50 * time.Microsecond
	maxHubPause     = 100 * time.Millisecond
)

// hub notifies watchers of newly applied changes. It runs in its own goroutine, so that the
// goroutine that drives the Replica never blocks on a watcher or does work for one.
type hub struct {
	backend   Backend
	published chan struct{} // signalled by Server.Published
	closed    chan struct{}
	count     atomic.Int64 // number of watchers, readable without holding mu
	// signalled is the replica's progress at the time the hub was last signalled. It is accessed
	// only by the goroutine that drives the Replica.
	signalled replica.Freshness

	mu       sync.Mutex
	index    changefeed.Index
	watchers list.List // elements are of type *watcher
	woken    int       // number of watchers woken by the current call to advance
	// policy is the most recently observed access policy, and doubts is the most recently observed
	// count of digest mismatches with other replicas. When either changes, all watchers are woken
	// to check whether they may continue.
	policy *auth.Policy
	doubts uint64
}

func newHub(backend Backend) *hub {
	return &hub{backend: backend, published: make(chan struct{}, 1), closed: make(chan struct{})}
}

// Published notifies the watchers that the Replica may have published new state. The node loop must
// call it after each Replica.Flush. It never blocks, and does nothing if there are no watchers.
func (v *Server) Published() {
	h := v.hub
	if h.count.Load() == 0 {
		return
	}
	if f := h.backend.Reads().Freshness(); f.Applied != h.signalled.Applied || f.Mismatches != h.signalled.Mismatches {
		h.signalled = *f
		signal(h.published)
	}
}

// signal performs a non-blocking send on c, which must have capacity 1.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run wakes the affected watchers each time new state is published, until the hub is closed.
func (h *hub) run() {
	for {
		select {
		case <-h.published:
		case <-h.closed:
			return
		}
		h.mu.Lock()
		h.woken = 0
		h.advance()
		pause := min(time.Duration(h.woken)*pausePerWatcher, maxHubPause)
		h.mu.Unlock()
		time.Sleep(pause)
	}
}

// advance processes newly applied changes and wakes the watchers that they affect. It wakes all
// watchers if the access policy has changed or the state may have diverged. h.mu must be held.
func (h *hub) advance() {
	f := h.backend.Reads().Freshness()
	h.index.Advance(h.backend.History(), f.Applied)
	if policy := h.backend.Policy(); policy != h.policy || f.Mismatches != h.doubts {
		h.policy = policy
		h.doubts = f.Mismatches
		for w := range h.all {
			signal(w.wake)
		}
	}
}

// all iterates over the subscribed watchers. h.mu must be held.
func (h *hub) all(yield func(*watcher) bool) {
	for e := h.watchers.Front(); e != nil && yield(e.Value.(*watcher)); e = e.Next() {
	}
}

func (h *hub) subscribe(w *watcher) {
	h.mu.Lock()
	defer h.mu.Unlock()
	// Increment the count before calling advance, so that Published signals any change that advance
	// misses.
	h.count.Add(1)
	h.advance()
	w.entry = h.watchers.PushBack(w)
	w.subscription = h.index.Subscribe(w.prefix, func() {
		h.woken++
		signal(w.wake)
	})
}

func (h *hub) unsubscribe(w *watcher) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.count.Add(-1)
	h.watchers.Remove(w.entry)
	h.index.Unsubscribe(w.subscription)
}

func (h *hub) poll(w *watcher) changefeed.Progress {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.index.Poll(w.subscription)
}

// WatchStats contains statistics about the watchers of a node.
type WatchStats struct {
	Watchers int `json:"watchers"`
	Limit    int `json:"limit"`
	// BehindInstances and BehindSeconds measure the lag of the slowest watcher. BehindInstances is
	// the number of applied log entries that have not been sent to it yet. BehindSeconds is how
	// long it has had changes pending.
	BehindInstances uint64  `json:"behind_instances"`
	BehindSeconds   float64 `json:"behind_seconds"`
	// KeptInstances is the number of recent instances from which a watch can resume.
	KeptInstances uint64 `json:"kept_instances"`
	// Stalled is the number of watchers that have been disconnected since startup because they
	// stopped reading.
	Stalled uint64 `json:"stalled"`
}

// WatchStats returns the current statistics about the node's watchers.
func (v *Server) WatchStats() WatchStats {
	kept := v.backend.History()
	now := v.backend.Clock()
	st := WatchStats{Limit: v.cfg.Limits.Watchers, KeptInstances: uint64(kept.Through - kept.Base), Stalled: v.stalledWatchers.Load()}
	v.hub.mu.Lock()
	defer v.hub.mu.Unlock()
	st.Watchers = v.hub.watchers.Len()
	for w := range v.hub.all {
		if since := core.Time(w.busySince.Load()); since != core.Never {
			st.BehindSeconds = max(st.BehindSeconds, now.Sub(since).Seconds())
			st.BehindInstances = max(st.BehindInstances, uint64(kept.Through)-min(w.written.Load(), uint64(kept.Through)))
		}
	}
	return st
}
