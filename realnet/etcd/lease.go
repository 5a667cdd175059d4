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

// LeaseGrant makes a lease.
func (s *Server) LeaseGrant(ctx context.Context, r *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	return atMaster(ctx, s, pb.Lease_LeaseGrant_FullMethodName, r, func(ctx context.Context, r *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
		result, err := s.update(ctx, mvcc.Grant{ID: r.ID, TTL: max(r.TTL, s.minTTL())})
		if err != nil {
			return nil, err
		}
		return &pb.LeaseGrantResponse{Header: s.header(result.Revision), ID: result.Leases[0].ID, TTL: result.Leases[0].TTL}, nil
	})
}

// minTTL is the shortest lease in seconds. Clients renew after a third of the length that they were given, and
// give the lease up at its end: the two thirds between must outlast an election.
func (s *Server) minTTL() int64 { return int64(math.Ceil(2 * s.cfg.LeasePeriod.Seconds())) }

// LeaseRevoke ends a lease and deletes its keys.
func (s *Server) LeaseRevoke(ctx context.Context, r *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
	return atMaster(ctx, s, pb.Lease_LeaseRevoke_FullMethodName, r, func(ctx context.Context, r *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
		result, err := s.update(ctx, mvcc.Revoke{ID: r.ID})
		return &pb.LeaseRevokeResponse{Header: s.header(result.Revision)}, err
	})
}

// LeaseLeases lists all leases.
func (s *Server) LeaseLeases(ctx context.Context, _ *pb.LeaseLeasesRequest) (*pb.LeaseLeasesResponse, error) {
	result, err := s.query(ctx, mvcc.ListLeases{}, false)
	leases := each(result.Leases, func(l mvcc.Lease) *pb.LeaseStatus { return &pb.LeaseStatus{ID: l.ID} })
	return &pb.LeaseLeasesResponse{Header: s.header(result.Revision), Leases: leases}, err
}

// LeaseKeepAlive answers each request with the lease's length, or with 0 if it has ended. A failure that
// may pass ends the stream with UNAVAILABLE, and the client goes on at another node.
func (s *Server) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	for {
		r, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(stream.Context(), s.callTimeout())
		response, err := atMaster(ctx, s, keepAliveMethod, r, s.keepAlive)
		cancel()
		if err != nil {
			return refusalOfRead(err)
		}
		if err := stream.Send(response); err != nil {
			return err
		}
	}
}

// keepAlive is for those that may use the lease: else any user could keep another's lock for ever.
func (s *Server) keepAlive(ctx context.Context, r *pb.LeaseKeepAliveRequest) (*pb.LeaseKeepAliveResponse, error) {
	st, err := s.consult(ctx, lessor.KeepAlive{ID: r.ID}, mvcc.Grant{ID: r.ID})
	return &pb.LeaseKeepAliveResponse{Header: s.header(st.Revision), ID: r.ID, TTL: st.Lease.TTL}, err
}

// LeaseTimeToLive says how many whole seconds a lease still lasts; -1 if it has ended.
func (s *Server) LeaseTimeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	return atMaster(ctx, s, pb.Lease_LeaseTimeToLive_FullMethodName, r, s.timeToLive)
}

func (s *Server) timeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	st, err := s.consult(ctx, lessor.TimeToLive{ID: r.ID}, mvcc.GetLease{ID: r.ID})
	var keys mvcc.Result
	if st.Found && r.Keys {
		keys, err = s.query(ctx, mvcc.GetLease{ID: r.ID, Keys: true}, false)
	}
	if err == nil && !st.Found || errors.Is(err, mvcc.ErrLeaseNotFound) {
		return &pb.LeaseTimeToLiveResponse{Header: s.header(st.Revision), ID: r.ID, TTL: -1}, nil
	}
	return &pb.LeaseTimeToLiveResponse{Header: s.header(st.Revision), ID: r.ID, TTL: int64(st.Remaining / time.Second), GrantedTTL: st.Lease.TTL,
		Keys: each(keys.Entries, func(e mvcc.Entry) []byte { return []byte(e.Key) })}, err
}

// consult asks this node, as the master, about a lease, if the caller would be allowed the request.
func (s *Server) consult(ctx context.Context, question any, request mvcc.Request) (lessor.LeaseStatus, error) {
	if err := s.authorize(ctx, request); err != nil {
		return lessor.LeaseStatus{}, err
	}
	a, err := s.ask(ctx, func(r *replica.Replica, _ core.Time, tag any) { r.Consult(question, tag) })
	st, _ := a.Result.(lessor.LeaseStatus) // none with an error
	return st, err
}
