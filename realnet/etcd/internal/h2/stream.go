package h2

import (
	"context"
	"encoding/binary"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

const (
	// messagePrefixBytes is the size of the prefix of a gRPC message: a flag for compression and
	// the length.
	messagePrefixBytes = 5
	// QueuedBytes is the memory that gRPC needs for a queued response in addition to its bytes
	// (TestGRPC_NeedsAtMostQueuedBytesForAQueuedResponse).
	QueuedBytes = 192
)

// resetTime is how long gRPC may take to reset a stream before its connection is closed. It takes
// that long only if the client does not read from the socket. A test raises it.
var resetTime = 2 * time.Second

var (
	errCompressed   = status.Error(codes.Unimplemented, "arakoon: compressed requests are not supported")
	errTruncated    = status.Error(codes.Internal, "arakoon: the stream ended without a complete request")
	errManyRequests = status.Error(codes.Internal, "arakoon: the method takes only one request")
)

// stream is the HTTP/2 stream of one call. It implements transport.Stream.
type stream struct {
	conn *conn
	id   uint32
	call transport.Call
	desc grpc.StreamDesc
	out  grpc.ServerStream // takes the responses, and is nil until the handler starts

	// The remaining fields are guarded by conn.mu.
	closed bool  // whether gRPC has dropped the stream and its responses
	err    error // set when the stream can no longer be used

	// window is the amount that the client may still send. The sum of window and len(early) exceeds
	// streamWindowBytes only by the missing part of body.
	window    int
	early     []byte       // received bytes that have not been admitted
	body      []byte       // admitted request, which is complete when its length reaches its capacity
	receiving *guard.Claim // pays for body
	ended     bool         // whether the client has sent all its requests
	request   *guard.Claim // pays for the last request, until the next one is received
	readable  signal

	unsent    []queuedResponse // responses that gRPC has yet to write, in order
	unclaimed int              // memory of those that have no claim
	writable  signal
}

// queuedResponse is a response in gRPC's queue.
type queuedResponse struct {
	left      int // bytes that remain to be written
	unclaimed int // memory of the response if it has no claim, and 0 otherwise
	claim     *guard.Claim
}

// signal wakes the one goroutine that waits in stream.awaitLocked.
type signal struct{ c chan struct{} }

func (s *signal) raise() {
	select {
	case s.c <- struct{}{}:
	default:
	}
}

// awaitLocked waits until ready returns true. It releases conn.mu while it waits.
func (st *stream) awaitLocked(ctx context.Context, s *signal, ready func() bool) error {
	for st.err == nil && !ready() {
		if err := ctx.Err(); err != nil {
			return err
		}
		if s.c == nil {
			s.c = make(chan struct{}, 1)
		}
		raised := s.c
		st.conn.mu.Unlock()
		select {
		case <-raised:
		case <-ctx.Done():
		}
		st.conn.mu.Lock()
	}
	return st.err
}

// Finish implements transport.Stream.
func (st *stream) Finish() {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	st.failLocked(transport.ErrStreamClosed)
	st.request.Release()
	st.request = nil
}

func (st *stream) failLocked(err error) {
	if st.err == nil {
		st.err = err
	}
	st.early = nil
	st.body = nil
	st.readable.raise()
	st.writable.raise()
}

// closeLocked records that gRPC has dropped the stream and its responses.
func (st *stream) closeLocked() {
	c := st.conn
	st.closed = true
	st.failLocked(transport.ErrStreamClosed)
	for _, response := range st.unsent {
		response.claim.Release()
	}
	st.unsent = nil
	delete(c.streams, st.id)
	delete(c.writer.increments, st.id)
	st.call.Close()
}

// deliverLocked adds the payload of a DATA frame.
func (st *stream) deliverLocked(payload []byte) {
	if st.err != nil {
		return
	}
	n := min(len(payload), st.missingLocked())
	if n > 0 {
		st.body = append(st.body, payload[:n]...)
		st.receiving.Moved(n)
	}
	st.early = append(st.early, payload[n:]...)
	if st.missingLocked() == 0 {
		st.readable.raise()
	}
}

func (st *stream) missingLocked() int { return cap(st.body) - len(st.body) }

func (st *stream) endRequestsLocked() {
	st.ended = true
	st.readable.raise()
}

// refillWindowLocked lets the client send the rest of the admitted request, and streamWindowBytes
// beyond it. It omits updates that the client does not need yet.
func (st *stream) refillWindowLocked() {
	missing := st.missingLocked()
	if st.ended || st.err != nil || missing > 0 && st.window >= missing+maxPaddingBytes {
		return
	}
	if increment := missing + streamWindowBytes - len(st.early) - st.window; increment >= streamWindowBytes/4 {
		st.window += increment
		st.conn.openWindowLocked(st.id, increment)
	}
}

// Receive implements transport.Stream. If the method takes only one request, the client must end the
// stream after it.
func (st *stream) Receive(ctx context.Context, account *guard.Account, m proto.Message) error {
	only := !st.desc.ClientStreams
	size, err := st.awaitPrefix(ctx)
	if err == io.EOF && only {
		return errTruncated
	}
	if err != nil {
		return err
	}
	maxSteps := st.conn.server.cfg.Limits.Steps()
	var claim *guard.Claim
	if size > transport.FreeBytes {
		claim = account.NewClaim(admission.Requests)
		if err := claim.Acquire(ctx, firstClaimBytes(m, size, maxSteps)); err != nil {
			return transport.AdmissionError(err)
		}
	}
	body, err := st.awaitBody(ctx, size, claim, only)
	if err == nil {
		st.conn.server.bytesIn.Add(uint64(size))
		claim, err = decode(ctx, account, body, m, claim, maxSteps)
	}
	return st.holdRequest(claim, err)
}

// holdRequest takes over the claim of a request that has been received with the result err. It
// releases the claim instead if it returns an error.
func (st *stream) holdRequest(claim *guard.Claim, err error) error {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	if err == nil {
		err = st.err
	}
	if err != nil {
		claim.Release()
		return err
	}
	st.request = claim
	return nil
}

// TakeRequest implements transport.Stream.
func (st *stream) TakeRequest() *guard.Claim {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	claim := st.request
	st.request = nil
	return claim
}

// awaitPrefix returns the length of the next request.
func (st *stream) awaitPrefix(ctx context.Context) (size int, err error) {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	st.request.Release()
	st.request = nil
	st.refillWindowLocked()
	err = st.awaitLocked(ctx, &st.readable, func() bool { return st.ended || len(st.early) >= messagePrefixBytes })
	switch {
	case err != nil:
		return 0, err
	case len(st.early) == 0:
		return 0, io.EOF
	case len(st.early) < messagePrefixBytes:
		return 0, errTruncated
	case st.early[0] != 0:
		return 0, errCompressed
	}
	length := binary.BigEndian.Uint32(st.early[1:])
	if limit := st.conn.server.cfg.Limits.MessageBytes(); int64(length) > int64(limit) {
		return 0, transport.MessageTooLarge(int64(length), limit)
	}
	return int(length), nil
}

// awaitBody opens the window for a request that has been admitted, and returns the request.
func (st *stream) awaitBody(ctx context.Context, size int, claim *guard.Claim, only bool) ([]byte, error) {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	if st.err != nil {
		return nil, st.err
	}
	arrived := st.early[messagePrefixBytes:]
	st.early = nil
	if len(arrived) < size {
		st.body = append(make([]byte, 0, size), arrived...)
		st.refillWindowLocked()
	} else {
		st.body = arrived[:size:size]
		st.early = arrived[size:]
	}
	done := func() bool { return st.ended || st.missingLocked() == 0 && (!only || len(st.early) > 0) }
	if !done() {
		st.receiving = claim
		claim.BeginTransfer(st.abortRequest)
		err := st.awaitLocked(ctx, &st.readable, done)
		claim.EndTransfer()
		st.receiving = nil
		if err != nil {
			st.failLocked(err)
			return nil, err
		}
	}
	body := st.body
	st.body = nil
	switch {
	case len(body) < size:
		return nil, errTruncated
	case len(st.early) == 0:
		st.early = nil // an idle stream keeps no buffer
	case only:
		return nil, errManyRequests
	}
	return body, nil
}

// abortRequest ends a call whose request has stalled.
func (st *stream) abortRequest() {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	if st.receiving != nil {
		st.failLocked(transport.ErrStalledRequest)
	}
}

// Send implements transport.Stream.
func (st *stream) Send(ctx context.Context, m proto.Message, length int, claim *guard.Claim) error {
	e, err := encode(m, length)
	if err != nil {
		claim.Release()
		return err
	}
	return st.sendEncoded(ctx, e, claim)
}

// SendResult implements transport.Stream.
func (st *stream) SendResult(ctx context.Context, m proto.Message, claim *guard.Claim) error {
	e, err := encode(m, proto.Size(m))
	if err != nil {
		claim.Release()
		return err
	}
	claim.Resize(min(e.memory(), claim.Size()))
	return st.sendEncoded(ctx, e, claim)
}

func (st *stream) sendEncoded(ctx context.Context, e *encodedResponse, claim *guard.Claim) error {
	if err := st.enqueue(ctx, e.length, claim); err != nil {
		return err
	}
	st.conn.server.bytesOut.Add(uint64(e.length))
	return st.out.SendMsg(e)
}

// enqueue records a response of the given length that is about to be passed to gRPC, and takes over
// its claim. If there is no claim, enqueue waits until the response fits in transport.FreeBytes or is the only
// one without a claim.
func (st *stream) enqueue(ctx context.Context, length int, claim *guard.Claim) error {
	response := queuedResponse{left: messagePrefixBytes + length, claim: claim}
	if claim == nil {
		response.unclaimed = length + QueuedBytes
	}
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	fits := func() bool {
		return claim != nil || st.unclaimed == 0 || st.unclaimed+response.unclaimed <= transport.FreeBytes
	}
	if err := st.awaitLocked(ctx, &st.writable, fits); err != nil {
		claim.Release()
		return err
	}
	st.unsent = append(st.unsent, response)
	st.unclaimed += response.unclaimed
	if claim != nil {
		claim.BeginTransfer(st.abortResponse)
	}
	return nil
}

// wroteLocked records that n bytes of the stream's responses have been written. The DATA frames
// hold nothing else (TestGRPC_WritesEachResponseAsItsPrefixAndItsBytes).
func (st *stream) wroteLocked(n int) {
	for n > 0 && len(st.unsent) > 0 {
		response := &st.unsent[0]
		part := min(n, response.left)
		n -= part
		response.left -= part
		response.claim.Moved(part)
		if response.left == 0 {
			response.claim.Release()
			st.unclaimed -= response.unclaimed
			*response = queuedResponse{}
			st.unsent = st.unsent[1:]
			st.writable.raise()
		}
	}
}

// abortResponse ends a call whose response has stalled. The other calls on the connection continue
// if the client still reads from the socket.
func (st *stream) abortResponse() {
	c := st.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(st.unsent) == 0 {
		return
	}
	c.aborted = append(c.aborted, st.id)
	c.interrupted.Store(true)
	// The deadline wakes conn.Read, and gRPC does not move it (TestGRPC_SetsNoDeadlineAfterTheHandshake).
	_ = c.Conn.SetReadDeadline(time.Now()) // fails only if the socket is already closed
	time.AfterFunc(resetTime, func() {
		c.mu.Lock()
		closed := st.closed
		c.mu.Unlock()
		if !closed {
			c.client.Evict()
		}
	})
}
