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
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Why a connection ended, as far as the Client decides it.
var (
	errStalled          = errors.New("no answer in time")
	errRefused          = errors.New("the node refused the request before this one on the same connection")
	errRetired          = errors.New("the connection takes no more requests")
	errClosedByNode     = errors.New("the node closed the connection")
	errClosedUnanswered = errors.New("the node closed the connection before it answered: it has just stopped, or it is of another cluster, or this isn't its client_port")
)

// stallRule says what becomes of a connection whose node is silent while
// requests wait.
type stallRule uint8

const (
	stallBreaks  stallRule = iota // reads: close it, its requests are repeated elsewhere
	stallRetires                  // updates: send no more, but wait for the answers
)

// writeTimeout bounds one write, of writeChunk bytes at most: a node that doesn't take
// them for so long is lost.
const (
	writeTimeout = 30 * time.Second
	writeChunk   = 256 << 10
)

// unackedTimeout is how long TCP may wait for the acknowledgement of sent bytes.
const unackedTimeout = 30 * time.Second

// call is one request on its way.
type call struct {
	op    wire.Op
	frame []byte
	done  chan struct{} // closed when the fields below are set

	reply wire.Reply
	err   error // no answer came
	// sent is set when the request is written: an update without an answer may have been executed.
	sent      bool
	abandoned bool // the caller no longer waits; guarded by conn.mu
}

// conn is a connection on which requests are pipelined: a node answers those of
// one connection in order. What waits is written together.
type conn struct {
	nc           net.Conn
	endpoint     string // node and address, for errors
	stall        stallRule
	stallTimeout time.Duration // how long the node may be silent while a request waits
	// onStall is called when the node has been silent for that long; it may be nil.
	onStall func()
	pending atomic.Int32 // requests without an answer

	mu          sync.Mutex
	queue       []*call // not written yet
	sent        []*call // written, in order
	waiting     int     // how many calls in sent are not abandoned
	answered    bool    // the node has answered something
	err         error   // once set, the connection accepts no more requests
	writeFailed bool    // the writer has stopped; the reader ends the connection
	ended       bool
	wake        chan struct{} // capacity 1: there is something in queue
	done        chan struct{} // closed when the connection has ended
}

// newConn wraps nc. The caller starts readLoop and writeLoop.
func newConn(nc net.Conn, endpoint string, stall stallRule, stallTimeout time.Duration) *conn {
	return &conn{nc: nc, endpoint: endpoint, stall: stall, stallTimeout: stallTimeout,
		wake: make(chan struct{}, 1), done: make(chan struct{})}
}

// do sends a request and waits for its answer. If err is not nil no answer came,
// and sent says whether the request may have been executed.
func (c *conn) do(ctx context.Context, op wire.Op, frame []byte) (reply wire.Reply, sent bool, err error) {
	k := &call{op: op, frame: frame, done: make(chan struct{})}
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

// usable reports whether the connection takes requests.
func (c *conn) usable() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err == nil
}

// abandon stops waiting for k and reports whether k may have been sent.
func (c *conn) abandon(k *call) bool {
	c.mu.Lock()
	if i := slices.Index(c.queue, k); i >= 0 {
		c.queue = slices.Delete(c.queue, i, i+1)
		c.pending.Add(-1)
		c.mu.Unlock()
		return false
	}
	if slices.Contains(c.sent, k) { // otherwise deliver or end has finished it
		k.abandoned = true
		c.waiting--
	}
	idle := c.drained()
	c.mu.Unlock()
	if idle {
		c.end(errRetired)
	}
	select {
	case <-k.done: // it ended meanwhile; the context still counts
		return k.sent
	default:
		return true
	}
}

// drained reports whether the connection accepts no more requests and no caller waits on it. The
// caller holds mu.
func (c *conn) drained() bool { return c.err != nil && c.waiting <= 0 && len(c.queue) == 0 }

// writeLoop writes the prologue (first) and then the queued requests, until the connection ends.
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
			c.onWriteError(fmt.Errorf("writing: %w", err))
			return
		}
		buf = buf[:0]
		if cap(buf) > 1<<20 {
			buf = nil
		}
	}
}

// send writes b in chunks with a deadline each, so that a slow link doesn't time out.
func (c *conn) send(b []byte) error {
	for piece := range slices.Chunk(b, writeChunk) {
		_ = c.nc.SetWriteDeadline(time.Now().Add(writeTimeout)) // an error shows at the write
		if _, err := c.nc.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

// onWriteError takes no more requests after a failed write. The reader ends the
// connection: the node's last answer, which says why, may be there to be read.
func (c *conn) onWriteError(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writeFailed = true
	if c.err == nil {
		c.err = err
	}
	c.setReadTimeout(c.stallTimeout)
}

// moveQueueToSent moves what is queued to sent, before it is written: an answer may be
// there sooner than the write returns.
func (c *conn) moveQueueToSent(buf []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return buf
	}
	if len(c.sent) == 0 && len(c.queue) > 0 {
		c.setReadTimeout(c.stallTimeout)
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

// setReadTimeout bounds the wait for the next bytes; 0: no bound. The caller holds mu.
func (c *conn) setReadTimeout(d time.Duration) {
	var at time.Time
	if d > 0 {
		at = time.Now().Add(d)
	}
	_ = c.nc.SetReadDeadline(at) // an error shows at the read
}

// Read implements io.Reader for the buffer of readLoop. It renews the deadline, so the stall
// time-out counts from the node's last bytes.
func (c *conn) Read(p []byte) (int, error) {
	c.mu.Lock()
	if c.writeFailed || len(c.sent) > 0 && c.err == nil {
		c.setReadTimeout(c.stallTimeout)
	} else {
		c.setReadTimeout(0)
	}
	c.mu.Unlock()
	return c.nc.Read(p)
}

// readLoop delivers each answer to the oldest sent call, until the connection ends.
func (c *conn) readLoop() {
	r := bufio.NewReaderSize(c, 32<<10)
	for {
		if _, err := r.Peek(1); err != nil {
			if errors.Is(err, os.ErrDeadlineExceeded) {
				if c.onStall != nil {
					c.onStall()
				}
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
			c.end(fmt.Errorf("reading an answer: %w", err))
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

// closeError explains why the node closed the connection. A close before the first answer may mean
// a wrong cluster id, to which a node sends no reply.
func (c *conn) closeError(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answered {
		return errClosedByNode
	}
	if mistake := TLSMistake(nil, err); mistake != nil { // in TLS 1.3 the verdict on a client's certificate comes this late
		return mistake
	}
	return errClosedUnanswered
}

// retire stops new requests on a stalled connection. It reports whether the connection stays open
// for the answers to updates that were sent.
func (c *conn) retire() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stall == stallBreaks || c.writeFailed || c.ended {
		return false
	}
	c.err = errStalled
	return !c.drained()
}

// drain stops new requests, and ends the connection after its last answer. A connection with
// pending reads is left to the next drain: retired, it would have no stall time-out.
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

// head is the request that the next answer is for.
func (c *conn) head() *call {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.sent) == 0 {
		return nil
	}
	return c.sent[0]
}

// endUnsolicited ends a connection on which the node says something that is no answer.
func (c *conn) endUnsolicited(r *bufio.Reader) {
	reply, err := wire.ReadReply(r, wire.OpNop)
	switch {
	case err != nil:
		c.end(fmt.Errorf("reading what was not asked for: %w", err))
	case reply.Err != nil:
		c.end(fmt.Errorf("the node said: %w", reply.Err))
	default:
		c.end(errors.New("an answer that was not asked for"))
	}
}

// deliver gives the head its answer; false if the connection ends with it.
func (c *conn) deliver(k *call, reply wire.Reply) bool {
	c.mu.Lock()
	if len(c.sent) == 0 || c.sent[0] != k { // the connection ended meanwhile
		c.mu.Unlock()
		return false
	}
	c.sent[0] = nil
	c.sent = c.sent[1:]
	c.pending.Add(-1)
	if !k.abandoned {
		c.waiting--
	}
	first := !c.answered
	c.answered = true
	closes := reply.Err != nil && reply.Err.Code.Closes()
	if closes && c.err == nil {
		c.err = errRetired
	}
	idle := c.drained()
	c.mu.Unlock()

	k.reply = reply
	refused := closes && refusesPipeline(reply.Err.Code, first)
	if refused && reply.Err.Code == command.CodeGoingDown {
		// said before it looked at the request
		k.err = reply.Err
		k.sent = false
	}
	close(k.done)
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

// refusesPipeline reports whether a node that answers with code has executed neither
// that request nor any sent behind it on the same connection. An Arakoon node
// takes the requests of a connection one by one and stops at such an answer;
// ours queues them together and keeps the same promise.
func refusesPipeline(code command.Code, first bool) bool {
	return code == command.CodeNotMaster || code == command.CodeMaxConnections ||
		code == command.CodeGoingDown && first
}

// end closes the connection and fails every request on it.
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
	c.mu.Unlock()
	_ = c.nc.Close() // nothing is left to be said
	for _, k := range sent {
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
