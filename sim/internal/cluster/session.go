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
	came   []*Request // and not begun
	line   connorder.Pipeline[*Request]
	shown  oracle.Shown // by the answers that have left
	closed bool
	wake   *Request // comes when what waits may go on: a reader never runs within the owner's turn
	waking bool
}

// received takes in what has come together.
func (p *Pipe) received(first *Request) {
	if p.closed {
		return
	}
	if first == p.wake {
		p.waking = false
		p.goOn()
		return
	}
	if !p.met {
		p.met = true
		p.Node.pipes = append(p.Node.pipes, p)
	}
	for r := first; r != nil; {
		next := r.behind
		r.behind = nil
		p.came = append(p.came, r)
		r = next
	}
	p.goOn()
}

// goOn begins what may be begun.
func (p *Pipe) goOn() {
	for !p.closed && p.mayGoOn() {
		reads := p.came[0].Op.Query != nil
		run := 0
		holds := false
		for run < len(p.came) && (p.came[run].Op.Query != nil) == reads && (reads || !holds) {
			r := p.came[run]
			holds = reads || command.MayClose(r.Op.Update)
			r.place = p.line.Begin(r, holds)
			run++
		}
		together := p.came[:run]
		p.came = p.came[run:]
		if reads {
			p.read(together)
		} else {
			p.submit(together)
		}
	}
}

// mayGoOn reports whether something waits that may begin.
func (p *Pipe) mayGoOn() bool { return len(p.came) > 0 && p.line.MayBegin(p.came[0].Op.Query != nil) }

// read serves a run of reads from one view.
func (p *Pipe) read(run []*Request) {
	for k, r := range run[1:] {
		run[k].behind = r
	}
	p.Node.read(run[0])
}

// submit hands updates to the replica, all or none of them: there is room for so many
// between two turns.
func (p *Pipe) submit(updates []*Request) {
	n := p.Node
	w := n.W
	n.W.Stats.Updates += uint64(len(updates))
	if w.Opts.Room > 0 && len(n.called)+len(updates) > w.Opts.Room {
		w.Watch.Hit(MarkBusy)
		for _, r := range updates {
			r.Refused = replica.ErrBusy.Error()
			r.Outcome = NothingHappened
			p.line.Settle(r.place, true)
		}
		p.answer()
		return
	}
	for _, r := range updates {
		r.Taken = w.Now
		w.Truth.submissions.Taken(r.Encoded)
		w.Truth.orders.Taken(r.Encoded, p.number, r.try)
	}
	n.Waiting = append(n.Waiting, updates...)
	n.called = append(n.called, updates...)
	n.turnSoon()
}

// callLate is how often some of what came on pipes is taken to have come when the turn had
// begun: by the next one, the answers of this one may have made it void.
const callLate = 300_000 // ppm

// handCalls gives the replica what came on pipes: like the host of production behind
// everything else, and nothing behind a refusal on the same connection.
func (n *Node) handCalls() {
	if len(n.called) == 0 {
		return
	}
	late := min(n.W.Choose(choice.Identity{A: n.Id(), N: n.turns}, choice.DecideCallLate, choice.Odds{PPM: callLate, Ways: 3}), len(n.called))
	calls := n.called[:len(n.called)-late]
	n.called = n.called[len(calls):]
	if late > 0 {
		n.turnSoon()
	}
	for _, r := range calls {
		if r.Pipe.line.Void(r.place) {
			n.forget(r)
			continue
		}
		n.submit(r)
	}
	n.W.Checks.AfterEvent()
}

// settle notes an answer, and sends what may leave.
func (p *Pipe) settle(r *Request, o outcome) {
	r.Outcome = o
	if p.closed {
		return // the process or the connection has ended
	}
	p.line.Settle(r.place, r.ends())
	p.answer()
	if p.mayGoOn() && !p.waking {
		p.waking = true
		n := p.Node
		if p.wake == nil {
			p.wake = &Request{Pipe: p}
		}
		n.W.Push(Event{At: n.W.Now, Kind: EvRequest, Node: n.Id(), Life: n.Life, Req: p.wake})
	}
}

// ends reports whether an answer ends the connection: what a user function failed with,
// or a refusal; a full disk still takes deletes, and other builds all other updates.
func (r *Request) ends() bool {
	return r.Outcome == Success && r.result.Code.Closes() ||
		r.Outcome == NothingHappened && r.Refused != replica.ErrDiskFull.Error() && !r.forBuilds
}

// answer sends the answers that may leave.
func (p *Pipe) answer() {
	w := p.Node.W
	for r, last, ok := p.line.Next(); ok && !p.closed; r, last, ok = p.line.Next() {
		if r.Outcome == Success {
			w.Report(p.shown.Next(r.Op.Query != nil, r.Instance))
		}
		id := choice.Identity{A: p.Client.Id, N: r.try, M: 1}
		if w.Choose(id, choice.DecideClientLose, choice.Odds{PPM: w.Opts.ClientLose, Ways: 1}) != 0 || w.Net.Unseen[p.Node.Seat] > w.Now {
			p.breaks()
			return
		}
		p.back = max(p.back, w.Now+w.Net.Delay[w.Choose(id, choice.DecideClientDelay, w.Net.Delay.Odds())])
		w.Line(trace.Client, p.Node.Id(), "answers %s", r)
		w.Push(Event{At: p.back, Kind: EvAnswer, Node: p.Node.Id(), Req: r})
		if last {
			p.refuse()
		}
	}
}

// refuse ends the session behind a refusal: whatever came behind it was not executed,
// and will not be.
func (p *Pipe) refuse() {
	n := p.Node
	for r := range p.line.InFlight {
		n.W.Watch.Hit(MarkRefusedBehind)
		if r.Op.Update != nil && r.Outcome != NothingHappened && r.Taken > 0 {
			n.W.Truth.submissions.Refused(r.Encoded)
			r.told = true
		}
	}
	p.shut()
}

func (p *Pipe) shut() {
	p.closed = true
	p.came = nil
}

// breaks ends a connection that both ends see break, the client a little later.
func (p *Pipe) breaks() {
	if !p.closed {
		p.shut()
		p.endSoon(Unknown)
	}
}

// unreached ends a connection that no process takes.
func (p *Pipe) unreached() {
	if p.met {
		p.endSoon(Unknown) // the one that it led to is gone
	} else {
		p.endSoon(NothingHappened)
	}
}

func (p *Pipe) endSoon(o outcome) {
	w := p.Node.W
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/100, Kind: EvScript, Run: func() { p.end(o) }})
}
