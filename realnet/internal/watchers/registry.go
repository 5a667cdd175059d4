// Package watchers keeps the watchers of all client ports of a node, and wakes them when they may
// have something to send.
//
//	node loop --Published--> Registry --+-- changefeed.Index --> native and HTTP watchers
//	                                    +-- mvcc.Index --------> etcd watchers
//
// A Consumer is the goroutine that serves one native watch or one etcd watch stream. A watcher has a
// cursor instead of a queue. Its Consumer reads the events itself, and charges the work and the
// memory to its client's guard.Account. The Registry wakes a watcher at most once between two polls,
// so a client pays for every wakeup with a read. Through SharedReads, etcd watchers of the same keys
// reuse the result of the first of these reads.
package watchers

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// After waking watchers, the Registry sleeps for pausePerWatcher per watcher woken, up to maxPause.
// The pause batches more events into each message, which leaves most of the CPU time for updates.
// While the node has span watchers, the limit is maxSpanPause.
const (
	pausePerWatcher = 50 * time.Microsecond
	maxPause        = 100 * time.Millisecond
	maxSpanPause    = 50 * time.Millisecond
)

// Node is the interface through which a Registry reads the state of its node. Its methods must be
// safe for concurrent use.
type Node interface {
	Reads() *replica.ReadView
	ChangeFeed() *changefeed.Feed
	Policy() *auth.Policy
	Clock() core.Time
}

// Registry holds the watchers of a node. It has its own goroutine, so that the node loop never
// blocks on a watcher or does work for one. It is safe for concurrent use.
type Registry struct {
	node      Node
	published chan struct{}
	ctx       context.Context // cancelled by Close
	cancel    context.CancelFunc
	wg        sync.WaitGroup
	// view and checkPeriod are set by ServeSpans.
	view        func(context.Context) (*kvstore.View, error)
	checkPeriod time.Duration

	open    atomic.Int64 // number of consumers
	spans   atomic.Int64 // number of span watchers, changed only while mu is held
	stalled atomic.Uint64
	// signalled is the replica's progress at the last signal on published. It is accessed only by the
	// node loop.
	signalled replica.Freshness

	mu          sync.Mutex
	prefixIndex changefeed.Index
	spanIndex   mvcc.Index
	consumers   list.List // elements are of type *Consumer
	woken       int       // number of watchers woken since the last pause
	// When one of the following fields changes, all consumers are woken to check whether they may
	// continue. viewPolicy is the policy of the published view, which can be older than policy.
	policy, viewPolicy *auth.Policy
	mismatches         uint64
}

// New returns a Registry for the given node. It wakes no watchers until Start is called.
func New(node Node) *Registry {
	r := &Registry{node: node, published: make(chan struct{}, 1)}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// ServeSpans enables span watchers, and must be called before Start. view returns the node's latest
// view. While the node's state is stale, all consumers are woken once per checkPeriod, so that they
// need no timers to notice the loss of the master.
func (r *Registry) ServeSpans(view func(context.Context) (*kvstore.View, error), checkPeriod time.Duration) {
	r.view = view
	r.checkPeriod = checkPeriod
}

// Start starts the Registry's goroutine.
func (r *Registry) Start() { r.wg.Go(r.run) }

// Close stops the Registry's goroutine and waits for it. The ports end their own watches.
func (r *Registry) Close() {
	r.cancel()
	r.wg.Wait()
}

// Published notifies the Registry that the Replica may have published new state. The node loop must
// call it after each Replica.Flush. It never blocks.
func (r *Registry) Published() {
	if r.open.Load() == 0 {
		return
	}
	if f := r.node.Reads().Freshness(); f.Applied != r.signalled.Applied || f.Mismatches != r.signalled.Mismatches {
		r.signalled = *f
		signal(r.published)
	}
}

// signal performs a non-blocking send on c, which must have capacity 1.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (r *Registry) run() {
	var checks <-chan time.Time
	if r.checkPeriod > 0 {
		ticker := time.NewTicker(r.checkPeriod)
		defer ticker.Stop()
		checks = ticker.C
	}
	for {
		select {
		case <-r.published:
			time.Sleep(r.advance())
		case <-checks:
			r.wakeIfStale()
		case <-r.ctx.Done():
			return
		}
	}
}

// advance wakes the watchers that the newly applied instances affect, and returns the time to pause.
func (r *Registry) advance() time.Duration {
	r.mu.Lock()
	r.advancePrefixes()
	r.mu.Unlock()
	if err := r.advanceSpans(); err != nil {
		signal(r.published) // a view can become available without a new instance
		return maxSpanPause
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	pause := min(time.Duration(r.woken)*pausePerWatcher, maxPause)
	if r.spans.Load() > 0 {
		pause = min(pause, maxSpanPause)
	}
	r.woken = 0
	return pause
}

// advancePrefixes requires r.mu to be held.
func (r *Registry) advancePrefixes() {
	f := r.node.Reads().Freshness()
	r.prefixIndex.Advance(r.node.ChangeFeed(), f.Applied)
	if policy := r.node.Policy(); policy != r.policy || f.Mismatches != r.mismatches {
		r.policy = policy
		r.mismatches = f.Mismatches
		r.wakeAll()
	}
}

func (r *Registry) advanceSpans() error {
	if r.spans.Load() == 0 {
		return nil // avoid acquiring a view, which makes updates more expensive
	}
	view, err := r.view(r.ctx)
	if err != nil {
		return err
	}
	defer view.Release()
	r.mu.Lock()
	defer r.mu.Unlock()
	if view.Policy() != r.viewPolicy {
		r.viewPolicy = view.Policy()
		r.wakeAll()
	}
	space := view.MVCC()
	if space == nil {
		return kvstore.ErrRevisionsOff
	}
	return r.spanIndex.Advance(space)
}

func (r *Registry) wakeIfStale() {
	if r.node.Clock() >= r.node.Reads().Freshness().Until {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.wakeAll()
	}
}

// wakeAll requires r.mu to be held.
func (r *Registry) wakeAll() {
	for c := range r.all {
		r.woken++
		c.Wake()
	}
}

// all iterates over the consumers. r.mu must be held.
func (r *Registry) all(yield func(*Consumer) bool) {
	for e := r.consumers.Front(); e != nil && yield(e.Value.(*Consumer)); e = e.Next() {
	}
}

// CountStall records that a watcher was disconnected after it had stopped reading.
func (r *Registry) CountStall() { r.stalled.Add(1) }

// SpanWatchers returns the number of watchers of the etcd key space.
func (r *Registry) SpanWatchers() int { return int(r.spans.Load()) }

// Stats contains statistics about the watchers of a node.
type Stats struct {
	// Watchers is the number of watchers of the native key space, and Limit is their maximum for one
	// client.
	Watchers int `json:"watchers"`
	Limit    int `json:"limit"`
	// BehindInstances and BehindSeconds measure the lag of the slowest watcher of either key space.
	// BehindInstances is the number of applied log entries that have not been sent to it yet.
	// BehindSeconds is how long it has had changes pending.
	BehindInstances uint64  `json:"behind_instances"`
	BehindSeconds   float64 `json:"behind_seconds"`
	// KeptInstances is the number of recent instances from which a native watch can resume.
	KeptInstances uint64 `json:"kept_instances"`
	// Stalled is the number of native watchers that have been disconnected since startup because they
	// stopped reading.
	Stalled uint64 `json:"stalled"`
}

// Stats returns the current statistics, with the given value of Stats.Limit.
func (r *Registry) Stats(limit int) Stats {
	kept := r.node.ChangeFeed()
	now := r.node.Clock()
	st := Stats{Limit: limit, KeptInstances: uint64(kept.Through - kept.Base), Stalled: r.stalled.Load()}
	r.mu.Lock()
	defer r.mu.Unlock()
	for c := range r.all {
		if c.prefix != nil {
			st.Watchers++
		}
		if since := core.Time(c.busySince.Load()); since != core.Never {
			st.BehindSeconds = max(st.BehindSeconds, now.Sub(since).Seconds())
			st.BehindInstances = max(st.BehindInstances, uint64(kept.Through)-min(c.sent.Load(), uint64(kept.Through)))
		}
	}
	return st
}
