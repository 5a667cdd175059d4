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

// After it has woken watchers the hub pauses, for longer the more they are. Their next messages then have
// more instances each, and writing them leaves most of the processors to updates.
const (
	pausePerWatcher = 50 * time.Microsecond
	maxHubPause     = 100 * time.Millisecond
)

// hub stands between the node's loop and the watchers. The loop only signals it, and so never waits for a
// watcher nor does work for one.
type hub struct {
	backend   Backend
	published chan struct{} // capacity 1
	closed    chan struct{}
	count     atomic.Int64      // watchers.Len()
	signalled replica.Freshness // at the last signal; it belongs to the loop

	mu       sync.Mutex
	index    changefeed.Index
	watchers list.List // of *watcher
	woken    int       // by the running advance
	// All watchers check whether they may go on when one of these changes.
	policy *auth.Policy
	doubts uint64
}

func newHub(backend Backend) *hub {
	return &hub{backend: backend, published: make(chan struct{}, 1), closed: make(chan struct{})}
}

// Published tells the watchers that the Replica may have published something. The host's loop calls it
// after each Flush. It never blocks, and does nothing if there are no watchers.
func (v *Server) Published() {
	h := v.hub
	if h.count.Load() == 0 {
		return
	}
	if f := h.backend.Reads().Freshness(); f.Applied != h.signalled.Applied || f.Doubts != h.signalled.Doubts {
		h.signalled = *f
		signal(h.published)
	}
}

// signal fills a channel of capacity 1.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run is the hub's goroutine.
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

// advance wakes the watchers that have something to do. The caller holds mu.
func (h *hub) advance() {
	f := h.backend.Reads().Freshness()
	h.index.Advance(h.backend.History(), f.Applied)
	if policy := h.backend.Policy(); policy != h.policy || f.Doubts != h.doubts {
		h.policy = policy
		h.doubts = f.Doubts
		for w := range h.all {
			signal(w.wake)
		}
	}
}

// all yields the watchers. The caller holds mu.
func (h *hub) all(yield func(*watcher) bool) {
	for e := h.watchers.Front(); e != nil && yield(e.Value.(*watcher)); e = e.Next() {
	}
}

func (h *hub) subscribe(w *watcher) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.count.Add(1) // first, so that the loop signals whatever advance doesn't see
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

// WatchStats describes the watchers of a node.
type WatchStats struct {
	Watchers int `json:"watchers"`
	Limit    int `json:"limit"`
	// How far the slowest is behind: the instances that this node has applied since the last one that was
	// written to it, and for how long it has had something to take.
	BehindInstances uint64  `json:"behind_instances"`
	BehindSeconds   float64 `json:"behind_seconds"`
	KeptInstances   uint64  `json:"kept_instances"` // from so far back a watch can go on
	Stalled         uint64  `json:"stalled"`        // watchers that were ended because they didn't read, since the start
}

// WatchStats describes the watchers as they are now.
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
