package cluster

import (
	"github.com/openvstorage/arakoon-go/core/connorder"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// A session is the node's end of a pipe. It goes by connorder.Pipeline, like the service of
// production; reads that follow each other are served from one view, as there.
type session struct {
	queued   []*Request // and not begun
	pipeline connorder.Pipeline[*Request]
	shown    oracle.ResponseOrder // by the answers that have left
	closed   bool
	wake     *Request // comes when what waits may go on: a reader never runs within the owner's turn
	waking   bool
}

// received takes in what has come together.
func (p *Conn) received(first *Request) {
	if p.closed {
		return
	}
	if first == p.wake {
		p.waking = false
		p.dispatch()
		return
	}
	if !p.accepted {
		p.accepted = true
		p.Node.conns = append(p.Node.conns, p)
	}
	for r := first; r != nil; {
		next := r.next
		r.next = nil
		p.queued = append(p.queued, r)
		r = next
	}
	p.dispatch()
}

// dispatch begins what may be begun.
func (p *Conn) dispatch() {
	for !p.closed && p.canDispatch() {
		reads := p.queued[0].Op.Query != nil
		run := 0
		holds := false
		for run < len(p.queued) && (p.queued[run].Op.Query != nil) == reads && (reads || !holds) {
			r := p.queued[run]
			holds = reads || command.MayClose(r.Op.Update)
			r.position = p.pipeline.Begin(r, holds)
			run++
		}
		together := p.queued[:run]
		p.queued = p.queued[run:]
		if reads {
			p.read(together)
		} else {
			p.submit(together)
		}
	}
}

// canDispatch reports whether something waits that may begin.
func (p *Conn) canDispatch() bool {
	return len(p.queued) > 0 && p.pipeline.MayBegin(p.queued[0].Op.Query != nil)
}

// read serves a run of reads from one view.
func (p *Conn) read(run []*Request) {
	for k, r := range run[1:] {
		run[k].next = r
	}
	p.Node.read(run[0])
}

// submit hands updates to the replica, all or none of them: there is room for so many
// between two turns.
func (p *Conn) submit(updates []*Request) {
	n := p.Node
	w := n.W
	n.W.Stats.Updates += uint64(len(updates))
	if w.Opts.MaxPending > 0 && len(n.connUpdates)+len(updates) > w.Opts.MaxPending {
		w.Coverage.Hit(MarkBusy)
		for _, r := range updates {
			r.Refused = replica.ErrBusy.Error()
			r.Outcome = NothingHappened
			p.pipeline.Settle(r.position, true)
		}
		p.sendResponses()
		return
	}
	for _, r := range updates {
		r.Taken = w.Now
		w.Truth.submissions.Taken(r.Encoded)
		w.Truth.orders.Taken(r.Encoded, p.number, r.try)
	}
	n.Waiting = append(n.Waiting, updates...)
	n.connUpdates = append(n.connUpdates, updates...)
	n.scheduleIteration()
}

// lateUpdatePPM is how often some of what came on pipes is taken to have come when the turn had
// begun: by the next one, the answers of this one may have made it void.
const lateUpdatePPM = 300_000 // ppm

// submitConnUpdates gives the replica what came on pipes: like the host of production behind
// everything else, and nothing behind a refusal on the same connection.
func (n *Node) submitConnUpdates() {
	if len(n.connUpdates) == 0 {
		return
	}
	late := min(n.W.Choose(choice.Identity{A: n.Id(), N: n.iterations}, choice.DecideLateRequests, choice.Odds{PPM: lateUpdatePPM, Outcomes: 3}), len(n.connUpdates))
	calls := n.connUpdates[:len(n.connUpdates)-late]
	n.connUpdates = n.connUpdates[len(calls):]
	if late > 0 {
		n.scheduleIteration()
	}
	for _, r := range calls {
		if r.Conn.pipeline.Void(r.position) {
			n.removeWaiting(r)
			continue
		}
		n.submit(r)
	}
	n.W.Checks.AfterEvent()
}

// settle notes an answer, and sends what may leave.
func (p *Conn) settle(r *Request, o outcome) {
	r.Outcome = o
	if p.closed {
		return // the process or the connection has ended
	}
	p.pipeline.Settle(r.position, r.closesConn())
	p.sendResponses()
	if p.canDispatch() && !p.waking {
		p.waking = true
		n := p.Node
		if p.wake == nil {
			p.wake = &Request{Conn: p}
		}
		n.W.Push(Event{At: n.W.Now, Kind: EvRequest, Node: n.Id(), Life: n.Life, Req: p.wake})
	}
}

// ends reports whether an answer ends the connection: what a user function failed with,
// or a refusal; a full disk still takes deletes, and other builds all other updates.
func (r *Request) closesConn() bool {
	return r.Outcome == Success && r.result.Code.Closes() ||
		r.Outcome == NothingHappened && r.Refused != replica.ErrDiskFull.Error() && !r.versionRefused
}

// answer sends the answers that may leave.
func (p *Conn) sendResponses() {
	w := p.Node.W
	for r, last, ok := p.pipeline.Next(); ok && !p.closed; r, last, ok = p.pipeline.Next() {
		if r.Outcome == Success {
			w.Report(p.shown.Next(r.Op.Query != nil, r.Instance))
		}
		id := choice.Identity{A: p.Client.Id, N: r.try, M: 1}
		if w.Choose(id, choice.DecideClientLose, choice.Odds{PPM: w.Opts.ClientLose, Outcomes: 1}) != 0 || w.Net.UnreachableUntil[p.Node.Seat] > w.Now {
			p.reset()
			return
		}
		p.lastResponse = max(p.lastResponse, w.Now+w.Net.Delay[w.Choose(id, choice.DecideClientDelay, w.Net.Delay.Odds())])
		w.Line(trace.Client, p.Node.Id(), "answers %s", r)
		w.Push(Event{At: p.lastResponse, Kind: EvResponse, Node: p.Node.Id(), Req: r})
		if last {
			p.closeAfterRefusal()
		}
	}
}

// refuse ends the session behind a refusal: whatever came behind it was not executed,
// and will not be.
func (p *Conn) closeAfterRefusal() {
	n := p.Node
	for r := range p.pipeline.InFlight {
		n.W.Coverage.Hit(MarkRefusedBehind)
		if r.Op.Update != nil && r.Outcome != NothingHappened && r.Taken > 0 {
			n.W.Truth.submissions.Refused(r.Encoded)
			r.refusalImplied = true
		}
	}
	p.shut()
}

func (p *Conn) shut() {
	p.closed = true
	p.queued = nil
}

// breaks ends a connection that both ends see break, the client a little later.
func (p *Conn) reset() {
	if !p.closed {
		p.shut()
		p.endSoon(Unknown)
	}
}

// unreached ends a connection that no process takes.
func (p *Conn) connectFailed() {
	if p.accepted {
		p.endSoon(Unknown) // the one that it led to is gone
	} else {
		p.endSoon(NothingHappened)
	}
}

func (p *Conn) endSoon(o outcome) {
	w := p.Node.W
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/100, Kind: EvScript, Run: func() { p.end(o) }})
}
