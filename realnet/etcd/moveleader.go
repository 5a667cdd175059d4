package etcd

import (
	"context"
	"errors"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
)

// MoveLeader transfers leadership like "arakoon cluster master --move", and waits until the successor serves.
// As in etcd, only the master accepts the call.
func (s *Server) MoveLeader(ctx context.Context, r *pb.MoveLeaderRequest) (*pb.MoveLeaderResponse, error) {
	members := s.node.EtcdMembers()
	var target backend.Member
	if i := slices.IndexFunc(members, func(m backend.Member) bool { return m.ID == r.TargetID }); i >= 0 {
		target = members[i]
	}
	err := s.requireAdmin(ctx)
	if err == nil {
		err = s.moveMaster(ctx, target)
	}
	s.audit(ctx, "hand over", "to "+target.Name, err)
	return &pb.MoveLeaderResponse{}, err
}

func (s *Server) moveMaster(ctx context.Context, target backend.Member) error {
	switch {
	case !s.node.Reads().Leased(s.node.Clock):
		return rpctypes.ErrGRPCNotLeader
	case target.Name == s.cfg.Name:
		return nil
	case !target.Voter || target.Witness:
		return rpctypes.ErrGRPCBadLeaderTransferee
	}
	err := s.node.Await(ctx, func(done func(error)) { s.node.HandOver(target.Name, done) })
	switch {
	case replica.RefusedFor(err, core.ReasonNotMaster):
		return rpctypes.ErrGRPCNotLeader
	case errors.As(err, new(*replica.Refused)):
		return status.Errorf(codes.FailedPrecondition, "arakoon: cannot transfer leadership to %s: %v", target.Name, err)
	default:
		return err
	}
}

// audit records an admin request in the audit log.
func (s *Server) audit(ctx context.Context, action, object string, err error) {
	c := callerOf(ctx)
	entry := guard.AuditEntry{Action: action, Object: object, User: c.user, Remote: c.conn.RemoteAddr(), Outcome: guard.Done}
	if err != nil {
		entry.Outcome = guard.Failed
		entry.Reason = err.Error()
	}
	if errors.Is(statusOf(err), rpctypes.ErrGRPCPermissionDenied) {
		entry.Outcome = guard.Denied
	}
	s.cfg.Audit.Record(entry)
}
