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

// retryPause is how long a call waits before it looks for the master again.
const retryPause = 20 * time.Millisecond

// callTimeout bounds a call whose client has set no earlier deadline. It leaves time for an election.
func (s *Server) callTimeout() time.Duration { return 5*time.Second + 2*s.cfg.LeasePeriod }

// repeatable has the methods that do no harm if a master gets them twice.
var repeatable = map[string]bool{readIndexMethod: true, keepAliveMethod: true, pb.Lease_LeaseTimeToLive_FullMethodName: true}

// atMaster answers a request by serve if this node is the master, and else passes it on to the method of
// that name. It tries again only while it is certain that nothing was done, or if the method is repeatable.
func atMaster[Request, Answer proto.Message](ctx context.Context, s *Server, method string, request Request,
	serve func(context.Context, Request) (Answer, error)) (answer Answer, err error) {
	if callerOf(ctx).relayed {
		return serve(ctx, request)
	}
	if proto.Size(request) > maxRequestBytes {
		return answer, rpctypes.ErrGRPCRequestTooLarge
	}
	for {
		if master := s.master(); master == s.cfg.Name {
			answer, err = serve(ctx, request)
		} else {
			answer = answer.ProtoReflect().Type().New().Interface().(Answer)
			err = s.passOn(ctx, master, method, request, answer)
		}
		if !errors.Is(err, replica.ErrNotMaster) {
			return answer, err
		}
		if requiresMaster(ctx) && !s.followsMaster() || sleep(ctx, retryPause) != nil {
			return answer, rpctypes.ErrGRPCNoLeader
		}
	}
}

// master returns the name of the node that takes requests, as far as this one knows; "" if none does.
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

// passOn has another node answer. replica.ErrNotMaster says that the request may be sent again.
func (s *Server) passOn(ctx context.Context, master, method string, request, answer proto.Message) error {
	if master == "" {
		return replica.ErrNotMaster
	}
	if repeatable[method] { // a master that has gone silent must not keep it from the next
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, s.cfg.LeasePeriod/2)
		defer cancel()
	}
	err := s.linkTo(master).exchange(ctx, method, request, answer)
	if repeatable[method] && errors.Is(statusOf(err), errOutcomeUnknown) {
		return replica.ErrNotMaster
	}
	if a, ok := answer.(interface{ GetHeader() *pb.ResponseHeader }); ok && a.GetHeader() != nil {
		a.GetHeader().MemberId = s.memberID
	}
	return err
}
