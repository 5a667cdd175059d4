package etcd

import (
	"context"
	"errors"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/replica"
)

// retryPause is the delay before a call looks up the master again.
const retryPause = 20 * time.Millisecond

// callTimeout returns the maximum duration of a call. It is long enough to cover an election.
func (s *Server) callTimeout() time.Duration { return 5*time.Second + 2*s.cfg.LeasePeriod }

// repeatable is the set of idempotent methods, which are safe to retry after an unknown outcome.
var repeatable = map[string]bool{readIndexMethod: true, keepAliveMethod: true, pb.Lease_LeaseTimeToLive_FullMethodName: true}

// atMaster executes a request on the master. It calls serve if this node is the master or if
// another node has already forwarded the request. Otherwise it forwards the request to the named
// method on the master. It retries only if the request was certainly not executed or the method is
// idempotent.
func atMaster[Request, Response proto.Message](ctx context.Context, s *Server, method string, request Request,
	serve func(context.Context, Request) (Response, error)) (response Response, err error) {
	if callerOf(ctx).forwarded {
		return serve(ctx, request)
	}
	if proto.Size(request) > maxRequestBytes {
		return response, rpctypes.ErrGRPCRequestTooLarge
	}
	for {
		if master := s.master(); master == s.cfg.Name {
			response, err = serve(ctx, request)
		} else {
			response = response.ProtoReflect().Type().New().Interface().(Response)
			err = s.forward(ctx, master, method, request, response)
		}
		if !errors.Is(err, replica.ErrNotMaster) {
			return response, err
		}
		if requiresMaster(ctx) && !s.followsMaster() || sleep(ctx, retryPause) != nil {
			return response, rpctypes.ErrGRPCNoLeader
		}
	}
}

// master returns the name of the node that this node believes to be the master, or "" if there is
// none.
func (s *Server) master() string {
	if s.node.Reads().Leased(s.node.Clock) {
		return s.cfg.Name
	}
	st := s.node.Status()
	if st.AcceptsRequests {
		return s.cfg.Name
	}
	return st.Master
}

// forward sends a request to the master and waits for the response. It returns replica.ErrNotMaster
// if the request can safely be retried.
func (s *Server) forward(ctx context.Context, master, method string, request, response proto.Message) error {
	if master == "" {
		return replica.ErrNotMaster
	}
	// Use a short timeout for idempotent requests, so that an unresponsive master does not delay a
	// retry on its successor.
	if repeatable[method] {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, s.cfg.LeasePeriod/2)
		defer cancel()
	}
	err := s.forwarderTo(master).exchange(ctx, method, request, response)
	if repeatable[method] && errors.Is(statusOf(err), errOutcomeUnknown) {
		return replica.ErrNotMaster
	}
	if a, ok := response.(interface{ GetHeader() *pb.ResponseHeader }); ok && a.GetHeader() != nil {
		a.GetHeader().MemberId = s.memberID
	}
	return err
}
