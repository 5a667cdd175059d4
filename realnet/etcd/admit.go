package etcd

import (
	"context"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// This file applies the limits on concurrent calls. See admission.CallKind for their relation.

var errTooManyStreams = status.Error(codes.ResourceExhausted,
	"arakoon: this client has too many watch streams, keep-alive streams or waits for locks open on this node: "+
		"share streams, spread them over more connections and nodes, or give the node more memory")

// call is a call that has been admitted. It implements transport.Call.
type call struct {
	caller
	method  string
	kind    admission.CallKind
	hadRole bool // whether the caller had a role when the call was admitted
	spare   bool // whether the call was admitted beyond the limit

	slot      *guard.Claim // for admission.Streams, empty while the call is queued
	queued    *guard.Claim // for admission.QueuedCalls, or nil if the call has never been queued
	openEnded *guard.Claim // for admission.OpenEndedCalls, or nil
}

// Admit implements transport.Client.
func (c *conn) Admit(ctx context.Context, method string) (transport.Call, error) {
	s := c.server
	call := &call{caller: c.newCaller(ctx), method: method, kind: kindOf(method)}
	call.hadRole = call.hasRole()
	err := call.admit(ctx)
	if err == nil {
		return call, nil
	}
	call.openEnded.Release()
	switch {
	case !call.hadRole && needsRole(method) && s.followsMaster():
		err = s.denial(&call.caller)
	case err == errTooManyStreams:
		s.warnings.Warn("refused a watch, a keep-alive stream or a wait for a lock, because too many are open",
			"client", call.account.Client(), "method", method,
			"next", "make that client share its streams or use more connections, or give the node more memory")
	default:
		s.warnings.Warn("refused a call, because too many are open and their queue is full",
			"client", call.account.Client(), "next", "make that client send fewer calls at a time, or give the node more memory")
	}
	m, began := s.meters.begin(method)
	m.end(ctx, began, err)
	return nil, err
}

// admit acquires a slot for the call, or a position in the queue for slots. It does not block.
func (c *call) admit(ctx context.Context) error {
	if c.kind != admission.ShortCall && c.conn.longCalls.Load() >= c.conn.server.cfg.Gate.ConnCalls(c.kind) {
		return errTooManyStreams
	}
	if c.kind == admission.OpenEndedCall {
		c.openEnded = c.account.NewClaim(admission.OpenEndedCalls)
		if !c.openEnded.Resize(transport.SlotsOf(ctx)) {
			return errTooManyStreams
		}
	}
	c.slot = c.account.NewClaim(admission.Streams)
	if c.slot.Resize(1) {
		return nil
	}
	// A health check must succeed on a node that is at its limit, so each connection has a spare
	// stream for it.
	mayBeCheck := c.method == health.Health_Check_FullMethodName || c.method == transport.HTTPMethod
	c.spare = mayBeCheck && c.conn.usesSpare.CompareAndSwap(false, true)
	if c.spare {
		return nil
	}
	// When a token expires, all callers of its client log in again at once. Such a login has no session yet.
	// If its connection has a session, the login is exempt from the small queue for callers without a role.
	payer := c.account
	if c.session == nil {
		payer = c.conn.Account()
	}
	c.queued = payer.NewClaim(admission.QueuedCalls)
	if !c.queued.Resize(1) {
		return rpctypes.ErrGRPCRequestTooManyRequests
	}
	return nil
}

// awaitSlot waits for the turn of a queued call. The calls that hold the slots may never end, so it also limits
// the wait of a call without a deadline.
func (c *call) awaitSlot(ctx context.Context) error {
	if c.queued == nil {
		return nil
	}
	if _, limited := ctx.Deadline(); !limited {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, c.conn.server.callTimeout())
		defer cancel()
	}
	if c.slot.Acquire(ctx, 1) != nil {
		return rpctypes.ErrGRPCRequestTooManyRequests
	}
	c.queued.Release()
	return nil
}

// Open implements transport.Call. The connection is busy while it has open calls, unless the client
// has no role. Such clients could otherwise occupy all slots.
func (c *call) Open() {
	c.conn.calls.Add(1)
	if c.kind != admission.ShortCall {
		c.conn.longCalls.Add(1)
	}
	if c.hadRole {
		c.conn.slot.SetBusy()
		c.conn.lostRole.Store(false) // a later loss of the role gets a full period again
	} else {
		c.conn.slot.KeepIdle()
	}
	c.conn.scheduleRoleCheck()
}

// Close implements transport.Call.
func (c *call) Close() {
	c.slot.Release()
	c.queued.Release()
	c.openEnded.Release()
	if c.spare {
		c.conn.usesSpare.Store(false)
	}
	if c.kind != admission.ShortCall {
		c.conn.longCalls.Add(-1)
	}
	if c.conn.calls.Add(-1) == 0 {
		c.conn.lostRole.Store(false) // the next call gets a full period again
		c.conn.slot.KeepIdle()
	}
}
