package etcd

import (
	"cmp"
	"context"
	"errors"
	"math"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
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

// LeaseTimeToLive returns the remaining lifetime of a lease in whole seconds, or -1 if the lease
// does not exist.
func (s *Server) LeaseTimeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	var keys mvcc.Result
	var keysErr error
	var reading sync.WaitGroup
	if r.Keys { // the read shares its round trip with the query
		reading.Go(func() { keys, keysErr = s.query(ctx, mvcc.GetLease{ID: r.ID, Keys: true}, false) })
	}
	q := &leaseQuery{id: r.ID}
	err := s.consult(ctx, []*leaseQuery{q}, false)
	reading.Wait()
	if err := cmp.Or(err, q.refusal); err != nil {
		return nil, readError(err)
	}
	st := q.status
	if !st.Found || errors.Is(keysErr, mvcc.ErrLeaseNotFound) {
		return &pb.LeaseTimeToLiveResponse{Header: s.header(st.Revision), ID: r.ID, TTL: -1}, nil
	}
	return &pb.LeaseTimeToLiveResponse{Header: s.header(st.Revision), ID: r.ID, TTL: int64(st.Remaining / time.Second),
		GrantedTTL: st.Lease.TTL, Keys: each(keys.Entries, func(e mvcc.Entry) []byte { return []byte(e.Key) })}, readError(keysErr)
}

// leaseQuery asks the master's lessor for the state of one lease.
type leaseQuery struct {
	id      int64
	call    *replicaCall // the latest attempt
	refusal error        // non-nil if the caller is not authorized
	status  lessor.LeaseStatus
}

// consult sets the status or the refusal of each query, and renews the leases if keepAlive is true. All
// queries share their round trips.
//
// It authorizes the caller with the local view, which may be stale. If that view denies a query or
// differs from the master's state, consult repeats that query after a linearizable read.
func (s *Server) consult(ctx context.Context, queries []*leaseQuery, keepAlive bool) error {
	if err := s.awaitKeySpace(ctx); err != nil {
		return err
	}
	for serializable := true; len(queries) > 0; serializable = false {
		err := s.submitLeaseQueries(ctx, queries, keepAlive, serializable)
		if err != nil && serializable {
			continue
		}
		if err != nil {
			return err
		}
		var again []*leaseQuery
		for _, q := range queries {
			if q.refusal == nil {
				a, err := s.awaitReplica(ctx, q.call)
				if err != nil {
					return err
				}
				q.status = lessor.DecodeStatus(a.Result.([]byte))
			}
			if q.refusal != nil && serializable || q.refusal == nil && q.status.Rejected {
				again = append(again, q)
			}
		}
		queries = again
	}
	return nil
}

// submitLeaseQueries authorizes the queries in one view, and submits those that are not refused. The caller must be
// authorized to use a lease, because otherwise any user could keep another user's lock alive indefinitely.
func (s *Server) submitLeaseQueries(ctx context.Context, queries []*leaseQuery, keepAlive, serializable bool) (err error) {
	var view *kvstore.View
	if !serializable || s.node.Policy() != nil || s.node.PolicyPending() {
		view, err = s.view(ctx, serializable)
		if err != nil {
			return err
		}
		defer view.Release()
	}
	for _, q := range queries {
		request := lessor.Query{ID: q.id, KeepAlive: keepAlive}
		if view != nil {
			request, q.refusal = view.LeaseQuery(callerOf(ctx).user, q.id, keepAlive)
			request.Linearizable = !serializable
		}
		if q.refusal == nil {
			encoded := request.Encode()
			q.call = s.beginReplicaCall(func(r *replica.Replica, _ core.Time, tag any) { r.QueryLeader(encoded, tag) })
		}
	}
	return nil
}
