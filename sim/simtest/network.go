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

// retransmitEvery is the interval at which undeliverable packets are retried, like TCP
// retransmissions.
const retransmitEvery = 200*time.Millisecond + 13

// link is a simulated connection between a client and one process of a node. It holds the state
// that both ends share.
type link struct {
	c                *Cluster
	host             *clientHost
	node             *node
	process          *process
	atClient, atNode *conn
	tap              tap
	// name identifies the link by the time and hash of the first bytes sent on it. Unlike the order
	// in which connections are dialed, these are the same in every run of a seed.
	name   string
	broken bool

	// Faults to apply to the next response on this link.
	loseResponse  bool
	responseDelay time.Duration
}

// segment holds the bytes that one end of a connection wrote at a single virtual instant.
type segment struct {
	at    int64 // earliest delivery time
	bytes []byte
	last  bool // whether the sender closed the connection after this segment
	// request is the client request in this segment that may trigger a random fault. It is the
	// first update, or the first read if there is no update. It is nil if there is neither, or if
	// the injector has already considered the request.
	request *request
}

// latency returns a one-way delay between a client and a node, from 0.1 to 0.5 ms, in nanoseconds.
// The delay is a hash of the seed, the current time and the arguments. It is not drawn from a
// random stream, because goroutines that send at the same instant would draw in an unpredictable
// order.
func (c *Cluster) latency(k *clientHost, n *node, what string) int64 {
	return 100_000 + int64(choice.StreamKey(c.seed^choice.Mix(uint64(c.world.Now))^choice.Mix(uint64(k.number)<<8|uint64(n.Seat)), what)%400_000)
}

// reaches reports whether packets can currently travel between client host k and node n.
func (c *Cluster) reaches(k *clientHost, n *node) bool {
	return k.cutOffUntil <= c.world.Now && !n.poweredOff
}

// dial implements client.Config.Dial for the client on host k.
func (c *Cluster) dial(ctx context.Context, k *clientHost, address string) (net.Conn, error) {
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

// connect completes a dial. It sends the client's end of a new connection on the channel dialed, or
// sends nil if the node's process is down. While the node is unreachable, connect retries until ctx
// is done.
func (c *Cluster) connect(ctx context.Context, k *clientHost, n *node, dialed chan<- *conn) {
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

func (c *Cluster) newLink(k *clientHost, n *node) *link {
	l := &link{c: c, host: k, node: n, process: n.process, tap: tap{history: &c.history, client: k.number, node: n}}
	end := func() *conn {
		return &conn{link: l, reader: waiter{changed: make(chan struct{}, 1)}, writer: waiter{changed: make(chan struct{}, 1)}}
	}
	l.atClient = end()
	l.atNode = end()
	l.atClient.peer = l.atNode
	l.atNode.peer = l.atClient
	return l
}

// flush sends the bytes written at the current instant as one segment.
func (e *conn) flush() {
	now := e.c.world.Now
	s := segment{bytes: e.written, last: e.closed}
	e.written = nil
	e.flushing = false
	if e.name == "" {
		e.name = fmt.Sprint(now, choice.StreamKey(0, string(s.bytes)))
	}
	s.at = now + e.c.latency(e.host, e.node, e.name)
	if e == e.atClient {
		s.request = e.tap.sent(now, s.bytes)
	} else {
		s.at += int64(e.responseDelay)
		e.responseDelay = 0
	}
	e.inFlight = append(e.inFlight, s)
	if len(e.inFlight) == 1 {
		e.c.at(s.at, e.transmit)
	}
}

// transmit delivers the segments that are due, in order, and reschedules itself if any remain.
func (e *conn) transmit() {
	for now := e.c.world.Now; len(e.inFlight) > 0 && !e.broken; {
		switch s := &e.inFlight[0]; {
		case s.at > now:
			e.c.at(s.at, e.transmit)
			return
		case !e.c.reaches(e.host, e.node) || e.node.PausedUntil > now:
			s.at = now + int64(retransmitEvery) + e.c.latency(e.host, e.node, e.name)
		case s.request != nil:
			r := s.request
			s.request = nil
			e.c.injectRequestFault(e.link, s, r)
		case e == e.atNode && e.loseResponse:
			e.c.logFault("client %d: connection to %s reset, response lost", e.host.number, e.node.name)
			e.reset()
		default:
			e.peer.receive(s)
			e.inFlight = e.inFlight[1:]
		}
	}
}

// receive makes the contents of s available to Read.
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

// cancelDelays cancels the injected delays on the link, so that the oldest segment in each
// direction is delivered immediately.
func (l *link) cancelDelays() {
	l.responseDelay = 0
	for _, e := range []*conn{l.atClient, l.atNode} {
		if len(e.inFlight) > 0 {
			e.inFlight[0].at = l.c.world.Now
			l.c.after(1, e.transmit)
		}
	}
}

// reset breaks the connection, like a TCP reset. Segments in flight are lost.
func (l *link) reset() {
	l.broken = true
	for _, e := range []*conn{l.atClient, l.atNode} {
		e.readErr = errReset
		l.c.wake(e.interrupt)
	}
}
