//go:build e2e

package etcd

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/etcdsnapshot"
)

// Patroni has no password here, because a directory with authentication is not converted.
func TestPatroniReconnectsAfterTheExchangeOfTheBinary(t *testing.T) {
	programs := installPatroni(t)
	binary := harness.NamedEtcd(t, harness.Binary(t))
	// This cluster never starts. It only provides the ports and the certificates.
	unused := harness.NewEtcdCluster(t, harness.EtcdOptions{})
	onlyTLS := security{tls: true}
	l := onlyTLS.login(unused)
	members := onlyTLS.deployEtcd(t, unused, l, nil)
	db := programs.bootstrap(t, l)

	// Patroni is not paused, so it demotes the primary if the downtime exceeds its retry_timeout.
	start := time.Now()
	members.Convert(t, binary)
	downtime := time.Since(start)
	db.primary.waitForLoop(leaderLoop)
	db.replica.waitForLoop(followerLoop)
	db.checkReplication()
	demoted := len(db.primary.logged(demotion)) > 0
	t.Logf("the exchange took %s. The primary was demoted in the meantime: %t", harness.Format(downtime), demoted)
	if !testing.Short() {
		db.checkFailover(t)
	}
}

func TestReadWALAgreesWithEtcdAfterKills(t *testing.T) {
	random := rand.New(rand.NewPCG(harness.Seed(t), 0))
	releases := []etcdcluster.Release{etcdcluster.Current, etcdcluster.Old}
	for _, release := range harness.Size(releases, releases[:1]) {
		t.Run(release.Name, func(t *testing.T) {
			options := etcdcluster.Options{Flags: []string{"--snapshot-count=100"}}
			c, err := etcdcluster.Launch(t.Context(), release.Etcd(t), harness.Dir(t), options)
			require.NoError(t, err)
			defer c.Close()
			differences := 0
			for round := range harness.Size(8, 2) {
				if round > 0 {
					require.NoError(t, c.StartAs(t.Context(), release.Etcd(t)))
				}
				killUnderPuts(t, c, random)
				for _, dir := range c.DataDirs() {
					dir = filepath.Join(dir, "member", "wal")
					got, err := etcdsnapshot.ReadWAL(os.DirFS(dir))
					require.NoError(t, err)
					want := summarizeWithEtcd(t, dir)
					// ReadWAL also counts a snapshot record whose hard state the kill has prevented.
					if got.Last > want.Last && got.Last > got.Commit && got.LastUpdate == got.Last {
						differences++
						want.Last = got.Last
						want.LastUpdate = got.Last
					}
					require.Equal(t, want, got)
					segments, _ := filepath.Glob(filepath.Join(dir, "*.wal"))
					t.Logf("%d segments: %+v", len(segments), got)
				}
			}
			require.LessOrEqual(t, differences, 1)
		})
	}
}

// killUnderPuts kills the leader last. It then has entries that the others may overwrite after a restart.
func killUnderPuts(t *testing.T, c *etcdcluster.Cluster, random *rand.Rand) {
	leader, err := c.Leader(t.Context())
	require.NoError(t, err)
	client := login{urls: c.Endpoints()[leader : leader+1]}.dial(t)
	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer cancel()
	put := func(size int) error {
		_, err := client.Put(ctx, fmt.Sprint(size), strings.Repeat("v", size))
		return err
	}
	// These puts fill a segment every few rounds.
	for range 10 + random.IntN(20) {
		require.NoError(t, harness.Poll(ctx, harness.Timeout, func() error { return put(1 << 20) }))
	}
	for size := 1; size < 1<<20; size *= 8 {
		writers.Go(func() {
			for put(size) == nil {
			}
		})
	}
	time.Sleep(time.Duration(random.IntN(500)) * time.Millisecond)
	for i := range clusterSize {
		require.NoError(t, c.Kill((leader+1+i)%clusterSize))
	}
}

// summarizeWithEtcd reads a log from its last valid snapshot, as etcd does when it starts.
func summarizeWithEtcd(t *testing.T, dir string) etcdsnapshot.WAL {
	snapshots, err := wal.ValidSnapshotEntries(zap.NewNop(), dir)
	require.NoError(t, err)
	start := snapshots[len(snapshots)-1]
	log, err := wal.OpenForRead(zap.NewNop(), dir, start)
	require.NoError(t, err)
	encoded, state, entries, err := log.ReadAll() // closes the files
	require.NoError(t, err)
	var metadata pb.Metadata
	require.NoError(t, proto.Unmarshal(encoded, &metadata))
	summary := etcdsnapshot.WAL{Cluster: metadata.GetClusterID(), Member: metadata.GetNodeID(),
		Term: state.GetTerm(), Commit: state.GetCommit(), Last: start.GetIndex(), LastUpdate: start.GetIndex()}
	for _, e := range entries {
		summary.Last = e.GetIndex()
		if e.GetType() != 0 || len(e.Data) > 0 {
			summary.LastUpdate = e.GetIndex()
		}
	}
	return summary
}
