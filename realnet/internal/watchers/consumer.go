package watchers

import (
	"container/list"
	"slices"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// A watcher's weight in admission.Watchers is spanWeight or guard.NativeWatcherWeight, plus 1 for
// every weightBytes bytes of its keys.
const (
	spanWeight  = 1
	weightBytes = 256
)

// Consumer represents a goroutine that sends the events of one prefix watcher, or of any number of
// span watchers. Only Wake may be called from other goroutines.
type Consumer struct {
	registry   *Registry
	wake       chan struct{}
	claim      *guard.Claim // holds weight
	weight     int64
	mismatches uint64 // digest mismatches with other replicas when the Consumer was opened

	// These fields are guarded by registry.mu.
	entry     *list.Element
	prefix    *changefeed.Subscription
	scheduled []*SpanWatcher // in FIFO order

	// These fields are read by Registry.Stats.
	busySince atomic.Int64  // core.Time at which the Consumer became busy, or core.Never if it is idle
	sent      atomic.Uint64 // last instance whose changes are known to have been sent
}

// Open returns a Consumer whose watchers count against the given account. The caller must close it.
func (r *Registry) Open(account *guard.Account) *Consumer {
	// The count must rise before the state is read, so that Published signals every later change.
	r.open.Add(1)
	c := &Consumer{registry: r, wake: make(chan struct{}, 1), claim: account.NewClaim(admission.Watchers),
		mismatches: r.node.Reads().Freshness().Mismatches}
	c.Idle()
	r.mu.Lock()
	defer r.mu.Unlock()
	c.entry = r.consumers.PushBack(c)
	return c
}

// Close removes the Consumer and its prefix watcher. Its span watchers must have been removed.
func (c *Consumer) Close() {
	c.claim.Release()
	r := c.registry
	r.open.Add(-1)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.consumers.Remove(c.entry)
	if c.prefix != nil {
		r.prefixIndex.Unsubscribe(c.prefix)
	}
}

// Woken returns a channel that is signalled when a watcher may have events, and when the Consumer
// must check whether it may continue.
func (c *Consumer) Woken() <-chan struct{} { return c.wake }

// Wake signals the Woken channel. It does not block.
func (c *Consumer) Wake() { signal(c.wake) }

// InDoubt reports whether the node's state has failed a comparison with its peers since the Consumer
// was opened. Events that were sent earlier may then have been wrong, and the watch must end.
func (c *Consumer) InDoubt() bool {
	return c.registry.node.Reads().Freshness().Mismatches != c.mismatches
}

// Busy records that the Consumer has work, and has sent the changes up to the given instance. It
// does nothing if the Consumer is busy already.
func (c *Consumer) Busy(sent core.Instance) {
	if core.Time(c.busySince.Load()) == core.Never {
		c.Sent(sent)
		c.busySince.Store(int64(c.registry.node.Clock()))
	}
}

// Sent records that the changes up to the given instance have been sent.
func (c *Consumer) Sent(through core.Instance) { c.sent.Store(uint64(through)) }

// Idle records that the Consumer has caught up.
func (c *Consumer) Idle() { c.busySince.Store(int64(core.Never)) }

// addWeight changes the Consumer's weight, and reports whether the Gate allowed that.
func (c *Consumer) addWeight(weight int) bool {
	if !c.claim.Resize(c.weight + int64(weight)) {
		return false
	}
	c.weight += int64(weight)
	return true
}

// WatchPrefix adds the Consumer's watcher of the native key space. It returns false if the client
// may not have another watcher.
func (c *Consumer) WatchPrefix(prefix string) bool {
	if !c.addWeight(guard.NativeWatcherWeight + len(prefix)/weightBytes) {
		return false
	}
	r := c.registry
	r.mu.Lock()
	defer r.mu.Unlock()
	r.advancePrefixes()
	c.prefix = r.prefixIndex.Subscribe(prefix, func() {
		r.woken++
		c.Wake()
	})
	return true
}

// PollPrefix returns the progress of the prefix watcher. See changefeed.Index.Poll.
func (c *Consumer) PollPrefix() changefeed.Progress {
	r := c.registry
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.prefixIndex.Poll(c.prefix)
}

// SpanWatcher is a watcher of the etcd key space. Its exported fields belong to its Consumer.
type SpanWatcher struct {
	mvcc.Watcher
	// Owner is not used by the Registry. It lets the port find its own state.
	Owner any

	// These fields are guarded by Registry.mu.
	subscription *mvcc.Subscription // nil once the watcher has been removed
	scheduled    bool
}

func (w *SpanWatcher) weight() int { return spanWeight + (len(w.Span.Key)+len(w.Span.End))/weightBytes }

// AddSpan adds a watcher and schedules its first read. space is a recent state of the key space.
// AddSpan returns false if the client may not have another watcher.
func (c *Consumer) AddSpan(w *SpanWatcher, space mvcc.Reader) bool {
	if !c.addWeight(w.weight()) {
		return false
	}
	r := c.registry
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.spans.Add(1) == 1 {
		// Skip the events that occurred while there were no watchers. The watcher's own read reports
		// any error.
		_ = r.spanIndex.Advance(space)
	}
	w.subscription = r.spanIndex.Subscribe(w.Span, func() {
		r.woken++
		c.schedule(w)
	})
	c.schedule(w)
	return true
}

// RemoveSpan removes a watcher that AddSpan has added.
func (c *Consumer) RemoveSpan(w *SpanWatcher) {
	c.addWeight(-w.weight())
	r := c.registry
	r.mu.Lock()
	defer r.mu.Unlock()
	r.spans.Add(-1)
	r.spanIndex.Unsubscribe(w.subscription)
	w.subscription = nil
}

// Schedule makes PollSpans return w after the watchers that are already scheduled, and wakes the
// Consumer.
func (c *Consumer) Schedule(w *SpanWatcher) {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	c.schedule(w)
}

func (c *Consumer) schedule(w *SpanWatcher) {
	if !w.scheduled {
		w.scheduled = true
		c.scheduled = append(c.scheduled, w)
		c.Wake()
	}
}

// maxPolled limits the time for which PollSpans holds the Registry's lock.
const maxPolled = 1024

// PollSpans dequeues at most limit scheduled watchers in FIFO order, and reports whether more remain.
// It moves their cursors past the revisions that have no events for them, so they must be read from
// a view that is obtained afterwards.
func (c *Consumer) PollSpans(limit int) (polled []*SpanWatcher, more bool) {
	r := c.registry
	r.mu.Lock()
	defer r.mu.Unlock()
	n := min(len(c.scheduled), limit, maxPolled)
	polled, c.scheduled = c.scheduled[:n:n], c.scheduled[n:]
	if len(c.scheduled) == 0 {
		c.scheduled = nil
	}
	polled = slices.DeleteFunc(polled, func(w *SpanWatcher) bool { return w.subscription == nil })
	for _, w := range polled {
		w.scheduled = false
		w.Skip(r.spanIndex.Poll(w.subscription))
	}
	return polled, c.scheduled != nil
}
