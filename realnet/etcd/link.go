package etcd

import (
	"context"
	"errors"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// Release 0.1.0 forwards requests over a gRPC stream between the etcd ports, called the link. The
// link is used only during a rolling upgrade, while the cluster's version is below
// core.ForwardVersion. In that state the Replica of a follower responds with replica.ErrNotMaster,
// which it never does afterwards. The three link files can be removed once core.OldestVersion
// reaches core.ForwardVersion.

// retryPause is the delay before a call looks up the master again.
const retryPause = 20 * time.Millisecond

// repeatable is the set of idempotent methods, which are safe to retry after an unknown outcome.
var repeatable = map[string]bool{readIndexMethod: true, keepAliveMethod: true, pb.Lease_LeaseTimeToLive_FullMethodName: true}

// usesLink reports whether the cluster may still contain nodes that depend on the link.
func (s *Server) usesLink() bool { return s.node.Version() < core.ForwardVersion }

// atMaster calls serve to execute a request that needs the master. If this node cannot do so yet,
// atMaster sends the request over the link to the named method on the master. It retries only if
// the request was certainly not executed or the method is idempotent.
func atMaster[Request, Response proto.Message](ctx context.Context, s *Server, method string, request Request,
	serve func(context.Context, Request) (Response, error)) (response Response, err error) {
	if proto.Size(request) > maxRequestBytes {
		return response, rpctypes.ErrGRPCRequestTooLarge
	}
	response, err = serve(ctx, request)
	if !errors.Is(err, replica.ErrNotMaster) || callerOf(ctx).forwarded {
		return response, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.callTimeout())
	defer cancel()
	for errors.Is(err, replica.ErrNotMaster) {
		response = response.ProtoReflect().Type().New().Interface().(Response)
		err = s.forward(ctx, method, request, response)
		if !errors.Is(err, replica.ErrNotMaster) {
			break
		}
		if requiresMaster(ctx) && !s.followsMaster() || sleep(ctx, retryPause) != nil {
			return response, rpctypes.ErrGRPCNoLeader
		}
		response, err = serve(ctx, request)
	}
	return response, err
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// forward sends a request over the link and waits for the response. It returns replica.ErrNotMaster
// if the request can safely be retried.
func (s *Server) forward(ctx context.Context, method string, request, response proto.Message) error {
	master := s.node.Status().Master
	if master == "" || master == s.cfg.Name || !s.usesLink() {
		return replica.ErrNotMaster
	}
	// Use a short timeout for idempotent requests, so that an unresponsive master does not delay a
	// retry on its successor.
	if repeatable[method] {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, s.cfg.DiskTimeout/2)
		defer cancel()
	}
	applied, err := s.forwarderTo(master).exchange(ctx, method, request, response)
	if repeatable[method] && errors.Is(statusOf(err), errOutcomeUnknown) {
		return replica.ErrNotMaster
	}
	if a, ok := response.(interface{ GetHeader() *pb.ResponseHeader }); ok && a.GetHeader() != nil {
		a.GetHeader().MemberId = s.memberID
	}
	if !repeatable[method] {
		// Clients expect a serializable read to observe their own updates. The response is valid
		// even if this node does not catch up in time.
		wait, cancel := context.WithTimeout(ctx, catchUpWait)
		defer cancel()
		_ = s.awaitApplied(wait, applied)
		if err == nil {
			err = callerOf(ctx).settleResult(int64(proto.Size(response)))
		}
	}
	return err
}

// catchUpWait is the maximum time for which the response to an update that was sent over the link
// waits for this node to apply that update.
const catchUpWait = time.Second

// viewThroughLink returns a view for a linearizable read, with a read index from the link.
func (s *Server) viewThroughLink(ctx context.Context) (*kvstore.View, error) {
	ctx, cancel := context.WithTimeout(ctx, s.callTimeout())
	defer cancel()
	index, err := atMaster(ctx, s, readIndexMethod, &emptypb.Empty{}, s.ownReadIndex)
	if err == nil {
		err = s.awaitApplied(ctx, core.Instance(index.GetValue()))
	}
	if err != nil {
		return nil, err
	}
	return s.localView(ctx)
}

// ownReadIndex returns the instance that a node must apply before it serves a linearizable read.
func (s *Server) ownReadIndex(ctx context.Context, _ *emptypb.Empty) (*wrapperspb.UInt64Value, error) {
	view, applied, err := s.linearizableView(ctx)
	if err != nil {
		return nil, err
	}
	view.Release()
	return wrapperspb.UInt64(uint64(applied)), nil
}
