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

// memoryTarget is the highest resident memory of a node, relative to that of an etcd member.
const memoryTarget = 2.0

// BenchmarkMemory measures the resident memory of nodes without a memory limit, directly after 150,000
// puts of 4 KiB. Each cluster is a sub-benchmark, and runs alone.
func BenchmarkMemory(b *testing.B) {
	if _, _, err := harness.Memory(os.Getpid()); err != nil {
		harness.Skip(b, "this benchmark needs /proc: %v", err)
	}
	harness.RequireSpace(b, 6e9)
	resident := map[role]float64{}
	b.Run(string(etcd), func(b *testing.B) {
		members := etcdcluster.Start(b, etcdcluster.Options{})
		resident[etcd] = memoryAfterPuts(b, etcdCluster(members), members.Endpoints())
	})
	measure := func(b *testing.B, r role, binary string) {
		nodes := harness.NewCluster(b, localcluster.Options{Binary: binary, Etcd: true})
		c := startNodes(b, r, nodes)
		harness.Profile(b, nodes)
		resident[r] = memoryAfterPuts(b, c, enableEtcd(b, nodes))
	}
	b.Run(string(base), func(b *testing.B) { measure(b, base, baseBinary(b)) })
	b.Run(string(ours), func(b *testing.B) { measure(b, ours, harness.Binary(b)) })
	if resident[ours] > 0 && resident[etcd] > 0 {
		harness.LogAtMost(b, "resident memory relative to etcd", resident[ours]/resident[etcd], memoryTarget)
		results.Notes = append(results.Notes,
			fmt.Sprintf("Resident memory after the puts of 4 KiB: %.0f / %.0f MB", resident[ours], resident[etcd]))
		results.write(b)
	}
}

// memoryAfterPuts writes incompressible values to ascending keys, and returns the resident memory of the
// largest node in MB.
func memoryAfterPuts(b *testing.B, c *cluster, endpoints []string) float64 {
	const clients = 64
	puts := harness.Size[int64](150_000, 2000)
	store, err := dialEtcd(endpoints...)
	require.NoError(b, err)
	defer store.Close()

	start := time.Now()
	nodesCPU := trackCPU(c.pids...)
	var sent atomic.Int64
	writers, ctx := errgroup.WithContext(b.Context())
	for range clients {
		writers.Go(func() error {
			value := make([]byte, 4<<10)
			for n := sent.Add(1); n <= puts; n = sent.Add(1) {
				_, _ = rand.Read(value) // Read never fails.
				if err := store.Set(ctx, fmt.Sprintf("%016d", n), value); err != nil {
					return err
				}
			}
			return nil
		})
	}
	require.NoError(b, writers.Wait())

	var resident, peak float64
	for _, pid := range c.pids {
		now, most, err := harness.Memory(pid)
		require.NoError(b, err)
		resident = max(resident, float64(now)/1e6)
		peak = max(peak, float64(most)/1e6)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(puts)/time.Since(start).Seconds(), "ops/s")
	b.ReportMetric(nodesCPU(puts), "nodes-µs/op")
	b.ReportMetric(resident, "resident-MB")
	b.ReportMetric(peak, "peak-MB")
	return resident
}
