package cluster

import (
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// A Pipe is a connection on which a client has several requests under way: it sends
// some together, and more before it has heard of all of them. This file is the
// client's end; session.go is the node's.
type Pipe struct {
	Client *Client
	Node   *Node
	life   uint32     // of the process at the other end
	number uint32     // of all connections of the run, from 1 on
	Sent   []*Request // without an answer, in order
	there  int64      // when what was sent last arrives: nothing overtakes on a connection
	back   int64      // likewise: the last answer
	met    bool       // a process has taken something in
	lost   bool       // nothing arrives any more
	over   bool       // the client has given it up
	session
}

// pipelined sends the next few requests together, and comes again as long as there is
// room on the connection; then the next answer makes some.
func (c *Client) pipelined() {
	w := c.w
	c.coming = false
	if w.Healed || c.pipe != nil && len(c.pipe.Sent) == w.Opts.Pipeline {
		return
	}
	if c.pipe == nil || c.pipe.over {
		if w.Now < c.rests {
			c.comeAt(c.rests)
			return
		}
		c.connect()
	}
	p := c.pipe
	id := choice.Identity{A: c.Id, N: c.tries + 1}
	room := w.Opts.Pipeline - len(p.Sent)
	together := min(1+w.Choose(id, choice.DecideTogether, choice.Evenly(w.Opts.Pipeline)), room)
	from := len(p.Sent)
	for range together {
		if op, any := c.nextOperation(); any {
			c.tries++
			p.Sent = append(p.Sent, &Request{Client: c, Pipe: p, Op: op, try: c.tries, Node: p.Node.Id(), Sent: w.Now})
		}
	}
	p.look()
	if len(p.Sent) > from {
		p.send(p.Sent[from:])
		c.sendSoon(id)
	}
}

// nextOperation returns what was refused before, else something new.
func (c *Client) nextOperation() (op workload.Operation, any bool) {
	if len(c.again) > 0 {
		op = c.again[0]
		c.again = c.again[1:]
		return op, true
	}
	if int(c.n) >= c.w.Opts.Ops {
		return op, false
	}
	c.n++
	op = c.draw()
	op.Strength = workload.Consistent // weak reads have connections of their own
	return op, true
}

// sendSoon lets the client send more after a pause.
func (c *Client) sendSoon(id choice.Identity) {
	w := c.w
	if c.coming || w.Healed {
		return
	}
	c.comeAt(w.Now + w.Laws.Think[w.Choose(id, choice.DecideClientThink, w.Laws.Think.Odds())])
}

func (c *Client) comeAt(t int64) {
	c.coming = true
	c.w.Push(Event{At: t, Kind: evClient, Node: c.Id})
}

// connect makes a new connection to whom the client believes to be master.
func (c *Client) connect() {
	w := c.w
	n := w.Nodes[c.master]
	w.pipes++
	c.pipe = &Pipe{Client: c, Node: n, life: n.Life, number: w.pipes}
}

// send sends requests together. If they get lost, so does the connection.
func (p *Pipe) send(together []*Request) {
	c := p.Client
	w := c.w
	for k, r := range together {
		if r.Op.Update != nil {
			r.Encoded = command.Encode(r.Op.Update)
		}
		if k > 0 {
			together[k-1].behind = r
		}
	}
	id := choice.Identity{A: c.Id, N: together[0].try}
	lost := w.Choose(id, choice.DecideClientLose, choice.Odds{PPM: w.Opts.ClientLose, Ways: 1}) != 0
	d := w.Net.Delay[w.Choose(id, choice.DecideClientDelay, w.Net.Delay.Odds())]
	w.Push(Event{At: w.Now + 4*int64(w.Opts.Lease), Kind: evClientTimeout, Node: c.Id, Req: together[len(together)-1]})
	p.lost = p.lost || lost || w.Net.Unseen[p.Node.Id()] > w.Now
	if p.lost {
		p.endSoon(Unknown)
		return
	}
	p.there = max(p.there, w.Now+d)
	w.Push(Event{At: p.there, Kind: EvRequest, Node: p.Node.Id(), Life: p.life, N: together[0].try, Req: together[0]})
}

// Heard takes an answer in. One that refuses its request ends the connection, and says
// that nothing of what was sent behind it has happened either.
func (p *Pipe) Heard(r *Request) {
	if p.over {
		return
	}
	c := p.Client
	if p.Sent[0] != r {
		c.w.Fail("answer-in-time", "n%d answered %s before %s, which came first on the same connection", p.Node.Seat, r, p.Sent[0])
		return
	}
	if r.ends() && r.Outcome == Success {
		p.Sent = p.Sent[1:]
		p.conclude(r)
		p.end(NothingHappened)
		return
	}
	if r.ends() {
		c.failed++
		if r.Refused != replica.ErrBusy.Error() {
			c.master = uint8(max(0, c.w.Choose(choice.Identity{A: c.Id, N: r.try}, choice.DecideClientNode, choice.Always(len(c.w.Nodes)))-1))
		}
		p.end(NothingHappened)
		return
	}
	full := len(p.Sent) == c.w.Opts.Pipeline
	p.Sent = p.Sent[1:]
	p.conclude(r)
	p.look()
	if full || len(c.again) > 0 {
		c.sendSoon(choice.Identity{A: c.Id, N: r.try, M: 1})
	}
}

// look notes which request is the oldest.
func (p *Pipe) look() {
	p.Client.Current = nil
	if len(p.Sent) > 0 {
		p.Client.Current = p.Sent[0]
	}
}

// underWay returns the requests without an answer.
func (c *Client) underWay() []*Request {
	switch {
	case c.Current == nil:
		return nil
	case c.Current.Pipe != nil:
		return c.Current.Pipe.Sent
	default:
		return []*Request{c.Current}
	}
}

// end gives the connection up: what was under way has this outcome.
func (p *Pipe) end(o outcome) {
	if p.over {
		return
	}
	c := p.Client
	w := c.w
	p.over = true
	c.Current = nil
	p.shut()
	for _, r := range p.Sent {
		r.Outcome = o
		p.conclude(r)
	}
	p.Sent = nil
	// However busy the client is: where nobody leads, it would be refused all the time.
	c.rests = w.Now + int64(w.Opts.Lease)/50
	if !c.coming {
		c.comeAt(c.rests)
	}
}

// conclude ends a request. Refused ones are sent again on the next connection; of
// others the client doesn't know the outcome, and may do them again.
func (p *Pipe) conclude(r *Request) {
	c := p.Client
	r.ended = true
	if r.Outcome == NothingHappened && !r.forBuilds {
		c.again = append(c.again, r.Op)
		return
	}
	c.conclude(r)
	if c.repeats(r, r.try) {
		c.again = append(c.again, r.Op)
	}
}
