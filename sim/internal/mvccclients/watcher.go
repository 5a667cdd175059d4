package mvccclients

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model/revisions"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// watcher watches a key range. Like an etcd client, it resumes from the last reported revision when
// it reconnects.
type watcher struct {
	*client
	progress *revisions.WatchChecker // nil if there is no active watch
	conn     *connection             // nil while disconnected
}

// connection is the server side of a watch.
type connection struct {
	process
	cursor       mvcc.Watcher
	index        *mvcc.Index
	subscription *mvcc.Subscription
	ready        bool
	needs        int64 // memory that the previous batch lacked
}

func (w *watcher) step() {
	switch {
	case w.conn == nil:
		w.connect()
	case w.Below(60) == 0:
		w.sleep(3 * 64)
	case w.Below(30) == 0 || !w.read(w.conn.process, w.receive):
		w.disconnect()
	}
}

func (w *watcher) connect() {
	if w.progress == nil || w.Below(3) == 0 {
		w.progress = &revisions.WatchChecker{Watcher: w.Watcher()}
	}
	c := &connection{process: w.anyProcess(), cursor: w.progress.Watcher, ready: true}
	if w.indexes[c.process] == nil {
		w.indexes[c.process] = &mvcc.Index{}
	}
	c.index = w.indexes[c.process]
	c.subscription = c.index.Subscribe(c.cursor.Span, func() { c.ready = true })
	w.conn = c
}

func (w *watcher) disconnect() {
	w.conn.index.Unsubscribe(w.conn.subscription)
	w.conn = nil
}

// receive reads and checks the next batch of events. If the watcher has not been notified, receive
// checks that no events are pending, and only occasionally requests a progress update.
func (w *watcher) receive(r mvcc.Reader, at core.Instance) {
	c := w.conn
	if err := c.index.Advance(r); err == nil && !c.ready {
		w.report(c.node, w.checker.CheckIdle(at, *w.progress))
		if w.Below(8) != 0 {
			return
		}
	}
	c.cursor.Skip(c.index.Poll(c.subscription))
	memory := []int64{1 << 10, 8 << 10, 1 << 30}[w.Below(3)]
	fits := mvcc.Budget{Fits: func(bytes int64) bool { return bytes <= max(memory, c.needs) }}
	batch, err := c.cursor.NextWithin(r, []int{1, 400, maxResponseBytes}[w.Below(3)], fits)
	if w.excuses(c.node, err) {
		w.disconnect()
		return
	}
	if err != nil {
		w.report(c.node, oracle.Violated("mvcc-events", "cannot read the events after revision %d: %v", c.cursor.Cursor, err))
		return
	}
	w.report(c.node, w.checker.CheckBatch(w.progress, batch))
	c.ready = batch.More
	c.needs = batch.Needs
	w.Counts.Events += len(batch.Events)
	if batch.Compacted != 0 {
		w.Counts.Compacted++
		w.progress = nil
		w.disconnect()
	}
}
