package etcd

import (
	"context"
	"errors"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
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
	// ignoredByEtcd is true if the connection has a certificate, but etcd would not use that certificate to identify
	// the caller.
	ignoredByEtcd bool
	// tokenIssued is the time of the login in Unix milliseconds, if session is not nil.
	tokenIssued int64
	// response pays for the result of the call's latest read or update, until it is sent. It is nil
	// if that result needs no more than transport.FreeBytes.
	response *guard.Claim

	// usage describes the call for the counters of its client. It is recorded when the call ends.
	usage guard.Request
	// The field streams is true if the call may stay open indefinitely. Its messages are then recorded one by
	// one.
	streams bool
	hashed  bool // true if the call has computed the hash of a password
}

type callerKey struct{}

func callerOf(ctx context.Context) *caller { return ctx.Value(callerKey{}).(*caller) }

// send sends a response and takes over the claim that pays for its memory. The claim is released when
// the response has been written or the stream has ended. If claim is nil, send first waits for the
// memory. The byte slices in m must not be modified afterwards.
func (c *caller) send(ctx context.Context, m proto.Message, claim *guard.Claim) error {
	length := proto.Size(m)
	c.countMessage(m, 0, length)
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
	length := proto.Size(m)
	c.countMessage(m, 0, length)
	return c.stream.SendResult(ctx, m, length, claim)
}

// countMessage adds a request or a response of the given size to the traffic of the port and to the load of the
// client. If c.streams is true, it is safe for concurrent use.
func (c *caller) countMessage(m any, received, sent int) {
	c.conn.server.bytesIn.Add(uint64(received))
	c.conn.server.bytesOut.Add(uint64(sent))
	if !c.streams {
		c.usage.Received += received
		c.usage.Sent += sent
		return
	}
	message := guard.Request{Operation: c.usage.Operation, Received: received, Sent: sent}
	if r, isWatch := m.(*pb.WatchRequest); isWatch {
		message.Key = string(r.GetCreateRequest().GetKey())
		message.End = string(r.GetCreateRequest().GetRangeEnd())
	} else if r, isWatch := m.(*pb.WatchResponse); isWatch && len(r.Events) > 0 {
		message.Key = string(r.Events[0].Kv.GetKey())
	}
	c.account.Record(time.Now(), &message)
}

// noteKeys records the keys of a request for the counters and the log. Of a transaction, it records a range if there
// is one, because a range is more likely to be costly than a single key.
func (c *caller) noteKeys(request mvcc.Request) {
	footprint := mvcc.FootprintOf(request)
	for _, span := range append(footprint.Writes, footprint.Reads...) {
		if c.usage.End == "" && (c.usage.Key == "" || span.End != "") {
			c.usage.Key = span.Key
			c.usage.End = span.End
		}
	}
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

// Serve implements transport.Call. It records metrics, rejects calls that cannot succeed, and converts
// errors to etcd's status errors.
func (c *call) Serve(ctx context.Context, stream transport.Stream, desc grpc.StreamDesc) (err error) {
	s := c.conn.server
	m, began := s.meters.begin(c.method)
	c.usage.Operation = m.name // c.method can be any text of the client
	c.streams = desc.ClientStreams || c.kind != admission.ShortCall
	defer func() {
		took := m.end(ctx, began, err)
		// A snapshot and the hash of a password are slow by design, and need no line in the log.
		if !c.streams && !c.hashed && c.method != pb.Maintenance_Snapshot_FullMethodName {
			c.usage.Took = took
		}
		c.account.Record(began.Add(took), &c.usage)
	}()
	if ctx.Err() != nil {
		return status.FromContextError(ctx.Err()).Err()
	}
	c.stream = stream
	c.began = began
	defer stream.Finish()
	defer c.releaseResponse()
	if c.kind != admission.OpenEndedCall {
		return c.serve(ctx, desc)
	}
	// The call would delay the stop of the node. Its client repeats it on another node.
	untilDrain, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.draining, cancel)()
	err = c.serve(untilDrain, desc)
	if err != nil && s.draining.Err() != nil {
		return rpctypes.ErrGRPCStopped
	}
	return err
}

func (c *call) serve(ctx context.Context, desc grpc.StreamDesc) error {
	s := c.conn.server
	if err := c.awaitSlot(ctx); err != nil {
		return err
	}
	if requiresMaster(ctx) && !s.followsMasterOnceStarted(ctx) {
		return rpctypes.ErrGRPCNoLeader
	}
	served := &serverStream{ctx: context.WithValue(ctx, callerKey{}, &c.caller), caller: &c.caller,
		manyRequests: desc.ClientStreams}
	if err := s.identify(served.ctx, c.method); err != nil {
		return statusOf(s.refuse(served, c.method, err))
	}
	if err := s.checkRole(served.ctx, &c.caller, c.method); err != nil {
		return statusOf(err)
	}
	err := s.clientError(c.method, s.serveInSession(served, c.method, desc))
	if errors.Is(err, rpctypes.ErrGRPCPermissionDenied) {
		return s.denial(&c.caller)
	}
	return s.explainLimit(&c.caller, err)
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
		return s.denial(c)
	}
	return nil
}

// serverStream is the grpc.ServerStream that a handler gets, for both protocols. It charges the
// messages to the caller's account.
type serverStream struct {
	ctx          context.Context
	caller       *caller
	manyRequests bool
}

// Context implements grpc.ServerStream.
func (s *serverStream) Context() context.Context { return s.ctx }

// RecvMsg implements grpc.ServerStream. The request is charged until the next call of RecvMsg or the
// end of the handler. As in etcd, each request on a stream counts as a use of the call's token.
func (s *serverStream) RecvMsg(m any) error {
	c := s.caller
	err := c.stream.Receive(s.ctx, c.account, m.(proto.Message))
	if err == nil {
		c.countMessage(m, proto.Size(m.(proto.Message)), 0)
	}
	if err == nil && s.manyRequests && c.session != nil {
		c.conn.server.cfg.Tokens.Use(c.user, c.tokenIssued) // an open stream continues even if its token has expired
	}
	return err
}

// SendMsg implements grpc.ServerStream.
func (s *serverStream) SendMsg(m any) error { return s.caller.send(s.ctx, m.(proto.Message), nil) }

// SetHeader implements grpc.ServerStream. The services send no metadata.
func (*serverStream) SetHeader(metadata.MD) error { return errors.ErrUnsupported }

// SendHeader implements grpc.ServerStream.
func (*serverStream) SendHeader(metadata.MD) error { return errors.ErrUnsupported }

// SetTrailer implements grpc.ServerStream.
func (*serverStream) SetTrailer(metadata.MD) {}
