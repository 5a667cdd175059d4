// Package election is an example of leader election with etcd's package concurrency, for work that
// cannot be fenced.
//
// A leader must stop before the cluster can expire its lease and elect a successor. The Done channel of
// a concurrency.Session is not sufficient for that. The client closes it one TTL after the last response
// has arrived, and checks only once a second, whereas the cluster counts from the arrival of the request.
// [Lead] therefore keeps its own deadline, which counts from the moment at which it sent the request.
package election

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// Candidate takes part in an election.
type Candidate struct {
	Client   *clientv3.Client
	Election string // key prefix, which all candidates share
	Name     string
	TTL      time.Duration // time in which a failed leader is replaced, in whole seconds
}

// campaign blocks until the candidate has won. The caller must close the session.
func (c *Candidate) campaign(ctx context.Context) (*concurrency.Session, error) {
	session, err := concurrency.NewSession(c.Client, concurrency.WithTTL(int(c.TTL.Seconds())), concurrency.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	if err := concurrency.NewElection(session, c.Election).Campaign(ctx, c.Name); err != nil {
		_ = session.Close() // if this fails, the lease expires
		return nil, err
	}
	return session, nil
}

// Lead waits until the candidate is the leader, and then calls work. The context of work ends before
// another candidate can become the leader, and work must then return at once. Lead returns an error if
// the candidate has not become the leader.
func (c *Candidate) Lead(ctx context.Context, work func(context.Context)) error {
	session, err := c.campaign(ctx)
	if err != nil {
		return err
	}
	defer session.Close()
	// Campaign also returns without an error if the lease has expired during the wait.
	until, err := c.renew(ctx, session.Lease())
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	deadline := time.AfterFunc(time.Until(until), stop)
	defer deadline.Stop()
	go func() {
		for pause(ctx, c.TTL/4) {
			if until, err := c.renew(ctx, session.Lease()); err == nil {
				deadline.Reset(time.Until(until))
			}
		}
	}()
	if time.Now().Before(until) {
		work(ctx)
	}
	return nil
}

// renew renews the lease, and returns the time until which it cannot expire.
func (c *Candidate) renew(ctx context.Context, lease clientv3.LeaseID) (time.Time, error) {
	sent := time.Now()
	ctx, cancel := context.WithTimeout(ctx, c.TTL/3)
	defer cancel()
	_, err := c.Client.KeepAliveOnce(ctx, lease)
	return sent.Add(c.TTL), err
}

// pause reports whether d has passed before ctx was done.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
