//go:build e2e && linux

package soak

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/consistency"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	// workloadPrefix is the prefix of the workload's keys in both key spaces.
	workloadPrefix = "soak/"
	counterPrefix  = workloadPrefix + consistency.CounterPrefix

	// clientsPerProtocol is a multiple of the number of nodes, so that each node has the same load.
	clientsPerProtocol = 6
	// operationInterval is the average pause between two operations of a client.
	operationInterval = 25 * time.Millisecond
	// operationTimeout is longer than a freeze, so that clients receive the responses of a resumed node.
	operationTimeout = 5 * time.Second
	// failurePause limits the number of unknown outcomes, which make a history expensive to check.
	failurePause = 200 * time.Millisecond

	// roundLength is the time after which the clients move to new keys and open new connections.
	roundLength = 5 * time.Second
	// keptRounds is the number of rounds whose keys and histories are kept. The final reads of a
	// round therefore follow the next few faults.
	keptRounds = 4
	// minProgress is the number of updates, reads or events that counts as progress.
	minProgress = 10
)

// workload runs clients and watchers, and checks their results while it runs. Its memory does not grow
// with time. Only the test's goroutine may start it, stop it and query it.
type workload struct {
	t         *testing.T
	dir       string
	seed      uint64
	endpoints atomic.Pointer[endpoints]

	spaces    []*keySpace
	protocols []*protocol
	watchers  []*watcher
	tasks     []*task
	// phaseStart is the progress at the end of the previous phase.
	phaseStart progress

	// renewing runs until the test ends, so that the restore has a lease to keep.
	writing, watching, renewing group
	// failure is the first error that ended a goroutine of the workload.
	failure atomic.Pointer[error]
}

// group is a set of goroutines that are stopped together.
type group struct {
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

func (g *group) stop() {
	g.cancel()
	g.wg.Wait()
}

// keySpace holds the evidence about one key space, which the clients of all its protocols share.
type keySpace struct {
	*consistency.Workload
	name string
	// dial connects the client that makes the final reads of each round.
	dial dialFunc
	// histories counts the checked rounds, and operations counts their operations.
	histories, operations atomic.Int64
}

type dialFunc func(e *endpoints, node int) (connection, error)

// protocol holds the totals of the clients of one protocol.
type protocol struct {
	name  string
	space *keySpace
	dial  dialFunc

	updates, reads atomic.Int64
	// failures counts the operations of the current phase that had no result.
	failures    atomic.Int64
	lastFailure atomic.Pointer[error]
}

func newWorkload(t *testing.T, c *localcluster.Cluster, seed uint64) *workload {
	w := &workload{t: t, dir: c.Dir(), seed: seed}
	w.useNodes(c)
	for _, g := range []*group{&w.writing, &w.watching, &w.renewing} {
		g.ctx, g.cancel = context.WithCancel(t.Context())
		t.Cleanup(g.stop)
	}
	return w
}

// useNodes makes new connections use the nodes of the cluster's current configuration file.
func (w *workload) useNodes(c *localcluster.Cluster) { w.endpoints.Store(endpointsOf(w.t, c)) }

func endpointsOf(t *testing.T, c *localcluster.Cluster) *endpoints {
	cfg := *c.Config()
	cfg.TLS.Cert = userFile(c, ".crt")
	cfg.TLS.Key = userFile(c, ".key")
	dialer, err := cfg.ClientDialer()
	require.NoError(t, err)
	e := &endpoints{native: c.ClientConfig(), dialer: dialer, adminDialer: c.Dialer()}
	e.native.TLS = dialer.TLS
	e.native.Connections = 1
	for _, name := range c.Names() {
		node := cfg.Node(name)
		e.etcd = append(e.etcd, net.JoinHostPort(node.IPs[0], strconv.Itoa(node.EtcdPort)))
	}
	return e
}

// spawn runs f in a goroutine of g. An error of f is a violation, unless g's context caused it.
func (w *workload) spawn(g *group, name string, f func(context.Context) error) {
	g.wg.Go(func() {
		if err := f(g.ctx); err != nil && !errors.Is(err, context.Canceled) {
			err = fmt.Errorf("%s: %w", name, err)
			w.failure.CompareAndSwap(nil, &err)
		}
	})
}

func (w *workload) startNative() {
	space := w.startKeySpace("native", clientsPerProtocol, (*endpoints).dialNative)
	native := &protocol{name: "native", space: space, dial: (*endpoints).dialNative}
	w.startWatchers(native, func(ctx context.Context, watcher *watcher, _ int) error {
		return watcher.watchNative(ctx, w.endpoints.Load())
	})
	w.startClients(native, 0)
}

// startEtcd starts the gRPC and JSON clients. The etcd key space must be empty.
func (w *workload) startEtcd(c *harness.Operator) {
	var first int64
	c.CallEtcd("the first revision", func(ctx context.Context, cl harness.EtcdClient) error {
		response, err := cl.Range(ctx, &pb.RangeRequest{Key: []byte(workloadPrefix)})
		first = response.GetHeader().GetRevision()
		return err
	})
	space := w.startKeySpace("etcd", 2*clientsPerProtocol, (*endpoints).dialGRPC)
	for i, p := range []*protocol{
		{name: "gRPC", space: space, dial: (*endpoints).dialGRPC},
		{name: "JSON", space: space, dial: (*endpoints).dialJSON},
	} {
		w.startWatchers(p, func(ctx context.Context, watcher *watcher, node int) error {
			conn, err := p.dial(w.endpoints.Load(), node)
			if err != nil {
				return err
			}
			defer conn.Close()
			return watcher.watchEtcd(ctx, conn.(*etcdStore), first)
		})
		w.startClients(p, i*clientsPerProtocol)
	}
}

func (w *workload) startKeySpace(name string, clients int, dial dialFunc) *keySpace {
	space := &keySpace{Workload: consistency.NewWorkload(workloadPrefix, clients), name: name, dial: dial}
	w.spaces = append(w.spaces, space)
	w.spawn(&w.writing, name+" key space", func(ctx context.Context) error {
		for harness.Sleep(ctx, roundLength) == nil {
			space.NextRound()
			for _, r := range space.Retire(keptRounds) {
				// Stopping the writers must not interrupt a check.
				if err := w.checkRound(w.t.Context(), space, r, true); err != nil {
					return err
				}
			}
		}
		return nil
	})
	return space
}

// checkRound reads the keys of a retired round and all counters, and checks the history of that round.
func (w *workload) checkRound(ctx context.Context, k *keySpace, r *consistency.Round, deleteKeys bool) error {
	node := r.Number
	retry := func(request func(context.Context, connection) error) error {
		return harness.Poll(ctx, harness.Timeout, func() error {
			node++
			conn, err := k.dial(w.endpoints.Load(), node)
			if err != nil {
				return err
			}
			defer conn.Close()
			ctx, cancel := context.WithTimeout(ctx, operationTimeout)
			defer cancel()
			return request(ctx, conn)
		})
	}
	err := retry(func(ctx context.Context, conn connection) error {
		return errors.Join(r.ReadAll(ctx, conn), k.Counters.Audit(ctx, conn))
	})
	if err != nil {
		return fmt.Errorf("the final reads of %s failed: %w", r.Prefix(), err)
	}
	operations, err := r.Check(w.dir)
	k.histories.Add(1)
	k.operations.Add(int64(operations))
	if err != nil || !deleteKeys {
		return err
	}
	return retry(func(ctx context.Context, conn connection) error {
		_, err := conn.DeletePrefix(ctx, r.Prefix())
		return err
	})
}

func (w *workload) startClients(p *protocol, firstID int) {
	w.protocols = append(w.protocols, p)
	for id := firstID; id < firstID+clientsPerProtocol; id++ {
		rng := rand.New(rand.NewPCG(w.seed, uint64(id+1)))
		w.spawn(&w.writing, fmt.Sprint(p.name, " client ", id), func(ctx context.Context) error {
			for ctx.Err() == nil {
				if err := w.runClient(ctx, p, id, rng); err != nil {
					return err
				}
			}
			return nil
		})
	}
}

// runClient performs operations for one roundLength. It begins with the node that belongs to the
// client, and moves to the next node after each failure.
func (w *workload) runClient(ctx context.Context, p *protocol, id int, rng *rand.Rand) error {
	ctx, cancel := context.WithTimeout(ctx, roundLength)
	defer cancel()
	for node := id; ctx.Err() == nil; node++ {
		conn, err := p.dial(w.endpoints.Load(), node)
		if err != nil {
			return err
		}
		for harness.Sleep(ctx, operationInterval/2+rand.N(operationInterval)) == nil {
			if err := p.operate(conn, id, rng); err != nil {
				p.lastFailure.Store(&err)
				p.failures.Add(1)
				time.Sleep(failurePause)
				break
			}
		}
		_ = conn.Close()
	}
	return nil
}

// operate performs and counts one random operation. It returns an error if the operation had no result.
func (p *protocol) operate(store consistency.Store, id int, rng *rand.Rand) error {
	update, err := p.space.Operate(store, id, rng, operationTimeout)
	if err != nil {
		return err
	}
	if update {
		p.updates.Add(1)
	} else {
		p.reads.Add(1)
	}
	return nil
}

// violation returns the first violation that a check has found so far, or nil.
func (w *workload) violation() error {
	if err := w.failure.Load(); err != nil {
		return *err
	}
	for _, space := range w.spaces {
		if err := space.Counters.Check(); err != nil {
			return fmt.Errorf("%s key space: %w", space.name, err)
		}
	}
	return nil
}

// progress holds the totals that must keep growing, by their descriptions.
type progress map[string]total

type total struct {
	count    int64
	required int64 // the increase that counts as progress
}

func (w *workload) progress() progress {
	totals := progress{}
	for _, p := range w.protocols {
		totals[p.name+" updates"] = total{p.updates.Load(), minProgress}
		totals[p.name+" reads"] = total{p.reads.Load(), minProgress}
	}
	for _, watcher := range w.watchers {
		totals["events of "+watcher.name] = total{watcher.events.Load(), minProgress}
	}
	for _, t := range w.tasks {
		totals[t.name] = total{t.completed.Load(), 1}
	}
	return totals
}

func (p progress) advancedSince(before progress) error {
	for _, name := range slices.Sorted(maps.Keys(p)) {
		if added := p[name].count - before[name].count; added < p[name].required {
			return fmt.Errorf("there were only %d more %s", added, name)
		}
	}
	return nil
}

// endPhase requires progress since its previous call, and logs the results of each protocol and task.
func (w *workload) endPhase(name string) {
	now := w.progress()
	require.NoError(w.t, now.advancedSince(w.phaseStart), "phase %s", name)
	added := func(name string) int64 { return now[name].count - w.phaseStart[name].count }
	for _, p := range w.protocols {
		var events int64
		for _, watcher := range w.watchers {
			if watcher.protocol == p {
				events += added("events of " + watcher.name)
			}
		}
		failures := "no failures"
		if n := p.failures.Swap(0); n > 0 {
			failures = fmt.Sprintf("%d failures (last: %v)", n, *p.lastFailure.Load())
		}
		w.t.Logf("phase %s, %s: %d updates, %d reads, %d watch events, %s", name, p.name, added(p.name+" updates"), added(p.name+" reads"), events, failures)
	}
	for _, t := range w.tasks {
		w.t.Logf("phase %s: %d %s, %d lapsed", name, added(t.name), t.name, t.lapsed.Swap(0))
	}
	w.phaseStart = now
}

// finish stops the workload and completes its checks. The keys of the last rounds and the lifelong
// lease remain.
func (w *workload) finish(c *harness.Operator) {
	w.writing.stop()
	require.NoError(w.t, w.violation())
	for _, space := range w.spaces {
		for _, r := range space.Retire(0) {
			require.NoError(w.t, w.checkRound(w.t.Context(), space, r, false), "%s key space", space.name)
		}
		w.t.Logf("%s key space: %d operations in %d histories are linearizable",
			space.name, space.operations.Load(), space.histories.Load())
	}
	c.WaitFor("all abandoned leases to expire", func(context.Context) error {
		if leases := readLeases(c); len(leases) != 1 {
			return fmt.Errorf("the leases are %v instead of only the lifelong one", leases)
		}
		return nil
	})
	ctx, cancel := context.WithTimeout(w.t.Context(), harness.Timeout)
	defer cancel()
	_, err := c.WaitEqual(ctx)
	require.NoError(w.t, err)

	stored := map[string]map[string]string{"native": c.ReadPlain(workloadPrefix), "etcd": c.ReadEtcd()}
	for _, watcher := range w.watchers {
		c.WaitFor(watcher.name+" to receive the last change", func(context.Context) error {
			require.NoError(w.t, w.violation())
			return watcher.compare(stored[watcher.protocol.space.name])
		})
	}
	w.watching.stop()
	require.NoError(w.t, w.violation())
	for _, watcher := range w.watchers {
		w.t.Logf("%s is complete: %d events, %d resets", watcher.name, watcher.events.Load(), watcher.resets.Load())
	}
}
