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

// Sizes of a session's receive buffer. The buffer starts small because there may be many
// connections, and grows for clients that send a lot of data at once.
const (
	minBuffer = 4 << 10
	maxBuffer = 64 << 10 // exceeded only to hold a single larger request
)

// readLoop is the main function of the reader goroutine. It handles requests until the connection
// is closed, and then releases the session's resources.
func (s *session) readLoop() {
	s.openAccount()
	defer s.account.Close()
	defer func() {
		s.kill()
		s.leaveLarge()
		s.leaveLargeRead()
		s.dropResponses()
		s.server.requestBudget.releaseAll(s)
		s.slot.Release()
		s.server.forget(s)
	}()
	if s.prologue() {
		for s.consume() && (s.park() || s.fill()) {
		}
	}
	s.mu.Lock()
	ending := s.ending
	s.mu.Unlock()
	if ending {
		s.server.linger(s.nc)
	}
}

// prologue reads and validates the protocol prologue, which must arrive within the handshake
// timeout.
func (s *session) prologue() bool {
	s.setReadTimeout(s.server.cfg.Limits.HandshakeTimeout())
	defer s.setReadTimeout(0)
	for {
		if !s.fill() {
			return false
		}
		if certs.BeginsTLS(s.buf[0]) {
			return s.refuseTLS()
		}
		n, err := wire.ReadPrologue(s.buf, s.server.cfg.ClusterID)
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

// refuseTLS logs a warning and closes a connection that starts a TLS handshake on a plaintext port.
func (s *session) refuseTLS() bool {
	s.server.warnings.Warn("refused a connection to the client port: "+guard.Cause(certs.PeerUsesTLS.String()),
		"remote", s.nc.RemoteAddr().String(), "next", certs.PeerUsesTLS.Next())
	return s.protocolError(&wire.ProtocolError{Reason: "TLS", Response: []byte(certs.PlaintextResponse)})
}

// TLSRefusal returns the error response that a TLS-only client port sends to a plaintext client.
// The client reads it as the response to its first request.
func TLSRefusal() []byte { return wire.AppendError(nil, command.CodeNotSupported, wire.MsgTLSOnly) }

// consume handles all complete requests in the receive buffer. It returns false if the connection
// must be closed.
func (s *session) consume() bool {
	for {
		n, err := s.scanner.Scan(s.buf[s.consumed:])
		if err != nil {
			return s.protocolError(err)
		}
		if n == 0 {
			break
		}
		large := n > smallRequest || wire.Keys(s.buf[s.consumed:s.consumed+n]) > kvstore.LongScanEntries
		// Wait for admission before decoding a large request, because the decoded form uses several
		// times as much memory.
		if large && !s.enterLarge(s.buf[s.consumed:s.consumed+n]) {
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

// fill reads more data from the socket into s.buf. It returns false at the end of the input, or if
// no memory is available to grow the buffer.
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

// setReceiving records whether the reader is waiting for input from the client. It reports whether
// the connection is closed or closing.
func (s *session) setReceiving(on bool) (ended bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setReceivingLocked(on)
	return s.ending || s.dead
}

// setReceivingLocked records whether the reader is waiting for input, and marks the connection slot
// as idle or busy accordingly. s.mu must be held.
func (s *session) setReceivingLocked(on bool) {
	s.receiving = on
	if on && s.queued == 0 {
		s.slot.KeepIdle()
	} else {
		s.slot.SetBusy()
	}
}

// setReadTimeout sets the read deadline to d from now, or clears it if d is 0.
func (s *session) setReadTimeout(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ending {
		return // keep the deadline set by closeGracefully
	}
	var at time.Time
	if d > 0 {
		at = time.Now().Add(d)
	}
	_ = s.nc.SetReadDeadline(at) // any error is reported by the next read
}

// growBuffer discards the consumed bytes and resizes the receive buffer for the next read. A small
// request gets its full size immediately. For a large request, the buffer grows in proportion to
// the data received so far, so that a client cannot reserve memory just by sending a large length
// field.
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
	// The total size of a list is unknown until its last element arrives. Grow geometrically to
	// avoid copying the buffer for every key.
	if rest == cap(s.buf) {
		need = max(need, rest+rest/2)
	}
	if need > smallRequest {
		need = min(need, s.largeBufferSize(rest))
	}
	if need <= smallRequest && s.reserved > 0 { // the large request has been processed
		s.largeReceived.Store(false)
		s.server.requestBudget.release(s, s.reserved)
		s.reserved = 0
		want = maxBuffer
	}
	if need > smallRequest && need > s.reserved {
		if s.server.requestBudget.acquire(s, need-s.reserved) != nil {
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

// largeBufferSize returns the maximum buffer size for a large request, given the number of bytes
// received so far.
func (s *session) largeBufferSize(received int) int {
	size := max(s.reserved, smallRequest)
	if received >= size {
		size *= 4
	}
	return size
}

// endOfFile handles a failed read, typically because the client has closed its side of the
// connection. It waits for the outstanding responses to be written and then closes the connection.
func (s *session) endOfFile(err error) {
	pending := len(s.buf) - s.consumed
	if pending > 0 && !errors.Is(err, os.ErrDeadlineExceeded) {
		s.protocolError(s.scanner.EOF(pending))
		return
	}
	s.slot.SetIdle() // allow eviction, because the client may have disconnected
	if s.waitIdle() {
		s.closeGracefully()
	}
}

// protocolError closes the connection after invalid input. It first completes the earlier requests
// and sends the response in err, which must be a *wire.ProtocolError. It always returns false.
func (s *session) protocolError(err error) bool {
	var p *wire.ProtocolError
	if !errors.As(err, &p) {
		panic("realnet: " + err.Error())
	}
	s.server.cfg.Log.Debug("closing client connection", "client", s.nc.RemoteAddr().String(), "reason", p.Reason)
	if !s.submitUpdates() || !s.serveReads() || !s.waitIdle() {
		return false
	}
	s.replies = append(s.replies, p.Response...)
	if s.flushReplies() {
		s.closeGracefully()
	}
	return false
}
