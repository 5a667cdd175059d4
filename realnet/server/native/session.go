package native

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core/connorder"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// session holds the state of one client connection. By convention, its request handling methods
// return false if the connection is closed or must be closed.
type session struct {
	server     *Server
	nc         net.Conn
	pacer      *guard.Pacer
	user       string        // user name from the client certificate or token, or command.Anonymous
	userToken  *sessionToken // nil if the certificate alone determines the user
	unverified error         // non-nil if the client presented a certificate that failed verification
	stall      time.Duration
	wake       chan struct{}   // signals the writer that responses may be ready
	closed     <-chan struct{} // closed when dead is set
	ctx        context.Context // done when dead is set
	cancel     context.CancelFunc
	account    *guard.Account // nil until openAccount is called
	counters   counters
	slot       *guard.Slot
	// forOperators is true if the connection limit was reached and the session uses one of the
	// overflow slots reserved for operators.
	forOperators bool

	fastPathState
	readerState

	// DeliverResponses uses these fields to build a linked list of the sessions that have new
	// responses. They are accessed only by the node loop.
	touched bool
	next    *session

	mu          sync.Mutex
	cond        *sync.Cond // wakes the reader goroutine
	readerWaits bool
	receiving   bool                      // the reader is waiting for input from the client
	pipeline    connorder.Pipeline[*Call] // submitted updates whose responses have not been taken for writing
	queued      int                       // number of updates in the pipeline or being written
	queuedBytes int
	unclaimed   int     // request memory that updates use without a claim
	credit      *credit // covers the latest small updates, or nil
	backlog     backlog
	writing     bool // the writer is writing a batch of responses
	ending      bool // the final response has been written
	dead        bool // the socket is closed
	// parked is true while an epoll event loop serves the session instead of its reader goroutine.
	// It is never set together with writing, ending or dead.
	parked      bool
	hasWriter   bool   // the writer goroutine has been started
	responseBuf []byte // reusable buffer for update responses on the fast path
}

// readerState holds the fields of a session that are owned by its reader goroutine. While the
// session is on the fast path, the epoll event loop owns them instead.
type readerState struct {
	buf        []byte // receive buffer
	consumed   int    // buf[:consumed] has been processed
	large      largeRequest
	scanner    wire.Scanner
	batch      []*Call // updates that will be submitted together
	batchBytes int
	steps      int            // units of work done since the reader last yielded the processor
	reads      []wire.Request // reads that will be served together
	// confirmed is true if a quorum has confirmed this node as master since the last byte in buf arrived.
	confirmed bool
	// replies buffers the encoded responses that the reader goroutine writes itself. These are all
	// responses except those to submitted updates.
	replies       []byte
	failure       error // most recent error sent to the client, for the audit log
	slowReadsLeft int   // socket reads remaining before the fast path is tried again
	fastRounds    int   // event loop iterations that served the session since it entered the fast path
}

func newSession(v *Server, nc net.Conn) *session {
	s := &session{server: v, nc: nc, stall: time.Duration(v.cfg.Limits.ClientStallMS) * time.Millisecond,
		pacer: guard.PacerOf(nc), slot: new(guard.Slot), wake: make(chan struct{}, 1)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.closed = s.ctx.Done()
	c := tlslistener.Describe(nc)
	s.user = command.UserNamed(c.Identity.Name)
	s.unverified = c.Unverified
	s.cond = sync.NewCond(&s.mu)
	return s
}

// openAccount opens the account to which the session's work is charged. The caller must close it.
func (s *session) openAccount() {
	s.account = s.server.cfg.Gate.Open(s.user, s.nc.RemoteAddr(), s.hasRole)
	s.pacer.SetCaller(s.user, s.hasRole)
}

func (s *session) hasRole() bool { return s.server.backend.Policy().HasRole(s.user) }

// kill closes the connection immediately, without sending pending responses.
func (s *session) kill() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.killLocked()
}

// killLocked is like kill, but requires s.mu to be held.
func (s *session) killLocked() {
	if s.dead {
		return
	}
	s.unparkLocked()
	s.dead = true
	s.cancel()
	_ = s.nc.Close()
	s.cond.Broadcast()
}

// evict closes the connection to free its slot for a new client.
func (s *session) evict() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dismissLocked(command.CodeMaxConnections, wire.MsgTooMany)
	s.killLocked()
}

// dismissLocked closes the connection if it is idle. The client is first sent the given error,
// which it reads as the response to its next request. That request is never executed, even if it is
// already in transit. s.mu must be held.
func (s *session) dismissLocked(code command.Code, message string) {
	if s.receiving && s.queued == 0 && !s.dead && !s.ending {
		guard.WriteLast(s.nc, wire.AppendError(nil, code, message))
		s.killLocked()
	}
}

// drain closes the connection if it is idle, and reports whether the client has been sent all its responses.
func (s *session) drain() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dismissLocked(command.CodeNotMaster, MsgStopping)
	return s.dead || s.ending
}

// dropResponses releases the unsent responses of a closed connection and the memory reserved for
// them.
func (s *session) dropResponses() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.pipeline.InFlight {
		c.drop()
	}
	s.coverBacklogLocked()
}

// closeGracefully shuts down the write side of the connection. The reader closes the socket after
// giving the client up to lingerTime to read the last response.
func (s *session) closeGracefully() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ending = true
	_ = guard.CloseWrite(s.nc)                           // fails only if the client has already disconnected
	_ = s.nc.SetReadDeadline(time.Now().Add(lingerTime)) // any error is reported by the next read
	s.cond.Broadcast()
}

// fail sends an error response once all earlier updates have completed. It returns false if the
// connection is closed, which some error codes require.
func (s *session) fail(code command.Code, message string) bool {
	if code == command.CodeDenied {
		message = s.logDenial(message)
	}
	// Skip the allocation for CodeNotFound, which is frequent for reads and never occurs for admin
	// commands.
	if code != command.CodeNotFound {
		s.failure = &command.Error{Code: code, Message: message}
	}
	if !s.submitUpdates() || !s.waitIdle() {
		return false
	}
	s.replies = wire.AppendError(s.replies, code, message)
	if !code.Closes() {
		return true
	}
	if s.flushReplies() {
		s.closeGracefully()
	}
	return false
}

// flushReplies writes the responses buffered in s.replies. This cannot interleave with the writer
// goroutine, because responses are added to the buffer only after all earlier update responses have
// been written.
func (s *session) flushReplies() bool {
	if len(s.replies) == 0 {
		return true
	}
	// An error response can repeat the key of a large request, whose claim then covers it.
	alive := s.sendReplies(s.large.claim, s.replies)
	s.large.claim.EndTransfer()
	s.replies = resetOutput(s.replies)
	return alive
}

// sendReplies writes b from the reader goroutine, and closes the connection if that fails.
func (s *session) sendReplies(claim *guard.Claim, b []byte) bool {
	if s.send(claim, b) != nil {
		s.kill()
		return false
	}
	return true
}

// wait blocks the reader until ready returns true. ready is called with s.mu held. wait returns
// false if the connection is closed or closing.
func (s *session) wait(ready func() bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readerWaits = true
	for !s.dead && !s.ending && !ready() {
		s.cond.Wait()
	}
	s.readerWaits = false
	return !s.dead && !s.ending
}

// waitIdle blocks until the responses to all earlier updates have been written. It returns false if
// the connection is closed or closing.
func (s *session) waitIdle() bool {
	if s.large.claim != nil {
		// A large update that is rejected holds its memory until the client has read the earlier
		// responses.
		s.large.claim.BeginTransfer(s.kill)
		defer s.large.claim.EndTransfer()
	}
	return s.wait(func() bool { return s.pipeline.MayBegin(true) && !s.writing })
}
