package kvstore

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

var (
	bigKeys = flag.Int("bigkeys", 300_000, "keys of BenchmarkUniform's store")
	bigDir  = flag.String("bigdir", "", "where that store is, or will be, for the next time")
)

func bigKey(i int) string { return fmt.Sprintf("low/%010d", i) }

// big creates a store with many keys on a real disk, with the production freeze points and a cache
// for a third of the data.
func big(b *testing.B) *Store {
	dir := *bigDir
	if dir == "" {
		dir = b.TempDir()
	}
	d, err := osdisk.New(dir)
	require.NoError(b, err)
	if _, err := os.Stat(filepath.Join(dir, "node.db")); err != nil {
		fill(b, d)
	}
	s, err := Open(Options{Disk: d, Path: "node.db", Cache: tree.NewCache(int64(*bigKeys) * 52)})
	require.NoError(b, err)
	b.Cleanup(func() { require.NoError(b, s.Close()) })
	return s
}

// fill creates the store file.
func fill(b *testing.B, d disk.Disk) {
	bld, err := tree.Build(d, "node.db")
	require.NoError(b, err)
	var sum Digest
	value := make([]byte, 100)
	for i := range *bigKeys {
		require.NoError(b, bld.Add(bigKey(i), value))
		e, _ := tree.EntryDigest(nil, bigKey(i), value)
		sum = sum.Add(e)
	}
	m := meta{incarnation: ownIncarnation}
	require.NoError(b, bld.Finish(tree.Meta{Applied: 1, State: m.encode()}, uint64(*bigKeys), sum))
}

// BenchmarkUniform sets uniformly random keys of a large store, and writes checkpoints when they
// are due. It reports the time per update separately for applying and for checkpoints.
func BenchmarkUniform(b *testing.B) {
	const batch = 100
	s := big(b)
	rng := rand.New(rand.NewPCG(1, 2))
	value := make([]byte, 100)
	var applying, writing time.Duration
	b.ResetTimer()
	for n := 0; n < b.N; n += batch {
		updates := make([][]byte, batch)
		for i := range updates {
			value[0]++
			updates[i] = command.Encode(command.Set{Key: bigKey(rng.IntN(*bigKeys)), Value: value})
		}
		v := core.EncodeBatch(updates)
		start := time.Now()
		_, err := core.ApplyValue(s, s.Applied()+1, v, false)
		require.NoError(b, err)
		applied := time.Now()
		applying += applied.Sub(start)
		if s.Immutable() != 0 && n%(8*batch) == 0 {
			runSlice(s)
		}
		for s.Full() {
			runSlice(s)
		}
		writing += time.Since(applied)
	}
	b.ReportMetric(float64(applying.Nanoseconds())/float64(b.N), "ns-apply/op")
	b.ReportMetric(float64(writing.Nanoseconds())/float64(b.N), "ns-checkpoint/op")
}
