package native

import (
	"errors"
	"os"
	"runtime"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// readLoop is the main function of the reader goroutine. It handles requests until the connection
// is closed, and then releases the session's resources.
func (s *session) readLoop() {
	s.openAccount()
	defer func() { s.account.Close() }() // a token in the prologue replaces the account
	defer func() {
		s.kill()
		s.releaseLarge()
		s.discardBatch()
		s.dropResponses()
		s.slot.Release()
		s.server.forget(s)
	}()
	if s.prologue() {
		s.account.RecordConnection()
		for s.consume() && (s.park() || s.fill()) {
		}
	}
	s.mu.Lock()
	ending := s.ending
	s.mu.Unlock()
	if ending {
		s.buf = nil
		s.releaseLarge()
		s.server.linger(s.nc)
	}
}

// prologue reads and validates the protocol prologue, which must arrive within the handshake
// timeout. It reports whether commands may follow.
func (s *session) prologue() bool {
	s.buf = append(make([]byte, 0, minBuffer), s.buf...)
	s.setReadTimeout(s.server.cfg.Limits.HandshakeTimeout())
	defer s.setReadTimeout(0)
	for received := len(s.buf) > 0 || s.fill(); received; received = s.fill() {
		if certs.BeginsTLS(s.buf[0]) {
			return s.refuseTLS()
		}
		n, err := wire.ReadPrologue(s.buf, s.server.cfg.ClusterID)
		if err == nil {
			s.consumed = n
			s.useToken(wire.PrologueToken(s.buf[:n]))
			if wire.IsIdentify(s.buf) {
				s.identify()
				return false
			}
			return true
		}
		if !errors.Is(err, wire.ErrShort) {
			s.protocolError(err)
			return false
		}
	}
	return false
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
	s.confirmed = false
	for {
		n, err := s.scanner.Scan(s.buf[s.consumed:])
		if err != nil {
			return s.protocolError(err)
		}
		if n == 0 {
			break
		}
		if s.large.claim != nil {
			if !s.handleLarge(n) {
				return false
			}
			continue
		}
		s.yield(1 + n/bytesPerStep)
		r, err := wire.DecodeRequest(s.buf[s.consumed : s.consumed+n])
		if err != nil {
			return s.protocolError(err)
		}
		s.consumed += n
		if !s.handle(&r) {
			return false
		}
	}
	return s.submitUpdates() && s.serveReads() && s.flushReplies()
}

// fill reads more data from the socket into s.buf. It returns false at the end of the input.
func (s *session) fill() bool {
	if s.consumed > 0 {
		s.buf = s.buf[:copy(s.buf, s.buf[s.consumed:])]
		s.consumed = 0
	}
	if len(s.buf) == cap(s.buf) && !s.growBuffer() {
		return false
	}
	end := cap(s.buf)
	if s.large.claim != nil {
		// The input after a large request must fit in the session's own buffer.
		end = min(end, s.scanner.Need()+minBuffer)
		s.setReadTimeout(s.stall)
	}
	if s.steps < fewSteps {
		s.steps = 0
	}
	s.setReceiving(true)
	n, err := s.nc.Read(s.buf[len(s.buf):end])
	ended := s.setReceiving(false)
	if s.large.claim != nil {
		s.large.claim.Moved(n)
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

// endOfFile handles a failed read, typically because the client has closed its side of the
// connection. It waits for the outstanding responses to be written and then closes the connection.
func (s *session) endOfFile(err error) {
	pending := len(s.buf) - s.consumed
	s.buf = nil
	s.releaseLarge()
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

// A reader goroutine yields the processor after yieldSteps units of work, where a unit is one entry
// or one small request. With hundreds of busy connections, the scheduler's 10 ms time slices would
// otherwise add up to delay the node loop by seconds.
const (
	yieldSteps   = 64
	bytesPerStep = 128 // request bytes that count as one unit of work
	// A count of work below fewSteps is reset at the next socket read, because that read yields the
	// processor anyway.
	fewSteps = 8
)

// yield records units of work done by the reader, and yields the processor when they reach
// yieldSteps.
func (s *session) yield(steps int) {
	s.steps += steps
	if s.steps >= yieldSteps {
		s.steps = 0
		runtime.Gosched()
	}
}
