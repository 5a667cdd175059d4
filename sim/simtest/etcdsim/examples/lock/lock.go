// Package lock is an example of a lock with a fencing token, built on etcd's package concurrency.
//
// The lock belongs to a lease. A holder that is slow or disconnected loses its lease, and with it the
// lock, without noticing in time. The lock alone therefore does not guarantee mutual exclusion. Every
// write that the lock protects must carry the holder's token, and must be rejected if a later holder
// exists. [Held.Fenced] does this for writes to the same cluster.
package lock

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// Held represents an acquired lock. It is valid until Release is called or its lease expires.
type Held struct {
	// Token is greater than the token of every earlier holder. Pass it to any other system that the lock
	// protects, which must reject a token that is lower than one that it has seen.
	Token int64

	client  *clientv3.Client
	session *concurrency.Session
	mutex   *concurrency.Mutex
}

// Acquire blocks until it has acquired the named lock, or until an error occurs. The lock is lost if
// the cluster cannot be reached for ttl, which is rounded down to seconds.
func Acquire(ctx context.Context, c *clientv3.Client, name string, ttl time.Duration) (*Held, error) {
	session, err := concurrency.NewSession(c, concurrency.WithTTL(int(ttl.Seconds())), concurrency.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	mutex := concurrency.NewMutex(session, name)
	if err := mutex.Lock(ctx); err != nil {
		return nil, errors.Join(err, session.Close())
	}
	// The header is that of a read in which this holder's key was the oldest.
	return &Held{Token: mutex.Header().Revision, client: c, session: session, mutex: mutex}, nil
}

// Fenced returns a transaction whose Then branch runs only if the lock is still held.
func (h *Held) Fenced(ctx context.Context) clientv3.Txn {
	return h.client.Txn(ctx).If(h.mutex.IsOwner())
}

// Release frees the lock. If it fails, the next holder has to wait for the lease to expire.
func (h *Held) Release() error { return h.session.Close() }
