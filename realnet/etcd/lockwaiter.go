package etcd

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/locks"
)

// lockWaiters is the state that the Lock and Campaign calls of a node share.
type lockWaiters struct {
	active atomic.Int64 // number of calls and withdrawals in progress
	// settled holds the Written revisions of recent calls that won, indexed by revision. It spares a
	// repeated call the write of its key, which etcd does not perform either.
	settled [1024]atomic.Int64
}

func (ws *lockWaiters) settledSlot(revision int64) *atomic.Int64 {
	return &ws.settled[revision%int64(len(ws.settled))]
}

func (ws *lockWaiters) isSettled(revision int64) bool {
	return ws.settledSlot(revision).Load() == revision
}

// retryPause is the first delay before a failed step is repeated, and the interval at which awaitWithdrawals polls.
const retryPause = 20 * time.Millisecond

// drainTime limits how long a stopping node waits for the keys of its waiters to be deleted.
const drainTime = 2 * time.Second

// awaitWithdrawals waits at most drainTime until the calls that Drain has ended have withdrawn their keys.
func (ws *lockWaiters) awaitWithdrawals() {
	for deadline := time.Now().Add(drainTime); ws.active.Load() > 0 && time.Now().Before(deadline); {
		time.Sleep(retryPause)
	}
}

// contend runs a Waiter until its caller has won, and withdraws its key on any error. It returns
// errLost if the key is deleted first.
func (s *Server) contend(ctx context.Context, w *locks.Waiter, errLost error) error {
	s.waiters.active.Add(1)
	defer s.waiters.active.Add(-1)
	err := s.awaitTurn(ctx, w, errLost)
	if err == nil {
		if w.Written() != 0 {
			s.waiters.settledSlot(w.Written()).Store(w.Written())
		}
		return nil
	}
	s.withdraw(ctx, w)
	return readError(err)
}

func (s *Server) awaitTurn(ctx context.Context, w *locks.Waiter, errLost error) error {
	if err := mvcc.Check(w.Access()); err != nil {
		return err
	}
	watch := s.newQueueWatch(ctx)
	defer watch.close()
	pause := retryPause
	for ctx.Err() == nil {
		step := w.Next()
		switch step.Action {
		case locks.Won:
			return nil
		case locks.Lost, locks.Left:
			return errLost
		case locks.Wait:
			if err := watch.set(ctx, mvcc.Span{Key: step.Keys[0]}, mvcc.Span{Key: step.Keys[1]}); err != nil {
				return err
			}
			if err := watch.await(ctx); err != nil {
				return err
			}
		case locks.Update, locks.Read:
		}
		err := s.execute(ctx, w, step)
		if err == nil {
			pause = retryPause
			continue
		}
		if !isTransient(err) {
			return err
		}
		if requiresMaster(ctx) && !s.followsMaster() && w.Written() == 0 {
			return rpctypes.ErrGRPCNoLeader
		}
		if err := s.awaitMaster(ctx); err != nil {
			return err
		}
		pause = s.backOff(ctx, pause)
		watch.consumer.Wake() // a Wait must be repeated without a further change
	}
	return ctx.Err()
}

// backOff sleeps until pause has passed or ctx is done, and returns the next pause.
func (s *Server) backOff(ctx context.Context, pause time.Duration) time.Duration {
	_ = sleep(ctx, pause) // the caller checks ctx
	return min(2*pause, s.cfg.LeasePeriod)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// execute performs the request of a step, and passes the outcome to the Waiter.
func (s *Server) execute(ctx context.Context, w *locks.Waiter, step locks.Step) (err error) {
	var result mvcc.Result
	if step.Action == locks.Update {
		// A cancelled update has an unknown outcome, after which the Waiter may have to leave its key.
		detached, cancel := s.detach(ctx)
		defer cancel()
		result, err = s.updateQueue(detached, step.Request)
		if status.Code(statusOf(err)) == codes.Unknown {
			w.OutcomeUnknown()
		}
	} else {
		defer callerOf(ctx).releaseResponse()
		err = s.readQueue(ctx, step.Action == locks.Wait, w.Access(), func(space mvcc.Reader, m meter) error {
			result = mvcc.QueryMetered(space, step.Request, maxResultBytes, m)
			return result.Err()
		})
	}
	if err == nil {
		w.Apply(result)
	}
	return err
}

// detach returns a context with the values of ctx that ends only when the Server is closed.
func (s *Server) detach(ctx context.Context) (context.Context, func()) {
	detached, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(s.ctx, cancel)
	return detached, func() {
		stop()
		cancel()
	}
}

// isTransient reports whether a step failed because of an election or of overload.
func isTransient(err error) bool {
	st := statusOf(err)
	return errors.Is(st, errOutcomeUnknown) || errors.Is(st, rpctypes.ErrGRPCTimeout) || errors.Is(st, errBehind) ||
		errors.Is(st, rpctypes.ErrGRPCNoLeader) || errors.Is(st, rpctypes.ErrGRPCRequestTooManyRequests)
}

// withdraw removes the key of a call that will not win. If the cluster is unavailable, the
// withdrawal outlives the call and counts as another stream of the client. If the client may not
// have another stream, the call waits instead.
func (s *Server) withdraw(ctx context.Context, w *locks.Waiter) {
	w.Leave()
	if w.Next().Action == locks.Left {
		return
	}
	c := *callerOf(ctx)
	c.response = nil
	detached, cancel := s.detach(context.WithValue(ctx, callerKey{}, &c))
	slot := c.account.NewClaim(admission.Streams)
	var overdue <-chan time.Time
	if slot.Resize(1) {
		overdue = time.After(s.cfg.LeasePeriod)
	}
	s.waiters.active.Add(1)
	s.wg.Go(func() {
		defer cancel()
		defer slot.Release()
		defer s.waiters.active.Add(-1)
		if err := s.finishLeaving(detached, w); err != nil {
			s.warnings.Warn("could not delete the key of a client that stopped waiting for a lock or an election", "client", c.account.Client(),
				"reason", statusOf(err), "next", "the key is deleted when its lease ends, or with etcdctl del")
		}
	})
	select {
	case <-detached.Done():
	case <-overdue:
	}
}

func (s *Server) finishLeaving(ctx context.Context, w *locks.Waiter) error {
	pause := retryPause
	for step := w.Next(); step.Action != locks.Left; step = w.Next() {
		err := s.execute(ctx, w, step)
		if err == nil {
			continue
		}
		if ctx.Err() != nil {
			return rpctypes.ErrGRPCStopped
		}
		if !isTransient(err) && !errors.Is(statusOf(err), errNoState) {
			return err
		}
		pause = s.backOff(ctx, pause)
	}
	return nil
}
