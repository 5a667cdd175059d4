package lock

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/sim/simtest"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
)

var config = simtest.Config{Configure: etcdsim.EnablePort, Lease: time.Second, Linearizable: true}

func TestLock(t *testing.T) {
	simtest.Run(t, config, threeOwners((*Held).Fenced))
}

// Writing without the fence is a bug, because the holder may have lost the lock by the time its write
// is applied.
func TestWrong_WritesWithoutTheFence(t *testing.T) {
	unfenced := func(h *Held, ctx context.Context) clientv3.Txn { return h.client.Txn(ctx) }
	cfg := config
	cfg.Seeds = 50
	report := simtest.Fails(t, cfg, threeOwners(unfenced))
	assert.Contains(t, report, "is overwritten by")
	assert.Regexp(t, `lock_test.go:\d+: Txn\(then Put\("journal".*\n.*\n(.*UNKNOWN.*\n)?.*EXPIRED LEASE`, report)
}

type beginFunc func(*Held, context.Context) clientv3.Txn

// threeOwners returns a program in which three owners repeatedly acquire the lock and append their token
// to a journal, using a read followed by a write.
func threeOwners(begin beginFunc) func(*testing.T, *simtest.Cluster) {
	return func(t *testing.T, c *simtest.Cluster) {
		c.Always(journalOnlyGrows())
		var owners sync.WaitGroup
		for range 3 {
			cli := etcdsim.Client(c)
			owners.Go(func() {
				for range 6 {
					// An attempt may fail, but the journal must stay intact either way.
					_ = appendToken(t.Context(), cli, begin)
				}
			})
		}
		owners.Wait()
	}
}

func appendToken(ctx context.Context, cli *clientv3.Client, begin beginFunc) error {
	held, err := Acquire(ctx, cli, "lock", 2*time.Second)
	if err != nil {
		return err
	}
	defer held.Release()
	read, err := cli.Get(ctx, "journal")
	if err != nil {
		return err
	}
	journal := ""
	if len(read.Kvs) > 0 {
		journal = string(read.Kvs[0].Value)
	}
	time.Sleep(3 * time.Second) // simulated work, which outlasts the lease if its renewal fails
	_, err = begin(held, ctx).Then(clientv3.OpPut("journal", fmt.Sprintf("%s%03d ", journal, held.Token))).Commit()
	return err
}

// journalOnlyGrows returns a check that no write to the journal is lost and that the tokens increase.
func journalOnlyGrows() func(simtest.State) error {
	before := ""
	return func(s simtest.State) error {
		value, _ := s.Etcd().Get("journal")
		journal := string(value)
		tokens := strings.Fields(journal)
		if n := len(tokens); !strings.HasPrefix(journal, before) || n > 1 && tokens[n-1] <= tokens[n-2] {
			return fmt.Errorf("the journal %q is overwritten by %q", before, journal)
		}
		before = journal
		return nil
	}
}
