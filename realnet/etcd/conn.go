package etcd

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
)

// conn holds the identity, the account and the slot of a client connection, whichever protocol it
// uses. It implements transport.Client.
type conn struct {
	net.Conn
	server *Server
	user   string // user named by the client certificate, or command.Anonymous
	// unidentified is true if the port needs an identity and the client presented no certificate. Only
	// a token then gives access, whatever the policy grants to command.Anonymous.
	unidentified bool

	slot    guard.Slot
	account *guard.Account
	pacer   *guard.Pacer
	ctx     context.Context // cancelled when the connection is closed
	end     func()

	calls     atomic.Int64 // number of calls that are open
	longCalls atomic.Int64 // number of those that are not of kind admission.ShortCall
	usesSpare atomic.Bool  // whether a call was admitted beyond the limit

	// holder is the session whose user holds the connection's slot, or nil if the connection's own user does.
	holder atomic.Pointer[session]

	roleCheck    atomic.Pointer[time.Timer] // the latest timer for recheckRole, or nil
	roleCheckDue atomic.Bool                // whether that timer has yet to call recheckRole
	lostRole     atomic.Bool                // whether the client has had no role since the last recheckRole
	hashing      atomic.Int64               // number of the client's password checks that are running
}

func (s *Server) newConn(nc net.Conn) *conn {
	guard.SetUserTimeout(nc, s.stallTime())
	guard.BoundUnsent(nc)
	identity := tlslistener.Describe(nc).Identity
	c := &conn{Conn: nc, server: s, pacer: guard.PacerOf(nc), user: command.UserNamed(identity.Name)}
	c.unidentified = s.cfg.NeedsIdentity && !identity.Verified

	c.account = s.cfg.Gate.Open(c.user, nc.RemoteAddr(), c.hasRole)
	c.account.RecordConnection()
	c.pacer.SetCaller(c.user, c.hasRole)
	c.ctx, c.end = context.WithCancel(s.ctx)
	s.connections.Add(1)
	context.AfterFunc(c.ctx, c.release)
	return c
}

// stallTime returns the time after which a client that has stopped in the middle of a transfer is
// disconnected.
func (s *Server) stallTime() time.Duration {
	return time.Duration(s.cfg.Limits.ClientStallMS) * time.Millisecond
}

// hasRole reports whether the client may use more than a minimum of the node's resources.
func (c *conn) hasRole() bool {
	policy := c.server.node.Policy()
	return !c.unidentified && policy.HasRole(c.user) &&
		(policy.Open() || !tlslistener.Describe(c.Conn).IgnoredByEtcd || policy.AddedNatively(c.user))
}

// slotCaller returns the identity under which the connection holds its slot. A policy that is still
// pending may lack the user's role, so it does not count against the user.
func (c *conn) slotCaller() guard.Caller {
	if c.unidentified {
		return guard.Caller{MayLogIn: true, HasRole: func() bool { return false }}
	}
	hasRole := func() bool { return c.server.node.PolicyPending() || c.hasRole() }
	return guard.Caller{Name: c.user, MayLogIn: c.user == command.Anonymous && !hasRole(), HasRole: hasRole}
}

// AwaitTurn implements transport.Client.
func (c *conn) AwaitTurn() error { return c.pacer.Wait(admission.RequestCost) }

// Account implements transport.Client.
func (c *conn) Account() *guard.Account {
	if se := c.holder.Load(); se != nil {
		return se.connAccount
	}
	return c.account
}

// Context implements transport.Client.
func (c *conn) Context() context.Context { return c.ctx }

// SetIdle implements transport.Client.
func (c *conn) SetIdle() { c.slot.SetIdle() }

// Close implements transport.Client.
func (c *conn) Close() error {
	c.slot.Release()
	c.Evict()
	return nil
}

// Evict implements transport.Client.
func (c *conn) Evict() {
	c.end()
	_ = c.Conn.Close() // the socket may already be closed
}

// release frees the resources of a closed connection.
func (c *conn) release() {
	c.pruneSessions()
	if timer := c.roleCheck.Load(); timer != nil {
		timer.Stop()
	}
	c.account.Close()
	c.server.connections.Add(-1)
}

// roleCheckPeriod is the time between two checks that a client with open streams still has a role.
const roleCheckPeriod = 5 * time.Second

// scheduleRoleCheck makes sure that recheckRole runs within roleCheckPeriod.
func (c *conn) scheduleRoleCheck() {
	if c.roleCheckDue.CompareAndSwap(false, true) {
		c.roleCheck.Store(time.AfterFunc(roleCheckPeriod, c.recheckRole))
	}
}

// recheckRole closes a connection whose client has no role, or has lost it, but keeps its streams open. The
// calls that were in flight have one period to end with their proper result.
func (c *conn) recheckRole() {
	hasRole := c.hasRole() || c.hasSessionWithRole()
	// The flag must be cleared before the calls are counted. Otherwise a call that opens in between
	// would neither be counted here nor schedule a check itself.
	c.roleCheckDue.Store(false)
	inUse := c.calls.Load() > 0
	if inUse {
		c.scheduleRoleCheck()
	}
	lost := inUse && !hasRole
	lostBefore := c.lostRole.Swap(lost)
	// A slow node must finish a password check that it has begun, or nobody could log in. The Gate lets only a few
	// checks run at a time, so they cannot keep many connections open.
	if lost && lostBefore && c.hashing.Load() == 0 {
		c.server.warnings.Warn("closing a connection that keeps calls open without a role", "client", c.account.Client())
		c.Evict()
	}
}
