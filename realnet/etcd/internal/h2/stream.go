package h2

import (
	"container/list"
	"context"
	"net"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// stream is the HTTP/2 stream of one request. For a gRPC call, it implements transport.Stream.
type stream struct {
	conn    *conn
	id      uint32
	call    transport.Call  // open until both served and closed are set
	ctx     context.Context // cancelled when either is set
	cancel  func()
	handler func() (trailer header)
	desc    grpc.StreamDesc
	gzip    bool // whether gRPC requests may be compressed

	// The remaining fields are guarded by conn.mu.
	served bool  // whether the handler has returned
	closed bool  // whether the responses have been written or dropped
	err    error // set when the handler can no longer use the stream

	granted    int          // our window updates minus the data that has been received
	early      []byte       // received bytes that the handler has not taken, changed only by setEarlyLocked
	excess     int          // memory of early beyond narrowWindowBytes
	expected   int          // bytes of an HTTP body for which the handler holds a claim
	body       []byte       // admitted gRPC request, which is complete when its length reaches its capacity
	receiving  *guard.Claim // pays for body
	ended      bool         // whether the client has sent all its requests
	discarding bool         // whether further data from the client is dropped
	request    *guard.Claim // pays for the last request, until the next one is received
	readable   signal

	begun     bool             // whether header has been set
	header    header           // nil once it has been written
	unsent    []queuedResponse // responses that have yet to be written, in order
	queued    int              // bytes in unsent
	unclaimed int              // memory of the responses in unsent that have no claim
	trailer   header           // the result of handler
	writable  signal

	credit   int64      // the client's window updates minus the data that has been written
	queue    *list.List // the writer's queue that contains the stream at position, or nil
	position *list.Element
}

// queuedResponse is a gRPC message or a part of an HTTP body.
type queuedResponse struct {
	parts     net.Buffers // bytes that remain to be written
	unclaimed int         // memory of a message that has no claim, and 0 otherwise
	claim     *guard.Claim
}

// signal wakes the one goroutine that waits in conn.awaitLocked.
type signal struct{ c chan struct{} }

func (s *signal) raise() {
	select {
	case s.c <- struct{}{}:
	default:
	}
}

// awaitLocked releases c.mu until s is raised or ctx is done. It fails only if ctx was already done, so the
// caller must repeat it until its condition holds.
func (c *conn) awaitLocked(ctx context.Context, s *signal) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if s.c == nil {
		s.c = make(chan struct{}, 1)
	}
	c.mu.Unlock()
	defer c.mu.Lock()
	select {
	case <-s.c:
	case <-ctx.Done():
	}
	return nil
}

// awaitLocked waits until ready returns true. It releases conn.mu while it waits.
func (st *stream) awaitLocked(ctx context.Context, s *signal, ready func() bool) error {
	for st.err == nil && !ready() {
		if err := st.conn.awaitLocked(ctx, s); err != nil {
			return err
		}
	}
	return st.err
}

// serve runs the handler, and then lets the writer end the stream.
func (st *stream) serve() {
	c := st.conn
	defer c.goroutines.Done()
	trailer := st.handler()
	st.cancel()
	c.mu.Lock()
	defer c.mu.Unlock()
	st.served = true
	st.trailer = trailer
	if st.closed {
		st.call.Close()
	}
	<-c.handlers
	c.setWindowLocked(c.input.open) // a login may have given the client a role
	st.wakeWriterLocked()
}

func (st *stream) stopReadingLocked() {
	st.discarding = true
	st.setEarlyLocked(nil)
	st.body = nil
	st.readable.raise()
}

func (st *stream) failLocked(err error) {
	if st.err == nil {
		st.err = err
	}
	st.stopReadingLocked()
	st.writable.raise()
}

// closeLocked cancels the handler and drops the responses. It must be called exactly once.
func (st *stream) closeLocked() {
	st.closed = true
	st.cancel()
	st.failLocked(transport.ErrStreamClosed)
	for _, response := range st.unsent {
		response.claim.Release()
	}
	st.unsent = nil
	st.moveToLocked(nil)
	delete(st.conn.streams, st.id)
	if !st.desc.ServerStreams {
		st.conn.input.shortCalls--
	}
	if st.conn.refusing {
		st.conn.writer.wake.raise() // the connection may be finished
	}
	if st.served {
		st.call.Close()
	}
}

// Abort resets the stream, unless it is closed. The other streams of the connection continue.
func (st *stream) Abort() {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	if !st.closed {
		st.conn.resetLocked(st.id, http2.ErrCodeInternal)
	}
}

// abortResponse is like Abort for a response that has stalled. It does nothing if the response has left since.
func (st *stream) abortResponse() {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	if len(st.unsent) > 0 {
		st.conn.resetLocked(st.id, http2.ErrCodeInternal)
	}
}

// deliverLocked adds the payload of a DATA frame.
func (st *stream) deliverLocked(payload []byte) {
	if st.discarding {
		return
	}
	n := min(len(payload), st.missingLocked())
	if n > 0 {
		st.body = append(st.body, payload[:n]...)
		st.receiving.Moved(n)
	}
	st.setEarlyLocked(append(st.early, payload[n:]...))
	if st.missingLocked() == 0 {
		st.readable.raise()
	}
}

func (st *stream) missingLocked() int { return cap(st.body) - len(st.body) }

func (st *stream) endRequestsLocked() {
	st.ended = true
	st.readable.raise()
}
