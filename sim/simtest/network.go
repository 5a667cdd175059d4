package simtest

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

var (
	errReset   = &net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET}
	errRefused = &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
)

// retransmitEvery is how often what didn't get through is tried again, as TCP does.
const retransmitEvery = 200*time.Millisecond + 13

// link is a connection between a client and one process of a node.
type link struct {
	c                *Cluster
	caller           *caller
	node             *node
	process          *process
	atClient, atNode *conn
	tap              tap
	name             string // its first bytes and their time: the same in every run, unlike the order of dials
	broken           bool

	// What happens to the next answer.
	loseAnswer  bool
	delayAnswer time.Duration
}

// segment is what one end has written at one instant.
type segment struct {
	at      int64 // when it arrives, at the earliest
	bytes   []byte
	last    bool     // the end is closed behind it
	request *request // the first update in it, or else the first read; nil: none, or its faults are drawn
}

// latency is the time for one way between a client and a node, 0.1 to 0.5 ms. It follows from what is
// sent and when, for goroutines that send at the same instant come in any order.
func (c *Cluster) latency(k *caller, n *node, what string) int64 {
	return 100_000 + int64(choice.StreamKey(c.seed^choice.Mix(uint64(c.world.Now))^choice.Mix(uint64(k.number)<<8|uint64(n.Seat)), what)%400_000)
}

// reaches reports whether packets pass between a client and a node's machine.
func (c *Cluster) reaches(k *caller, n *node) bool { return k.cutOffUntil <= c.world.Now && !n.dark }

// dial is a client's Config.Dial.
func (c *Cluster) dial(ctx context.Context, k *caller, address string) (net.Conn, error) {
	i := slices.IndexFunc(c.nodes, func(n *node) bool { return n.address() == address })
	if i < 0 {
		return nil, fmt.Errorf("simtest: no node has the address %s", address)
	}
	dialed := make(chan *conn, 1)
	c.mu.Lock()
	c.post(func() {
		c.at(c.world.Now+2*c.latency(k, c.nodes[i], "dial"), func() { c.connect(ctx, k, c.nodes[i], dialed) })
	})
	c.mu.Unlock()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case e := <-dialed:
		if e == nil {
			return nil, errRefused
		}
		return e, nil
	}
}

// connect ends a dial with the client's end of a new link, or with nil if no process listens.
func (c *Cluster) connect(ctx context.Context, k *caller, n *node, dialed chan<- *conn) {
	switch p := n.process; {
	case ctx.Err() != nil:
	case !c.reaches(k, n):
		c.after(retransmitEvery, func() { c.connect(ctx, k, n, dialed) })
	case p == nil || !p.alive():
		c.wake(func() { dialed <- nil })
	default:
		l := c.newLink(k, n)
		c.wake(func() { p.accepted <- l.atNode })
		c.wake(func() { dialed <- l.atClient })
	}
}

func (c *Cluster) newLink(k *caller, n *node) *link {
	l := &link{c: c, caller: k, node: n, process: n.process, tap: tap{history: &c.history, client: k.number, node: n}}
	end := func() *conn {
		return &conn{link: l, reader: waiter{changed: make(chan struct{}, 1)}, writer: waiter{changed: make(chan struct{}, 1)}}
	}
	l.atClient, l.atNode = end(), end()
	l.atClient.peer, l.atNode.peer = l.atNode, l.atClient
	return l
}

// flush sends what was written at this instant on its way.
func (e *conn) flush() {
	now := e.c.world.Now
	s := segment{bytes: e.written, last: e.closed}
	e.written = nil
	e.flushing = false
	if e.name == "" {
		e.name = fmt.Sprint(now, choice.StreamKey(0, string(s.bytes)))
	}
	s.at = now + e.c.latency(e.caller, e.node, e.name)
	if e == e.atClient {
		s.request = e.tap.sent(now, s.bytes)
	} else {
		s.at += int64(e.delayAnswer)
		e.delayAnswer = 0
	}
	e.underWay = append(e.underWay, s)
	if len(e.underWay) == 1 {
		e.c.at(s.at, e.transmit)
	}
}

// transmit delivers the segments that are due, in their order, and comes again for the others.
func (e *conn) transmit() {
	for now := e.c.world.Now; len(e.underWay) > 0 && !e.broken; {
		switch s := &e.underWay[0]; {
		case s.at > now:
			e.c.at(s.at, e.transmit)
			return
		case !e.c.reaches(e.caller, e.node) || e.node.PausedUntil > now:
			s.at = now + int64(retransmitEvery) + e.c.latency(e.caller, e.node, e.name)
		case s.request != nil:
			r := s.request
			s.request = nil
			e.c.strikeRequest(e.link, s, r)
		case e == e.atNode && e.loseAnswer:
			e.c.fault("client %d: its connection to %s breaks before an answer", e.caller.number, e.node.name)
			e.reset()
		default:
			e.peer.receive(s)
			e.underWay = e.underWay[1:]
		}
	}
}

// receive takes a segment in.
func (e *conn) receive(s *segment) {
	if e.closed {
		e.peer.freeWindow(len(s.bytes))
		return
	}
	if e == e.atClient {
		e.tap.received(e.c.world.Now, s.bytes)
	}
	e.received = append(e.received, s.bytes...)
	if s.last {
		e.readErr = io.EOF
	}
	e.c.wake(func() { signal(e.reader.changed) })
}

// hurry delivers at once what is held back.
func (l *link) hurry() {
	l.delayAnswer = 0
	for _, e := range []*conn{l.atClient, l.atNode} {
		if len(e.underWay) > 0 {
			e.underWay[0].at = l.c.world.Now
			l.c.after(1, e.transmit)
		}
	}
}

// reset breaks the link: what is under way is lost.
func (l *link) reset() {
	l.broken = true
	for _, e := range []*conn{l.atClient, l.atNode} {
		e.readErr = errReset
		l.c.wake(e.interrupt)
	}
}
