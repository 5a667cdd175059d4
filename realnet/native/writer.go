package native

import (
	"errors"
	"os"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// writeChunk is the maximum number of bytes in one socket write. Each write has its own deadline.
// Progress is reported after each write, so the value must be well below admission.StallBytes.
const writeChunk = 128 << 10

// keepBuffer is the capacity in bytes of the largest output buffer that an idle connection retains.
const keepBuffer = 64 << 10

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
			if cap(buf) > keepBuffer {
				buf = nil
			}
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
	var err error
	flush := func(b []byte) []byte {
		err = s.send(b)
		if err == nil && s.server.backlogBudget.overdue(s) {
			err = errSlow
		}
		if err != nil {
			return nil
		}
		return b[:0]
	}
	for i, c := range batch {
		r, taken := s.loadResult(c)
		s.counters.update(c.op, c.valueBytes, r, time.Since(c.receivedAt))
		buf = wire.StreamResult(buf, c.op, r, flush)
		if len(buf) >= keepBuffer {
			buf = flush(buf)
		}
		if taken > 0 {
			s.server.responseBudget.release(s, taken)
		}
		if err != nil {
			for _, c := range batch[i+1:] {
				c.drop()
			}
			return nil, err
		}
	}
	return flush(buf), err
}

// loadResult returns the result of c, loading its value from the store if necessary. taken is the
// number of bytes reserved in responseBudget for the value, which the caller must release.
func (s *session) loadResult(c *Call) (r command.Result, taken int) {
	p := c.pending()
	if p == nil {
		r = c.result()
	} else {
		if n := p.Len(); n > smallResponse && s.server.responseBudget.acquire(s, n) == nil {
			taken = n
		}
		// There is no memory for the value. Close the connection instead of returning an error,
		// because the update has been executed.
		if p.Len() > smallResponse && taken == 0 {
			s.kill()
			c.drop()
			return command.Result{}, 0
		}
		r = kvstore.ResultOf(p)
	}
	if c.responseBytes > 0 {
		s.server.backlogBudget.release(s, c.responseBytes)
	}
	return r, taken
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
	}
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

// send is like transfer for bytes that need no claim. The time that it spends waiting for the client
// counts as idle, so the connection can be evicted.
func (s *session) send(b []byte) error {
	for chunk := range slices.Chunk(b, writeChunk) {
		s.slot.SetIdle()
		if err := s.transfer(nil, chunk); err != nil {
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
	return s.nc.SetWriteDeadline(time.Time{})
}
