//go:build e2e && linux

package soak

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const (
	leaseClients = 6
	// shortTTL is the minimum that the cluster grants.
	shortTTL = 2 * leasePeriod
	// lifelongTTL is the TTL of the lease that is renewed throughout the test. It outlasts every fault.
	lifelongTTL   = time.Minute
	renewInterval = shortTTL / 4
)

var (
	errEndedEarly = errors.New("a lease ended before its TTL")
	errNeverEnded = errors.New("an abandoned lease did not end")
	errKeyRemains = errors.New("a key outlived its lease")
	// errLapsed is not a violation. A fault can delay the client of a short lease beyond the TTL, or hide the
	// outcome of a change of a managedUser.
	errLapsed = errors.New("a fault interrupted the client")
)

// lease is an etcd lease as its client knows it.
type lease struct {
	*session
	id  int64
	ttl time.Duration
	key []byte // the attached key
	// safeUntil is one TTL after the client sent the grant or the last acknowledged keep-alive. The
	// lease is guaranteed to exist until then.
	safeUntil time.Time
}

func (s *session) grant(ctx context.Context, ttl time.Duration) (*lease, error) {
	l := &lease{session: s, ttl: ttl}
	return l, s.call(ctx, func(ctx context.Context) error {
		l.safeUntil = time.Now().Add(ttl)
		response, err := s.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(ttl.Seconds())})
		l.id = response.GetID()
		return err
	})
}

func (s *session) grantWithKey(ctx context.Context, ttl time.Duration) (*lease, error) {
	l, err := s.grant(ctx, ttl)
	if err != nil {
		return nil, err
	}
	l.key = fmt.Appendf(nil, "%slease/%x", workloadPrefix, l.id)
	return l, l.use(ctx, func(ctx context.Context) error {
		_, err := s.Put(ctx, &pb.PutRequest{Key: l.key, Lease: l.id})
		return err
	})
}

// ended returns the error for a response which has just shown that the lease or its key is gone.
func (l *lease) ended() error {
	if left := time.Until(l.safeUntil); left > 0 {
		return fmt.Errorf("%w: lease %x with the key %q had %v left", errEndedEarly, l.id, l.key, left)
	}
	return errLapsed
}

// use makes a call that fails if the lease has ended.
func (l *lease) use(ctx context.Context, request func(context.Context) error) error {
	err := l.call(ctx, func(ctx context.Context) error {
		err := request(ctx)
		// The Lock service returns this message with another code.
		if status.Convert(err).Message() == rpctypes.ErrLeaseNotFound.Error() {
			return rpctypes.ErrGRPCLeaseNotFound
		}
		return err
	})
	if errors.Is(err, rpctypes.ErrGRPCLeaseNotFound) {
		return l.ended()
	}
	return err
}

// renew waits for renewInterval, and then sends a keep-alive.
func (l *lease) renew(ctx context.Context) error {
	if err := harness.Sleep(ctx, renewInterval); err != nil {
		return err
	}
	return l.use(ctx, func(ctx context.Context) error {
		stream, err := l.LeaseKeepAlive(ctx)
		if err != nil {
			return err
		}
		sent := time.Now()
		_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: l.id}) // Recv returns the cause of a failure.
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if response.TTL <= 0 {
			return rpctypes.ErrGRPCLeaseNotFound
		}
		l.safeUntil = sent.Add(l.ttl)
		return nil
	})
}

// inspect returns the key of a lease that still exists. Otherwise it returns errLapsed or a violation.
func (l *lease) inspect(ctx context.Context) (*mvccpb.KeyValue, error) {
	var state *pb.LeaseTimeToLiveResponse
	var keys *pb.RangeResponse
	err := l.call(ctx, func(ctx context.Context) (err error) {
		state, err = l.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: l.id})
		if err == nil {
			keys, err = l.Range(ctx, &pb.RangeRequest{Key: l.key})
		}
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case len(keys.Kvs) == 0:
		return nil, l.ended()
	case state.TTL < 0:
		return nil, fmt.Errorf("%w: %v", errKeyRemains, keys.Kvs[0])
	}
	return keys.Kvs[0], nil
}

// waitExpired returns nil if the lease ends after its TTL, but within the limit.
func (l *lease) waitExpired(ctx context.Context, limit time.Duration) error {
	for start := time.Now(); time.Since(start) < limit; time.Sleep(harness.PollPause) {
		_, err := l.inspect(ctx)
		if errors.Is(err, errLapsed) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: lease %x still exists after %v", errNeverEnded, l.id, limit)
}

// runLease renews a new lease for up to one and a half TTLs, and then abandons it.
func runLease(ctx context.Context, s *session) error {
	l, err := s.grantWithKey(ctx, shortTTL)
	if err != nil {
		return err
	}
	for range rand.N(7) {
		if err := l.renew(ctx); err != nil {
			return err
		}
	}
	// The limit is generous, because each election restarts the TTL.
	return l.waitExpired(ctx, harness.Timeout)
}

// readLeases returns the TTL and the keys of each lease, by its ID.
func readLeases(c *harness.Operator) map[string]string {
	leases := map[string]string{}
	c.CallEtcd("a read of the leases", func(ctx context.Context, cl harness.EtcdClient) error {
		clear(leases)
		list, err := cl.LeaseLeases(ctx, &pb.LeaseLeasesRequest{})
		for _, l := range list.GetLeases() {
			state, err := cl.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: l.ID, Keys: true})
			if err != nil {
				return err
			}
			leases[fmt.Sprintf("%x", l.ID)] = fmt.Sprintf("%d s %s", state.GrantedTTL, state.Keys)
		}
		return err
	})
	return leases
}
