//go:build e2e && linux

package soak

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// startSessions starts the clients that use leases, locks, passwords and progress requests.
func (w *workload) startSessions() {
	w.repeat("expired leases", leaseClients, 0, runLease)
	w.repeat("lock holders", lockClients, 0, new(guarded).takeTurn)
	w.repeat("logins", 1, harness.PollPause, runLogin)
	w.repeat("refused passwords", 1, guessInterval, guessPassword)
	w.repeat("reads from a watch cache", 1, objectInterval, readThroughWatch)

	s := &session{endpoints: w.endpoints.Load}
	lifelong, err := s.grantWithKey(w.t.Context(), lifelongTTL)
	require.NoError(w.t, err)
	renewals := w.newTask("renewals of the lifelong lease")
	w.spawn(&w.renewing, renewals.name, func(ctx context.Context) error {
		defer s.disconnect()
		for {
			if err := lifelong.renew(ctx); err != nil {
				return err
			}
			if _, err := lifelong.inspect(ctx); err != nil {
				return err
			}
			renewals.completed.Add(1)
			s.disconnect()
		}
	})
}

// task holds the totals of a sequence of calls that sessions repeat.
type task struct {
	name      string
	completed atomic.Int64
	lapsed    atomic.Int64 // runs of the current phase that ended with errLapsed
}

func (w *workload) newTask(name string) *task {
	t := &task{name: name}
	w.tasks = append(w.tasks, t)
	return t
}

// repeat starts clients that call run repeatedly, each time on another node and after the given pause.
func (w *workload) repeat(name string, clients int, pause time.Duration, run func(context.Context, *session) error) {
	t := w.newTask(name)
	for id := range clients {
		w.spawn(&w.writing, name, func(ctx context.Context) error {
			s := &session{endpoints: w.endpoints.Load, next: id}
			for harness.Sleep(ctx, pause) == nil {
				err := run(ctx, s)
				s.disconnect()
				switch {
				case err == nil:
					t.completed.Add(1)
				case errors.Is(err, errLapsed):
					t.lapsed.Add(1)
				default:
					return fmt.Errorf("on %s: %w", s.node, err)
				}
			}
			return nil
		})
	}
}

// session is a gRPC client that is connected to one node at a time. It is not safe for concurrent use.
type session struct {
	endpoints func() *endpoints
	node      string           // name of the node that was used last
	next      int              // number of the node for the next connection
	conn      *grpc.ClientConn // nil if the session is disconnected

	// These clients may be used only within call.
	pb.KVClient
	pb.LeaseClient
	pb.AuthClient
	pb.ClusterClient

	lockpb.LockClient
}

// call returns the first definite result of request. After a transient error, it repeats
// the request on the next node.
func (s *session) call(ctx context.Context, request func(context.Context) error) error {
	for start := time.Now(); ; time.Sleep(failurePause) {
		if err := s.connect(); err != nil {
			return err
		}
		attempt, cancel := context.WithTimeout(ctx, operationTimeout)
		err := request(attempt)
		cancel()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if !transient(err) || time.Since(start) > harness.Timeout {
			return err
		}
		s.disconnect()
	}
}

// transient reports whether a fault can cause err. A node reports too many requests if a call gets no
// turn before its deadline, for example a login that waits for the check of a wrong password.
func transient(err error) bool {
	code := status.Code(err)
	return code == codes.Unavailable || code == codes.DeadlineExceeded || code == codes.Unknown ||
		errors.Is(err, rpctypes.ErrGRPCRequestTooManyRequests)
}

func (s *session) connect() (err error) {
	if s.conn != nil {
		return nil
	}
	e := s.endpoints()
	n := s.next % len(e.etcd)
	s.next++
	s.node = e.native.Nodes[n].Name
	s.conn, err = harness.DialEtcdAddress(e.dialer, s.node, e.etcd[n])
	s.KVClient = pb.NewKVClient(s.conn)
	s.LeaseClient = pb.NewLeaseClient(s.conn)
	s.AuthClient = pb.NewAuthClient(s.conn)
	s.ClusterClient = pb.NewClusterClient(s.conn)
	s.LockClient = lockpb.NewLockClient(s.conn)
	return err
}

// disconnect closes the connection, so that a later call uses the next node.
func (s *session) disconnect() {
	if s.conn != nil {
		_ = s.conn.Close()
		s.conn = nil
	}
}
