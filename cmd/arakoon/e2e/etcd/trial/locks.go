package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	programCount = 20
	leaseSeconds = 2
)

// lockRun is one run of all programs. Each writes its token to one key; a write is that of an old holder
// if the value that it replaces is a higher token.
type lockRun struct {
	fenced                            bool // a write compares the create revision of the lock's key
	turns, pauses, refused, oldWrites atomic.Int64
}

func locks(length time.Duration) error {
	fenced, unfenced := &lockRun{fenced: true}, &lockRun{}
	if err := errors.Join(fenced.run(length), unfenced.run(length)); err != nil {
		return err
	}
	fmt.Printf("etcd-locks programs=%d turns=%d pauses=%d refused=%d writes_of_old_holders=%d without_comparison=%d\n", programCount,
		fenced.turns.Load(), fenced.pauses.Load(), fenced.refused.Load(), fenced.oldWrites.Load(), unfenced.oldWrites.Load())
	switch {
	case fenced.oldWrites.Load() > 0:
		return errors.New("a program wrote after another had taken its lock")
	case unfenced.oldWrites.Load() == 0 || fenced.refused.Load() == 0:
		return errors.New("no program lost its lock, so the run shows nothing: do leases end?")
	}
	return nil
}

func (r *lockRun) run(length time.Duration) error {
	all, err := fresh(programCount)
	if err != nil {
		return err
	}
	defer all.close()
	ctx, cancel := context.WithTimeout(context.Background(), length)
	defer cancel()
	var running sync.WaitGroup
	for _, c := range all {
		running.Go(func() {
			for ctx.Err() == nil {
				r.takeTurn(ctx, c)
			}
		})
	}
	running.Wait()
	return nil
}

// takeTurn takes the lock and writes. Now and then the program is paused in between, keep-alives and all.
func (r *lockRun) takeTurn(ctx context.Context, c *clientv3.Client) {
	session, err := concurrency.NewSession(c, concurrency.WithTTL(leaseSeconds), concurrency.WithContext(ctx))
	if err != nil {
		return
	}
	defer session.Close() // releases the lock
	lock := concurrency.NewMutex(session, "lock")
	if lock.Lock(ctx) != nil {
		return
	}
	own, err := c.Get(ctx, lock.Key())
	if err != nil || len(own.Kvs) == 0 {
		return
	}
	if r.turns.Add(1); rand.IntN(10) == 0 {
		r.pauses.Add(1)
		session.Orphan()
		time.Sleep(rand.N(3 * leaseSeconds * time.Second))
	}
	r.write(ctx, c, lock.Key(), own.Kvs[0].CreateRevision)
}

func (r *lockRun) write(ctx context.Context, c *clientv3.Client, lockKey string, token int64) {
	txn := c.Txn(ctx)
	if r.fenced {
		txn = txn.If(clientv3.Compare(clientv3.CreateRevision(lockKey), "=", token))
	}
	answer, err := txn.Then(clientv3.OpPut("guarded", fmt.Sprint(token), clientv3.WithPrevKV())).Commit()
	if err != nil {
		return
	}
	if !answer.Succeeded {
		r.refused.Add(1)
	} else if before, _ := strconv.ParseInt(string(answer.Responses[0].GetResponsePut().GetPrevKv().GetValue()), 10, 64); before > token {
		r.oldWrites.Add(1)
	}
}
