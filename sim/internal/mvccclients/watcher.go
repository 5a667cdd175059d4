package mvccclients

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model/revisions"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// watcher follows a span. Like etcd's clients it goes on at another node behind the last progress that it has heard.
type watcher struct {
	*client
	progress *revisions.Told // nil: it has no watch
	conn     *connection     // nil: it has none
}

// connection is a watch as its node has it.
type connection struct {
	process
	cursor       mvcc.Watcher
	index        *mvcc.Index
	subscription *mvcc.Subscription
	ready        bool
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
		w.progress = &revisions.Told{Watcher: w.Watcher()}
	}
	c := &connection{process: w.anyProcess(), cursor: w.progress.Watcher, ready: true}
	if w.indexes[c.process] == nil {
		w.indexes[c.process] = &mvcc.Index{}
	}
	c.index = w.indexes[c.process]
	c.subscription, w.conn = c.index.Subscribe(c.cursor.Span, func() { c.ready = true }), c
}

func (w *watcher) disconnect() {
	w.conn.index.Unsubscribe(w.conn.subscription)
	w.conn = nil
}

// take has the node make a batch if the watcher was woken, or asks for progress.
func (w *watcher) receive(r mvcc.Reader, at core.Instance) {
	c := w.conn
	if err := c.index.Advance(r); err == nil && !c.ready {
		w.report(c.node, w.checker.CheckIdle(at, *w.progress))
		if w.Below(8) != 0 {
			return
		}
	}
	batch, err := c.cursor.Next(r, c.index.Poll(c.subscription), []int{1, 400, maxResponseBytes}[w.Below(3)])
	if err != nil {
		w.report(c.node, oracle.Violated("revised-events", "the events above revision %d: %v", c.cursor.Cursor, err))
		return
	}
	w.report(c.node, w.checker.CheckBatch(w.progress, batch))
	c.ready = batch.More
	w.Counts.Events += len(batch.Events)
	if batch.Compacted != 0 {
		w.Counts.Compacted++
		w.progress = nil
		w.disconnect()
	}
}
