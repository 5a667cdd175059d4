package native

import (
	"errors"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// A request is large if it does not fit in the session's own receive buffer. Once it has filled that
// buffer, the reader waits for a claim that lets it receive the whole request. An update passes the
// claim on to its Call.

// largeRequest holds the state of the large request that a session is receiving or handling.
type largeRequest struct {
	claim    *guard.Claim // nil if there is no large request, or if it no longer needs its claim
	reserved int          // size that the request may reach without another claim
	own      []byte       // the session's own receive buffer
	// frame is a complete list of keys that has not been decoded, and keys is their number.
	frame []byte
	keys  int
}

// bytesToReserve returns the number of bytes to reserve for the incomplete request. If its size is not
// known yet, this is the largest claim of the smallest pool in which it could fit. A request that
// outgrows its claim thus waits only for a pool of larger claims, which rules out a deadlock.
func bytesToReserve(scanner *wire.Scanner) int {
	switch need := scanner.Need(); {
	case scanner.Exact():
		return need
	case need <= admission.SmallBytes:
		return admission.SmallBytes
	case need <= admission.MediumBytes:
		return admission.MediumBytes
	default:
		return 2 * wire.MaxFrame // no request exceeds this
	}
}

// growBuffer replaces a receive buffer that one incomplete request has filled. If the request is
// denied, it is skipped and the buffer is left empty.
func (s *session) growBuffer() bool {
	if s.large.claim == nil && !s.awaitEarlierRequests() {
		return false
	}
	size := s.scanner.Need()
	if size > s.large.reserved {
		err := s.claimRequest()
		if errors.Is(err, admission.ErrRestricted) {
			err = s.confirmRestriction()
		}
		if err != nil {
			return s.ctx.Err() == nil && s.refuseLarge(err)
		}
	}
	if !s.scanner.Exact() {
		// Grow geometrically to avoid copying the buffer for every key of a list.
		size = max(size, min(2*len(s.buf), s.large.reserved, wire.MaxFrame))
	}
	old := s.buf
	s.buf = append(borrowBuffer(size), old...)
	if s.large.own == nil {
		s.large.own = old
	} else {
		returnBuffer(old)
	}
	return true
}

// awaitEarlierRequests blocks until the connection's earlier requests would no longer delay the large
// request. Otherwise a client that does not read its responses could hold request memory.
func (s *session) awaitEarlierRequests() bool {
	switch {
	case s.forOperators:
		return s.fail(command.CodeMaxConnections, wire.MsgTooMany)
	case wire.IsUpdate(s.buf):
		return s.wait(func() bool { return s.pipeline.MayBegin(false) && s.canQueueLocked(s.scanner.Need()) })
	default:
		return s.waitIdle()
	}
}

// claimRequest waits for the memory for the incomplete request. A request that is larger than all
// request memory takes all of it, so that the limits on one request are the same on every node.
func (s *session) claimRequest() error {
	size := bytesToReserve(&s.scanner)
	s.large.claim.EndTransfer()
	// The connection can be evicted while it waits, because the client has sent very little.
	s.setReceiving(true)
	defer s.setReceiving(false)
	claim := s.account.NewClaim(admission.Requests)
	if err := claim.Acquire(s.ctx, min(int64(size), s.server.cfg.Gate.MaxClaim(admission.Requests))); err != nil {
		return err
	}
	s.large.claim.Release()
	s.large.claim = claim
	s.large.reserved = size
	claim.BeginTransfer(s.kill)
	return nil
}

// confirmRestriction returns the error for a large request whose caller has no role. As in
// checkAccess, the denial of an update is first confirmed with a linearizable read. If the caller
// has a role by then, confirmRestriction claims the memory and returns nil.
func (s *session) confirmRestriction() error {
	if !wire.IsUpdate(s.buf) {
		return s.restriction(command.RoleRead)
	}
	if !s.waitIdle() {
		return errConnectionClosed
	}
	view, refusal := s.consistentView()
	releaseView(view)
	switch {
	case refusal != nil:
		return refusal
	case view == nil:
		return errConnectionClosed
	}
	if err := s.claimRequest(); !errors.Is(err, admission.ErrRestricted) {
		return err
	}
	return s.restriction(command.RoleWrite)
}

// restriction returns the denial for a caller that the Gate has found to have no role.
func (s *session) restriction(role command.Role) *command.Error {
	err := s.server.backend.Policy().Require(s.user, command.Grant{Role: role})
	if denial, ok := errors.AsType[*command.Error](err); ok {
		return denial
	}
	return &command.Error{Code: command.CodeDenied, Message: admission.ErrRestricted.Error()} // the role was granted a moment ago
}

// refuseLarge sends err as the response to the incomplete request, and skips the rest of it. It
// closes the connection if the size of the request is unknown.
func (s *session) refuseLarge(err error) bool {
	left := s.scanner.Need() - len(s.buf)
	exact := s.scanner.Exact()
	s.scanner = wire.Scanner{}
	returnBuffer(s.restoreBuffer(len(s.buf)))
	s.releaseLarge()
	if !s.failWith(err) || !s.flushReplies() {
		return false
	}
	if !exact {
		s.closeGracefully()
		return false
	}
	s.setReceiving(true)
	defer s.setReceiving(false)
	for left > 0 {
		s.yield(minBuffer / bytesPerStep)
		n, err := s.nc.Read(s.buf[:min(left, cap(s.buf))])
		if err != nil {
			return false
		}
		left -= n
	}
	return true
}

// restoreBuffer switches back to the session's own receive buffer, which gets the input after the
// first n bytes. It returns those n bytes.
func (s *session) restoreBuffer(n int) (frame []byte) {
	if s.large.own == nil {
		s.buf = s.buf[:0]
		return nil
	}
	frame = s.buf[:n]
	s.buf = append(s.large.own[:0], s.buf[n:]...)
	s.large.own = nil
	return frame
}

// releaseLarge releases the memory of the large request, unless its Call has taken it over.
func (s *session) releaseLarge() {
	s.large.claim.Release()
	s.large = largeRequest{}
}

// handleLarge handles the large request of n bytes at the start of the receive buffer.
func (s *session) handleLarge(n int) bool {
	defer s.releaseLarge()
	s.large.claim.EndTransfer()
	if n < s.large.reserved {
		s.large.claim.Resize(min(int64(n), s.large.claim.Size()))
	}
	frame := s.restoreBuffer(n)
	s.yield(n / bytesPerStep)
	if r, keys := wire.PeekKeys(frame); keys > 0 {
		s.large.frame = frame
		s.large.keys = keys
		s.reads = append(s.reads, r)
		return s.serveReads() && s.flushReplies()
	}
	r, c, err := s.decodeLarge(frame)
	switch {
	case s.ctx.Err() != nil:
		return false
	case err != nil:
		return s.protocolError(err)
	case c != nil:
		returnBuffer(frame)
		return s.enqueue(c) && s.submitUpdates()
	case r.Op == wire.OpWatch:
		s.releaseLarge() // a watch lasts as long as its connection
	}
	return s.handle(&r) && s.submitUpdates() && s.serveReads() && s.flushReplies()
}

// decodeLarge decodes a large request. For an update that needs no further checks, it also returns
// the Call. The decoded form is up to five times as large as the frame, so decoding counts as a scan,
// of which only a few run at a time.
func (s *session) decodeLarge(frame []byte) (r wire.Request, c *Call, err error) {
	_, closed := s.account.Read(s.ctx, 0, func(m *guard.Meter) {
		if !m.Work(int64(len(frame))) {
			return
		}
		r, err = wire.DecodeRequest(frame)
		if err == nil && r.Update != nil && s.acceptsAtOnce(r.Update) {
			c = s.buildCall(&r)
		}
	})
	return r, c, errors.Join(err, closed)
}
