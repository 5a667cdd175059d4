//go:build e2e

package faults

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	// noRejoinCommit is the last commit in which a node that has lost its disk never votes again.
	noRejoinCommit = "eef8cce0"
	// rejoinWindow is the time for which a test watches a node that must not vote again.
	// Rejoining takes two or three lease periods.
	rejoinWindow = 6 * leasePeriod
)

// lostFiles specifies which files of a node are deleted.
type lostFiles struct{ log, store bool }

var wholeDisk = lostFiles{log: true, store: true}

// TestNodeRejoinsAfterLosingItsFiles deletes the files of one node after another in the same
// cluster. Each node must become a voter again without any command from the operator.
func TestNodeRejoinsAfterLosingItsFiles(t *testing.T) {
	parallelIfShort(t)
	losses := []struct {
		name   string
		victim func(*scenario, *testing.T) string
		files  lostFiles
	}{
		{"follower-disk", (*scenario).randomFollower, wholeDisk},
		{"master-disk", (*scenario).master, wholeDisk},
		{"log-only", (*scenario).randomNode, lostFiles{log: true}},
		{"store-only", (*scenario).randomNode, lostFiles{store: true}},
	}
	forEachTransport(t, func(t *testing.T, useTLS bool) {
		parallelIfShort(t)
		smallSegments := localcluster.Setting{Key: "tlog_max_size", Value: strconv.Itoa(8 << 20)}
		s := startScenario(t, localcluster.Options{TLS: useTLS, Settings: []localcluster.Setting{smallSegments}})
		s.fillAndCollapse(t, harness.Size(50, 20))
		s.startLoad(t, workloadOptions{config: s.failoverConfig(), clients: 16, timeout: longTimeout})

		var recoveries []time.Duration
		for range harness.Size(5, 1) {
			for _, loss := range losses {
				subtestOrStop(t, loss.name, func(t *testing.T) {
					s.round(t, loss.name, func() {
						recoveries = append(recoveries, s.loseFilesAndRejoin(t, loss.victim(s, t), loss.files))
					})
				})
			}
		}
		logTimes(t, "time from restart to ready (target: at most 15s)", recoveries)
		subtestOrStop(t, "duplicate-node-gets-no-vote", func(t *testing.T) {
			s.round(t, "start a duplicate of a follower", func() { s.requireDuplicateGetsNoVote(t) })
		})
		s.finish(t)
		s.verifyFiles(t)
	})
}

// TestControlClusterWithoutRejoiningLosesQuorum runs the first two rounds of
// TestNodeRejoinsAfterLosingItsFiles with a build in which no node rejoins. If that cluster survived,
// the rounds would not show that rejoining works.
func TestControlClusterWithoutRejoiningLosesQuorum(t *testing.T) {
	parallelIfShort(t)
	s := startScenario(t, localcluster.Options{Binary: harness.BinaryAt(t, noRejoinCommit)})
	s.startLoad(t, workloadOptions{config: s.failoverConfig(), clients: 16, timeout: shortTimeout})
	s.round(t, "follower-disk", func() {
		s.loseFiles(t, s.randomFollower(t), wholeDisk)
		time.Sleep(rejoinWindow)
	})
	// The cluster survives the first loss, so the second loss is the cause of the outage below.
	waitAck(t, s.load.Acks.Next())

	s.loseFiles(t, s.master(t), wholeDisk)
	select {
	case <-s.load.Acks.Next():
		t.Fatal("an update was acknowledged after two of three disks were lost")
	case <-time.After(rejoinWindow):
	}
	require.NoError(t, s.cluster.Failed(), "the outage must not be caused by a node that has exited")
}

func (s *scenario) randomNode(*testing.T) string {
	names := s.cluster.Names()
	return names[s.rng.IntN(len(names))]
}

func (s *scenario) randomFollower(t *testing.T) string {
	followers := s.namesExcept(s.master(t))
	return followers[s.rng.IntN(len(followers))]
}

// fillAndCollapse writes data and collapses the logs, so that a node that loses its store needs a
// snapshot to catch up.
func (s *scenario) fillAndCollapse(t *testing.T, megabytes int) {
	const keysPerMegabyte = 1000
	keys := rawload.Keys{Count: keysPerMegabyte * megabytes, Value: 1000}
	for first := 0; first < keys.Count; first += keysPerMegabyte {
		batch := client.NewSequence()
		for i := first; i < first+keysPerMegabyte; i++ {
			batch.Set(keys.Name(i), keys.AppendValue(nil, uint64(i)))
		}
		s.waitFor(t, "a batch to be written", func() error { return s.client.Apply(waitContext(t), batch) })
	}
	s.waitNodeHealth(t)
	for _, action := range []string{"checkpoint", "collapse"} {
		for _, name := range s.cluster.Names() {
			s.command(t, "node", action, name)
		}
	}
}

// loseFiles kills a node, deletes files, and starts it again. It keeps the node's diagnostic
// output, which is needed to investigate a failure.
func (s *scenario) loseFiles(t *testing.T, name string, lost lostFiles) {
	t.Helper()
	require.NoError(t, s.cluster.Kill(name))
	node := s.cluster.Config().Node(name)
	// A node without a store would start from the copy in head.db.
	storeFiles := []string{filepath.Base(node.StoreFile()), "head.db"}
	files, err := os.ReadDir(node.Home)
	require.NoError(t, err)
	for _, file := range files {
		path := filepath.Join(node.Home, file.Name())
		if path == s.cluster.LogPath(name) || path == s.cluster.OutputPath(name) {
			continue
		}
		isStore := slices.Contains(storeFiles, file.Name())
		if isStore && lost.store || !isStore && lost.log {
			require.NoError(t, os.Remove(path))
		}
	}
	require.NoError(t, s.cluster.Start(name))
}

// loseFilesAndRejoin calls loseFiles, and returns the time that the node took to become ready.
func (s *scenario) loseFilesAndRejoin(t *testing.T, name string, lost lostFiles) time.Duration {
	voters := s.voters(t)
	s.loseFiles(t, name, lost)
	started := time.Now()
	s.waitReady(t, name)
	recovery := time.Since(started)
	s.waitNodeHealth(t)

	if lost.log {
		voters[name] = slices.Max(slices.Collect(maps.Values(voters))) + 1
	}
	require.Equal(t, voters, s.voters(t), "a node must get a new member ID if and only if it has lost its log")
	page, err := s.cluster.Brief(t.Context(), name)
	require.NoError(t, err)
	if lost.store {
		require.Zero(t, page.ReplayedFrom, "%s should have started without a store", name)
	} else {
		require.NotZero(t, page.ReplayedFrom, "%s should have used its surviving store", name)
	}
	t.Logf("%s was ready after %v and installed %d snapshots", name, recovery.Round(time.Millisecond), page.Snapshots.Installed)
	return recovery
}

// requireDuplicateGetsNoVote starts a second process with an empty disk under the name of a running
// follower. The cluster must not mistake it for that follower after the loss of a disk.
func (s *scenario) requireDuplicateGetsNoVote(t *testing.T) {
	voters := s.voters(t)
	name := s.randomFollower(t)
	dir := filepath.Join(harness.Dir(t), "duplicate")
	require.NoError(t, harness.WriteTwin(s.cluster, name, dir))
	duplicate := harness.NewCluster(t, localcluster.Options{Dir: dir, Binary: s.binary})
	require.NoError(t, duplicate.Start(name))
	time.Sleep(rejoinWindow)

	page, err := duplicate.Brief(t.Context(), name)
	require.NoError(t, err)
	require.Error(t, harness.Ready(t.Context(), duplicate, name), "the duplicate of %s must not become ready", name)
	t.Logf("the duplicate of %s reports: %s", name, page.Waiting)
	s.waitNodeHealth(t)
	require.Equal(t, voters, s.voters(t), "the member IDs must not change")
	require.NoError(t, duplicate.Stop(name))
}
