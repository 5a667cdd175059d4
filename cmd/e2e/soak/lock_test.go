//go:build e2e && linux

package soak

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
)

const (
	lockClients = 3
	lockName    = workloadPrefix + "lock"
	// holdTime is long enough that the other clients usually have to wait.
	holdTime = 150 * time.Millisecond
	// abandonOneIn is the average number of turns after which a holder lets its lease expire.
	abandonOneIn = 30
)

var (
	errTwoHolders   = errors.New("two clients hold the lock")
	errFencingToken = errors.New("the fencing token did not rise")
)

// guarded is the resource that the lock protects. It is safe for concurrent use.
type guarded struct {
	mu    sync.Mutex
	token int64 // fencing token of the latest holder
	// heldUntil is the time until which that holder may rely on the lock, or zero once it has left.
	heldUntil time.Time
}

// enter records a new holder. It ignores a client whose lease may have expired, because that client
// may already have a successor.
func (g *guarded) enter(token int64, safeUntil time.Time) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch now := time.Now(); {
	case now.After(safeUntil):
		return errLapsed
	case token <= g.token:
		return fmt.Errorf("%w: %d followed %d", errFencingToken, token, g.token)
	case now.Before(g.heldUntil):
		return fmt.Errorf("%w: their fencing tokens are %d and %d", errTwoHolders, g.token, token)
	}
	g.token = token
	g.heldUntil = safeUntil
	return nil
}

func (g *guarded) leave(token int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.token == token {
		g.heldUntil = time.Time{}
	}
}

// acquire takes the lock with a new lease, and returns the lock key and the fencing token. A failed
// call is repeated on another node with the same lease.
func (g *guarded) acquire(ctx context.Context, s *session, ttl time.Duration) (key []byte, token int64, err error) {
	l, err := s.grant(ctx, ttl)
	if err != nil {
		return nil, 0, err
	}
	err = l.use(ctx, func(ctx context.Context) error {
		response, err := s.Lock(ctx, &lockpb.LockRequest{Name: []byte(lockName), Lease: l.id})
		l.key = response.GetKey()
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	kv, err := l.inspect(ctx)
	if err != nil {
		return nil, 0, err
	}
	return l.key, kv.CreateRevision, g.enter(kv.CreateRevision, l.safeUntil)
}

// takeTurn acquires the lock, and then either releases it or abandons it as a crashed client would.
func (g *guarded) takeTurn(ctx context.Context, s *session) error {
	if rand.N(abandonOneIn) == 0 {
		_, _, err := g.acquire(ctx, s, shortTTL)
		return err
	}
	// This lease outlasts that of a predecessor which abandons the lock.
	key, token, err := g.acquire(ctx, s, 2*shortTTL)
	if err != nil {
		return err
	}
	time.Sleep(holdTime)
	g.leave(token)
	return s.unlock(ctx, key)
}

func (s *session) unlock(ctx context.Context, key []byte) error {
	return s.call(ctx, func(ctx context.Context) error {
		_, err := s.Unlock(ctx, &lockpb.UnlockRequest{Key: key})
		return err
	})
}
