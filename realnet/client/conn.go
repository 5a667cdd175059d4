package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Reasons for which a connection is closed or stops accepting requests.
var (
	errStalled              = errors.New("timed out waiting for a response")
	errRefused              = errors.New("the node rejected an earlier request on the same connection")
	errRetired              = errors.New("the connection no longer accepts requests")
	errClosedByNode         = errors.New("the node closed the connection")
	errClosedBeforeResponse = errors.New("the node closed the connection without responding: it has just stopped, it belongs to another cluster, or this is not its client_port")
)

// stallPolicy determines what happens to a connection when the node stops sending data while
// requests are pending.
type stallPolicy uint8

const (
	stallCloses  stallPolicy = iota // for reads: close the connection so that they are retried
	stallRetires                    // for updates: reject new requests, but wait for pending responses
)

// Requests are written in chunks of at most writeChunk bytes. A connection fails if writing one
// chunk takes longer than writeTimeout.
const (
	writeTimeout = 30 * time.Second
	writeChunk   = 256 << 10
)

// unackedTimeout is how long transmitted data may remain unacknowledged before the kernel closes
// the TCP connection.
const unackedTimeout = 30 * time.Second

// call is a request that is queued or in flight on a connection.
type call struct {
	op       wire.Op
	frame    []byte
	affinity affinity
	done     chan struct{} // closed once reply, err and sent are final

	reply wire.Reply
	err   error // non-nil if no response was received
	// sent is true if the request may have reached the node. An update may then have been executed
	// even though no response arrived.
	sent bool
	// abandoned is set when the caller stops waiting for the response. Neither a response nor the
	// end of the connection completes the call afterwards. It is guarded by conn.mu.
	abandoned bool
}

// conn is a pipelined connection to a node. Queued requests are written in batches, and the node
// responds to them in order.
type conn struct {
	node         *node
	nc           net.Conn
	endpoint     string // node name and address, for error messages
	stall        stallPolicy
	stallTimeout time.Duration // maximum time without data while a request is pending
	watchdog     watchdog      // armed while a request awaits its response
	pending      atomic.Int32  // number of requests that have not received a response
	// members is the membership that the node reported when the connection was opened, or nil.
	members *clusterinfo.Membership
	token   string // the token with which the connection was opened

	mu          sync.Mutex
	queue       []*call // calls that have not been written yet
	sent        []*call // calls that were written and await a response, oldest first
	waiting     int     // number of calls in sent that are not abandoned
	responded   bool    // at least one response has been received
	err         error   // if non-nil, new requests fail with this error
	writeFailed bool    // the writer has exited, and the reader must close the connection
	ended       bool
	wake        chan struct{} // signals writeLoop that queue is not empty
	done        chan struct{} // closed when the connection is closed
}

// newConn returns a conn that wraps nc, a connection to n. The caller must start readLoop and
// writeLoop.
func newConn(n *node, nc net.Conn, endpoint string, stall stallPolicy, stallTimeout time.Duration) *conn {
	c := &conn{node: n, nc: nc, endpoint: endpoint, stall: stall, stallTimeout: stallTimeout,
		wake: make(chan struct{}, 1), done: make(chan struct{})}
	c.watchdog = watchdog{node: n, waiting: c.highestAffinity, abandon: c.abandonAll}
	return c
}

// do sends a request and waits for its response. If no response is received, err is non-nil and
// sent reports whether the request may have been executed.
func (c *conn) do(ctx context.Context, op wire.Op, frame []byte, a affinity) (reply wire.Reply, sent bool, err error) {
	// A request to a named node is exempt, so that an operator can examine a node that is not a member.
	if a != thisNode || op == wire.OpWhoMaster {
		if err := c.node.admit(c.members); err != nil {
			c.drain() // the node may have joined the cluster by the time of the next connection
			return reply, false, err
		}
	}
	k := &call{op: op, frame: frame, affinity: a, done: make(chan struct{})}
	if err := c.enqueue(k); err != nil {
		return reply, false, err
	}
	select {
	case <-k.done:
		return k.reply, k.sent, k.err
	case <-ctx.Done():
		return reply, c.abandon(k), ctx.Err()
	}
}

func (c *conn) enqueue(k *call) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return c.err
	}
	c.queue = append(c.queue, k)
	c.pending.Add(1)
	select {
	case c.wake <- struct{}{}:
	default:
	}
	return nil
}

// usable reports whether the connection accepts new requests.
func (c *conn) usable() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err == nil
}

// abandon marks k as no longer awaited by its caller, and reports whether k may have been sent.
func (c *conn) abandon(k *call) bool {
	c.mu.Lock()
	if i := slices.Index(c.queue, k); i >= 0 {
		c.queue = slices.Delete(c.queue, i, i+1)
		c.pending.Add(-1)
		c.mu.Unlock()
		return false
	}
	// A call that is in neither list has already been completed by deliver or end.
	if !k.abandoned && slices.Contains(c.sent, k) {
		k.abandoned = true
		c.waiting--
	}
	idle := c.drained()
	c.mu.Unlock()
	if idle {
		c.end(errRetired)
	}
	select {
	case <-k.done:
		// The call completed concurrently. The caller still returns the context's error.
		return k.sent
	default:
		return true
	}
}

// highestAffinity returns the highest affinity of the calls whose callers are still waiting.
func (c *conn) highestAffinity() affinity {
	c.mu.Lock()
	defer c.mu.Unlock()
	highest := thisNode
	for _, k := range slices.Concat(c.sent, c.queue) {
		if !k.abandoned {
			highest = max(highest, k.affinity)
		}
	}
	return highest
}

// abandonAll fails the calls whose affinity is at least lowest with errAbandoned, and then drains
// the connection.
//
// A call that has been passed to the writer remains marked as sent. The node may have executed it,
// or may do so when it resumes, so retrying an update could execute it twice.
func (c *conn) abandonAll(lowest affinity) {
	c.mu.Lock()
	c.queue = slices.DeleteFunc(c.queue, func(k *call) bool {
		if k.affinity < lowest {
			return false
		}
		c.pending.Add(-1)
		k.err = errAbandoned
		close(k.done)
		return true
	})
	for _, k := range c.sent {
		if k.affinity >= lowest && !k.abandoned {
			k.abandoned = true
			c.waiting--
			k.err = errAbandoned
			close(k.done)
		}
	}
	c.mu.Unlock()
	c.drain()
}

// drained reports whether the connection has stopped accepting requests and no caller is waiting
// for a response. c.mu must be held.
func (c *conn) drained() bool { return c.err != nil && c.waiting <= 0 && len(c.queue) == 0 }

// writeLoop writes queued requests until the connection is closed. The protocol prologue, if passed
// as first, is sent together with the first batch.
func (c *conn) writeLoop(first []byte) {
	buf := first
	for {
		select {
		case <-c.wake:
		case <-c.done:
			return
		}
		buf = c.moveQueueToSent(buf)
		if err := c.send(buf); err != nil {
			c.onWriteError(fmt.Errorf("writing request: %w", err))
			return
		}
		buf = buf[:0]
		if cap(buf) > 1<<20 {
			buf = nil
		}
	}
}

// send writes b in chunks. Each chunk has its own deadline, so that a large request does not time
// out on a slow link.
func (c *conn) send(b []byte) error {
	for piece := range slices.Chunk(b, writeChunk) {
		_ = c.nc.SetWriteDeadline(time.Now().Add(writeTimeout)) // any error is reported by Write
		if _, err := c.nc.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

// onWriteError makes the connection reject new requests after a failed write. It leaves closing the
// connection to the reader, because the node may have sent a final response that explains the
// failure.
func (c *conn) onWriteError(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writeFailed = true
	if c.err == nil {
		c.err = err
	}
	c.setReadTimeout(c.stallTimeout)
}

// moveQueueToSent appends the queued requests to buf and moves their calls to c.sent. This must
// happen before the write, because a response can arrive before Write returns.
func (c *conn) moveQueueToSent(buf []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return buf
	}
	if len(c.sent) == 0 && len(c.queue) > 0 {
		c.setReadTimeout(c.stallTimeout)
		c.watchdog.arm(c.node.client.cfg.ProbeDelay)
	}
	for i, k := range c.queue {
		buf = append(buf, k.frame...)
		k.frame = nil
		k.sent = true
		c.sent = append(c.sent, k)
		c.queue[i] = nil
	}
	c.waiting += len(c.queue)
	c.queue = c.queue[:0]
	return buf
}

// setReadTimeout sets the read deadline to d from now, or clears it if d is 0. c.mu must be held.
func (c *conn) setReadTimeout(d time.Duration) {
	var at time.Time
	if d > 0 {
		at = time.Now().Add(d)
	}
	_ = c.nc.SetReadDeadline(at) // any error is reported by Read
}

// Read implements io.Reader for the buffered reader in readLoop. It resets the deadline and the
// watchdog on every call, so silence is measured from the last data received.
func (c *conn) Read(p []byte) (int, error) {
	c.mu.Lock()
	if c.writeFailed || len(c.sent) > 0 && c.err == nil {
		c.setReadTimeout(c.stallTimeout)
	} else {
		c.setReadTimeout(0)
	}
	if len(c.sent) > 0 {
		c.watchdog.arm(c.node.client.cfg.ProbeDelay)
	}
	c.mu.Unlock()
	n, err := c.nc.Read(p)
	if n > 0 {
		c.watchdog.disarm()
		c.node.clearSuspicion()
	}
	return n, err
}

// readLoop reads responses and delivers each to the oldest pending call, until the connection is
// closed.
func (c *conn) readLoop() {
	r := bufio.NewReaderSize(c, 32<<10)
	for {
		if _, err := r.Peek(1); err != nil {
			if errors.Is(err, os.ErrDeadlineExceeded) {
				if c.retire() {
					continue
				}
				c.end(errStalled)
			} else {
				c.end(c.closeError(err))
			}
			return
		}
		k := c.head()
		if k == nil {
			c.endUnsolicited(r)
			return
		}
		reply, err := wire.ReadReply(r, k.op)
		if err != nil {
			c.end(fmt.Errorf("reading response: %w", err))
			return
		}
		if reply.Err != nil {
			if mistake := TLSMistake(reply.Err, nil); mistake != nil {
				c.end(mistake)
				return
			}
		}
		if !c.deliver(k, reply) {
			return
		}
	}
}

// closeError returns the error to report when the node closes the connection. A close before the
// first response can indicate a wrong cluster ID, because a node rejects such a client without
// replying.
func (c *conn) closeError(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.responded {
		return errClosedByNode
	}
	// In TLS 1.3, a rejected client certificate is reported on the first read rather than during
	// the handshake.
	if mistake := TLSMistake(nil, err); mistake != nil {
		return mistake
	}
	return errClosedBeforeResponse
}

// retire makes a stalled update connection reject new requests. It reports whether the connection
// should stay open to receive the responses to updates that were already sent.
func (c *conn) retire() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stall == stallCloses || c.writeFailed || c.ended {
		return false
	}
	c.err = errStalled
	return !c.drained()
}

// drain makes the connection reject new requests and close after its last response. It does nothing
// on a read connection with pending requests, because those reads would lose their stall timeout.
// The caller must try again later in that case.
func (c *conn) drain() {
	c.mu.Lock()
	if c.err == nil && (c.stall == stallRetires || c.pending.Load() == 0) {
		c.err = errRetired
	}
	idle := c.drained()
	c.mu.Unlock()
	if idle {
		c.end(errRetired)
	}
}

// head returns the oldest call that is waiting for a response, or nil if there is none.
func (c *conn) head() *call {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.sent) == 0 {
		return nil
	}
	return c.sent[0]
}

// endUnsolicited closes a connection on which data arrived while no request was pending. If the
// data is an error response, it becomes the connection's error.
func (c *conn) endUnsolicited(r *bufio.Reader) {
	reply, err := wire.ReadReply(r, wire.OpNop)
	switch {
	case err != nil:
		c.end(fmt.Errorf("reading unsolicited response: %w", err))
	case reply.Err != nil:
		c.end(fmt.Errorf("unsolicited error from the node: %w", reply.Err))
	default:
		c.end(errors.New("received a response while no request was pending"))
	}
}

// deliver completes k, the oldest pending call, with reply. It returns false if the connection is
// now closed.
func (c *conn) deliver(k *call, reply wire.Reply) bool {
	c.mu.Lock()
	if len(c.sent) == 0 || c.sent[0] != k { // the connection was closed concurrently
		c.mu.Unlock()
		return false
	}
	c.sent[0] = nil
	c.sent = c.sent[1:]
	if len(c.sent) == 0 {
		c.watchdog.disarm()
	}
	c.pending.Add(-1)
	abandoned := k.abandoned
	if !abandoned {
		c.waiting--
	}
	first := !c.responded
	c.responded = true
	closes := reply.Err != nil && reply.Err.Code.Closes()
	if closes && c.err == nil {
		c.err = errRetired
	}
	idle := c.drained()
	c.mu.Unlock()

	refused := closes && refusesPipeline(reply.Err.Code, first)
	if !abandoned {
		k.reply = reply
		if refused && reply.Err.Code == command.CodeGoingDown {
			// The node sent this error before it read the request, so the request is safe to retry.
			k.err = reply.Err
			k.sent = false
		}
		close(k.done)
	}
	switch {
	case refused:
		c.end(errRefused)
	case closes:
		c.end(errClosedByNode)
	case idle:
		c.end(errRetired)
	default:
		return true
	}
	return false
}

// refusesPipeline reports whether an error code guarantees that the node executed neither the
// failed request nor any later request on the same connection. first is true for the first response
// on a connection.
//
// An OCaml Arakoon node processes the requests of a connection one at a time and stops at such an
// error. The Go server queues requests in batches but gives the same guarantee.
func refusesPipeline(code command.Code, first bool) bool {
	return code == command.CodeNotMaster || code == command.CodeMaxConnections ||
		code == command.CodeGoingDown && first
}

// end closes the connection and fails all queued and pending calls with err.
func (c *conn) end(err error) {
	c.mu.Lock()
	if c.ended {
		c.mu.Unlock()
		return
	}
	c.ended = true
	if c.err == nil || err == errRefused {
		c.err = err
	}
	sent, queue := c.sent, c.queue
	c.sent = nil
	c.queue = nil
	close(c.done)
	c.watchdog.disarm()
	c.mu.Unlock()
	if c.stall == stallCloses && len(sent) > 0 {
		resetOnClose(c.nc)
	}
	_ = c.nc.Close()
	for _, k := range sent {
		if k.abandoned {
			continue
		}
		k.err = err
		k.sent = err != errRefused && !isTLSMistake(err)
		close(k.done)
	}
	for _, k := range queue {
		k.err = err
		close(k.done)
	}
	c.pending.Store(0)
}

// resetOnClose makes closing nc reset the connection, so that the node stops its pending reads at
// once. The node cannot distinguish an ordinary close from a client that still waits for responses.
func resetOnClose(nc net.Conn) {
	switch nc := nc.(type) {
	case *net.TCPConn:
		_ = nc.SetLinger(0) // if this fails, the node stops the reads a few seconds later
	case interface{ NetConn() net.Conn }:
		resetOnClose(nc.NetConn())
	}
}
