//go:build e2e

package etcd

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

// TestStoreFileStopsGrowingUnderCompaction overwrites a fixed set of keys and periodically compacts
// the revisions that are older than one period, as Kubernetes does. After a warm-up the store file
// must not grow by more than 128 MiB, and writes must never pause for more than a lease period.
//
// With -short, too little is written to reach the size limit, so only the pauses can fail the test.
func TestStoreFileStopsGrowingUnderCompaction(t *testing.T) {
	const (
		maxGrowth         = 128 << 20
		warmUpCompactions = 6
	)
	keys := harness.Size(100_000, 5_000)
	period := harness.Size(10*time.Second, time.Second)
	length := harness.Duration(10*time.Minute, 15*time.Second)

	dir := harness.Dir(t)
	clients := connect(t, arakoon.startIn(t, dir), 8)
	recorder := overwriteKeys(t, clients, keys)

	var compactions int
	var warmSize, peakSize int64
	for start := time.Now(); compactions <= warmUpCompactions || time.Since(start) < length; {
		current, err := clients[0].Get(t.Context(), steadyKey(0))
		require.NoError(t, err)
		time.Sleep(period)
		_, err = clients[0].Compact(t.Context(), current.Header.Revision)
		require.NoError(t, err)
		compactions++
		peakSize = max(peakSize, largestStoreFile(t, dir))
		if compactions <= warmUpCompactions {
			warmSize = peakSize
		}
	}

	writes := recorder.Take()
	growth := peakSize - warmSize
	t.Logf("%d keys, %d puts (%d failed), %d compactions, file of %d KiB, growth of %d KiB, longest pause %v",
		keys, writes.Acked, writes.Failed, compactions, peakSize>>10, growth>>10, writes.Stall)
	require.Positive(t, peakSize, "no store file was found")
	assert.LessOrEqual(t, growth, int64(maxGrowth), "growth of the store file after the warm-up, in bytes")
	assert.LessOrEqual(t, writes.Stall, leasePeriod, "longest time without an acknowledged put")
}

// overwriteKeys starts 64 writers that run until the test ends. They write each key once, and then
// write random keys.
func overwriteKeys(t *testing.T, clients []*clientv3.Client, keys int) *load.Recorder {
	ctx := t.Context()
	value := strings.Repeat("v", 100)
	seed := harness.Seed(t)
	recorder := load.NewRecorder()
	var started atomic.Int64
	var writing sync.WaitGroup
	t.Cleanup(writing.Wait)
	for i := range 64 {
		rng := rand.New(rand.NewPCG(seed, uint64(i)))
		writing.Go(func() {
			for ctx.Err() == nil {
				key := int(started.Add(1) - 1)
				if key >= keys {
					key = rng.IntN(keys)
				}
				start := time.Now()
				if _, err := clients[i%len(clients)].Put(ctx, steadyKey(key), value); err != nil {
					recorder.Fail(i, 1, err)
					continue
				}
				recorder.Ack(i, time.Since(start))
			}
		})
	}
	return recorder
}

func steadyKey(i int) string { return fmt.Sprintf("key/%06d", i) }

// largestStoreFile returns the size in bytes of the largest store file of any node.
func largestStoreFile(t *testing.T, clusterDir string) int64 {
	files, err := filepath.Glob(filepath.Join(clusterDir, "*", "*.db"))
	require.NoError(t, err)
	var largest int64
	for _, file := range files {
		if info, err := os.Stat(file); err == nil {
			largest = max(largest, info.Size())
		}
	}
	return largest
}
