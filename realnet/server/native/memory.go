package native

import (
	"time"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// An update counts as request memory until the node has responded to it, and as response memory
// from then until the response has been written. A session uses the Gate only when it exceeds the
// small amounts below, so that a client with a few small requests in flight takes no shared lock.
const (
	// callOverhead is the memory, in bytes, that an update uses in addition to its encoding or result.
	callOverhead = 512
	// freeUpdateBytes is the request memory that the updates of a session may use without a claim.
	// One small update is always allowed.
	freeUpdateBytes = 2 << 10
	// freeResponseBytes is the size of the largest response that needs no claim. It also applies to
	// the backlog of a session.
	freeResponseBytes = 8 << 10
	// creditBytes is the size of the claims that small pipelined updates share.
	creditBytes = 32 << 10
)

// credit is a claim for request memory that covers consecutive updates of one session. It is
// released when all of them have completed, and never refilled, so that a busy connection cannot
// keep memory for which others wait. Its fields are guarded by session.mu.
type credit struct {
	claim *guard.Claim
	left  int // bytes that further updates may use
	calls int // updates that use the credit and have not completed
}

// chargeLocked finds request memory for the small update c without blocking, and reports whether it
// succeeded. It always succeeds once the session's earlier updates have completed, so a shortage of
// memory only limits pipelining. s.mu must be held.
func (s *session) chargeLocked(c *Call) bool {
	size := len(c.Update) + callOverhead
	if s.unclaimed == 0 || s.unclaimed+size <= freeUpdateBytes {
		s.unclaimed += size
		c.unclaimed = size
		return true
	}
	if s.credit == nil || s.credit.left < size {
		claim := s.account.NewClaim(admission.Requests)
		if !claim.Resize(creditBytes) {
			return false
		}
		s.credit = &credit{claim: claim, left: creditBytes}
	}
	s.credit.left -= size
	s.credit.calls++
	c.credit = s.credit
	return true
}

// refundLocked releases the request memory of c. Further calls do nothing. s.mu must be held.
func (s *session) refundLocked(c *Call) {
	s.unclaimed -= c.unclaimed
	c.unclaimed = 0
	used := c.credit
	if used == nil {
		return
	}
	c.credit = nil
	used.calls--
	if used.calls == 0 {
		used.claim.Release()
		used.left = 0
	}
}

// backlog accounts for the responses to updates that have arrived and have not been written. Such a
// response cannot wait for memory, because its update has been executed. Its fields are guarded by
// session.mu.
type backlog struct {
	bytes   int          // total Call.responseBytes
	pinning int          // number of responses that pin pages of the store
	claim   *guard.Claim // nil until the backlog first exceeds freeResponseBytes
	claimed int          // size of claim
	// latest is the newest unwritten response with a large value in memory, and latestValue is that
	// value.
	latest      *Call
	latestValue []byte
	// loading is true while the writer waits for the memory to read a value from the store.
	loading bool
	// overdrawn is set when the ordinary response memory does not cover the backlog. The session then
	// submits no further updates until the backlog has been written.
	overdrawn bool
	// uncovered is non-nil while no memory at all covers the backlog. It closes the connection.
	uncovered *time.Timer
}

// add counts the response that c has just received. Consecutive responses that return the same
// large value share its memory, so only the last of them is charged for it.
func (b *backlog) add(c *Call) {
	c.responseBytes = callOverhead + responseSize(&c.response)
	b.bytes += c.responseBytes
	p := c.pending()
	if p == nil {
		return
	}
	value := p.Memory()
	if value == nil {
		b.pinning++
		return
	}
	if b.latest != nil && &value[0] == &b.latestValue[0] {
		b.latest.responseBytes -= len(b.latestValue)
		b.bytes -= len(b.latestValue)
	}
	b.latest = c
	b.latestValue = value
}

// remove stops counting the response to c. Further calls do nothing.
func (b *backlog) remove(c *Call) {
	b.bytes -= c.responseBytes
	c.responseBytes = 0
	if b.latest == c {
		b.latest = nil
		b.latestValue = nil
	}
}

const (
	// uncoveredTime is the time that a client has to read the responses for which the node has no
	// memory. Until then they keep only memory alive that their updates have already used.
	uncoveredTime = time.Second
	// maxPinTime is how long one response may take to write while a later response keeps pages of the
	// store from being reused.
	maxPinTime = time.Minute
)

// coverBacklog adjusts the claim of the backlog to its size.
func (s *session) coverBacklog() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.coverBacklogLocked()
}

// coverBacklogLocked is like coverBacklog, but requires s.mu to be held.
func (s *session) coverBacklogLocked() {
	b := &s.backlog
	covered := s.resizeBacklogLocked()
	switch {
	case covered && b.uncovered != nil:
		b.uncovered.Stop()
		b.uncovered = nil
	case !covered && b.uncovered == nil:
		b.uncovered = time.AfterFunc(uncoveredTime, s.endIfUncovered)
	}
}

func (s *session) resizeBacklogLocked() (covered bool) {
	b := &s.backlog
	if b.bytes <= freeResponseBytes || s.dead {
		if b.claimed > 0 {
			b.claim.Release()
		}
		b.claimed = 0
		b.overdrawn = false
		return true
	}
	if b.claim == nil {
		b.claim = s.account.NewClaim(admission.Responses)
	}
	// While the writer waits for response memory, the backlog must hold none of it. Otherwise the
	// writer could wait behind a claim that in turn waits for the backlog.
	b.overdrawn = b.overdrawn || b.loading || !b.claim.Resize(int64(b.bytes))
	covered = !b.overdrawn || b.claim.SetAside(int64(b.bytes)) || !b.loading && b.claim.Resize(int64(b.bytes))
	if covered {
		b.claimed = b.bytes
	}
	if b.loading {
		b.claim.EndTransfer()
	} else if b.claimed > 0 {
		b.claim.BeginTransfer(s.kill)
	}
	return covered
}

func (s *session) endIfUncovered() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.coverBacklogLocked()
	if s.backlog.uncovered != nil {
		s.server.warnings.Warn("closing a connection: the node has no memory for the unread responses to its updates",
			"client", s.account.Client(), "remote", s.nc.RemoteAddr().String(), "bytes", s.backlog.bytes)
		s.killLocked()
	}
}

// setLoading records whether the writer is waiting for memory.
func (s *session) setLoading(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backlog.loading = on
	s.coverBacklogLocked()
}
