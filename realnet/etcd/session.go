package etcd

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// session is the use of one login on one connection. Its calls are charged to the login's user. It
// ends with the connection, or when the local policy no longer accepts the login.
type session struct {
	server  *Server
	login   auth.Login
	account *guard.Account
	// connAccount pays for the connection's windows and for its queued calls without a token. It has a share
	// separate from the field account, because a proxy also sends the calls of unauthenticated clients over the
	// connection.
	connAccount *guard.Account
	ctx         context.Context // cancelled when the session ends
	end         func()
	// accepted is the last policy that was found to accept the login.
	accepted atomic.Pointer[auth.Policy]
}

// validIn reports whether policy accepts the session's login. A call without a session needs no
// login, so the result is true if se is nil.
func (se *session) validIn(policy *auth.Policy) bool {
	if se == nil || policy != nil && se.accepted.Load() == policy {
		return true
	}
	if !policy.Accepts(se.login) {
		return false
	}
	se.accepted.Store(policy)
	return true
}

func (se *session) hasRole() bool {
	policy := se.server.node.Policy()
	return se.validIn(policy) && policy.HasRole(se.login.User)
}

// sessions holds the sessions of all connections.
type sessions struct {
	policy  *auth.Policy  // the policy at the last call of publish, accessed only by the event loop
	changed chan struct{} // signals a new policy, with capacity 1

	mu     sync.Mutex
	byConn map[*conn][]*session // contains no empty lists
}

// publish wakes endStaleSessions if the policy has changed. It must be called from the event loop.
func (all *sessions) publish(policy *auth.Policy) {
	if policy == all.policy {
		return
	}
	all.policy = policy
	select {
	case all.changed <- struct{}{}:
	default:
	}
}

// openSession returns the connection's session for a verified login. If the connection's own user
// has no role, the connection holds its slot as the user of the login from now on.
func (c *conn) openSession(login auth.Login) *session {
	all := &c.server.sessions
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, se := range all.byConn[c] {
		if se.login == login {
			return se
		}
	}
	se := &session{server: c.server, login: login}
	se.account = c.server.cfg.Gate.Open(login.User, c.RemoteAddr(), se.hasRole)
	se.connAccount = c.server.cfg.Gate.Open(login.User+" (connections)", c.RemoteAddr(), se.hasRole)
	se.ctx, se.end = context.WithCancel(context.Background())
	all.byConn[c] = append(all.byConn[c], se)
	c.pruneSessionsLocked() // the connection may have been closed or the password changed since the check
	return se
}

// pruneSessions ends the connection's sessions that are no longer valid, or all of them if the
// connection is closed.
func (c *conn) pruneSessions() {
	c.server.sessions.mu.Lock()
	defer c.server.sessions.mu.Unlock()
	if len(c.server.sessions.byConn[c]) > 0 {
		c.pruneSessionsLocked()
	}
}

func (c *conn) pruneSessionsLocked() {
	s := c.server
	holder := c.slotCaller()
	hasRole := c.hasRole()
	pacedUser, pacedRole := c.user, c.hasRole
	var valid []*session
	var holding *session
	for _, se := range s.sessions.byConn[c] {
		if c.ctx.Err() != nil || !se.validIn(s.node.Policy()) {
			se.end()
			se.account.Close()
			se.connAccount.Close()
			continue
		}
		valid = append(valid, se)
		if !hasRole && se.hasRole() {
			hasRole = true
			holding = se
			holder = guard.Caller{Name: se.login.User, HasRole: func() bool { return s.node.Policy().HasRole(se.login.User) }}
			pacedUser, pacedRole = se.login.User, se.hasRole
		}
	}
	c.holder.Store(holding)
	c.slot.Reassign(holder)
	c.pacer.SetCaller(pacedUser, pacedRole)
	s.sessions.byConn[c] = valid
	if len(valid) == 0 {
		delete(s.sessions.byConn, c)
	}
}

// hasSessionWithRole reports whether the user of one of the connection's sessions has a role.
func (c *conn) hasSessionWithRole() bool {
	all := &c.server.sessions
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.ContainsFunc(all.byConn[c], (*session).hasRole)
}

// endStaleSessions checks all sessions after each change of the policy, until the server is closed.
func (s *Server) endStaleSessions() {
	for {
		select {
		case <-s.sessions.changed:
		case <-s.ctx.Done():
			return
		}
		s.passwords.prune(s.node.Policy())
		s.sessions.mu.Lock()
		conns := slices.Collect(maps.Keys(s.sessions.byConn))
		s.sessions.mu.Unlock()
		for _, c := range conns {
			c.pruneSessions()
		}
	}
}

// serveInSession runs the handler of a call. If the call can stay open, it is ended together with the
// caller's session.
func (s *Server) serveInSession(stream *serverStream, method string, desc grpc.StreamDesc) error {
	se := stream.caller.session
	if se == nil {
		return desc.Handler(s, stream)
	}
	outer := stream.Context()
	endsWithSession := desc.ServerStreams || kindOf(method) != admission.ShortCall // all these calls are safe to repeat
	if endsWithSession {
		ctx, cancel := context.WithCancel(outer)
		defer cancel()
		defer context.AfterFunc(se.ctx, cancel)()
		stream.ctx = ctx
	}
	err := desc.Handler(s, stream)
	// An ended session has no role, so admission control denies its large messages. A client does not log in
	// again after a denial.
	mayBeCausedByEnd := err != nil && (endsWithSession || errors.Is(err, rpctypes.ErrGRPCPermissionDenied))
	if !mayBeCausedByEnd || outer.Err() != nil || se.ctx.Err() == nil && se.validIn(s.node.Policy()) {
		return err
	}
	// A node that is replacing its store has no policy. The error for an invalid token would make
	// its clients give up their watches instead of moving them to another node.
	policy, err := s.currentPolicy(outer)
	if err != nil || se.validIn(policy) {
		return cmp.Or(err, errNoState)
	}
	if policy.Open() || method == pb.Watch_Watch_FullMethodName {
		return errLoginEnded
	}
	return rpctypes.ErrGRPCInvalidAuthToken
}
