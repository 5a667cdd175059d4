//go:build e2e

package bench

import (
	"crypto/rand"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// memoryLoad is a series of puts of incompressible values, after which the memory is measured.
type memoryLoad struct {
	name       string
	title      string
	nodes      int
	puts       int64
	keys       int64 // the puts cycle through this many ascending keys
	valueBytes int

	// The targets of the load. Zero means that there is none.
	anonymousTarget float64 // the highest anonymous memory in MB
	residentTarget  float64 // the highest resident memory, relative to etcd's
}

var memoryLoads = []memoryLoad{
	{name: "small_50k", title: "50,000 puts of 100 bytes", nodes: 1, puts: 50_000, keys: keyCount, valueBytes: valueBytes,
		anonymousTarget: 60},
	{name: "small_300k", title: "300,000 puts of 100 bytes", nodes: 1, puts: 300_000, keys: keyCount, valueBytes: valueBytes,
		anonymousTarget: 110},
	{name: "large", title: "150,000 puts of 4 KiB", nodes: 3, puts: 150_000, keys: 150_000, valueBytes: 4 << 10,
		residentTarget: 1.6},
}

// memoryUse holds the highest values among the nodes of a cluster, in MB.
type memoryUse struct{ anonymous, resident, peak float64 }

func memoryOf(pids []int) (used memoryUse, err error) {
	for _, pid := range pids {
		resident, peak, err := harness.Memory(pid)
		if err != nil {
			return used, err
		}
		anonymous, err := harness.AnonymousMemory(pid)
		if err != nil {
			return used, err
		}
		used.anonymous = max(used.anonymous, float64(anonymous)/1e6)
		used.resident = max(used.resident, float64(resident)/1e6)
		used.peak = max(used.peak, float64(peak)/1e6)
	}
	return used, nil
}

// BenchmarkMemory measures the memory of nodes without a memory limit, directly after each load. Its
// sub-benchmarks have names of the form LOAD/STORE. Each has a new cluster, which runs alone.
func BenchmarkMemory(b *testing.B) {
	if _, _, err := harness.Memory(os.Getpid()); err != nil {
		harness.Skip(b, "this benchmark needs /proc: %v", err)
	}
	harness.RequireSpace(b, 6e9)
	for _, l := range memoryLoads {
		b.Run(l.name, l.compare)
	}
}

func (l memoryLoad) compare(b *testing.B) {
	used := map[role]memoryUse{}
	b.Run(string(etcd), func(b *testing.B) {
		members := etcdcluster.Start(b, etcdcluster.Options{Members: l.nodes})
		used[etcd] = l.measure(b, etcdCluster(members), members.Endpoints())
	})
	measure := func(b *testing.B, r role, binary string) {
		nodes := harness.NewCluster(b, localcluster.Options{Binary: binary, Nodes: l.nodes, Etcd: true})
		c := startNodes(b, r, nodes)
		harness.Profile(b, nodes)
		used[r] = l.measure(b, c, enableEtcd(b, nodes))
	}
	b.Run(string(base), func(b *testing.B) { measure(b, base, baseBinary(b)) })
	b.Run(string(ours), func(b *testing.B) { measure(b, ours, harness.Binary(b)) })
	if used[ours].resident == 0 || used[etcd].resident == 0 {
		return
	}
	if l.anonymousTarget > 0 {
		harness.LogAtMost(b, "anonymous memory in MB", used[ours].anonymous, l.anonymousTarget)
	}
	if l.residentTarget > 0 {
		harness.LogAtMost(b, "resident memory relative to etcd", used[ours].resident/used[etcd].resident, l.residentTarget)
	}
	results.Notes = append(results.Notes, fmt.Sprintf("Memory after %s: %.0f / %.0f MB resident, %.0f / %.0f MB anonymous",
		l.title, used[ours].resident, used[etcd].resident, used[ours].anonymous, used[etcd].anonymous))
	results.write(b)
}

// measure runs the load on a cluster, and reports the memory of its nodes.
func (l memoryLoad) measure(b *testing.B, c *cluster, endpoints []string) memoryUse {
	const clients = 64
	puts := harness.Size(l.puts, l.puts/100)
	store, err := dialEtcd(endpoints...)
	require.NoError(b, err)
	defer store.Close()

	start := time.Now()
	nodesCPU := trackCPU(c.pids...)
	var sent atomic.Int64
	writers, ctx := errgroup.WithContext(b.Context())
	for range clients {
		writers.Go(func() error {
			value := make([]byte, l.valueBytes)
			for n := sent.Add(1); n <= puts; n = sent.Add(1) {
				_, _ = rand.Read(value) // Read never fails.
				if err := store.Set(ctx, fmt.Sprintf("%016d", (n-1)%l.keys), value); err != nil {
					return err
				}
			}
			return nil
		})
	}
	require.NoError(b, writers.Wait())

	used, err := memoryOf(c.pids)
	require.NoError(b, err)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(puts)/time.Since(start).Seconds(), "ops/s")
	b.ReportMetric(nodesCPU(puts), "nodes-µs/op")
	b.ReportMetric(used.anonymous, "anonymous-MB")
	b.ReportMetric(used.resident, "resident-MB")
	b.ReportMetric(used.peak, "peak-MB")
	return used
}
