package etcd

import (
	"context"
	"errors"
	"io"
	"math"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
)

// LeaseGrant creates a lease.
func (s *Server) LeaseGrant(ctx context.Context, r *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	result, err := s.update(ctx, mvcc.Grant{ID: r.ID, TTL: max(r.TTL, s.minTTL())})
	if err != nil {
		return nil, err
	}
	lease := result.Leases[0]
	return &pb.LeaseGrantResponse{Header: s.header(result.Revision), ID: lease.ID, TTL: lease.TTL}, nil
}

// minTTL returns the minimum lease TTL in seconds. Clients renew a lease after a third of its TTL
// and consider it lost after the full TTL, so the remaining two thirds must be longer than an
// election. The default lease period gives 2 s, which is also etcd's minimum.
func (s *Server) minTTL() int64 { return int64(math.Ceil(2 * s.cfg.LeasePeriod.Seconds())) }

// LeaseRevoke revokes a lease and deletes its keys.
func (s *Server) LeaseRevoke(ctx context.Context, r *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
	result, err := s.update(ctx, mvcc.Revoke{ID: r.ID})
	return &pb.LeaseRevokeResponse{Header: s.header(result.Revision)}, err
}

// LeaseLeases lists all leases.
func (s *Server) LeaseLeases(ctx context.Context, _ *pb.LeaseLeasesRequest) (*pb.LeaseLeasesResponse, error) {
	result, err := s.query(ctx, mvcc.ListLeases{}, false)
	leases := each(result.Leases, func(l mvcc.Lease) *pb.LeaseStatus { return &pb.LeaseStatus{ID: l.ID} })
	return &pb.LeaseLeasesResponse{Header: s.header(result.Revision), Leases: leases}, err
}

// LeaseKeepAlive responds to each keep-alive request with the TTL of the lease, or with 0 if the
// lease no longer exists. A transient failure ends the stream with UNAVAILABLE, so that the client
// continues on another node.
func (s *Server) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	for {
		r, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		// The decoded request is small. Its claim must not be held while a response waits for the client.
		callerOf(stream.Context()).stream.TakeRequest().Release()
		response, err := s.keepAlive(stream.Context(), r)
		if err != nil {
			return readError(err)
		}
		if err := stream.Send(response); err != nil {
			return err
		}
	}
}

// keepAlive renews a lease on the master. The caller must be authorized to use the lease, because
// otherwise any user could keep another user's lock alive indefinitely.
func (s *Server) keepAlive(ctx context.Context, r *pb.LeaseKeepAliveRequest) (*pb.LeaseKeepAliveResponse, error) {
	st, err := s.consult(ctx, r.ID, true)
	return &pb.LeaseKeepAliveResponse{Header: s.header(st.Revision), ID: r.ID, TTL: st.Lease.TTL}, err
}

// LeaseTimeToLive returns the remaining lifetime of a lease in whole seconds, or -1 if the lease
// does not exist.
func (s *Server) LeaseTimeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	st, err := s.consult(ctx, r.ID, false)
	var keys mvcc.Result
	if st.Found && r.Keys {
		keys, err = s.query(ctx, mvcc.GetLease{ID: r.ID, Keys: true}, false)
	}
	if err == nil && !st.Found || errors.Is(err, mvcc.ErrLeaseNotFound) {
		return &pb.LeaseTimeToLiveResponse{Header: s.header(st.Revision), ID: r.ID, TTL: -1}, nil
	}
	return &pb.LeaseTimeToLiveResponse{Header: s.header(st.Revision), ID: r.ID, TTL: int64(st.Remaining / time.Second), GrantedTTL: st.Lease.TTL,
		Keys: each(keys.Entries, func(e mvcc.Entry) []byte { return []byte(e.Key) })}, readError(err)
}

// consult asks the master's lessor for the state of a lease, and renews the lease if keepAlive is
// true. It authorizes the caller with the local view, which may be stale. If that view denies the
// query or differs from the master's state, consult tries again with a linearizable read.
func (s *Server) consult(ctx context.Context, id int64, keepAlive bool) (lessor.LeaseStatus, error) {
	if err := s.awaitKeySpace(ctx); err != nil {
		return lessor.LeaseStatus{}, err
	}
	for serializable := true; ; serializable = false {
		q, err := s.authorizeLeaseQuery(ctx, id, keepAlive, serializable)
		if err != nil && serializable {
			continue
		}
		if err != nil {
			return lessor.LeaseStatus{}, err
		}
		status, err := s.queryLessor(ctx, q)
		if !status.Rejected {
			return status, err
		}
	}
}

func (s *Server) authorizeLeaseQuery(ctx context.Context, id int64, keepAlive, serializable bool) (lessor.Query, error) {
	if serializable && s.node.Policy().Open() && !s.node.PolicyPending() {
		return lessor.Query{ID: id, KeepAlive: keepAlive}, nil
	}
	view, err := s.view(ctx, serializable)
	if err != nil {
		return lessor.Query{}, err
	}
	defer view.Release()
	q, err := view.LeaseQuery(callerOf(ctx).user, id, keepAlive)
	q.Linearizable = !serializable
	return q, err
}

func (s *Server) queryLessor(ctx context.Context, q lessor.Query) (lessor.LeaseStatus, error) {
	encoded := q.Encode()
	a, err := s.callReplica(ctx, func(r *replica.Replica, _ core.Time, tag any) { r.QueryLeader(encoded, tag) })
	if err != nil {
		return lessor.LeaseStatus{}, err
	}
	return lessor.DecodeStatus(a.Result.([]byte)), nil
}
