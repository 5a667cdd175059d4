//go:build e2e

package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	writePause = 20 * time.Millisecond
	// ringKeys is the number of keys in each key space that the workload overwrites and deletes.
	ringKeys = 100
	// massPrefix is the prefix of massKeys keys in each key space, which only a mass delete changes.
	massPrefix = "mass/"
	massKeys   = 1000
	// massBatch is below the limit on the number of operations in an etcd transaction.
	massBatch = 100
	// clockMargin is the time without writes on each side of the second before a mass delete. It covers
	// the difference between the test's clock and the time of the log.
	clockMargin = 500 * time.Millisecond
)

// write is one atomic and idempotent update, together with the test's observations of it.
type write struct {
	etcd         bool              // selects the key space
	set          map[string]string // nil for a delete
	deletePrefix string

	acked    time.Time // zero if the outcome is unknown
	latency  time.Duration
	attempts int
	// instance is an instance at which this write has been applied and the next one has not been sent.
	// It is 0 if the workload stopped before it had found one.
	instance uint64
	revision int64 // 0 in the native key space
}

// state holds the keys and values of both key spaces.
type state struct{ plain, etcd map[string]string }

// stateAfter returns the state that the writes produce in an empty cluster.
func stateAfter(writes []write) state {
	s := state{plain: map[string]string{}, etcd: map[string]string{}}
	for _, w := range writes {
		keys := s.plain
		if w.etcd {
			keys = s.etcd
		}
		if w.set == nil {
			maps.DeleteFunc(keys, func(key, _ string) bool { return strings.HasPrefix(key, w.deletePrefix) })
		}
		maps.Copy(keys, w.set)
	}
	return s
}

// differences describes how got differs from s, or returns "".
func (s state) differences(got state) string {
	if d := harness.Differences(s.plain, got.plain); d != "" {
		return "native key space: " + d
	}
	if d := harness.Differences(s.etcd, got.etcd); d != "" {
		return "etcd key space: " + d
	}
	return ""
}

// workload is the only writer of a cluster. It sends one write at a time and repeats that write until
// it is acknowledged. Its record therefore determines the state at every point, without any
// information from the archive.
type workload struct {
	cluster *cluster
	native  *client.Client
	cancel  context.CancelFunc
	// stop interrupts the writer and waits for it to end. It may be called repeatedly.
	stop func()

	// turn is held for the duration of a write.
	turn sync.Mutex
	// mu protects the following fields.
	mu     sync.Mutex
	writes []write
	err    error // reason why the writer has given up
}

// startWorkload writes the keys below massPrefix, and then continues to write in the background.
func (c *cluster) startWorkload() *workload {
	w := &workload{cluster: c, native: c.NewClient()}
	ctx, cancel := context.WithCancel(c.t.Context())
	w.cancel = cancel
	var wg sync.WaitGroup
	w.stop = sync.OnceFunc(func() {
		cancel()
		wg.Wait()
		_ = w.native.Close()
	})
	c.t.Cleanup(w.stop)
	for first := 0; first < massKeys; first += massBatch {
		batch := map[string]string{}
		for i := range massBatch {
			batch[fmt.Sprint(massPrefix, first+i)] = fmt.Sprint("value ", first+i)
		}
		require.NoError(c.t, w.perform(ctx, write{set: batch}))
		require.NoError(c.t, w.perform(ctx, write{set: batch, etcd: true}))
	}
	wg.Go(func() { w.run(ctx) })
	return w
}

func (w *workload) run(ctx context.Context) {
	for i := 0; harness.Sleep(ctx, writePause) == nil; i++ {
		w.turn.Lock()
		err := ctx.Err()
		if err == nil {
			err = w.perform(ctx, nthWrite(i))
		}
		w.turn.Unlock()
		if err != nil && ctx.Err() == nil {
			w.mu.Lock()
			w.err = err
			w.mu.Unlock()
			return
		}
	}
}

// nthWrite alternates between the key spaces. Every seventh write is a delete.
func nthWrite(i int) write {
	key := fmt.Sprintf("ring/%03d", i/2%ringKeys)
	if i%7 == 0 {
		return write{etcd: i%2 == 1, deletePrefix: key}
	}
	return write{etcd: i%2 == 1, set: map[string]string{key: fmt.Sprint("write ", i)}}
}

// perform repeats a write until it is acknowledged. It records the write even if that fails.
func (w *workload) perform(ctx context.Context, next write) error {
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.writes = append(w.writes, next)
	}()
	start := time.Now()
	err := retry(ctx, func(ctx context.Context) (err error) {
		next.attempts++
		if next.etcd {
			next.revision, err = w.sendEtcd(ctx, next)
			return err
		}
		return w.sendNative(ctx, next)
	})
	if err != nil {
		return err
	}
	next.acked = time.Now()
	next.latency = next.acked.Sub(start)
	return retry(ctx, func(ctx context.Context) (err error) {
		next.instance, err = w.appliedInstance(ctx)
		return err
	})
}

func retry(ctx context.Context, request func(context.Context) error) error {
	return harness.Poll(ctx, harness.Timeout, func() error {
		ctx, cancel := context.WithTimeout(ctx, harness.RequestTimeout)
		defer cancel()
		return request(ctx)
	})
}

func (w *workload) sendNative(ctx context.Context, next write) error {
	if next.set == nil {
		_, err := w.native.DeletePrefix(ctx, next.deletePrefix)
		return err
	}
	batch := client.NewSequence()
	for key, value := range next.set {
		batch.Set(key, []byte(value))
	}
	return w.native.Apply(ctx, batch)
}

// sendEtcd uses the nodes in turn, so that followers forward some of the writes.
func (w *workload) sendEtcd(ctx context.Context, next write) (revision int64, err error) {
	names := w.cluster.Names()
	conn, err := harness.DialEtcd(w.cluster.Cluster, names[(len(w.writes)+next.attempts)%len(names)])
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	kv := pb.NewKVClient(conn)
	if next.set == nil {
		end := []byte(next.deletePrefix)
		end[len(end)-1]++
		response, err := kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(next.deletePrefix), RangeEnd: end})
		return response.GetHeader().GetRevision(), err
	}
	var txn pb.TxnRequest
	for key, value := range next.set {
		put := &pb.PutRequest{Key: []byte(key), Value: []byte(value)}
		txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
	}
	response, err := kv.Txn(ctx, &txn)
	return response.GetHeader().GetRevision(), err
}

// appliedInstance returns the last instance that the master has applied. The read in the middle
// proves that this node has applied every acknowledged write.
func (w *workload) appliedInstance(ctx context.Context) (uint64, error) {
	master, err := w.native.Admin().WhoMaster(ctx)
	if err != nil {
		return 0, err
	}
	if _, err := w.native.Exists(ctx, massPrefix); err != nil {
		return 0, err
	}
	if again, err := w.native.Admin().WhoMaster(ctx); err != nil || again != master {
		return 0, fmt.Errorf("the master has changed from %s to %q (error: %v)", master, again, err)
	}
	index, err := w.native.GetTxID(ctx, master)
	return uint64(index), err
}

// record returns the writes so far. It fails the test if the writer has given up.
func (w *workload) record() []write {
	w.cluster.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	require.NoError(w.cluster.t, w.err, "the workload failed")
	return slices.Clone(w.writes)
}

// finish stops the writer between two writes, and returns the complete record.
func (w *workload) finish() []write {
	w.turn.Lock()
	w.cancel()
	w.turn.Unlock()
	w.stop()
	return w.record()
}

// waitForWrites waits for count more writes, and returns the last one.
func (w *workload) waitForWrites(count int) write {
	w.cluster.t.Helper()
	target := len(w.record()) + count
	w.cluster.WaitFor("writes to be acknowledged", func(context.Context) error {
		if missing := target - len(w.record()); missing > 0 {
			return fmt.Errorf("%d are missing", missing)
		}
		return nil
	})
	return w.record()[target-1]
}

// massDelete deletes the keys below massPrefix in both key spaces. It returns the last whole second
// before the delete, and the state at that time.
func (w *workload) massDelete() (second time.Time, before state) {
	t := w.cluster.t
	w.turn.Lock()
	defer w.turn.Unlock()
	before = stateAfter(w.record())
	second = time.Now().Add(clockMargin + time.Second).Truncate(time.Second)
	time.Sleep(time.Until(second.Add(clockMargin)))
	require.NoError(t, w.perform(t.Context(), write{deletePrefix: massPrefix}))
	require.NoError(t, w.perform(t.Context(), write{deletePrefix: massPrefix, etcd: true}))
	return second, before
}
