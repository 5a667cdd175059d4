package libraries

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/openvstorage/arakoon-go/sim/simtest"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
)

// A transaction that is guarded by IsOwner succeeds only for the holder, so no other holder writes in between.
func TestMutexProtectsGuardedUpdates(t *testing.T) {
	simtest.Run(t, config, func(t *testing.T, c *simtest.Cluster) {
		contend(t, c, 4, func(ctx context.Context, session *concurrency.Session) {
			mutex := concurrency.NewMutex(session, "lock")
			if mutex.Lock(ctx) != nil {
				return
			}
			defer mutex.Unlock(ctx)
			guarded := func(op clientv3.Op) (*clientv3.TxnResponse, bool) {
				response, err := session.Client().Txn(ctx).If(mutex.IsOwner()).Then(op).Commit()
				return response, err == nil && response.Succeeded
			}
			if _, ok := guarded(clientv3.OpPut("holder", mutex.Key())); !ok {
				return
			}
			time.Sleep(time.Second)
			if response, ok := guarded(clientv3.OpGet("holder")); ok {
				if holder := response.Responses[0].GetResponseRange().Kvs[0].Value; string(holder) != mutex.Key() {
					t.Errorf("%s has written while %s held the lock", holder, mutex.Key())
				}
			}
		})
	})
}

// Campaign blocks until the candidate becomes the leader. A candidate may lose the leadership at any time, so the
// test only requires that its key was the oldest one at some point.
func TestKnownBugCampaignSucceedsWithoutLeadership(t *testing.T) {
	simtest.FailsWith(t, config, `was never the leader(?s:.*)expired, which deleted "election/`, func(t *testing.T, c *simtest.Cluster) {
		var leaders sync.Map
		var candidates []string // in the order of their arrival
		c.Always(func(s simtest.State) error {
			present := map[string]bool{}
			for _, entry := range s.Etcd().Prefix("election/") {
				present[entry.Key] = true
				candidates = append(candidates, entry.Key)
			}
			for _, key := range candidates {
				if present[key] {
					leaders.Store(key, true)
					break
				}
			}
			return nil
		})
		contend(t, c, 4, func(ctx context.Context, session *concurrency.Session) {
			election := concurrency.NewElection(session, "election")
			if election.Campaign(ctx, "candidate") != nil {
				return
			}
			defer election.Resign(ctx)
			if _, led := leaders.Load(election.Key()); !led {
				t.Errorf("Campaign succeeded, but %s was never the leader", election.Key())
			}
			time.Sleep(3 * time.Second)
		})
	})
}

// Serializable transactions move money between accounts, and never change the total.
func TestSTMIsAtomic(t *testing.T) {
	balance := func(value string) int {
		n, _ := strconv.Atoi(value)
		return n
	}
	simtest.Run(t, config, func(t *testing.T, c *simtest.Cluster) {
		c.Always(func(s simtest.State) error {
			total := 0
			for _, account := range s.Etcd().Prefix("accounts/") {
				total += balance(string(account.Value))
			}
			if total != 0 {
				return fmt.Errorf("the accounts add up to %d", total)
			}
			return nil
		})
		var tellers sync.WaitGroup
		for teller := range 3 {
			cli := etcdsim.Client(c)
			tellers.Go(func() {
				repeat(t, func(ctx context.Context, amount int) {
					transfer := func(stm concurrency.STM) error {
						own := fmt.Sprint("accounts/", teller)
						stm.Put(own, strconv.Itoa(balance(stm.Get(own))+amount))
						stm.Put("accounts/bank", strconv.Itoa(balance(stm.Get("accounts/bank"))-amount))
						return nil
					}
					_, _ = concurrency.NewSTM(cli, transfer, concurrency.WithAbortContext(ctx))
				})
			})
		}
		tellers.Wait()
	})
}
