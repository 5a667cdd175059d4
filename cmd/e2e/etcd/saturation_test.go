//go:build e2e

package etcd

import (
	"context"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// TestSaturatedClusterKeepsItsMaster saturates the master and one follower with small and large
// puts, and wipes the other follower after a quarter of the time. It reports the number of elections.
func TestSaturatedClusterKeepsItsMaster(t *testing.T) {
	const (
		compactionPeriod = 2 * time.Second
		// maxDiskBytes ends the test before a failure to discard old data can fill the disk.
		maxDiskBytes = 20 << 30
	)
	length := harness.Duration(5*time.Minute, 20*time.Second)
	// The log is short, so that the wiped node needs a snapshot.
	settings := harness.Size([]localcluster.Setting{{Key: "log_retention", Value: "256 MiB"}}, localcluster.TinySettings())
	c := startArakoon(t, localcluster.Options{Settings: settings})
	master := leaderOf(t, c)
	wiped := (master + 1) % clusterSize
	var clients []pb.KVClient
	for _, member := range membersExcept(wiped) {
		clients = append(clients, pb.NewKVClient(dialMember(t, c, member)))
	}
	before := c.elections(t)

	counters := newLedger()
	stores := etcdStores(t, c, membersExcept(wiped)...)
	checked := counters.start(t, stores...)
	small := startPuts(t, clients, puts{prefix: "small", writers: 256, keys: 100_000, valueBytes: 100})
	large := startPuts(t, clients, puts{prefix: "large", writers: 2, keys: harness.Size(500, 50), valueBytes: 1_000_000})

	var compacted, peakBytes int64
	// compactUntil discards the revisions that are older than one period, until done returns true.
	compactUntil := func(done func() bool) {
		for !done() {
			ctx, cancel := context.WithTimeout(t.Context(), callTimeout)
			current, err := clients[0].Range(ctx, &pb.RangeRequest{Key: []byte("any key")})
			require.NoError(t, err)
			time.Sleep(compactionPeriod)
			if current.Header.Revision > compacted {
				compacted = current.Header.Revision
				_, err = clients[0].Compact(ctx, &pb.CompactionRequest{Revision: compacted})
			}
			cancel()
			require.NoError(t, err)
			peakBytes = max(peakBytes, directoryBytes(c.nodes.Dir()))
			require.Less(t, peakBytes, int64(maxDiskBytes), "bytes in the files of all nodes")
		}
	}
	start := time.Now()
	compactUntil(func() bool { return time.Since(start) > length/4 })

	before -= int(c.status(t, wiped).Counters["elections"]) // The restart resets this counter.
	require.NoError(t, c.Kill(wiped))
	home := c.nodes.Config().Node(c.name(wiped)).Home
	require.NoError(t, os.RemoveAll(home))
	require.NoError(t, os.Mkdir(home, 0o755))
	require.NoError(t, c.nodes.Start(c.name(wiped)))
	wipedAt := time.Now()
	caughtUp := false
	compactUntil(func() bool {
		if !caughtUp && c.status(t, wiped).Vote == "votes" {
			caughtUp = true
			t.Logf("the wiped node votes again after %v", time.Since(wipedAt).Round(time.Second))
		}
		return time.Since(start) > length
	})
	if !caughtUp {
		t.Log("the wiped node did not regain its vote during the load")
	}

	result := checked.finish()
	t.Logf("checked load: %v", result)
	assert.NoError(t, result.failures())
	for name, finish := range map[string]func() load.Window{"puts of 100 bytes": small, "puts of 1 MB": large} {
		window := finish()
		harness.LogWindow(t, name, &window)
		assert.NoError(t, window.Why, name)
	}
	waitFor(t, func() error {
		if vote := c.status(t, wiped).Vote; vote != "votes" {
			return fmt.Errorf("the wiped node has no vote: %s", vote)
		}
		return nil
	})
	require.NoError(t, counters.audit(t.Context(), etcdStores(t, c, wiped)[0]))
	t.Logf("%d snapshots installed, at most %d MiB on disk", c.status(t, wiped).Snapshots.Installed, peakBytes>>20)
	// Restoring the vote is a change of voters, after which the master always elects itself again.
	elections := c.elections(t) - before
	t.Logf("%d elections in total; the master was %s and is %s", elections, c.name(master), c.name(leaderOf(t, c)))
	harness.LogAtMost(t, "elections besides the one for the change of voters", elections-1, 0)
}

// puts describes a closed-loop load of incompressible values on random keys.
type puts struct {
	prefix     string
	writers    int
	keys       int
	valueBytes int
}

// startPuts starts a load. The returned function stops it and returns its measurements.
func startPuts(t *testing.T, clients []pb.KVClient, p puts) (finish func() load.Window) {
	running, cancel := context.WithCancel(t.Context())
	recorder := load.NewRecorder()
	var writers sync.WaitGroup
	for i := range p.writers {
		writers.Go(func() {
			source := rand.NewChaCha8([32]byte{byte(i)})
			value := make([]byte, p.valueBytes)
			for running.Err() == nil {
				_, _ = source.Read(value) // It never fails.
				key := fmt.Appendf(nil, "%s/%d", p.prefix, source.Uint64()%uint64(p.keys))
				ctx, cancel := context.WithTimeout(t.Context(), callTimeout)
				start := time.Now()
				_, err := clients[i%len(clients)].Put(ctx, &pb.PutRequest{Key: key, Value: value})
				cancel()
				if err != nil {
					recorder.Fail(i, 1, err)
					continue
				}
				recorder.Ack(i, time.Since(start))
			}
		})
	}
	t.Cleanup(writers.Wait)
	return func() load.Window {
		cancel()
		writers.Wait()
		return recorder.Take()
	}
}

// directoryBytes returns the total size of the files below dir. It ignores errors, because the
// nodes delete files during the walk.
func directoryBytes(dir string) (total int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			total += info.Size()
		}
		return nil
	})
	return total
}
