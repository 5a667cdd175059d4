package etcd

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// After it has woken watchers the hub pauses, for longer the more they are. Their next responses then have
// more events each, and sending them leaves most of the processors to updates.
const (
	pausePerWatcher = 50 * time.Microsecond
	maxHubPause     = 50 * time.Millisecond
)

const (
	// A watcher weighs 1, and 1 more for each weightBytes of its span. All together may weigh
	// weightPerCall times the limit of calls; a stream may have sparedWeight whatever the others have.
	weightBytes   = 256
	weightPerCall = 8
	sparedWeight  = 4
)

// hub stands between the node's loop and the watchers, so that the loop never works or waits for one.
type hub struct {
	mu     sync.Mutex
	index  mvcc.Index
	weight int // of all watchers
	woken  int // by the running advance

	watchers atomic.Int64
}

// runHub wakes the watchers that new events concern, until the port is closed.
func (s *Server) runHub() {
	for {
		changed := s.applied.changed()
		woken, err := s.advanceHub()
		if err != nil { // the node has no view now, and may get one without applying anything
			changed = nil
		}
		time.Sleep(min(time.Duration(woken)*pausePerWatcher, maxHubPause))
		if changed == nil && sleep(s.ctx, maxHubPause) == nil {
			continue
		}
		select {
		case <-changed:
		case <-s.ctx.Done():
			return
		}
	}
}

func (s *Server) advanceHub() (woken int, err error) {
	h := &s.hub
	h.mu.Lock()
	idle := h.weight == 0
	h.mu.Unlock()
	if idle {
		return 0, nil // without asking for a view, which makes updates dearer
	}
	view, err := s.localView(s.ctx)
	if err != nil {
		return 0, err
	}
	defer view.Release()
	space, err := spaceOf(view)
	if err != nil {
		return 0, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.woken = 0
	err = h.index.Advance(space)
	return h.woken, err
}

// subscribe enters a watcher and marks it, or reports that there are too many.
func (h *hub) subscribe(ws *watchStream, w *watcher, space mvcc.Reader, maxWeight int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.weight+w.weight() > maxWeight && ws.weight+w.weight() > sparedWeight {
		return false
	}
	if h.weight == 0 {
		_ = h.index.Advance(space) // past what nobody has watched; the watcher meets the same error
	}
	h.weight, ws.weight = h.weight+w.weight(), ws.weight+w.weight()
	h.watchers.Add(1)
	w.subscription = h.index.Subscribe(w.Span, func() {
		h.woken++
		ws.markLocked(w)
	})
	ws.markLocked(w)
	return true
}

func (h *hub) unsubscribe(ws *watchStream, w *watcher) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.weight, ws.weight = h.weight-w.weight(), ws.weight-w.weight()
	h.watchers.Add(-1)
	h.index.Unsubscribe(w.subscription)
}

// schedule has watchers read in their stream's next round.
func (h *hub) schedule(ws *watchStream, watchers ...*watcher) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, w := range watchers {
		ws.markLocked(w)
	}
}

// poll takes a stream's marked watchers, in their order, and tells each what it may skip.
func (h *hub) poll(ws *watchStream) (marked []*watcher) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, w := range ws.marked {
		w.marked = false
		if ws.watchers[w.id] == w { // else it was cancelled
			w.quiet = h.index.Poll(w.subscription)
			marked = append(marked, w)
		}
	}
	ws.marked = nil
	return marked
}
