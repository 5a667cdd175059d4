package cluster

import (
	"github.com/openvstorage/arakoon-go/core/connorder"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// A session is the server side of a Conn. Like the production server, it orders requests with a
// connorder.Pipeline and serves consecutive reads from a single view.
type session struct {
	queued   []*Request // requests received but not yet started
	pipeline connorder.Pipeline[*Request]
	shown    oracle.ResponseOrder // checks that responses never go back to an earlier instance
	closed   bool
	// wake is a dummy request that resumes dispatching in a separate event. It is needed because
	// reads must not run inside an event loop iteration.
	wake   *Request
	waking bool
}

// received queues a batch of requests that has arrived at the node and starts as many as possible.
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

// dispatch starts queued requests for as long as the pipeline's ordering rules allow.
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

// canDispatch reports whether the first queued request may start.
func (p *Conn) canDispatch() bool {
	return len(p.queued) > 0 && p.pipeline.MayBegin(p.queued[0].Op.Query != nil)
}

// read serves consecutive reads from a single view.
func (p *Conn) read(run []*Request) {
	for k, r := range run[1:] {
		run[k].next = r
	}
	p.Node.read(run[0])
}

// submit queues a batch of updates for the next event loop iteration. If the queue would exceed
// Options.MaxPending, the whole batch is rejected as busy.
func (p *Conn) submit(updates []*Request) {
	n := p.Node
	w := n.W
	n.W.Stats.Updates += uint64(len(updates))
	if w.Opts.MaxPending > 0 && len(n.ConnUpdates)+len(updates) > w.Opts.MaxPending {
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
		w.noteSubmitted(r.Encoded)
		w.Truth.Orders.Taken(r.Encoded, p.number, r.try)
	}
	n.Waiting = append(n.Waiting, updates...)
	n.ConnUpdates = append(n.ConnUpdates, updates...)
	n.scheduleIteration()
}

// lateUpdatePPM is the probability, in parts per million, that some pipelined updates just miss an
// event loop iteration. This tests that they are cancelled if that iteration rejects an earlier
// request on their connection.
const lateUpdatePPM = 300_000

// submitConnUpdates passes the updates from pipelined connections to the replica. Like the
// production host, it does so after all other inputs and skips updates that follow a rejected
// request on the same connection.
func (n *Node) submitConnUpdates() {
	if len(n.ConnUpdates) == 0 {
		return
	}
	late := min(n.W.Choose(choice.Identity{A: n.Id(), N: n.iterations}, choice.DecideLateRequests,
		choice.Odds{PPM: lateUpdatePPM, Outcomes: 3}), len(n.ConnUpdates))
	calls := n.ConnUpdates[:len(n.ConnUpdates)-late]
	n.ConnUpdates = n.ConnUpdates[len(calls):]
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

// settle records the outcome of r and sends all responses that are now ready, in request order.
func (p *Conn) settle(r *Request, o outcome) {
	r.Outcome = o
	if p.closed {
		return // the process has exited or the connection is closed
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

// closesConn reports whether the response to r closes the connection. That is the case when a user
// function fails or the request is rejected. Rejections caused by a full disk, a limit or an old binary are
// exceptions, because other updates can still succeed.
func (r *Request) closesConn() bool {
	return r.Outcome == Success && r.result.Code.Closes() ||
		r.Outcome == NothingHappened && r.Refused != advice.Explain(replica.ErrDiskFull).Error() && !r.finalRefusal
}

// sendResponses sends the responses that are ready, in request order.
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
		w.Line(trace.Client, p.Node.Id(), "responds to %s", r)
		w.Push(Event{At: p.lastResponse, Kind: EvResponse, Node: p.Node.Id(), Req: r})
		if last {
			p.closeAfterRefusal()
		}
	}
}

// closeAfterRefusal closes the session after a rejection. Later requests on the connection have not
// been executed and never will be.
func (p *Conn) closeAfterRefusal() {
	n := p.Node
	for r := range p.pipeline.InFlight {
		n.W.Coverage.Hit(MarkRefusedBehind)
		if r.Op.Update != nil && r.Outcome != NothingHappened && r.Taken > 0 {
			n.Truth.Submissions.Refused(r.Encoded)
			r.refusalImplied = true
		}
	}
	p.shut()
}

func (p *Conn) shut() {
	p.closed = true
	p.queued = nil
}

// reset breaks the connection. The server notices immediately, and the client shortly afterwards.
func (p *Conn) reset() {
	if !p.closed {
		p.shut()
		p.endSoon(Unknown)
	}
}

// connectFailed closes a connection whose target process is not running.
func (p *Conn) connectFailed() {
	if p.accepted {
		p.endSoon(Unknown) // the process died after accepting the connection
	} else {
		p.endSoon(NothingHappened)
	}
}

func (p *Conn) endSoon(o outcome) {
	w := p.Node.W
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/100, Kind: EvScript, Run: func() { p.end(o) }})
}
