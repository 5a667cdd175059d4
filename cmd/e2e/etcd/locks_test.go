//go:build e2e

package etcd

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const (
	lockClients      = 20
	lockLeaseSeconds = 2
)

// TestFencingRejectsWritesOfFormerLockHolders lets 20 clients take one lock in turn. Some holders
// pause until their lease has expired, and then try to write.
func TestFencingRejectsWritesOfFormerLockHolders(t *testing.T) {
	w := &lockWorkload{fenced: true}
	w.run(t)
	assert.Zero(t, w.staleWrites.Load(), "a client wrote after another client had taken over its lock")
	assert.Positive(t, w.rejected.Load(), "no write was rejected")
}

// TestControlFormerLockHoldersWriteWithoutFencing shows that the workload produces stale writes,
// and detects them, if the writes omit the comparison.
func TestControlFormerLockHoldersWriteWithoutFencing(t *testing.T) {
	w := &lockWorkload{fenced: false}
	w.run(t)
	assert.Positive(t, w.staleWrites.Load())
}

// lockWorkload is a set of clients that each take the lock and write their fencing token to one
// key. The token is the create revision of the holder's lock key.
type lockWorkload struct {
	// fenced makes each write conditional on the token.
	fenced bool

	acquired atomic.Int64
	pauses   atomic.Int64
	// rejected counts the writes whose comparison failed.
	rejected atomic.Int64
	// staleWrites counts the writes that replaced a higher token.
	staleWrites atomic.Int64
}

// run runs the workload for its planned duration, and after that until at least one client has
// tried to write after losing the lock.
func (w *lockWorkload) run(t *testing.T) {
	clients := connect(t, arakoon.start(t), lockClients)
	seed := harness.Seed(t)
	var running sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	for i, client := range clients {
		rng := rand.New(rand.NewPCG(seed, uint64(i)))
		running.Go(func() {
			for ctx.Err() == nil {
				w.lockAndWrite(ctx, client, rng)
			}
		})
	}
	time.Sleep(harness.Duration(30*time.Second, 5*time.Second))
	err := harness.Poll(ctx, harness.Timeout, func() error {
		if w.rejected.Load()+w.staleWrites.Load() == 0 {
			return errors.New("no client has lost its lock, so leases may not be expiring")
		}
		return nil
	})
	stop()
	running.Wait()
	t.Logf("%d acquisitions, %d pauses, %d rejected writes, %d stale writes",
		w.acquired.Load(), w.pauses.Load(), w.rejected.Load(), w.staleWrites.Load())
	require.NoError(t, err)
}

// lockAndWrite takes the lock and writes once. One holder in ten first pauses, without renewing
// its lease. An error abandons the attempt, as it would in an application.
func (w *lockWorkload) lockAndWrite(ctx context.Context, client *clientv3.Client, rng *rand.Rand) {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(lockLeaseSeconds), concurrency.WithContext(ctx))
	if err != nil {
		return
	}
	defer session.Close() // This releases the lock.
	lock := concurrency.NewMutex(session, "lock")
	if lock.Lock(ctx) != nil {
		return
	}
	own, err := client.Get(ctx, lock.Key())
	if err != nil || len(own.Kvs) == 0 {
		return
	}
	w.acquired.Add(1)
	if rng.IntN(10) == 0 {
		w.pauses.Add(1)
		session.Orphan()
		pause := time.Duration(rng.Int64N(int64(3 * lockLeaseSeconds * time.Second)))
		if harness.Sleep(ctx, pause) != nil {
			return
		}
	}
	w.write(ctx, client, lock.Key(), own.Kvs[0].CreateRevision)
}

func (w *lockWorkload) write(ctx context.Context, client *clientv3.Client, lockKey string, token int64) {
	txn := client.Txn(ctx)
	if w.fenced {
		txn = txn.If(clientv3.Compare(clientv3.CreateRevision(lockKey), "=", token))
	}
	response, err := txn.Then(clientv3.OpPut("guarded", strconv.FormatInt(token, 10), clientv3.WithPrevKV())).Commit()
	if err != nil {
		return
	}
	if !response.Succeeded {
		w.rejected.Add(1)
		return
	}
	replaced := response.Responses[0].GetResponsePut().GetPrevKv().GetValue()
	previous, _ := strconv.ParseInt(string(replaced), 10, 64) // The first write replaces no value.
	if previous > token {
		w.staleWrites.Add(1)
	}
}
