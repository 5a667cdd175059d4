//go:build e2e

package etcd

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const (
	sessionTTL = 5 * time.Second
	// sessionPrefix is the prefix of the sessions' keys, and sessionEnd is the end of their range.
	sessionPrefix = "session/"
	sessionEnd    = "session0"
	// touchPeriod is the time between two updates of any session's key.
	touchPeriod = 100 * time.Millisecond
)

// session is a key on a lease, and a watch on that key. Both use one connection, and neither is
// restarted after a failure.
type session struct {
	key []byte
	// touches is the number of updates of the key since the watch began.
	touches int
	// events is the number of those updates that the watch has received.
	events int
	// ended receives nil when the watch has seen the key's deletion, or else the first failure.
	ended chan error
}

// sessionGroup is a set of sessions whose keys another connection updates in turn.
type sessionGroup struct {
	sessions     []*session
	other        pb.KVClient
	toucher      errgroup.Group
	stopTouching context.CancelFunc
}

// openSessions opens one session on each connection. They last until ctx ends.
func openSessions(ctx context.Context, t *testing.T, other pb.KVClient, conns []*grpc.ClientConn) *sessionGroup {
	const concurrentOpens = 64
	g := &sessionGroup{sessions: make([]*session, len(conns)), other: other}
	require.NoError(t, runAll(len(conns), concurrentOpens, func(i int) error {
		// Each of the two goroutines of a session sends once.
		g.sessions[i] = &session{key: fmt.Append(nil, sessionPrefix, i), ended: make(chan error, 2)}
		return g.sessions[i].open(ctx, conns[i])
	}), "opening the sessions")

	touching, stop := context.WithCancel(ctx)
	g.stopTouching = stop
	g.toucher.Go(func() error {
		for i := 0; harness.Sleep(touching, touchPeriod) == nil; i++ {
			s := g.sessions[i%len(g.sessions)]
			if _, err := other.Put(ctx, &pb.PutRequest{Key: s.key, IgnoreLease: true}); err != nil {
				return fmt.Errorf("updating %s: %w", s.key, err)
			}
			s.touches++
		}
		return nil
	})
	return g
}

func (s *session) open(ctx context.Context, conn *grpc.ClientConn) error {
	leases := pb.NewLeaseClient(conn)
	lease, err := leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(sessionTTL.Seconds())})
	if err != nil {
		return err
	}
	renewals, err := leases.LeaseKeepAlive(ctx)
	if err != nil {
		return err
	}
	go func() { s.ended <- keepAlive(ctx, renewals, lease.ID) }()
	put, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: s.key, Lease: lease.ID})
	if err != nil {
		return err
	}
	watch, err := pb.NewWatchClient(conn).Watch(ctx)
	if err != nil {
		return err
	}
	create := &pb.WatchCreateRequest{Key: s.key, StartRevision: put.Header.Revision + 1}
	// If Send fails, Recv returns the reason.
	_ = watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	if _, err := receiveEvents(watch); err != nil {
		return err
	}
	go func() { s.ended <- s.countEvents(watch) }()
	return nil
}

// keepAlive renews a lease three times per time to live, as etcd's client does. It always returns
// an error.
func keepAlive(ctx context.Context, stream pb.Lease_LeaseKeepAliveClient, id int64) error {
	for harness.Sleep(ctx, sessionTTL/3) == nil {
		// If Send fails, Recv returns the reason.
		_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: id})
		response, err := stream.Recv()
		if err != nil {
			return fmt.Errorf("the keep-alive failed: %w", err)
		}
		if response.TTL <= 0 {
			return errors.New("the lease has expired")
		}
	}
	return ctx.Err()
}

func receiveEvents(watch pb.Watch_WatchClient) ([]*mvccpb.Event, error) {
	response, err := watch.Recv()
	if err != nil {
		return nil, fmt.Errorf("the watch failed: %w", err)
	}
	if response.Canceled {
		return nil, fmt.Errorf("the watcher was cancelled: %s", response.CancelReason)
	}
	return response.Events, nil
}

// countEvents counts the updates of the key until the key is deleted.
func (s *session) countEvents(watch pb.Watch_WatchClient) error {
	for {
		events, err := receiveEvents(watch)
		if err != nil {
			return err
		}
		for _, event := range events {
			if event.Type == mvccpb.Event_DELETE {
				return nil
			}
			s.events++
		}
	}
}

// verify deletes the keys of all sessions. It returns an error unless all leases were still alive,
// and each watch has received every update of its key and the deletion.
func (g *sessionGroup) verify(ctx context.Context) error {
	g.stopTouching()
	touchErr := g.toucher.Wait()
	deleted, err := g.other.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(sessionPrefix), RangeEnd: []byte(sessionEnd)})
	if err != nil {
		return errors.Join(touchErr, err)
	}
	var expiryErr error
	if expired := len(g.sessions) - int(deleted.Deleted); expired > 0 {
		expiryErr = fmt.Errorf("%d of %d leases have expired", expired, len(g.sessions))
	}
	return errors.Join(touchErr, expiryErr, runAll(len(g.sessions), 1, func(i int) error {
		s := g.sessions[i]
		if err := <-s.ended; err != nil {
			return err
		}
		if s.events != s.touches {
			return fmt.Errorf("the watch on %s received %d of %d updates", s.key, s.events, s.touches)
		}
		return nil
	}))
}
