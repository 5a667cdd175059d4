package replica

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// This file implements linearizable reads on any node. The node obtains the master's commit index
// (the read index), waits until it has applied that instance, and then reads its own state. See
// Ongaro, "Consensus: Bridging Theory and Practice", section 6.4.
//
// Each process has one sequence of numbered requests, of which one is in flight at a time. A follower
// sends its request to the master. The master sends its own to the voters, whose responses confirm that it
// is still the master (see core/confirm.go). Everything that must be linearizable waits for the next
// request after its arrival: reads, queries, and on the master the requests of its peers.

// indexReads holds the reads that this node has received through ReadAnywhere, and the read index
// requests that it has received as master.
type indexReads struct {
	activityBase
	asking   waitingReads // reads that have no read index yet, oldest first
	applying waitingReads // reads that wait for their read index to be applied, oldest first

	wanted   uint64    // number of the request for which the latest arrival waits
	asked    uint64    // number of the most recent request
	answered uint64    // highest number of a request that has received a response
	master   core.Seat // recipient of the most recent request
	retryAt  core.Time // time at which the most recent request is considered lost

	requests []indexRequest // the newest unanswered request of each peer
}

type indexRequest struct {
	from   origin
	number uint64
	// promised is the ballot with which the origin has confirmed its own request, or zero.
	promised core.Ballot
	// awaits is the number of this node's request that the voters must confirm.
	awaits uint64
}

// ReadAnywhere queues a linearizable read that ReadView.ServeCommitted could not serve. The node
// does not have to be the master, and the read survives a change of master. The Response contains a
// view, or else ErrNoMaster, ErrNoView, ErrBehind, ErrRemoved or ErrBusy.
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
	x.asking = append(x.asking, waitingRead{tag: tag, number: x.await()})
}

// await returns the number of the request for which a read that has just arrived must wait.
//
// The read must not join a request that is already in flight. The voters may have confirmed that request,
// and the master may have determined its index, before an update that precedes the read was acknowledged.
func (x *indexReads) await() uint64 {
	x.wanted = x.asked + 1
	x.trace(core.Event{Action: core.ActAwaitIndex, Process: x.r.cfg.Core.ProcessID, Round: x.wanted})
	return x.wanted
}

// awaitVoters is like await for a read that only the master serves. It returns 0 if this node is a master
// that needs no confirmation.
func (x *indexReads) awaitVoters() uint64 {
	if x.r.node.Confirmed(x.asked+1, 0) {
		return 0
	}
	return x.await()
}

// trace reports a step of a read to Config.Trace.
func (x *indexReads) trace(e core.Event) {
	if x.r.cfg.Trace != nil {
		x.r.cfg.Trace(e)
	}
}

// tick requests a read index for the waiting reads and, on the master, responds to such
// requests.
func (x *indexReads) tick(now core.Time) {
	assert(len(x.applying) == 0 || x.applying[len(x.applying)-1].number <= x.answered,
		"a read takes its index from the response to a request that was sent after its arrival")
	if x.r.lag.refuses {
		x.r.reader.failAll(&x.asking, ErrBehind)
	}
	x.asking.setArrival(now)
	x.serveReadIndexes(now) // a response to this node's own request allows the next one
	if now >= x.askDue() {
		x.ask(now)
	}
	x.serveReadIndexes(now)
	if len(x.asking) > 0 && x.r.node.Removed() {
		x.r.reader.failAll(&x.asking, ErrRemoved)
	}
}

func (x *indexReads) ask(now core.Time) {
	x.asked++
	x.master = x.r.destination()
	x.retryAt = now.Add(x.r.retryInterval())
	m := &core.ReadIndex{Origin: x.r.cfg.Core.ProcessID, Number: x.asked, Promised: x.r.node.CountedPromise()}
	x.trace(core.Event{Action: core.ActAskIndex, Process: m.Origin, Round: m.Number})
	if !m.Promised.IsZero() {
		x.trace(core.Event{Action: core.ActConfirm, Process: m.Origin, Round: m.Number, Ballot: m.Promised})
	}
	if x.r.Leads() && !x.r.node.Confirmed(x.asked, 0) {
		x.r.step(now, core.AskVoters{Number: x.asked})
	}
	x.r.sendRequest(now, x.master, m)
}

func (x *indexReads) due(now core.Time) core.Time { return max(now, x.askDue()) }

// askDue returns the time at which to send the next read index request, or core.Never. Only one
// request is in flight at a time, so all reads that arrive in the meantime share the next one.
func (x *indexReads) askDue() core.Time {
	master := x.r.destination()
	needed := len(x.asking) > 0 || x.r.replay.needsIndex() || x.r.Leads() && !x.r.node.Confirmed(x.wanted, 0)
	switch {
	case master == core.NoSeat, !needed:
		return core.Never
	case x.answered == x.asked || master != x.master:
		return 0
	default:
		return x.retryAt
	}
}

// onReadIndex queues a request. It waits for this node's next request to the voters, unless the origin and
// this node already form a quorum. The request of this node itself has just been sent to the voters.
func (x *indexReads) onReadIndex(from origin, m *core.ReadIndex) {
	q := indexRequest{from: from, number: m.Number, promised: m.Promised, awaits: x.asked + 1}
	if from.seat == x.r.cfg.Core.Self {
		q.awaits = m.Number
	} else {
		x.trace(core.Event{Action: core.ActAwaitVoters, Process: from.process, Round: m.Number,
			OwnProcess: x.r.cfg.Core.ProcessID, OwnRound: q.awaits})
	}
	if !x.confirmed(&q) {
		x.wanted = max(x.wanted, q.awaits)
	}
	x.requests = slices.DeleteFunc(x.requests, func(q indexRequest) bool { return q.from.seat == from.seat })
	x.requests = append(x.requests, q)
}

// confirmed reports whether a quorum has confirmed this node as master since the request was sent.
//
// The origin's promise counts only for its own request. It may have promised a higher ballot afterwards, and
// that ballot may have acknowledged an update before another read arrived at this node.
func (x *indexReads) confirmed(q *indexRequest) bool {
	var origin core.SeatSet
	if q.promised == x.r.node.Ballot() {
		origin = origin.With(q.from.seat)
	}
	return x.r.node.Confirmed(q.awaits, origin)
}

// serveReadIndexes responds to the confirmed requests once this node holds the lease. The clock was read
// after the requests arrived, so the lease covers them too.
func (x *indexReads) serveReadIndexes(now core.Time) {
	if !x.r.Leads() {
		x.requests = x.requests[:0]
	}
	if now >= x.r.node.LeaseEnd() {
		return
	}
	x.requests = slices.DeleteFunc(x.requests, func(q indexRequest) bool {
		if !x.confirmed(&q) {
			return false
		}
		m := &core.ReadIndexReply{Origin: q.from.process, Number: q.number, Commit: x.r.node.Commit()}
		x.traceResponse(m.Origin, m.Number, m.Commit)
		x.r.sendResponse(now, q.from, m)
		return true
	})
}

func (x *indexReads) traceResponse(process, number uint64, index core.Instance) {
	action := core.ActAnswerConfirmed
	if x.r.node.LeaseReads() {
		action = core.ActAnswerIndex
	}
	x.trace(core.Event{Action: action, Process: process, Round: number, Instance: index,
		OwnProcess: x.r.cfg.Core.ProcessID})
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
	if m.Number > x.answered {
		x.answered = m.Number
		x.r.replay.noteIndex(m.Commit)
	}
	covered := 0
	for ; covered < len(x.asking) && x.asking[covered].number <= m.Number; covered++ {
		x.asking[covered].index = m.Commit
	}
	x.applying = append(x.applying, x.asking[:covered]...)
	x.asking = slices.Delete(x.asking, 0, covered)
}
