package native

import (
	"errors"
	"runtime"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/server/internal/epoll"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// eventLoop is an epoll loop that serves simple requests for many sessions, whose reader goroutines
// are parked in the meantime. It handles small updates and single-key reads that do not block, are
// not rejected and need no disk access. For any other request it wakes the session's reader and
// leaves the request in the buffer.
type eventLoop struct {
	server *Server
	poller *epoll.Poller

	// mu guards the fields below and the readerState of every session in this event loop. It is
	// held while a batch of events is processed, and must be acquired before any session.mu.
	mu       sync.Mutex
	sessions map[uint32]*session // keyed by epoll token
	calls    []*Call             // updates collected from the current batch of events
}

// startEventLoops starts one event loop per processor. It starts none on systems without epoll.
func (v *Server) startEventLoops() {
	for range runtime.GOMAXPROCS(0) {
		p, err := epoll.New()
		if err != nil {
			if !errors.Is(err, errors.ErrUnsupported) {
				v.cfg.Log.Warn("failed to start an event loop, so client requests may be slightly slower", "reason", err)
			}
			return
		}
		l := &eventLoop{server: v, poller: p, sessions: map[uint32]*session{}}
		v.loops = append(v.loops, l)
		v.wg.Go(func() { p.Run(l.round) })
	}
}

// enter adds s to the event loop's session table.
func (l *eventLoop) enter(s *session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.sessions[s.token] != nil { // the token counter has wrapped around
		s.token++
	}
	l.sessions[s.token] = s
}

// leave removes s from the event loop. It blocks until the current batch of events has been
// processed and its updates have been submitted. Otherwise later updates from the session's reader
// could overtake them.
func (l *eventLoop) leave(s *session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.sessions, s.token)
}

// round serves the sessions that have events, and then submits their updates as one batch.
func (l *eventLoop) round(events []epoll.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range events {
		if s := l.sessions[e.Token]; s != nil && (e.Exceptional || !s.receiveParked() || !l.serve(s)) {
			s.unpark()
		}
	}
	l.submit()
}

// serve handles the requests in the receive buffer of s. It returns false if the session's reader
// goroutine must take over, either because a request needs the slow path or because the session
// should move to another event loop.
func (l *eventLoop) serve(s *session) bool {
	for served := 0; s.consumed < len(s.buf); served++ {
		var scanner wire.Scanner
		n, err := scanner.Scan(s.buf[s.consumed:])
		if n == 0 || err != nil || served == maxFastRequests || !l.handle(s, s.buf[s.consumed:s.consumed+n]) {
			return false
		}
		s.consumed += n
	}
	s.buf = s.buf[:0]
	s.consumed = 0
	s.fastRounds++
	return s.flushRepliesParked() && s.bestLoop() == l
}

// handle serves one request on the fast path. It returns false without side effects if the request
// needs the slow path.
func (l *eventLoop) handle(s *session, request []byte) bool {
	r, err := wire.DecodeRequest(request)
	switch {
	case err != nil, s.checkToken() != nil:
		return false
	case r.Update != nil:
		// If read responses are still buffered, the update's response could overtake them, so the
		// update must take the slow path.
		return len(s.replies) == 0 && l.handleUpdate(s, &r)
	default:
		return r.Query != nil && s.nothingQueued() && l.handleRead(s, &r)
	}
}

func (l *eventLoop) handleUpdate(s *session, r *wire.Request) bool {
	if !s.acceptsAtOnce(r.Update) {
		return false
	}
	c := s.buildCall(r)
	if !s.beginParked(c) {
		return false
	}
	l.calls = append(l.calls, c)
	s.updateBias = min(s.updateBias+1, maxBias)
	return true
}

func (l *eventLoop) handleRead(s *session, r *wire.Request) bool {
	from := time.Now()
	views := l.server.publishedViews(r)
	defer views.release()
	view, _ := l.server.viewFor(r, &views)
	if view == nil {
		return false
	}
	a, ok := view.QueryInMemory(s.signQuery(r.Query), fastResponseBytes-len(s.replies))
	if !ok || a.Code != command.CodeOK && a.Code != command.CodeNotFound {
		return false
	}
	s.countRead(r, &a, &guard.Request{Sent: len(a.Value)}, from, 1)
	s.replies = wire.AppendQueryResult(reserveOutput(s.replies, len(a.Value)+framingBytes), r.Op, a)
	s.updateBias = max(s.updateBias-1, -maxBias)
	return true
}

// errNoView indicates that no view is available without a request to the node loop. It is never
// sent to a client.
var errNoView = &command.Error{Code: command.CodeNotMaster}

// publishedViews returns a view for serving r if one is available without blocking. Otherwise the
// refusal field of the result is set.
func (v *Server) publishedViews(r *wire.Request) readViews {
	if v.needsLease(*r) {
		if view, _, ok := v.backend.Reads().Serve(v.backend.Clock); ok {
			return readViews{consistent: view.(*kvstore.View)}
		}
	} else if !v.cfg.Witness {
		if view, applied, ok := v.backend.Reads().Local(); ok {
			return readViews{local: view.(*kvstore.View), applied: applied}
		}
	}
	return readViews{refusal: errNoView}
}

// submit passes the collected updates to the node loop, or fails them if they cannot be queued.
func (l *eventLoop) submit() {
	if len(l.calls) == 0 {
		return
	}
	if err := l.server.backend.Submit(l.calls); err != nil {
		for i, c := range l.calls {
			c.session.reject(l.calls[i:i+1], err)
		}
	}
	clear(l.calls)
	l.calls = l.calls[:0]
}
