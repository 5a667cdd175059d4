package etcd

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/h2"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// caller identifies the client that made a call. Service handlers find it with callerOf.
type caller struct {
	conn    *conn
	stream  transport.Stream // nil until the call is served
	began   time.Time        // time at which the call began to be served
	user    string
	account *guard.Account // pays for the call
	token   *string        // nil if the call has none
	session *session       // nil unless the token has been verified
	// response pays for the result of the call's latest read or update, until it is sent. It is nil
	// if that result needs no more than transport.FreeBytes.
	response *guard.Claim
}

type callerKey struct{}

func callerOf(ctx context.Context) *caller { return ctx.Value(callerKey{}).(*caller) }

// send sends a response and takes over the claim that pays for its memory. The claim is released when
// the response has been written or the stream has ended. If claim is nil, send first waits for the
// memory. The byte slices in m must not be modified afterwards.
func (c *caller) send(ctx context.Context, m proto.Message, claim *guard.Claim) error {
	length := proto.Size(m)
	if claim == nil && length > transport.FreeBytes {
		claim = c.account.NewClaim(admission.Responses)
		err := claim.Acquire(ctx, int64(length+h2.QueuedBytes))
		if errors.Is(err, context.DeadlineExceeded) {
			return errOutcomeUnknown // the call may have had an effect, so it cannot be refused any more
		}
		if err != nil {
			return transport.AdmissionError(err)
		}
	}
	return c.stream.Send(ctx, m, length, claim)
}

// respond is like send for the response that c.response pays for.
func (c *caller) respond(ctx context.Context, m proto.Message) error {
	if c.response == nil {
		return c.send(ctx, m, nil)
	}
	claim := c.response
	c.response = nil
	return c.stream.SendResult(ctx, m, claim)
}

// releaseResponse releases the memory of a result that will not be sent.
func (c *caller) releaseResponse() {
	c.response.Release()
	c.response = nil
}

// callTimeout returns how long a call without a deadline waits for the cluster. It exceeds the Replica's own timeout,
// whose error is more specific. Only the caller's deadline limits the wait for this node's resources.
func (s *Server) callTimeout() time.Duration {
	return replica.RequestTimeout(s.cfg.DiskTimeout) + time.Second
}

// requiresMaster reports whether the client set etcd's require-leader metadata, which asks the
// server to fail instead of waiting for an election.
func requiresMaster(ctx context.Context) bool {
	values := metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataRequireLeaderKey)
	return len(values) > 0 && values[0] == rpctypes.MetadataHasLeader
}

// call is a call that has been admitted. It implements transport.Call.
type call struct {
	caller
	method  string
	hadRole bool         // whether the caller had a role when the call was admitted
	spare   bool         // whether the call was admitted beyond the limit
	slot    *guard.Claim // for admission.Streams
}

// Admit implements transport.Client.
func (c *conn) Admit(ctx context.Context, method string) (transport.Call, error) {
	s := c.server
	call := &call{caller: c.newCaller(ctx), method: method}
	call.hadRole = call.hasRole()
	call.slot = call.account.NewClaim(admission.Streams)
	// A health check must succeed on a node that is at its limit, so each connection has a spare
	// stream for it.
	call.spare = !call.slot.Resize(1)
	mayBeCheck := method == health.Health_Check_FullMethodName || method == transport.HTTPMethod
	if call.spare && (!mayBeCheck || !c.usesSpare.CompareAndSwap(false, true)) {
		err := rpctypes.ErrGRPCRequestTooManyRequests
		if !call.hadRole && needsRole(method) && s.followsMaster() {
			err = s.denial(&call.caller, method)
		}
		m, began := s.meters.begin(method)
		m.end(ctx, began, err)
		return nil, err
	}
	return call, nil
}

// Open implements transport.Call. The connection is busy while it has open calls, unless the client
// has no role. Such clients could otherwise occupy all slots.
func (c *call) Open() {
	c.conn.calls.Add(1)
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
	if c.spare {
		c.conn.usesSpare.Store(false)
	}
	if c.conn.calls.Add(-1) == 0 {
		c.conn.lostRole.Store(false) // the next call gets a full period again
		c.conn.slot.KeepIdle()
	}
}

// Serve implements transport.Call. It records metrics, rejects calls that cannot succeed, and converts
// errors to etcd's status errors.
func (c *call) Serve(ctx context.Context, stream transport.Stream, desc grpc.StreamDesc) (err error) {
	s := c.conn.server
	m, began := s.meters.begin(c.method)
	defer func() { m.end(ctx, began, err) }()
	if ctx.Err() != nil {
		return status.FromContextError(ctx.Err()).Err()
	}
	c.stream = stream
	c.began = began
	defer stream.Finish()
	defer c.releaseResponse()
	if requiresMaster(ctx) && !s.followsMaster() {
		return rpctypes.ErrGRPCNoLeader
	}
	served := &serverStream{ctx: context.WithValue(ctx, callerKey{}, &c.caller), caller: &c.caller}
	if err := s.identify(served.ctx, c.method); err != nil {
		return statusOf(s.refuse(served, c.method, err))
	}
	if err := s.checkRole(served.ctx, &c.caller, c.method); err != nil {
		return statusOf(err)
	}
	return s.explainLimit(&c.caller, s.clientError(c.method, s.serveInSession(served, c.method, desc)))
}

// checkRole denies a call of a caller without a role before its request is received. The local
// policy may be stale, so a linearizable read confirms the denial.
func (s *Server) checkRole(ctx context.Context, c *caller, method string) error {
	if c.hasRole() || !needsRole(method) {
		return nil
	}
	view, err := s.view(ctx, false)
	if err != nil {
		return err
	}
	defer view.Release()
	if !view.Policy().HasRole(c.user) {
		return rpctypes.ErrGRPCPermissionDenied
	}
	return nil
}

// serverStream is the grpc.ServerStream that a handler gets, for both protocols. It charges the
// messages to the caller's account.
type serverStream struct {
	ctx    context.Context
	caller *caller
}

// Context implements grpc.ServerStream.
func (s *serverStream) Context() context.Context { return s.ctx }

// RecvMsg implements grpc.ServerStream. The request is charged until the next call of RecvMsg or the
// end of the handler.
func (s *serverStream) RecvMsg(m any) error {
	return s.caller.stream.Receive(s.ctx, s.caller.account, m.(proto.Message))
}

// SendMsg implements grpc.ServerStream.
func (s *serverStream) SendMsg(m any) error { return s.caller.send(s.ctx, m.(proto.Message), nil) }

// SetHeader implements grpc.ServerStream. The services send no metadata.
func (*serverStream) SetHeader(metadata.MD) error { return errors.ErrUnsupported }

// SendHeader implements grpc.ServerStream.
func (*serverStream) SendHeader(metadata.MD) error { return errors.ErrUnsupported }

// SetTrailer implements grpc.ServerStream.
func (*serverStream) SetTrailer(metadata.MD) {}
