package replica

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// This file implements linearizable reads on any node. The node obtains the master's commit index
// (the read index), waits until it has applied that instance, and then reads its own state. See
// Ongaro, "Consensus: Bridging Theory and Practice", section 6.4.

// indexReads holds the reads that this node has received through ReadAnywhere, and the read index
// requests that it has received as master.
type indexReads struct {
	activityBase
	asking   waitingReads // reads that have no read index yet, oldest first
	applying waitingReads // reads that wait for their read index to be applied, oldest first

	asked    uint64    // number of the most recent request
	answered uint64    // highest number of a request that has received a response
	master   core.Seat // recipient of the most recent request
	retryAt  core.Time // time at which the most recent request is considered lost

	requests []indexRequest // the newest unanswered request of each peer
}

type indexRequest struct {
	from   origin
	number uint64
}

// ReadAnywhere queues a linearizable read that ReadView.ServeCommitted could not serve. The node
// does not have to be the master, and the read survives a change of master. The Response contains a
// view, or else ErrNoMaster, ErrNoView, ErrRemoved or ErrBusy.
//
// The view may include an update from Submit that the master has not applied yet, and that a later
// Read on the master would miss. Keys that are written with Submit must therefore be read either
// with Read or with ReadAnywhere, but not with both.
func (r *Replica) ReadAnywhere(tag any) {
	x := &r.indexReads
	if len(x.asking)+len(x.applying) >= r.cfg.Limits.Reads {
		r.respond(Response{Tag: tag, Err: ErrBusy})
		return
	}
	// The read needs a request that is sent after its arrival. It must not join a request that is
	// already in flight, because the master may have determined that index before it acknowledged
	// an update that precedes the read.
	x.asking = append(x.asking, waitingRead{tag: tag, number: x.asked + 1})
	r.traceRead(core.ActAwaitIndex, r.cfg.Core.ProcessID, x.asking[len(x.asking)-1].number, 0)
}

// traceRead reports a step of a read to Config.Trace. process and number identify the request.
func (r *Replica) traceRead(action core.Action, process, number uint64, index core.Instance) {
	if r.cfg.Trace != nil {
		r.cfg.Trace(core.Event{Action: action, Process: process, Round: number, Instance: index})
	}
}

// tick requests a read index for the waiting reads and, on the master, responds to such
// requests.
func (x *indexReads) tick(now core.Time) {
	x.asking.setArrival(now)
	if now >= x.askDue() {
		x.asked++
		x.master = x.r.destination()
		x.retryAt = now.Add(x.r.retryInterval())
		x.r.traceRead(core.ActAskIndex, x.r.cfg.Core.ProcessID, x.asked, 0)
		x.r.sendRequest(now, x.master, &core.ReadIndex{Origin: x.r.cfg.Core.ProcessID, Number: x.asked})
	}
	x.serveReadIndexes(now)
	if len(x.asking) > 0 && x.r.node.Removed() {
		x.r.reader.failAll(&x.asking, ErrRemoved)
	}
}

func (x *indexReads) due(now core.Time) core.Time { return max(now, x.askDue()) }

// askDue returns the time at which to send the next read index request, or core.Never. Only one
// request is in flight at a time, so all reads that arrive in the meantime share the next one.
func (x *indexReads) askDue() core.Time {
	master := x.r.destination()
	switch {
	case len(x.asking) == 0 || master == core.NoSeat:
		return core.Never
	case x.answered == x.asked || master != x.master:
		return 0
	default:
		return x.retryAt
	}
}

func (x *indexReads) onReadIndex(from origin, m *core.ReadIndex) {
	x.requests = slices.DeleteFunc(x.requests, func(q indexRequest) bool { return q.from.seat == from.seat })
	x.requests = append(x.requests, indexRequest{from: from, number: m.Number})
}

// serveReadIndexes responds to the read index requests once this node holds the lease. The clock
// was read after the requests arrived, so no other master can have chosen anything by then.
func (x *indexReads) serveReadIndexes(now core.Time) {
	if now < x.r.node.LeaseEnd() {
		for _, q := range x.requests {
			index := x.r.node.Commit()
			x.r.traceRead(core.ActAnswerIndex, q.from.process, q.number, index)
			x.r.sendResponse(now, q.from, &core.ReadIndexReply{Origin: q.from.process, Number: q.number, Commit: index})
		}
	}
	if now < x.r.node.LeaseEnd() || !x.r.Leads() {
		x.requests = x.requests[:0]
	}
}

func (x *indexReads) onReadIndexReply(m *core.ReadIndexReply) {
	if m.Origin != x.r.cfg.Core.ProcessID || m.Number > x.asked {
		return
	}
	// The response to a newer request is also valid for the earlier reads. Its index is lower only
	// after a rollback of a majority, and those reads would then block the queue until they expire.
	for k := len(x.applying) - 1; k >= 0 && m.Number > x.answered && x.applying[k].index > m.Commit; k-- {
		x.applying[k].index = m.Commit
	}
	x.answered = max(x.answered, m.Number)
	covered := 0
	for ; covered < len(x.asking) && x.asking[covered].number <= m.Number; covered++ {
		x.asking[covered].index = m.Commit
	}
	x.applying = append(x.applying, x.asking[:covered]...)
	x.asking = slices.Delete(x.asking, 0, covered)
}
