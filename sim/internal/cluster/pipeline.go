package cluster

import (
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// A Conn is a pipelined client connection. The client sends requests in batches, without waiting
// for the responses to earlier ones. This file implements the client side, and session.go the
// server side.
type Conn struct {
	Client       *Client
	Node         *Node
	life         uint32     // start count (Node.Life) of the process that the client connected to
	number       uint32     // connection ID, unique within the run and starting at 1
	Sent         []*Request // requests awaiting a response, oldest first
	lastArrival  int64      // arrival time of the latest request, used to preserve order
	lastResponse int64      // arrival time of the latest response, used to preserve order
	accepted     bool       // a process has received a request on this connection
	lost         bool       // the network drops all further requests
	abandoned    bool       // the client has closed the connection
	session
}

// pipelined sends the client's next batch of requests and schedules another batch. Once the
// pipeline is full, sending resumes when a response arrives.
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

// nextOperation returns the oldest operation that needs a retry, or else a new one. The second
// result is false if the client has no operations left.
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
	op.Consistency = workload.Consistent // reads that allow stale data are never pipelined
	return op, true
}

// sendSoon schedules the client's next batch after a random think time.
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

// connect opens a new connection to the node that the client assumes to be master.
func (c *Client) connect() {
	w := c.w
	n := w.Nodes[c.master]
	w.connCount++
	c.conn = &Conn{Client: c, Node: n, life: n.Life, number: w.connCount}
}

// send sends a batch of requests. If the batch is lost, the connection breaks.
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
	w.Push(Event{At: w.Now + w.ClientTimeout(), Kind: evClientTimeout, Node: c.Id, Req: together[len(together)-1]})
	p.lost = p.lost || lost || w.Net.UnreachableUntil[p.Node.Id()] > w.Now
	if p.lost {
		p.endSoon(Unknown)
		return
	}
	p.lastArrival = max(p.lastArrival, w.Now+d)
	w.Push(Event{At: p.lastArrival, Kind: EvRequest, Node: p.Node.Id(), Life: p.life, N: together[0].try, Req: together[0]})
}

// HandleResponse handles a response on the client side. A rejection closes the connection and
// implies that none of the later requests on the connection was executed.
func (p *Conn) HandleResponse(r *Request) {
	if p.abandoned {
		return
	}
	c := p.Client
	if p.Sent[0] != r {
		c.w.Fail("response-in-time", "n%d responded to %s before %s, which was sent earlier on the same connection", p.Node.Seat, r, p.Sent[0])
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

// updateCurrent sets Client.Current to the oldest request in flight, or to nil.
func (p *Conn) updateCurrent() {
	p.Client.Current = nil
	if len(p.Sent) > 0 {
		p.Client.Current = p.Sent[0]
	}
}

// inFlight returns the client's requests that are awaiting a response.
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

// end closes the connection on the client side and completes all requests in flight with outcome o.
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
	// Back off before reconnecting. Otherwise a busy client would retry in a tight loop while there
	// is no master.
	c.reconnectAt = w.Now + int64(w.Opts.Lease)/50
	if !c.scheduled {
		c.scheduleAt(c.reconnectAt)
	}
}

// conclude completes a request. A rejected request is resent on the next connection. Any other
// request is recorded in the history, and may be repeated if its outcome is unknown.
func (p *Conn) conclude(r *Request) {
	c := p.Client
	r.ended = true
	if r.Outcome == NothingHappened && !r.finalRefusal {
		c.retry = append(c.retry, r.Op)
		return
	}
	c.record(r)
	if c.shouldRepeat(r, r.try) {
		c.retry = append(c.retry, r.Op)
	}
}
