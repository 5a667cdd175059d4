package native

import (
	"errors"
	"os"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// writeChunk bounds one write. Each write has its own deadline.
const writeChunk = 256 << 10

// keepBuffer is the largest buffer that an idle connection keeps.
const keepBuffer = 64 << 10

// writeLoop is the writer goroutine. It writes the answers to updates in order; answers that arrived
// together leave in one write.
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
			batch, closes = s.popAnswered(batch[:0])
			if len(batch) == 0 {
				break
			}
			var err error
			buf, err = s.writeAnswers(buf[:0], batch)
			s.written(batch, closes)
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

// popAnswered takes the calls whose answers may leave, and says whether the last of them
// closes the connection.
func (s *session) popAnswered(batch []*Call) (_ []*Call, closes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.answerAtRestLocked() || s.dead { // dropAnswers has those of a dead one
		return batch, false
	}
	for c, last, ok := s.pipeline.Next(); ok; c, last, ok = s.pipeline.Next() {
		batch = append(batch, c)
		closes = last
	}
	s.writing = len(batch) > 0
	return batch, closes
}

// writeAnswers writes the answers of a batch. It returns buf, which it uses, empty.
func (s *session) writeAnswers(buf []byte, batch []*Call) ([]byte, error) {
	var err error
	flush := func(b []byte) []byte {
		if err = s.send(b); err == nil && s.service.backlogBudget.overdue(s) {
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
			s.service.answerBudget.release(s, taken)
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

// loadResult returns a call's result, reading its value from the store if necessary, and the bytes that
// it has reserved in answerBudget for that.
func (s *session) loadResult(c *Call) (r command.Result, taken int) {
	p := c.pending()
	if p == nil {
		r = c.result()
	} else {
		if n := p.Len(); n > smallAnswer && s.service.answerBudget.acquire(s, n) == nil {
			taken = n
		}
		if p.Len() > smallAnswer && taken == 0 { // no answer is better than a wrong one
			s.kill()
			c.drop()
			return command.Result{}, 0
		}
		r = kvstore.ResultOf(p)
	}
	if c.answerBytes > 0 {
		s.service.backlogBudget.release(s, c.answerBytes)
	}
	return r, taken
}

// written removes a written batch from the session's queue. It sets ending under the same lock, or the
// reader could see an empty queue and execute a request behind an answer that closes the connection.
func (s *session) written(batch []*Call, closes bool) {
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
	} else if s.receiving { // the reader may have found updates queued, and left the slot busy
		s.slot.KeepIdle()
	}
	if s.readerWaits {
		s.cond.Broadcast()
	}
}

var errSlow = errors.New("the client takes its answers too slowly")

// send writes b. It fails if the client reads nothing for the stall timeout.
func (s *session) send(b []byte) error {
	for len(b) > 0 {
		s.slot.SetIdle() // from here on it is for the client to take it
		chunk := b[:min(len(b), writeChunk)]
		_ = s.nc.SetWriteDeadline(time.Now().Add(s.stall)) // an error shows at the write
		n, err := s.nc.Write(chunk)
		b = b[n:]
		if err != nil && (n == 0 || !errors.Is(err, os.ErrDeadlineExceeded)) {
			return err
		}
	}
	return s.nc.SetWriteDeadline(time.Time{}) // TLS answers key updates by itself, at any time
}
