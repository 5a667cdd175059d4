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
type Conn struct {
	Client       *Client
	Node         *Node
	life         uint32     // of the process at the other end
	number       uint32     // of all connections of the run, from 1 on
	Sent         []*Request // without an answer, in order
	lastArrival  int64      // when what was sent last arrives: nothing overtakes on a connection
	lastResponse int64      // likewise: the last answer
	accepted     bool       // a process has taken something in
	lost         bool       // nothing arrives any more
	abandoned    bool       // the client has given it up
	session
}

// pipelined sends the next few requests together, and comes again as long as there is
// room on the connection; then the next answer makes some.
func (c *Client) pipelined() {
	w := c.w
	c.scheduled = false
	if w.Healed || c.conn != nil && len(c.conn.Sent) == w.Opts.Pipeline {
		return
	}
	if c.conn == nil || c.conn.abandoned {
		if w.Now < c.reconnectAt {
			c.scheduleAt(c.reconnectAt)
			return
		}
		c.connect()
	}
	p := c.conn
	id := choice.Identity{A: c.Id, N: c.tries + 1}
	room := w.Opts.Pipeline - len(p.Sent)
	together := min(1+w.Choose(id, choice.DecideRequestBatch, choice.Uniform(w.Opts.Pipeline)), room)
	from := len(p.Sent)
	for range together {
		if op, any := c.nextOperation(); any {
			c.tries++
			p.Sent = append(p.Sent, &Request{Client: c, Conn: p, Op: op, try: c.tries, Node: p.Node.Id(), Sent: w.Now})
		}
	}
	p.updateCurrent()
	if len(p.Sent) > from {
		p.send(p.Sent[from:])
		c.sendSoon(id)
	}
}

// nextOperation returns what was refused before, else something new.
func (c *Client) nextOperation() (op workload.Operation, any bool) {
	if len(c.retry) > 0 {
		op = c.retry[0]
		c.retry = c.retry[1:]
		return op, true
	}
	if int(c.n) >= c.w.Opts.Ops {
		return op, false
	}
	c.n++
	op = c.draw()
	op.Consistency = workload.Consistent // weak reads have connections of their own
	return op, true
}

// sendSoon lets the client send more after a pause.
func (c *Client) sendSoon(id choice.Identity) {
	w := c.w
	if c.scheduled || w.Healed {
		return
	}
	c.scheduleAt(w.Now + w.Durations.Think[w.Choose(id, choice.DecideClientThink, w.Durations.Think.Odds())])
}

func (c *Client) scheduleAt(t int64) {
	c.scheduled = true
	c.w.Push(Event{At: t, Kind: evClient, Node: c.Id})
}

// connect makes a new connection to whom the client believes to be master.
func (c *Client) connect() {
	w := c.w
	n := w.Nodes[c.master]
	w.connCount++
	c.conn = &Conn{Client: c, Node: n, life: n.Life, number: w.connCount}
}

// send sends requests together. If they get lost, so does the connection.
func (p *Conn) send(together []*Request) {
	c := p.Client
	w := c.w
	for k, r := range together {
		if r.Op.Update != nil {
			r.Encoded = command.Encode(r.Op.Update)
		}
		if k > 0 {
			together[k-1].next = r
		}
	}
	id := choice.Identity{A: c.Id, N: together[0].try}
	lost := w.Choose(id, choice.DecideClientLose, choice.Odds{PPM: w.Opts.ClientLose, Outcomes: 1}) != 0
	d := w.Net.Delay[w.Choose(id, choice.DecideClientDelay, w.Net.Delay.Odds())]
	w.Push(Event{At: w.Now + 4*int64(w.Opts.Lease), Kind: evClientTimeout, Node: c.Id, Req: together[len(together)-1]})
	p.lost = p.lost || lost || w.Net.UnreachableUntil[p.Node.Id()] > w.Now
	if p.lost {
		p.endSoon(Unknown)
		return
	}
	p.lastArrival = max(p.lastArrival, w.Now+d)
	w.Push(Event{At: p.lastArrival, Kind: EvRequest, Node: p.Node.Id(), Life: p.life, N: together[0].try, Req: together[0]})
}

// Heard takes an answer in. One that refuses its request ends the connection, and says
// that nothing of what was sent behind it has happened either.
func (p *Conn) HandleResponse(r *Request) {
	if p.abandoned {
		return
	}
	c := p.Client
	if p.Sent[0] != r {
		c.w.Fail("answer-in-time", "n%d answered %s before %s, which came first on the same connection", p.Node.Seat, r, p.Sent[0])
		return
	}
	if r.closesConn() && r.Outcome == Success {
		p.Sent = p.Sent[1:]
		p.conclude(r)
		p.end(NothingHappened)
		return
	}
	if r.closesConn() {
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
	p.updateCurrent()
	if full || len(c.retry) > 0 {
		c.sendSoon(choice.Identity{A: c.Id, N: r.try, M: 1})
	}
}

// look notes which request is the oldest.
func (p *Conn) updateCurrent() {
	p.Client.Current = nil
	if len(p.Sent) > 0 {
		p.Client.Current = p.Sent[0]
	}
}

// inFlight returns the requests without an answer.
func (c *Client) inFlight() []*Request {
	switch {
	case c.Current == nil:
		return nil
	case c.Current.Conn != nil:
		return c.Current.Conn.Sent
	default:
		return []*Request{c.Current}
	}
}

// end gives the connection up: what was under way has this outcome.
func (p *Conn) end(o outcome) {
	if p.abandoned {
		return
	}
	c := p.Client
	w := c.w
	p.abandoned = true
	c.Current = nil
	p.shut()
	for _, r := range p.Sent {
		r.Outcome = o
		p.conclude(r)
	}
	p.Sent = nil
	// However busy the client is: where nobody leads, it would be refused all the time.
	c.reconnectAt = w.Now + int64(w.Opts.Lease)/50
	if !c.scheduled {
		c.scheduleAt(c.reconnectAt)
	}
}

// conclude ends a request. Refused ones are sent again on the next connection; of
// others the client doesn't know the outcome, and may do them again.
func (p *Conn) conclude(r *Request) {
	c := p.Client
	r.ended = true
	if r.Outcome == NothingHappened && !r.versionRefused {
		c.retry = append(c.retry, r.Op)
		return
	}
	c.record(r)
	if c.shouldRepeat(r, r.try) {
		c.retry = append(c.retry, r.Op)
	}
}
