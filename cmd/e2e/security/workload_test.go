//go:build e2e

package security

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/consistency"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	writers = 4
	// fastPace and slowPace are the pauses between two operations of a worker.
	fastPace = 10 * time.Millisecond
	slowPace = 100 * time.Millisecond
	// operationTimeout limits one operation of a worker.
	operationTimeout = 5 * time.Second
	// stallTimeout is the time without a response after which a client looks for the master again.
	stallTimeout = 300 * time.Millisecond
	// workloadKey is a key of the workload, and the prefix of its other keys.
	workloadKey = "workload"
	// lockSeconds is the time to live of a lease that a well-behaved client keeps alive.
	lockSeconds = 5
)

// worker is a well-behaved client that repeats one operation.
type worker struct {
	name     string
	acks     consistency.Acks
	failures int
	firstErr error
	lastErr  error
	// latencies holds the durations of the operations that workload.add has run.
	latencies []time.Duration
	// longestGap is set when the workload stops.
	longestGap time.Duration
}

// record records the result of an operation. Only the worker's goroutine may call it.
func (w *worker) record(err error) {
	if err != nil {
		w.failures++
		w.firstErr = cmp.Or(w.firstErr, err)
		w.lastErr = err
		return
	}
	w.acks.Record(time.Now())
}

// workload is the set of well-behaved clients that run during an attack. Its results may be read
// after stop has returned.
type workload struct {
	config  client.Config
	workers []*worker
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	writes  consistency.Writes

	mu         sync.Mutex
	wrongReads []string // descriptions of reads that missed an acknowledged update
}

func startWorkload(a *attacker) *workload {
	ctx, cancel := context.WithCancel(a.t.Context())
	w := &workload{config: a.cluster.ClientConfig(), cancel: cancel}
	if a.hasUsers {
		a = a.withKeyOf(workloadUser)
		w.config = a.clientConfig()
	} else {
		w.config.StallTimeout = stallTimeout
		w.config.DialTimeout = stallTimeout
	}
	w.config.Connections = 1
	a.t.Cleanup(w.wg.Wait)

	for i := range writers {
		cl := a.newClient(ctx, w.config)
		n := 0
		w.add(ctx, fmt.Sprint("writer ", i), fastPace, func(ctx context.Context) error {
			n++
			return w.writeAndRead(ctx, cl, fmt.Sprintf("%s/%d/%d", workloadKey, i, n))
		})
	}
	large := a.newClient(ctx, w.config)
	w.add(ctx, "the writer of 200 KiB values", slowPace, func(ctx context.Context) error {
		return large.Set(ctx, workloadKey, make([]byte, 200<<10))
	})
	w.add(ctx, "the client that reconnects for each read", slowPace, w.connectAndRead)
	for _, node := range a.cluster.Config().Nodes {
		if node.EtcdPort != 0 {
			w.addEtcdWorkers(ctx, a, node.Name)
		}
		w.add(ctx, "the status poller of "+node.Name, slowPace, func(ctx context.Context) error {
			return a.pollStatus(ctx, node.Name)
		})
	}
	if a.hasUsers {
		w.addNativeWatcher(ctx, a)
		for _, node := range a.cluster.Names() {
			w.addLeaseWorkers(ctx, a, node)
		}
	}
	return w
}

// newWorker adds a worker that has been waiting to be served since start.
func (w *workload) newWorker(name string, start time.Time) *worker {
	added := &worker{name: name}
	added.acks.MeasureFrom(start)
	w.workers = append(w.workers, added)
	return added
}

// add starts a worker that repeats an operation until ctx ends.
func (w *workload) add(ctx context.Context, name string, pace time.Duration, operation func(context.Context) error) {
	added := w.newWorker(name, time.Now())
	w.wg.Go(func() {
		for ctx.Err() == nil {
			opCtx, cancel := context.WithTimeout(ctx, operationTimeout)
			began := time.Now()
			err := operation(opCtx)
			cancel()
			if ctx.Err() == nil {
				added.record(err)
				added.latencies = append(added.latencies, time.Since(began))
			}
			time.Sleep(pace)
		}
	})
}

// addEtcdWorkers starts a writer and a watcher on the etcd port of a node.
func (w *workload) addEtcdWorkers(ctx context.Context, a *attacker, node string) {
	key := []byte(workloadKey)
	writer := a.newEtcdClient(ctx, node)
	w.add(ctx, "the etcd writer at "+node, fastPace, func(ctx context.Context) error {
		_, putErr := writer.Put(ctx, &pb.PutRequest{Key: key})
		_, rangeErr := writer.Range(ctx, &pb.RangeRequest{Key: key})
		return errors.Join(putErr, rangeErr)
	})
	w.add(ctx, "the etcd watcher at "+node, fastPace, a.newEtcdClient(ctx, node).watch(ctx, key))
}

// addNativeWatcher starts a watcher of the keys of the first writer.
func (w *workload) addNativeWatcher(ctx context.Context, a *attacker) {
	cl := a.newClient(ctx, w.config)
	watcher := w.newWorker("the native watcher", time.Now())
	w.wg.Go(func() {
		for batch, err := range cl.Watch(ctx, workloadKey+"/0/", client.ResumeToken{}) {
			if ctx.Err() == nil && (err != nil || len(batch.Changes) > 0) {
				watcher.record(err)
			}
		}
	})
}

// addLeaseWorkers starts two clients on the etcd port of a node. One keeps a lease alive, and the
// other takes and releases a lock, each time with a new lease.
func (w *workload) addLeaseWorkers(ctx context.Context, a *attacker, node string) {
	cl := a.newEtcdClient(ctx, node)
	held, err := cl.lock(ctx, workloadKey+"/held/"+node)
	require.NoError(a.t, err)
	stream, err := cl.LeaseKeepAlive(ctx)
	require.NoError(a.t, err)
	w.add(ctx, "the lease holder at "+node, slowPace, func(context.Context) error { return renew(stream, held) })
	w.add(ctx, "the lock user at "+node, slowPace, cl.cycleLock(workloadKey+"/lock/"+node))
}

// cycleLock returns a function that grants a lease, attaches key to it, and revokes it, in turn. Each
// call sends one request, so that a gap is the wait for a single response.
func (c etcdClient) cycleLock(key string) func(context.Context) error {
	var lease int64
	var attached bool
	return func(ctx context.Context) (err error) {
		switch {
		case lease == 0:
			// No client keeps this lease alive, so it must outlast the three requests.
			var granted *pb.LeaseGrantResponse
			granted, err = c.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(3 * operationTimeout.Seconds())})
			lease = granted.GetID()
		case !attached:
			_, err = c.Put(ctx, &pb.PutRequest{Key: []byte(key), Lease: lease})
			attached = true
		default:
			_, err = c.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: lease})
			lease = 0
			attached = false
		}
		return err
	}
}

// lock grants a lease of lockSeconds, attaches key to it, and returns its ID.
func (c etcdClient) lock(ctx context.Context, key string) (lease int64, err error) {
	granted, err := c.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: lockSeconds})
	if err != nil {
		return 0, err
	}
	_, err = c.Put(ctx, &pb.PutRequest{Key: []byte(key), Lease: granted.ID})
	return granted.ID, err
}

// stop stops the workers. The time since a worker was last served counts as a gap.
func (w *workload) stop() {
	end := time.Now()
	w.cancel()
	w.wg.Wait()
	for _, each := range w.workers {
		each.longestGap = each.acks.LongestGap(end)
	}
}

// slowest returns the worker with the longest gap.
func (w *workload) slowest() *worker {
	slowest := w.workers[0]
	for _, each := range w.workers {
		if each.longestGap > slowest.longestGap {
			slowest = each
		}
	}
	return slowest
}

func (w *workload) writeAndRead(ctx context.Context, cl *client.Client, key string) error {
	if err := w.writes.Set(ctx, consistency.Native{Client: cl}, key, key); err != nil {
		return err
	}
	got, err := cl.Get(ctx, key)
	w.mu.Lock()
	defer w.mu.Unlock()
	if errors.Is(err, client.ErrNotFound) || err == nil && string(got) != key {
		w.wrongReads = append(w.wrongReads, fmt.Sprintf("reading %s returned %q", key, got))
	}
	return err
}

func (w *workload) connectAndRead(ctx context.Context) error {
	cl, err := client.New(w.config)
	if err != nil {
		return err
	}
	defer func() { _ = cl.Close() }()
	_, err = cl.Exists(ctx, workloadKey)
	return err
}

// pollStatus requests the status page of a node. It ignores errors while the node is marked as killed.
func (a *attacker) pollStatus(ctx context.Context, name string) error {
	_, err := a.cluster.Brief(ctx, name)
	if _, killed := a.killed.Load(name); err != nil && killed {
		return nil
	}
	// A response that was sent just before the kill does not mean that the node is back.
	if a.cluster.PID(name) != 0 {
		a.killed.Delete(name)
	}
	return err
}

// lostWrites returns the acknowledged updates that are missing.
func (w *workload) lostWrites(ctx context.Context) ([]consistency.Write, error) {
	cl, err := client.New(w.config)
	if err != nil {
		return nil, err
	}
	defer func() { _ = cl.Close() }()
	return w.writes.Lost(ctx, consistency.Native{Client: cl})
}

func TestWorkloadCountsGapThatLastsUntilTheEnd(t *testing.T) {
	start := time.Now().Add(-time.Minute)
	w := &workload{cancel: func() {}}
	served := w.newWorker("served", start.Add(59*time.Second))
	served.record(nil)
	lockedOut := w.newWorker("locked out", start)
	lockedOut.record(errors.New("refused"))

	w.stop()

	require.Same(t, lockedOut, w.slowest())
	require.GreaterOrEqual(t, lockedOut.longestGap, time.Minute)
	require.Less(t, served.longestGap, time.Minute)
}
