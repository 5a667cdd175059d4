//go:build e2e

package etcd

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// TestRestartedFollowerNeverServesAnOlderRevision kills a follower that has written no checkpoint,
// so that it must replay its whole log, including the entry that enabled the etcd key space.
func TestRestartedFollowerNeverServesAnOlderRevision(t *testing.T) {
	require.NoError(t, readDuringReplays(t, harness.Binary(t)))
}

// TestControlFirstReleaseServesAnOlderRevision shows that the reads arrive during the replay.
func TestControlFirstReleaseServesAnOlderRevision(t *testing.T) {
	err := readDuringReplays(t, harness.BinaryAt(t, harness.FirstRelease))
	require.Error(t, err)
	t.Log(err)
}

// readDuringReplays restarts a follower several times. It returns an error if a serializable read
// fails, or returns a lower revision than the follower has returned before.
func readDuringReplays(t *testing.T, binary string) error {
	// A node serves reads between the steps of a replay, which are 4 MiB long. Each round adds
	// 32 MB to the log.
	const putsPerRound = 8000
	c := startArakoon(t, localcluster.Options{Binary: binary, Lease: leasePeriod, Settings: []localcluster.Setting{
		{Key: "checkpoint_period", Value: "1h"},
		{Key: "checkpoint_bytes", Value: "512 MiB"},
	}})
	master := leaderOf(t, c)
	follower := (master + 1) % clusterSize
	writer := pb.NewKVClient(dialMember(t, c, master))
	for round := range harness.Size(6, 2) {
		finish := startPuts(t, []pb.KVClient{writer}, puts{prefix: "key", writers: 32, keys: 10_000, valueBytes: 4000})
		waitFor(t, func() error {
			revision, err := localRevision(t.Context(), writer)
			if goal := int64(round+1) * putsPerRound; err == nil && revision < goal {
				return fmt.Errorf("the master is at revision %d of %d", revision, goal)
			}
			return err
		})
		// In every other round the follower is killed under load, just after it has applied
		// entries. In the others it is idle, and no new entry makes it catch up.
		idle := round%2 == 0
		if idle {
			finish()
		}
		before, err := localRevision(t.Context(), pb.NewKVClient(dialMember(t, c, follower)))
		require.NoError(t, err)
		require.NoError(t, c.Kill(follower))
		reader := pb.NewKVClient(dialMember(t, c, follower))
		require.NoError(t, c.nodes.Start(c.name(follower)))

		start := time.Now()
		if err := readAtLeast(t.Context(), reader, before); err != nil {
			return fmt.Errorf("restart %d: %w", round+1, err)
		}
		page := c.status(t, follower)
		t.Logf("restart %d at revision %d: replayed instances %d to %d, reads finished after %s",
			round+1, before, page.ReplayedFrom, page.ReplayedThrough, harness.Format(time.Since(start)))
		finish()
		c.waitHealthy(t)
	}
	return nil
}

// readAtLeast checks that the revisions of successive reads start at floor and never fall.
func readAtLeast(ctx context.Context, reader pb.KVClient, floor int64) error {
	for range 100 {
		revision, err := localRevision(ctx, reader)
		if err != nil {
			return err
		}
		if revision < floor {
			return fmt.Errorf("the revision fell from %d to %d", floor, revision)
		}
		floor = revision
	}
	return nil
}

// localRevision returns the revision of a serializable read.
func localRevision(ctx context.Context, reader pb.KVClient) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	response, err := reader.Range(ctx, &pb.RangeRequest{Key: []byte("any key"), Serializable: true})
	return response.GetHeader().GetRevision(), err
}
