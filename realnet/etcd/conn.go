package etcd

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/peer"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
)

// conn wraps a client connection beneath gRPC. It receives the requests itself and observes the
// responses (see frames.go), so that each stream can wait for its memory separately.
type conn struct {
	net.Conn
	server *Server
	user   string // user named by the client certificate, or command.Anonymous
	// unidentified is true if the port needs an identity and the client presented no certificate. Only
	// a token then gives access, whatever the policy grants to command.Anonymous.
	unidentified bool
	slot         guard.Slot
	account      *guard.Account
	ctx          context.Context // cancelled when the connection is closed
	end          func()

	// Only gRPC's reading goroutine uses reader and spare.
	reader frameReader
	spare  *stream // latest stream that was admitted beyond the limit
	writer frameWriter

	mu          sync.Mutex
	streams     map[uint32]*stream // streams that are not closed
	aborted     []uint32           // streams that gRPC must still be asked to reset
	interrupted atomic.Bool        // whether aborted is not empty
	roleCheck   *time.Timer        // non-nil while a call of recheckRole is scheduled
	lostRole    bool               // whether the client has had no role since the last recheckRole
}

func (s *Server) newConn(nc net.Conn) *conn {
	guard.SetUserTimeout(nc, s.stallTime())
	guard.BoundUnsent(nc)
	identity := tlslistener.Describe(nc).Identity
	c := &conn{Conn: nc, server: s, user: command.UserNamed(identity.Name), streams: map[uint32]*stream{}}
	c.unidentified = s.cfg.NeedsIdentity && !identity.Verified
	c.reader.passing = prefaceBytes
	c.account = s.cfg.Gate.Open(c.user, nc.RemoteAddr(), c.hasRole)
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
	return !c.unidentified && c.server.node.Policy().HasRole(c.user)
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

// Close implements net.Conn.
func (c *conn) Close() error {
	c.slot.Release()
	c.evict()
	return nil
}

// evict closes the socket. It does not block.
func (c *conn) evict() {
	c.end()
	_ = c.Conn.Close() // the socket may already be closed
}

// release frees the resources of a closed connection.
func (c *conn) release() {
	c.pruneSessions()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, st := range c.streams { // order does not matter
		st.closeLocked()
	}
	if c.roleCheck != nil {
		c.roleCheck.Stop()
	}
	c.account.Close()
	c.server.connections.Add(-1)
}

// openStream registers the stream whose headers gRPC has just read. The connection is busy while it
// has open streams, unless the client has no role. Such clients could otherwise occupy all slots.
func (c *conn) openStream(slot *guard.Claim, hasRole bool) *stream {
	r := &c.reader
	st := &stream{conn: c, id: r.lastStream, slot: slot, window: streamWindowBytes, ended: r.endsWithHeaders}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams[st.id] = st
	if hasRole {
		c.slot.SetBusy()
		c.lostRole = false // a later loss of the role gets a full period again
		if c.roleCheck == nil {
			c.roleCheck = time.AfterFunc(roleCheckPeriod, c.recheckRole)
		}
	} else {
		c.slot.KeepIdle()
	}
	if c.ctx.Err() != nil {
		st.closeLocked()
	}
	return st
}

// roleCheckPeriod is the time between two checks that a client with open streams still has a role.
const roleCheckPeriod = 5 * time.Second

// recheckRole closes a connection whose client has lost its last role but keeps its streams open. The
// calls that were in flight have one period to end with their proper result.
func (c *conn) recheckRole() {
	hasRole := c.hasRole() || c.hasSessionWithRole()
	c.mu.Lock()
	inUse := len(c.streams) > 0
	overdue := inUse && !hasRole && c.lostRole
	c.lostRole = inUse && !hasRole
	if inUse {
		c.roleCheck.Reset(roleCheckPeriod)
	} else {
		c.roleCheck = nil
	}
	c.mu.Unlock()
	if overdue {
		c.server.warnings.Warn("closing a connection whose user no longer has a role", "client", c.account.Client())
		c.evict()
	}
}

func (c *conn) usesSpareStream() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.spare != nil && !c.spare.closed
}

// closeIfFlushed closes a stream that the client has reset. It returns false instead if gRPC still
// holds responses for the stream.
func (c *conn) closeIfFlushed(id uint32) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	st := c.streams[id]
	if st == nil {
		return true
	}
	if len(st.unsent) > 0 {
		return false
	}
	st.closeLocked()
	return true
}

// localAddr embeds the conn in its local address. This lets handlers retrieve the conn, because
// gRPC exposes only the addresses of a connection.
type localAddr struct {
	net.Addr
	conn *conn
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return localAddr{c.Conn.LocalAddr(), c} }

// connOf returns the connection on which the call with context ctx was received.
func connOf(ctx context.Context) *conn {
	p, _ := peer.FromContext(ctx)
	return p.LocalAddr.(localAddr).conn
}
