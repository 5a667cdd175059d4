package native

import (
	"errors"
	"runtime"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/internal/epoll"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// eventLoop serves the sessions at rest. It takes small updates and reads of one key, and only if nothing
// has to be waited for, refused or read from disk. For any other request it wakes the session, whose reader
// finds that request in the buffer.
type eventLoop struct {
	service *Server
	poller  *epoll.Poller

	// mu is held for a whole round, and comes before any session's. It guards the readerState of the
	// sessions in the map.
	mu       sync.Mutex
	sessions map[uint32]*session // by token
	calls    []*Call             // begun in this round, and submitted together at its end
}

// startEventLoops starts one for each processor; none where there is no epoll.
func (v *Server) startEventLoops() {
	for range runtime.GOMAXPROCS(0) {
		p, err := epoll.New()
		if err != nil {
			if !errors.Is(err, errors.ErrUnsupported) {
				v.cfg.Log.Warn("an event loop can't be started: clients are served a little more slowly", "reason", err)
			}
			return
		}
		l := &eventLoop{service: v, poller: p, sessions: map[uint32]*session{}}
		v.loops = append(v.loops, l)
		v.wg.Go(func() { p.Run(l.round) })
	}
}

// enter makes a session known to the loop.
func (l *eventLoop) enter(s *session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.sessions[s.token] != nil { // the tokens have wrapped around
		s.token++
	}
	l.sessions[s.token] = s
}

// leave gives a session back to its reader. It waits for the end of the round: until then the session's
// updates are not submitted, and the reader's next ones would overtake them.
func (l *eventLoop) leave(s *session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.sessions, s.token)
}

// round serves the sessions that have input.
func (l *eventLoop) round(events []epoll.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range events {
		if s := l.sessions[e.Token]; s != nil && (e.Unusual || !s.receiveAtRest() || !l.serve(s)) {
			s.wakeUp()
		}
	}
	l.submit()
}

// serve handles a session's buffer. It returns false if it leaves anything to the reader, or the session
// to another loop.
func (l *eventLoop) serve(s *session) bool {
	for served := 0; s.consumed < len(s.buf); served++ {
		var scanner wire.Scanner
		n, err := scanner.Scan(s.buf[s.consumed:])
		if n == 0 || err != nil || served == restRequests || !l.handle(s, s.buf[s.consumed:s.consumed+n]) {
			return false
		}
		s.consumed += n
	}
	s.buf = s.buf[:0]
	s.consumed = 0
	s.servedAtRest++
	return s.replyAtRest() && s.bestLoop() == l
}

// handle serves one request, or does nothing and returns false.
func (l *eventLoop) handle(s *session, request []byte) bool {
	r, err := wire.DecodeRequest(request)
	switch {
	case err != nil:
		return false
	case r.Update != nil:
		return len(s.replies) == 0 && l.handleUpdate(s, &r) // its answer must not leave before those
	default:
		return r.Query != nil && s.nothingQueued() && l.handleRead(s, &r)
	}
}

func (l *eventLoop) handleUpdate(s *session, r *wire.Request) bool {
	v := l.service
	if _, _, audited := auditOf(r.Update); audited || v.refusal(r.Update) != nil || v.backend.Policy().CheckUpdate(s.user, r.Update) != nil {
		return false
	}
	c := s.callOf(r)
	if !s.beginAtRest(c) {
		return false
	}
	l.calls = append(l.calls, c)
	s.updateLead = min(s.updateLead+1, maxLead)
	return true
}

func (l *eventLoop) handleRead(s *session, r *wire.Request) bool {
	from := time.Now()
	views := l.service.publishedViews(r)
	defer views.release()
	view, _ := l.service.viewFor(r, &views)
	if view == nil {
		return false
	}
	a, ok := view.QueryInMemory(s.signQuery(r.Query), restAnswerBytes-len(s.replies))
	if !ok || a.Code != command.CodeOK && a.Code != command.CodeNotFound {
		return false
	}
	s.counters.query(r.Op, &a, time.Since(from))
	s.replies = wire.AppendQueryResult(s.replies, r.Op, a)
	s.updateLead = max(s.updateLead-1, -maxLead)
	return true
}

// errNoView stands for a view that only the node's loop could give.
var errNoView = &command.Error{Code: command.CodeNotMaster}

// publishedViews returns the view for a read if it can be had without waiting, and else a refusal.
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

// submit hands the updates of the round to the node.
func (l *eventLoop) submit() {
	if len(l.calls) == 0 {
		return
	}
	if err := l.service.backend.Submit(l.calls); err != nil {
		for i, c := range l.calls {
			c.session.reject(l.calls[i:i+1], err)
		}
	}
	clear(l.calls)
	l.calls = l.calls[:0]
}
