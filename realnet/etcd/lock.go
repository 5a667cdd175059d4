package etcd

import (
	"context"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	electionpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/locks"
)

// Errors of the Lock and Election services. Clients compare their messages with etcd's.
var (
	errSessionExpired = status.Error(codes.Unknown, "mutex: session is expired")
	errNotElected     = status.Error(codes.Unknown, "election: not leader")
	errNoneElected    = status.Error(codes.Unknown, "election: no leader")
	errNoLeaderField  = status.Error(codes.Unknown, `"leader" field must be provided`)
)

// lockError converts an error for the Lock and Election services, in which etcd reports a rejected
// request with the code UNKNOWN. Errors after which a client should try again keep their codes.
func lockError(err error) error {
	st := status.Convert(statusOf(err))
	rejected := st.Code() == codes.InvalidArgument || st.Code() == codes.NotFound || st.Code() == codes.PermissionDenied
	if rejected && strings.HasPrefix(st.Message(), "etcdserver: ") {
		return status.Error(codes.Unknown, st.Message())
	}
	return err
}

// Lock waits until the caller holds a lock, and returns the key that represents it.
func (s *Server) Lock(ctx context.Context, r *lockpb.LockRequest) (*lockpb.LockResponse, error) {
	w := locks.NewWaiter(string(r.Name), r.Lease, nil, s.waiters.isSettled)
	if err := s.contend(ctx, w, errSessionExpired); err != nil {
		return nil, lockError(err)
	}
	_, read := w.Revisions()
	return &lockpb.LockResponse{Header: s.header(read), Key: []byte(w.Key())}, nil
}

// Unlock deletes the key that Lock returned.
func (s *Server) Unlock(ctx context.Context, r *lockpb.UnlockRequest) (*lockpb.UnlockResponse, error) {
	deleted, err := s.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: r.Key})
	return &lockpb.UnlockResponse{Header: deleted.GetHeader()}, lockError(err)
}

// Campaign waits until the caller is the leader of an election.
func (s *Server) Campaign(ctx context.Context, r *electionpb.CampaignRequest) (*electionpb.CampaignResponse, error) {
	w := locks.NewWaiter(string(r.Name), r.Lease, r.Value, s.waiters.isSettled)
	r.Value = nil // no claim pays for the value while the call waits
	if err := s.contend(ctx, w, errNotElected); err != nil {
		return nil, lockError(err)
	}
	queued, _ := w.Revisions()
	leader := &electionpb.LeaderKey{Name: r.Name, Key: []byte(w.Key()), Rev: w.Created(), Lease: w.Lease()}
	return &electionpb.CampaignResponse{Header: s.header(queued), Leader: leader}, nil
}

// Proclaim changes the value of the leader's key.
func (s *Server) Proclaim(ctx context.Context, r *electionpb.ProclaimRequest) (*electionpb.ProclaimResponse, error) {
	if r.Leader == nil {
		return nil, errNoLeaderField
	}
	lease := r.Leader.Lease
	if lease == 0 {
		granted, err := s.updateQueue(ctx, mvcc.Grant{TTL: locks.DefaultTTL})
		if err != nil {
			return nil, lockError(err)
		}
		lease = granted.Leases[0].ID
	}
	result, err := s.updateQueue(ctx, locks.Proclaim(string(r.Leader.Key), r.Leader.Rev, lease, r.Value))
	if err == nil && !result.Succeeded {
		return nil, errNotElected
	}
	return &electionpb.ProclaimResponse{Header: s.header(result.Revision)}, lockError(err)
}

// Resign ends a leader's term. It succeeds if the term has already ended.
func (s *Server) Resign(ctx context.Context, r *electionpb.ResignRequest) (*electionpb.ResignResponse, error) {
	if r.Leader == nil {
		return nil, errNoLeaderField
	}
	result, err := s.updateQueue(ctx, locks.Resign(string(r.Leader.Key), r.Leader.Rev))
	return &electionpb.ResignResponse{Header: s.header(result.Revision)}, lockError(err)
}

// Leader returns the key of an election's leader.
func (s *Server) Leader(ctx context.Context, r *electionpb.LeaderRequest) (*electionpb.LeaderResponse, error) {
	result, err := s.query(ctx, locks.Leader(locks.Queue(string(r.Name))), false)
	if err != nil {
		return nil, lockError(err)
	}
	if len(result.Entries) == 0 {
		return nil, errNoneElected
	}
	return &electionpb.LeaderResponse{Header: s.header(result.Revision), Kv: keyValueOf(result.Entries[0])}, nil
}

// Observe streams the key of an election's leader whenever the leader or its value changes.
func (s *Server) Observe(r *electionpb.LeaderRequest, stream electionpb.Election_ObserveServer) error {
	return lockError(readError(s.observe(string(r.Name), stream)))
}

func (s *Server) observe(name string, stream electionpb.Election_ObserveServer) error {
	ctx := stream.Context()
	c := callerOf(ctx)
	watch := s.newQueueWatch(ctx)
	defer watch.close()
	o := locks.NewObserver(name)
	for serializable := false; ; serializable = true {
		var next locks.Observer
		var seen locks.Observation
		err := s.readQueue(ctx, serializable, o.Access(), func(space mvcc.Reader, m meter) (err error) {
			next, seen, err = o.Next(space, m)
			return err
		})
		if err != nil {
			return err
		}
		o = next
		if err := watch.set(ctx, o.Events.Span); err != nil {
			return err
		}
		if seen.Leader.Version != 0 {
			response := &electionpb.LeaderResponse{Header: s.header(seen.Revision), Kv: keyValueOf(seen.Leader)}
			if err := c.respond(stream.Context(), response); err != nil {
				return err
			}
		}
		c.releaseResponse()
		if seen.More {
			continue
		}
		// The poll in await moves the cursor past the revisions that do not concern the Observer.
		watch.watchers[0].Watcher = o.Events
		if err := watch.await(ctx); err != nil {
			return err
		}
		o.Events = watch.watchers[0].Watcher
	}
}

// readQueue calls attempt like Server.read, if the caller has the roles that access needs.
func (s *Server) readQueue(ctx context.Context, serializable bool, access mvcc.Request, attempt func(mvcc.Reader, meter) error) error {
	if err := mvcc.Check(access); err != nil {
		return err
	}
	return s.read(ctx, serializable, func(view *kvstore.View, m meter) error {
		if err := view.CheckMVCC(callerOf(ctx).user, access); err != nil {
			return err
		}
		return attempt(view.AdmittedMVCC(m.Expect), m)
	})
}

// updateQueue executes an update of package locks, with the limits of the KV and Lease services.
func (s *Server) updateQueue(ctx context.Context, request mvcc.Request) (mvcc.Result, error) {
	if grant, ok := request.(mvcc.Grant); ok {
		return s.update(ctx, mvcc.Grant{TTL: max(grant.TTL, s.minTTL())})
	}
	if len(mvcc.Encode(request)) > s.cfg.EtcdLimits.UpdateBytes() {
		return mvcc.Result{}, mvcc.ErrRequestTooLarge
	}
	return s.update(ctx, request)
}
