//go:build e2e

package bench

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/kubeload"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

const (
	// deletedKeys is the number of keys that one request deletes, if the store has twice as many.
	deletedKeys = 100_000
	// The writer and the reader of the background workload each send backgroundRate requests per
	// second, and share backgroundKeys keys.
	backgroundRate = 50
	backgroundKeys = 100
	// replaceTimeout is how long a replaced node may take until it votes.
	replaceTimeout = 30 * time.Minute
)

// A bulkPath is an operation that moves much data.
type bulkPath struct {
	name    string
	measure func(c *bulkCluster, b *testing.B) sample
	// targets holds the lowest rates relative to those of the baselines.
	targets map[role]float64
	// maxLatencyOf and p99Of name the baselines whose latencies the background workload should not
	// exceed. They are empty if there is no such target.
	maxLatencyOf, p99Of role
}

// The names of the paths that need special treatment.
const (
	loadPath   = "load"
	backupPath = "backup"
)

// bulkPaths has the deletion last, so that all other paths move the same data.
var bulkPaths = []bulkPath{
	{name: loadPath, measure: (*bulkCluster).load, targets: map[role]float64{etcd: 1.2}},
	{name: "snapshot", measure: (*bulkCluster).snapshot},
	{name: backupPath, measure: (*bulkCluster).backup, p99Of: base},
	{name: "restore", measure: (*bulkCluster).restore},
	{name: "replace", measure: (*bulkCluster).replace, targets: map[role]float64{etcd: 1.2}, p99Of: base},
	{name: "delete", measure: (*bulkCluster).deleteRange, maxLatencyOf: etcd},
}

// bulkRound holds the samples of one round, by the name of the path.
type bulkRound map[string]map[role]sample

// BenchmarkBulk measures the paths that move much data, with default settings and without a memory
// limit. In each round, every store gets a new cluster, which runs alone and is loaded once. The
// sub-benchmarks have names like Bulk/round_1/etcd/snapshot.
func BenchmarkBulk(b *testing.B) {
	size := harness.Gigabytes(b, sizeEnv, 2, 0.05)
	harness.RequireSpace(b, 3e9+12*size)
	keys := kubeload.KeysFor(size)
	source := filepath.Join(harness.Dir(b), "source")
	writeSynced(b, source, io.LimitReader(rand.NewChaCha8([32]byte{}), size))

	var complete []bulkRound
	for number := range rounds(3) {
		round := bulkRound{}
		for _, path := range bulkPaths {
			round[path.name] = map[role]sample{}
		}
		passed := b.Run(fmt.Sprint("round_", number+1), func(b *testing.B) {
			stores := []role{etcd, base, ours}
			for _, i := range rand.Perm(len(stores)) {
				b.Run(string(stores[i]), func(b *testing.B) { round.measureStore(b, stores[i], keys) })
			}
			round.measureCopy(b, source, keys)
			b.Log("\n" + newBulkReport(size, []bulkRound{round}).markdown())
		})
		if passed && len(round[loadPath]) > 0 {
			complete = append(complete, round)
		}
	}
	if len(complete) > 0 {
		newBulkReport(size, complete).publish(b)
	}
}

// measureCopy copies a file that is in the page cache, computes its SHA-256, and syncs the copy. It
// adds the result to every path.
func (round bulkRound) measureCopy(b *testing.B, source string, keys int) {
	file, err := os.Open(source)
	require.NoError(b, err)
	defer file.Close()
	syscall.Sync()
	start := time.Now()
	writeSynced(b, filepath.Join(harness.Dir(b), "copy"), io.TeeReader(file, sha256.New()))
	seconds := time.Since(start).Seconds()
	for _, samples := range round {
		samples[plainCopy] = sample{Seconds: seconds, PerSecond: float64(keys) / seconds}
	}
}

func writeSynced(b *testing.B, path string, content io.Reader) {
	file, err := os.Create(path)
	require.NoError(b, err)
	// The wrapper hides the file's ReadFrom method, which would ignore the buffer.
	_, err = io.CopyBuffer(struct{ io.Writer }{file}, content, make([]byte, 1<<20))
	require.NoError(b, errors.Join(err, file.Sync(), file.Close()))
}

// measureStore starts a cluster, and runs the selected paths on it until one fails.
func (round bulkRound) measureStore(b *testing.B, r role, keys int) {
	store := startBulkStore(b, r)
	dir := harness.Dir(b)
	c := &bulkCluster{
		bulkStore:    store,
		conns:        kubeload.Dial(b, store.Endpoints()...),
		keys:         keys,
		pods:         kubeload.New("/registry/pods/", keys),
		leases:       kubeload.New("/registry/leases/", backgroundKeys),
		snapshotFile: filepath.Join(dir, "snapshot"),
		backupFile:   filepath.Join(dir, "backup"),
	}
	_, err := c.leases.Fill(b.Context(), c.conns, backgroundKeys)
	require.NoError(b, err)
	for _, path := range bulkPaths {
		if path.name == backupPath && r == etcd {
			continue
		}
		passed := b.Run(path.name, func(b *testing.B) {
			c.profile(b)
			s := path.measure(c, b)
			round[path.name][r] = s
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(s.Seconds, "s")
			b.ReportMetric(s.PerSecond, "ops/s")
			b.ReportMetric(s.NodesMicros, "nodes-µs/op")
		})
		if !passed {
			return
		}
		// The other paths need the keys even if the first was not selected.
		if path.name == loadPath && c.pods.Keys() == 0 {
			round[loadPath][r] = c.load(b)
		}
	}
}

// bulkCluster is the cluster of one store in one round.
type bulkCluster struct {
	bulkStore
	conns  kubeload.Conns // in the order of the nodes
	keys   int            // the number of pods to load
	pods   *kubeload.Data
	leases *kubeload.Data // the keys of the background workload

	snapshotFile, backupFile string
}

func (c *bulkCluster) load(b *testing.B) sample {
	return c.timed(func() int64 {
		window, err := c.pods.Fill(b.Context(), c.conns, c.keys)
		require.NoError(b, err)
		if window.Failed > 0 {
			harness.LogWindow(b, "transactions", &window)
		}
		return c.pods.Keys()
	})
}

func (c *bulkCluster) snapshot(b *testing.B) sample {
	command := c.snapshotCommand(b)
	return c.withBackground(b, c.conns, func() sample { return c.timedCommand(b, command) })
}

func (c *bulkCluster) snapshotCommand(b *testing.B) []string {
	return []string{etcdcluster.Etcdctl(b), "--endpoints", c.Endpoints()[c.leader(b)], "snapshot", "save", c.snapshotFile}
}

func (c *bulkCluster) backup(b *testing.B) sample {
	return c.withBackground(b, c.conns, func() sample { return c.timedCommand(b, c.backupCommand(c.backupFile)) })
}

func (c *bulkCluster) restore(b *testing.B) sample {
	file := c.backupFile
	create := c.backupCommand(file)
	if create == nil {
		file = c.snapshotFile
		create = c.snapshotCommand(b)
	}
	if _, err := os.Stat(file); err != nil { // The path that writes the file was not selected.
		mustRun(b, create...)
	}
	command := c.restoreCommand(b, file)
	c.settle()
	return c.timedCommand(b, command)
}

// replace measures the time from the start of an empty node until it votes and has served a
// linearizable read.
func (c *bulkCluster) replace(b *testing.B) sample {
	ctx := b.Context()
	node := (c.leader(b) + 1) % len(c.conns)
	require.NoError(b, c.Wipe(ctx, node))
	others := slices.Delete(slices.Clone(c.conns), node, node+1)
	s := c.withBackground(b, others, func() sample {
		return c.timed(func() int64 {
			require.NoError(b, c.Spawn(node))
			var fatal error
			err := harness.Poll(ctx, replaceTimeout, func() error {
				if c.PIDs()[node] == 0 {
					fatal = errors.New("the new node has exited")
					return nil
				}
				if err := c.checkVote(ctx, node); err != nil {
					return err
				}
				err := c.pods.Get(ctx, c.conns[node])
				if errors.Is(err, load.ErrWrong) {
					fatal = err
					return nil
				}
				return err
			})
			require.NoError(b, errors.Join(err, fatal))
			return c.pods.Keys()
		})
	})
	c.logCatchUp(b, node)
	return s
}

// deleteRange deletes many keys with one request. The background workload continues until all nodes
// have written the deletion to their stores.
func (c *bulkCluster) deleteRange(b *testing.B) sample {
	leader := c.conns[c.leader(b)]
	c.flush(b)
	return c.withBackground(b, c.conns, func() sample {
		s := c.timed(func() int64 {
			deleted, err := c.pods.DeleteFirst(b.Context(), leader, int64(min(deletedKeys, c.keys/2)))
			require.NoError(b, err)
			b.Logf("deleted %d keys", deleted)
			return deleted
		})
		time.Sleep(harness.Size(2*time.Second, warmUp))
		c.flush(b)
		return s
	})
}

func (c *bulkCluster) leader(b *testing.B) int {
	leader, err := c.Leader(b.Context())
	require.NoError(b, err)
	return leader
}

func (c *bulkCluster) runningPIDs() []int {
	return slices.DeleteFunc(c.PIDs(), func(pid int) bool { return pid == 0 })
}

// settle gives the nodes and the file system some time to finish the work that an earlier path has left.
func (c *bulkCluster) settle() {
	m := meter{pids: c.runningPIDs(), budget: harness.Size(15*time.Second, 0)}
	m.settle()
	syscall.Sync()
}

// timed measures work, which returns the number of keys that it has moved.
func (c *bulkCluster) timed(work func() (keys int64)) sample {
	cpuBefore := harness.CPUTime(c.runningPIDs()...)
	start := time.Now()
	keys := float64(work())
	seconds := time.Since(start).Seconds()
	cpu := harness.CPUTime(c.runningPIDs()...) - cpuBefore
	return sample{Seconds: seconds, PerSecond: keys / seconds, NodesMicros: float64(cpu.Microseconds()) / keys}
}

func (c *bulkCluster) timedCommand(b *testing.B, command []string) sample {
	return c.timed(func() int64 {
		mustRun(b, command...)
		return c.pods.Keys()
	})
}

// withBackground lets the cluster settle, and then takes a sample while a paced writer and a paced
// reader use the given nodes in turn. It adds their latencies to the sample.
func (c *bulkCluster) withBackground(b *testing.B, conns kubeload.Conns, measure func() sample) sample {
	c.settle()
	start := func(request func(context.Context, pb.KVClient) error) *load.Run {
		sent := 0
		next := func(ctx context.Context, _ int) error {
			sent++
			return request(ctx, conns[sent%len(conns)])
		}
		return rawload.Calls{Clients: 1, Rate: backgroundRate, Request: next}.Start(b.Context())
	}
	finish := func(name string, run *load.Run) latencies {
		require.NoError(b, run.Stop(), name)
		window := run.Take()
		longest := window.Max()
		if window.Failed > 0 { // The histogram holds only the successful requests.
			harness.LogWindow(b, name, &window)
			longest = max(longest, window.Stall)
		}
		return latencies{P99Micros: window.At(99).Microseconds(), MaxMicros: longest.Microseconds()}
	}
	writer := start(c.leases.Update)
	reader := start(c.leases.Get)
	writer.Wait(b.Context(), warmUp)
	s := measure()
	s.Writer = finish("background writer", writer)
	s.Reader = finish("background reader", reader)
	return s
}
