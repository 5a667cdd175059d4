package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
)

// This file implements the Cluster service. Package core decides about each change (see its reservation.go), and
// passes it to the master (see its member_calls.go). As in etcd, the headers of the responses have no revision.

// MemberList lists voters, learners, and the members that were added and have not started.
func (s *Server) MemberList(ctx context.Context, r *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	if r.Linearizable {
		view, err := s.view(ctx, false)
		if err != nil {
			return nil, err
		}
		view.Release()
		if err := s.node.Await(ctx, s.node.PublishMembers); err != nil {
			return nil, readError(err)
		}
	}
	return &pb.MemberListResponse{Header: s.header(0), Members: s.listedMembers()}, nil
}

func (s *Server) listedMembers() []*pb.Member {
	return each(s.node.EtcdMembers(), func(m backend.Member) *pb.Member {
		return &pb.Member{ID: m.ID, Name: m.Name, IsLearner: m.Learner, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs}
	})
}

// MemberAdd reserves an ID for the node that will start with the given peer URLs. Unlike in etcd, a voter becomes
// part of the quorum only once it has caught up.
func (s *Server) MemberAdd(ctx context.Context, r *pb.MemberAddRequest) (*pb.MemberAddResponse, error) {
	request := core.MemberRequest{
		Op:          core.MemberOpReserve,
		Node:        core.Member{EtcdID: randomID(), WantsVote: !r.IsLearner},
		MaxLearners: s.cfg.MaxLearners,
	}
	verb := "add"
	if r.IsLearner {
		verb = "add-learner"
	}
	members, err := s.changeMembers(ctx, verb, request, r.PeerURLs)
	added := &pb.Member{ID: request.Node.EtcdID, PeerURLs: r.PeerURLs, IsLearner: r.IsLearner}
	return &pb.MemberAddResponse{Header: s.header(0), Member: added, Members: members}, err
}

// MemberPromote makes a learner a voter. It fails unless the learner has caught up.
func (s *Server) MemberPromote(ctx context.Context, r *pb.MemberPromoteRequest) (*pb.MemberPromoteResponse, error) {
	request := core.MemberRequest{Op: core.MemberOpPromote, Node: core.Member{EtcdID: r.ID}}
	members, err := s.changeMembers(ctx, "promote", request, nil)
	return &pb.MemberPromoteResponse{Header: s.header(0), Members: members}, err
}

// MemberUpdate records new peer URLs for a member, at which its peers then dial it.
func (s *Server) MemberUpdate(ctx context.Context, r *pb.MemberUpdateRequest) (*pb.MemberUpdateResponse, error) {
	request := core.MemberRequest{Op: core.MemberOpMove, Node: core.Member{EtcdID: r.ID}}
	members, err := s.changeMembers(ctx, "update", request, r.PeerURLs)
	return &pb.MemberUpdateResponse{Header: s.header(0), Members: members}, err
}

// MemberRemove removes a member, which may be this node.
func (s *Server) MemberRemove(ctx context.Context, r *pb.MemberRemoveRequest) (*pb.MemberRemoveResponse, error) {
	request := core.MemberRequest{Op: core.MemberOpRemove, Node: core.Member{EtcdID: r.ID}}
	members, err := s.changeMembers(ctx, "remove", request, nil)
	// A removed node may never receive the entry that removes it.
	members = slices.DeleteFunc(members, func(m *pb.Member) bool { return m.ID == r.ID })
	return &pb.MemberRemoveResponse{Header: s.header(0), Members: members}, err
}

// randomID returns a number that is not 0.
func randomID() uint64 { return 1 + rand.Uint64N(math.MaxUint64) }

// changeMembers authorizes, executes and audits a request, and returns the resulting members.
func (s *Server) changeMembers(
	ctx context.Context, verb string, request core.MemberRequest, peerURLs []string,
) (members []*pb.Member, err error) {
	defer func() {
		object := fmt.Sprintf("%s %x", verb, request.Node.EtcdID)
		if detail := request.Node.Name + request.Node.Address; detail != "" {
			object += " (" + detail + ")"
		}
		s.audit(ctx, "member", object, err)
	}()
	if err := s.authorizeMemberChange(ctx); err != nil {
		return nil, err
	}
	if err := s.completeMemberRequest(ctx, &request, peerURLs); err != nil {
		return nil, err
	}
	if err := s.repeatMemberRequest(ctx, request); err != nil {
		return nil, err
	}
	_ = s.node.Await(ctx, s.node.PublishMembers) // the change has succeeded, even if the list is outdated
	return s.listedMembers(), nil
}

// authorizeMemberChange applies the rules of the admin port, with the current users and roles.
func (s *Server) authorizeMemberChange(ctx context.Context) error {
	policy, err := s.currentPolicy(ctx)
	switch c := callerOf(ctx); {
	case err != nil:
		return err
	case policy == nil && s.node.PolicyPending(): // the first user of a new cluster may be about to be added
		return errStarting
	case c.session == nil && c.conn.user == command.Anonymous && s.cfg.AdminNeedsIdentity:
		return rpctypes.ErrGRPCPermissionDenied
	default:
		return cmp.Or(c.checkIdentity(policy), policy.Require(c.user, command.Grant{Role: command.RoleAdmin}))
	}
}

// completeMemberRequest checks the arguments of a request, and adds the name or the address of the member. It must
// follow a linearizable read, so that it sees every member that was added before the call.
func (s *Server) completeMemberRequest(ctx context.Context, request *core.MemberRequest, peerURLs []string) error {
	if err := s.node.Await(ctx, s.node.PublishMembers); err != nil {
		return readError(err)
	}
	current := s.node.Status().Members
	member := current.FindListed(request.Node.EtcdID)
	switch op := request.Op; {
	case member == nil && op != core.MemberOpReserve:
		return rpctypes.ErrGRPCMemberNotFound
	case op == core.MemberOpPromote && member.Name != "" && (member.WantsVote || current.Voter(member.Name) != nil):
		return rpctypes.ErrGRPCMemberNotLearner
	case op == core.MemberOpPromote, op == core.MemberOpRemove:
		request.Node.Name = member.Name
		return nil
	}
	peer, err := address.FromPeerURLs(peerURLs)
	if err != nil {
		s.warnings.Warn("refused the peer URLs of a member", "reason", err)
		return rpctypes.ErrGRPCMemberBadURLs
	}
	if member != nil { // the member keeps its other ports
		recorded, _ := address.Parse(member.Address) // an invalid address is treated as empty
		recorded.IPs = peer.IPs
		recorded.MessagingPort = peer.MessagingPort
		peer = recorded
	}
	request.Node.Address = peer.String()
	return nil
}

// memberPollInterval is the time between two repetitions of a membership request.
const memberPollInterval = 20 * time.Millisecond

// repeatMemberRequest repeats a request until it has ended, or the time of the call is up.
func (s *Server) repeatMemberRequest(ctx context.Context, request core.MemberRequest) error {
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.callTimeout())
		defer cancel()
	}
	request.Call = randomID()
	for {
		err := s.node.Await(ctx, func(done func(error)) { s.node.ChangeMembers(request, done) })
		switch refused, isRefused := errors.AsType[*replica.Refused](err); {
		case err == nil:
			return nil
		case isRefused:
			return memberError(refused)
		}
		// Any other error is temporary or ends the call, and an earlier repetition may still take effect.
		if sleep(ctx, memberPollInterval) != nil {
			return errOutcomeUnknown
		}
	}
}

// errLastVoter has the code that etcd sends, which is not that of rpctypes.ErrGRPCMemberNotEnoughStarted.
var errLastVoter = status.Error(codes.Unknown, rpctypes.ErrMemberNotEnoughStarted.Error())

// memberErrors maps the reasons for refusing a membership request to etcd's errors.
var memberErrors = map[core.ObstacleKind]error{
	core.ObstacleUnknownID:       rpctypes.ErrGRPCMemberNotFound,
	core.ObstacleSameAddress:     rpctypes.ErrGRPCPeerURLExist,
	core.ObstacleTooManyLearners: rpctypes.ErrGRPCTooManyLearners,
	core.ObstacleCatchingUp:      rpctypes.ErrGRPCLearnerNotReady,
	core.ObstacleLastVoter:       errLastVoter,
	core.ObstacleNoQuorum:        rpctypes.ErrGRPCUnhealthy,
	core.ObstacleNoQuorumAfter:   rpctypes.ErrGRPCUnhealthy,
	core.ObstacleNoSuccessor:     rpctypes.ErrGRPCUnhealthy,
	core.ObstacleDatacentreDown:  rpctypes.ErrGRPCUnhealthy,
}

func memberError(refused *replica.Refused) error {
	if err := memberErrors[refused.Obstacle.Kind]; err != nil {
		return err
	}
	return status.Errorf(codes.FailedPrecondition,
		"arakoon: the membership was not changed: %s. Next: arakoon status", refused.Obstacle.Kind)
}
