package native

import (
	"errors"
	"os"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// The buffer of what a client sent: it starts small, because there are many
// connections, and grows for those that send much at a time.
const (
	minBuffer = 4 << 10
	maxBuffer = 64 << 10 // unless one request is larger
)

// readLoop is the reader goroutine: it handles requests until the connection ends, and then releases
// all that the session has reserved.
func (s *session) readLoop() {
	defer func() {
		s.kill()
		s.leaveLarge()
		s.leaveLargeRead()
		s.dropAnswers()
		s.service.requestBudget.releaseAll(s)
		s.slot.Release()
		s.service.forget(s)
	}()
	if s.prologue() {
		for s.consume() && (s.rest() || s.fill()) {
		}
	}
	s.mu.Lock()
	ending := s.ending
	s.mu.Unlock()
	if ending {
		s.service.linger(s.nc)
	}
}

// prologue reads and checks the first bytes of the connection, within the handshake timeout.
func (s *session) prologue() bool {
	s.setReadTimeout(s.service.cfg.Limits.HandshakeTimeout())
	defer s.setReadTimeout(0)
	for {
		if !s.fill() {
			return false
		}
		if certs.BeginsTLS(s.buf[0]) {
			return s.refuseTLS()
		}
		n, err := wire.ReadPrologue(s.buf, s.service.cfg.ClusterID)
		if err == nil {
			s.consumed = n
			return true
		}
		if !errors.Is(err, wire.ErrShort) {
			s.protocolError(err)
			return false
		}
	}
}

// refuseTLS ends a connection that begins a TLS handshake on a port that speaks clear text.
func (s *session) refuseTLS() bool {
	s.service.warnings.Warn("refused a connection to the client port: "+guard.Cause(certs.SpeaksTLS.String()),
		"remote", s.nc.RemoteAddr().String(), "next", certs.SpeaksTLS.Next())
	return s.protocolError(&wire.ProtocolError{Reason: "TLS", Answer: []byte(certs.ClearTextAnswer)})
}

// TLSRefusal is what a client port that speaks TLS answers to clear text. Every client reads it as the
// answer to its first request.
func TLSRefusal() []byte { return wire.AppendError(nil, command.CodeNotSupported, wire.MsgTLSOnly) }

// consume handles the complete requests that are in the buffer. False: the
// connection ends.
func (s *session) consume() bool {
	for {
		n, err := s.scanner.Scan(s.buf[s.consumed:])
		if err != nil {
			return s.protocolError(err)
		}
		if n == 0 {
			break
		}
		large := n > smallRequest || wire.Keys(s.buf[s.consumed:s.consumed+n]) > kvstore.LongWalk
		if large && !s.enterLarge(s.buf[s.consumed:s.consumed+n]) { // wait before decoding, which multiplies its memory
			return false
		}
		s.yield(1 + n/bytesPerStep)
		r, err := wire.DecodeRequest(s.buf[s.consumed : s.consumed+n])
		if err != nil {
			return s.protocolError(err)
		}
		s.consumed += n
		if !s.handle(&r) || large && !(s.submitUpdates() && s.serveReads()) {
			return false
		}
		s.leaveLarge()
		s.leaveLargeRead()
	}
	return s.submitUpdates() && s.serveReads() && s.flushReplies()
}

// fill reads more bytes into buf. It returns false at the end of input, or if the buffer can't grow.
func (s *session) fill() bool {
	if !s.growBuffer() {
		return false
	}
	if s.reserved > 0 {
		s.setReadTimeout(s.stall)
	}
	if s.steps < fewSteps {
		s.steps = 0
	}
	s.setReceiving(true)
	n, err := s.nc.Read(s.buf[len(s.buf):cap(s.buf)])
	ended := s.setReceiving(false)
	if s.reserved > 0 {
		s.setReadTimeout(0)
	}
	s.buf = s.buf[:len(s.buf)+n]
	if n > 0 {
		return true
	}
	if !ended {
		s.endOfFile(err)
	}
	return false
}

// setReceiving notes whether the reader waits for the client, and tells whether the connection
// has ended, or ends.
func (s *session) setReceiving(on bool) (ended bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setReceivingLocked(on)
	return s.ending || s.dead
}

// setReceivingLocked is setReceiving for a caller that holds mu.
func (s *session) setReceivingLocked(on bool) {
	s.receiving = on
	if on && s.queued == 0 {
		s.slot.KeepIdle()
	} else {
		s.slot.SetBusy()
	}
}

// setReadTimeout bounds the wait for the client; 0: no bound.
func (s *session) setReadTimeout(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ending {
		return // closeGracefully's bound stays
	}
	var at time.Time
	if d > 0 {
		at = time.Now().Add(d)
	}
	_ = s.nc.SetReadDeadline(at) // an error shows at the read
}

// growBuffer drops the consumed bytes and sizes the buffer: for the whole of a small request, and for
// a multiple of what has arrived of a large one. So a client can't claim memory just by announcing a
// length.
func (s *session) growBuffer() bool {
	rest := len(s.buf) - s.consumed
	full := len(s.buf) == cap(s.buf)
	want := max(minBuffer, cap(s.buf))
	switch {
	case want > maxBuffer && rest == 0:
		want = maxBuffer
	case full:
		want = max(want, min(2*want, maxBuffer))
	}
	need := s.scanner.Need()
	if rest == cap(s.buf) { // how long a list is shows only at its end: it must not be copied for each key
		need = max(need, rest+rest/2)
	}
	if need > smallRequest {
		need = min(need, s.largeBufferSize(rest))
	}
	if need <= smallRequest && s.reserved > 0 { // the large request is done with
		s.largeReceived.Store(false)
		s.service.requestBudget.release(s, s.reserved)
		s.reserved = 0
		want = maxBuffer
	}
	if need > smallRequest && need > s.reserved {
		if s.service.requestBudget.acquire(s, need-s.reserved) != nil {
			return s.fail(command.CodeMaxConnections, errRequestMemory.Error())
		}
		s.reserved = need
	}
	want = max(want, need, rest+1)
	if want != cap(s.buf) {
		s.buf = append(make([]byte, 0, want), s.buf[s.consumed:]...)
	} else {
		s.buf = s.buf[:copy(s.buf, s.buf[s.consumed:])]
	}
	s.consumed = 0
	return true
}

// largeBufferSize returns the size of the buffer for a large request of which received bytes are
// there.
func (s *session) largeBufferSize(received int) int {
	size := max(s.reserved, smallRequest)
	if received >= size {
		size *= 4
	}
	return size
}

// endOfFile answers what is still to be answered when the client has closed its
// side.
func (s *session) endOfFile(err error) {
	pending := len(s.buf) - s.consumed
	if pending > 0 && !errors.Is(err, os.ErrDeadlineExceeded) {
		s.protocolError(s.scanner.EOF(pending))
		return
	}
	s.slot.SetIdle() // it may be gone
	if s.waitIdle() {
		s.closeGracefully()
	}
}

// protocolError ends the connection because of what the client sent.
func (s *session) protocolError(err error) bool {
	var p *wire.ProtocolError
	if !errors.As(err, &p) {
		panic("realnet: " + err.Error())
	}
	s.service.cfg.Log.Debug("client connection ends", "client", s.nc.RemoteAddr().String(), "reason", p.Reason)
	if !s.submitUpdates() || !s.serveReads() || !s.waitIdle() {
		return false
	}
	s.replies = append(s.replies, p.Answer...)
	if s.flushReplies() {
		s.closeGracefully()
	}
	return false
}
