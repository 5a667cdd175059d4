package etcd

import (
	"context"
	"errors"
	"io"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// maxKeepAliveBatch is the number of keep-alives of one stream that can share a round trip. It allows 5,000 per
// second if the nodes are 100 ms apart.
const maxKeepAliveBatch = 512

// LeaseKeepAlive responds to each keep-alive request with the TTL of the lease, or with 0 if the
// lease no longer exists. A transient failure ends the stream with UNAVAILABLE, so that the client
// continues on another node.
//
// A client sends the keep-alives of all its leases on one stream, and each needs the confirmation of a quorum. If
// they were confirmed one after the other, a client with a few hundred leases would lose them. The requests that
// arrive during one round trip therefore share the next one.
func (s *Server) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	ids := make(chan int64, maxKeepAliveBatch)
	ended := make(chan error, 1)
	s.wg.Go(func() {
		ended <- s.receiveKeepAlives(stream, ids)
		close(ids)
	})
	// Some clients open a stream for each keep-alive. A stopping node lets these finish like other short calls.
	var draining <-chan struct{}
	if s.draining.Err() == nil {
		draining = s.draining.Done()
	}
	for {
		select {
		case first, open := <-ids:
			if !open {
				return <-ended
			}
			if err := s.keepAlive(stream, first, ids); err != nil {
				return readError(err)
			}
			draining = s.draining.Done()
		case <-draining:
			if len(ended) == 0 {
				return rpctypes.ErrGRPCStopped
			}
			draining = nil
		case <-stream.Context().Done():
			return stream.Context().Err()
		}
	}
}

// receiveKeepAlives sends the lease ID of each request to ids. It returns nil when the client closes its side of
// the stream.
func (s *Server) receiveKeepAlives(stream pb.Lease_LeaseKeepAliveServer, ids chan<- int64) error {
	ctx := stream.Context()
	for {
		r, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		// The decoded request is small. Its claim must not be held while a response waits for the client.
		callerOf(ctx).stream.TakeRequest().Release()
		if s.fixedTokenExpired(callerOf(ctx)) {
			return rpctypes.ErrGRPCInvalidAuthToken
		}
		select {
		case ids <- r.ID:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// keepAlive renews the first lease, together with the leases that are waiting in the channel more. It
// responds in order.
func (s *Server) keepAlive(stream pb.Lease_LeaseKeepAliveServer, first int64, more <-chan int64) error {
	renewals, refusal := s.renew(stream.Context(), first, more)
	for _, r := range renewals {
		if err := stream.Send(&pb.LeaseKeepAliveResponse{Header: s.header(r.revision), ID: r.id, TTL: r.ttl}); err != nil {
			return err
		}
	}
	return refusal
}

// renewal is the result of a keep-alive. It must be small, because no memory is claimed for it while it waits for
// the client.
type renewal struct{ id, ttl, revision int64 }

// renew returns the results of the keep-alives in a batch. If one fails, it returns the earlier results and
// that error.
//
// Each further keep-alive counts as a queued call while it is in flight. A client with thousands of streams could
// otherwise fill the node's queue of queries.
func (s *Server) renew(ctx context.Context, first int64, more <-chan int64) ([]renewal, error) {
	queued := callerOf(ctx).account.NewClaim(admission.QueuedCalls)
	defer queued.Release()
	batch := []*leaseQuery{{id: first}}
	for len(more) > 0 && len(batch) < s.limit(rare.PortBatch, maxKeepAliveBatch) && queued.Resize(int64(len(batch))) {
		batch = append(batch, &leaseQuery{id: <-more})
	}
	if err := s.consult(ctx, batch, true); err != nil {
		return nil, err
	}
	renewals := make([]renewal, 0, len(batch))
	for _, q := range batch {
		if q.refusal != nil {
			return renewals, q.refusal
		}
		renewals = append(renewals, renewal{id: q.id, ttl: q.status.Lease.TTL, revision: q.status.Revision})
	}
	return renewals, nil
}
