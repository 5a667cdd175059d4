package native

import (
	"errors"
	"os"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// writeChunk is the maximum number of bytes in one socket write. Each write has its own deadline.
// Progress is reported after each write, so the value must be well below admission.StallBytes.
const writeChunk = 128 << 10

const (
	// streamBuffer is the size of a buffer that never grows while package wire streams a response
	// through it.
	streamBuffer = 128 << 10
	// framingBytes is the most that the encoding of a response adds to the memory of its result.
	framingBytes = 16
)

// writeLoop is the main function of the writer goroutine. It writes the responses to updates in
// request order, combining responses that are ready at the same time into one write.
func (s *session) writeLoop() {
	var buf []byte
	var batch []*Call
	closes := false
	for {
		select {
		case <-s.wake:
		case <-s.closed:
			return
		}
		for {
			batch, closes = s.popCompleted(batch[:0])
			if len(batch) == 0 {
				break
			}
			var err error
			buf, err = s.writeResponses(buf[:0], batch)
			s.finishWrite(batch, closes)
			if err != nil {
				s.kill()
				return
			}
			if closes {
				s.closeGracefully()
				return
			}
			clear(batch)
			buf = resetOutput(buf)
		}
	}
}

// popCompleted removes the completed calls from the head of the pipeline and appends them to batch.
// closes reports whether the last of their responses closes the connection.
func (s *session) popCompleted(batch []*Call) (_ []*Call, closes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// There is nothing to write for a session on the fast path, which writes its responses
	// directly. The responses of a closed session are released by dropResponses.
	if s.respondParkedLocked() || s.dead {
		return batch, false
	}
	for c, last, ok := s.pipeline.Next(); ok; c, last, ok = s.pipeline.Next() {
		batch = append(batch, c)
		closes = last
	}
	s.writing = len(batch) > 0
	return batch, closes
}

// writeResponses encodes and writes the responses for batch, using buf as scratch space. It returns
// the emptied buffer for reuse.
func (s *session) writeResponses(buf []byte, batch []*Call) ([]byte, error) {
	for i, c := range batch {
		var err error
		if c.pending() == nil {
			r := c.result()
			s.countUpdate(c, r)
			buf = wire.AppendResult(reserveOutput(buf, c.responseBytes), c.op, r)
		}
		if c.pending() != nil || len(buf) >= freeResponseBytes || i == len(batch)-1 {
			err = s.sendResponses(nil, buf, time.Now())
			buf = buf[:0]
		}
		if err == nil && c.pending() != nil {
			err = s.writePending(c)
		}
		if err != nil {
			s.dropBatch(batch[i:])
			return nil, err
		}
	}
	return buf, nil
}

// dropBatch releases responses that the writer has taken and cannot send. The reader may be
// inspecting one of them for the audit log.
func (s *session) dropBatch(batch []*Call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range batch {
		c.drop()
	}
}

// writePending writes a response whose value has not been loaded yet.
func (s *session) writePending(c *Call) error {
	p := c.pending()
	pinned := c.pinsPages()
	var claim *guard.Claim
	if pinned && p.Len() > freeResponseBytes {
		claim = s.account.NewClaim(admission.Responses)
		defer claim.Release()
		if err := s.awaitMemory(claim, int64(p.Len())); err != nil {
			return err
		}
	}
	r := kvstore.ResultOf(p)
	s.mu.Lock()
	c.response.Result = nil
	if pinned {
		s.backlog.pinning--
	}
	s.mu.Unlock()
	s.countUpdate(c, r)

	began := time.Now()
	buf := borrowBuffer(min(len(r.Option.Bytes)+framingBytes, streamBuffer))
	defer returnBuffer(buf)
	var err error
	flush := func(b []byte) []byte {
		if err = s.sendResponses(claim, b, began); err != nil {
			return nil
		}
		return b[:0]
	}
	if rest := wire.StreamResult(buf, c.op, r, flush); rest != nil {
		flush(rest)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.backlog.remove(c)
	s.coverBacklogLocked()
	return err
}

// awaitMemory blocks the writer until claim has the given size.
func (s *session) awaitMemory(claim *guard.Claim, size int64) error {
	if claim.Resize(size) {
		return nil
	}
	s.setLoading(true)
	defer s.setLoading(false)
	return claim.Acquire(s.ctx, size)
}

// sendResponses is like send for the writer goroutine, whose progress also counts for the backlog.
// began is the time at which the writer started with the response to which b belongs.
func (s *session) sendResponses(claim *guard.Claim, b []byte, began time.Time) error {
	for chunk := range slices.Chunk(b, writeChunk) {
		if err := s.send(claim, chunk); err != nil {
			return err
		}
		s.mu.Lock()
		if s.backlog.claimed > 0 {
			s.backlog.claim.Moved(len(chunk))
		}
		pinning := s.backlog.pinning > 0
		s.mu.Unlock()
		if pinning && time.Since(began) > maxPinTime {
			s.server.warnings.Warn("closing a connection: "+guard.Cause(errSlow.Error()), "client", s.account.Client(), "remote", s.nc.RemoteAddr().String())
			return errSlow
		}
	}
	return nil
}

// finishWrite removes a batch from the session's queue after its responses have been written.
//
// If the batch closes the connection, finishWrite marks the session as ending in the same critical
// section. Otherwise the reader could observe an empty queue and execute a request after the final
// response.
func (s *session) finishWrite(batch []*Call, closes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writing = false
	s.ending = s.ending || closes
	for _, c := range batch {
		s.queuedBytes -= c.size
		s.backlog.remove(c)
	}
	s.coverBacklogLocked()
	s.queued -= len(batch)
	if s.queued > 0 {
		s.slot.SetBusy()
	} else if s.receiving {
		// Mark the connection as idle here, because the reader does not do so if it starts waiting
		// for input while updates are still queued.
		s.slot.KeepIdle()
	}
	if s.readerWaits {
		s.cond.Broadcast()
	}
}

var errSlow = errors.New("the client is reading its responses too slowly")

// send is like transfer, but the time that it spends waiting for the client counts as idle, so the
// connection can be evicted.
func (s *session) send(claim *guard.Claim, b []byte) error {
	for chunk := range slices.Chunk(b, writeChunk) {
		s.slot.SetIdle()
		if err := s.transfer(claim, chunk); err != nil {
			return err
		}
	}
	return nil
}

// transfer writes b to the socket on behalf of claim, which may be nil. It fails if the client
// accepts no data for the duration of the stall timeout. It does not change the connection's slot.
//
// The Gate closes the connection if the transfer stalls while others wait for the claim's memory. A
// response may be written in several calls, so the transfer lasts until the caller releases the
// claim or calls EndTransfer.
func (s *session) transfer(claim *guard.Claim, b []byte) error {
	if claim != nil {
		claim.BeginTransfer(s.kill)
	}
	for len(b) > 0 {
		_ = s.nc.SetWriteDeadline(time.Now().Add(s.stall)) // any error is reported by Write
		n, err := s.nc.Write(b[:min(len(b), writeChunk)])
		claim.Moved(n)
		b = b[n:]
		if err != nil && (n == 0 || !errors.Is(err, os.ErrDeadlineExceeded)) {
			return err
		}
	}
	// Clear the deadline, because crypto/tls may write at any time to respond to a key update.
	// This fails if the client has hung up after the last byte, but the transfer has still succeeded.
	_ = s.nc.SetWriteDeadline(time.Time{})
	return nil
}
