package etcd

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// After waking watchers, the hub pauses for a time proportional to their number. This batches more
// events into each watch response, which leaves most of the CPU time for updates.
const (
	pausePerWatcher = 50 * time.Microsecond
	maxHubPause     = 50 * time.Millisecond
)

const (
	// These constants limit the memory used by watchers. Each watcher has a weight of 1, plus 1 for
	// every weightBytes bytes in its start and end keys. The total weight of all watchers may not
	// exceed weightPerCall times the limit on concurrent calls. Regardless of that total, each
	// stream may use a weight of allowanceWeight.
	weightBytes     = 256
	weightPerCall   = 8
	allowanceWeight = 4
)

// hub dispatches new events to watchers on a separate goroutine, so that the node's event loop
// never does work for a watcher or blocks on one.
type hub struct {
	mu     sync.Mutex
	index  mvcc.Index
	weight int // total weight of all watchers
	woken  int // number of watchers woken by the current call to advanceHub

	watchers atomic.Int64
}

// runHub wakes the watchers that match newly applied events. It runs until the server is closed.
func (s *Server) runHub() {
	for {
		changed := s.applied.changed()
		woken, err := s.advanceHub()
		// Poll after an error, because a view can become available without the applied instance
		// changing.
		if err != nil {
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
		return 0, nil // avoid acquiring a view, which makes updates more expensive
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

// subscribe registers a watcher and schedules its first read. It returns false if the limit on
// watchers has been reached.
func (h *hub) subscribe(ws *watchStream, w *watcher, space mvcc.Reader, maxWeight int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.weight+w.weight() > maxWeight && ws.weight+w.weight() > allowanceWeight {
		return false
	}
	if h.weight == 0 {
		// Skip the events that occurred while there were no watchers. An error can be ignored here,
		// because the watcher's own read will report it.
		_ = h.index.Advance(space)
	}
	h.weight += w.weight()
	ws.weight += w.weight()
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
	h.weight -= w.weight()
	ws.weight -= w.weight()
	h.watchers.Add(-1)
	h.index.Unsubscribe(w.subscription)
}

// schedule queues the given watchers for the next read by their stream.
func (h *hub) schedule(ws *watchStream, watchers ...*watcher) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, w := range watchers {
		ws.markLocked(w)
	}
}

// poll dequeues and returns the scheduled watchers of a stream in FIFO order. It also records the
// range of revisions that each watcher can skip.
func (h *hub) poll(ws *watchStream) (marked []*watcher) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, w := range ws.marked {
		w.marked = false
		if ws.watchers[w.id] == w { // skip cancelled watchers
			w.quiet = h.index.Poll(w.subscription)
			marked = append(marked, w)
		}
	}
	ws.marked = nil
	return marked
}
