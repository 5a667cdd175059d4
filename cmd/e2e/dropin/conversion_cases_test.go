//go:build e2e

package dropin

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestConversionHaltsWhileAPeerRunsEtcd(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release etcdcluster.Release) {
		s := newSite(t, release, 3, "https")
		s.startEtcd()
		s.write()
		m := s.members[2]
		signalAndWait(syscall.SIGTERM, m)
		before := treeDigest(t, m.dir)
		s.launchArakoon(m)
		m.requireFailure("runs etcd", "Nothing was changed")
		require.Equal(t, before, treeDigest(t, m.dir))

		launchAs(release.Etcd(t), m)
		m.waitReady()
		s.requireWritable()
	})
}

func TestConversionWaitsForAMissingMemberAndNamesIt(t *testing.T) {
	s := stoppedSite(t, etcdcluster.Current, 3)
	before := s.digests("")
	s.launchArakoon(s.members[:2]...)
	for _, m := range s.members[:2] {
		m.waitForLine("Missing: m2")
		_, err := net.Dial("tcp", strings.TrimPrefix(m.clients, "http://"))
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
	}
	signalAndWait(syscall.SIGTERM, s.members[0])
	require.Equal(t, before, s.digests(""))

	s.launchArakoon(s.members[0], s.members[2])
	s.requireConverted(before)
	s.requireWritable()
}

func TestConversionEndsOldWatchesAsCompacted(t *testing.T) {
	s := stoppedSite(t, etcdcluster.Current, 1)
	s.convert()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	watch, err := pb.NewWatchClient(s.conns[0]).Watch(ctx)
	require.NoError(t, err)
	create := &pb.WatchCreateRequest{Key: []byte("key"), StartRevision: s.ledger.revision + 1}
	require.NoError(t, watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}))
	var response *pb.WatchResponse
	for !response.GetCanceled() {
		response, err = watch.Recv()
		require.NoError(t, err)
	}
	require.Greater(t, response.CompactRevision, create.StartRevision)
}

func TestConversionAcceptsARestoreWithTheDefaultsOfEtcdutl(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release etcdcluster.Release) {
		s := newSite(t, release, 1, "http")
		s.startEtcd()
		s.write()
		snapshot := s.saveSnapshot()
		s.kill()
		const bump = 1 << 50
		s.restoreWith(snapshot, s.members[0], fmt.Sprint("--bump-revision=", bump), "--mark-compacted")
		s.ledger.revision += bump
		s.convert()
		s.requireWritable()
	})
}

func TestConversionAcceptsOnlyRestoresOfOneSnapshotOnAllMembers(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release etcdcluster.Release) {
		s := newSite(t, release, 3, "http")
		s.startEtcd()
		s.write()
		older := s.saveSnapshot()
		// A grant leaves the revision unchanged.
		lease := callUntilSuccess(t, pb.NewLeaseClient(s.conns[0]).LeaseGrant, &pb.LeaseGrantRequest{TTL: ledgerTTL})
		s.ledger.leases[lease.ID] = true
		newer := s.saveSnapshot()
		s.stop()
		for i := range s.members[:2] {
			s.restore(newer, s.members[i:i+1])
			require.Contains(t, s.tryConversion(), "same snapshot", "with %d restored members", i+1)
		}
		s.restore(older, s.members[2:])
		require.Contains(t, s.tryConversion(), "same snapshot")
		s.restore(newer, s.members[2:])
		s.convert()
		s.requireWritable()
	})
}

// The outdated member has the highest index, and its directory has the same cluster ID as the restored ones.
func TestConversionRefusesAMemberThatMissedARestore(t *testing.T) {
	s := newSite(t, etcdcluster.Current, 3, "http")
	s.startEtcd()
	snapshot := s.saveSnapshot()
	for range 5 {
		s.write()
	}
	s.stop()
	s.restore(snapshot, s.members[:2])
	restored := &site{t: t, release: s.release, members: s.members[:2], conns: s.conns[:2], ledger: newLedger()}
	restored.startEtcd()
	restored.write()
	restored.stop()
	require.NotEmpty(t, s.tryConversion())
}

// This is etcd's procedure for disaster recovery, and also the way back after the first write.
func TestASnapshotOfAConvertedClusterIsRestoredForBothPrograms(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release etcdcluster.Release) {
		s := stoppedSite(t, release, 3)
		s.convert()
		s.write()
		snapshot := s.saveSnapshot()
		s.kill()
		s.restore(snapshot, s.members)
		s.convert()
		s.kill()
		s.restore(snapshot, s.members, "--bump-revision=1000000", "--mark-compacted")
		s.startEtcd()
		s.write()
		s.stop()
		s.convert()
		s.requireWritable()
	})
}

func TestConversionCanBeUndoneBeforeTheFirstWrite(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release etcdcluster.Release) {
		for _, separateWAL := range []bool{false, true} {
			t.Run(fmt.Sprint("wal-dir=", separateWAL), func(t *testing.T) { convertAndUndo(t, release, separateWAL) })
		}
	})
}

func convertAndUndo(t *testing.T, release etcdcluster.Release, separateWAL bool) {
	s := newSite(t, release, 3, "http")
	walDirs := make([]string, len(s.members))
	for i, m := range s.members {
		if separateWAL {
			walDirs[i] = m.dir + " log"
			m.set("WAL_DIR=" + walDirs[i])
		}
	}
	s.startEtcd()
	s.write()
	s.stop()
	s.convert()
	s.stop()

	converted := s.digests("")
	launchAs(release.Etcd(t), s.members...)
	for _, m := range s.members {
		m.requireFailure("invalid database")
	}
	require.Equal(t, converted, s.digests(""))

	for i, m := range s.members {
		etcdcluster.UndoConversion(t, m.dir, walDirs[i])
	}
	id := s.etcdID
	s.startEtcd()
	require.Equal(t, id, s.etcdID)
	s.write()
	s.stop()
	s.convert()
	s.requireWritable()
}

func TestConversionKeepsTheIDsOfMembersAndALearner(t *testing.T) {
	s := newSite(t, etcdcluster.Current, 2, "http")
	voter, learner := s.members[0], s.members[1]
	cluster := pb.NewClusterClient(s.conns[0])
	voter.set("INITIAL_CLUSTER="+voter.name+"="+voter.peers, "STRICT_RECONFIG_CHECK=false")
	learner.set("INITIAL_CLUSTER_STATE=existing")
	launchAs(s.release.Etcd(t), voter)
	added := callUntilSuccess(t, cluster.MemberAdd, &pb.MemberAddRequest{PeerURLs: []string{learner.peers}, IsLearner: true})
	launchAs(s.release.Etcd(t), learner)
	learner.waitForLine("ready to serve client requests")
	s.write()
	list := func() (all []string) {
		for _, m := range callUntilSuccess(t, cluster.MemberList, &pb.MemberListRequest{Linearizable: true}).Members {
			all = append(all, fmt.Sprint(m.ID, m.Name, m.PeerURLs, m.IsLearner))
		}
		return all
	}
	before := list()
	s.stop()

	// After the restart, both members have flags that list the learner like a voter.
	for range 2 {
		s.launchArakoon(s.members...)
		learner.waitForLine("ready to serve client requests")
		s.requireWritable()
		require.ElementsMatch(t, before, list())
		require.NoFileExists(t, filepath.Join(learner.dir, "CONVERSION"))
		s.stop()
		voter.set("INITIAL_CLUSTER=" + voter.name + "=" + voter.peers + "," + learner.name + "=" + learner.peers)
	}
	s.launchArakoon(s.members...)
	callUntilSuccess(t, cluster.MemberPromote, &pb.MemberPromoteRequest{ID: added.Member.ID})
}

func TestRemainsOfEtcdNeverYieldAnEmptyStore(t *testing.T) {
	s := stoppedSite(t, etcdcluster.Current, 1)
	m := s.members[0]
	kept := filepath.Join(m.dir, "member.etcd")
	require.NoError(t, os.Rename(filepath.Join(m.dir, "member"), kept))
	require.NoError(t, os.WriteFile(m.memberDir(), nil, 0o600)) // the layout of release 0.4.0
	s.launchArakoon(m)
	m.requireFailure("from before a conversion")

	m.set("DATA_DIR="+t.TempDir(), "WAL_DIR="+filepath.Join(kept, "wal"))
	s.launchArakoon(m)
	m.requireFailure("holds etcd's log")
}

func TestConversionRefusesDatabasesThatDiffer(t *testing.T) {
	s := newSite(t, etcdcluster.Current, 3, "http")
	s.startEtcd()
	s.members[0].etcdctl("put", "key", "intact value")
	snapshot := s.saveSnapshot()
	s.stop()
	s.restore(snapshot, s.members) // so that all databases end at the same index
	path := filepath.Join(s.members[0].dir, "member", "snap", "db")
	db, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, bytes.ReplaceAll(db, []byte("intact value"), []byte("broken value")), 0o600))
	require.Contains(t, s.tryConversion(), "same snapshot")
}

// kubeadm grows a cluster in this way. Each member's flags list only the members that existed when it was added.
func TestConversionTakesTheMembersFromTheData(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release etcdcluster.Release) {
		s := newSite(t, release, 3, "https")
		var cluster []string
		for i, m := range s.members {
			cluster = append(cluster, m.name+"="+m.peers)
			m.set("INITIAL_CLUSTER="+strings.Join(cluster, ","), "STRICT_RECONFIG_CHECK=false")
			if i > 0 {
				m.set("INITIAL_CLUSTER_STATE=existing", "INITIAL_CLUSTER_TOKEN=")
				request := &pb.MemberAddRequest{PeerURLs: []string{m.peers}}
				callUntilSuccess(t, pb.NewClusterClient(s.conns[0]).MemberAdd, request)
			}
			launchAs(release.Etcd(t), m)
			m.waitReady()
			s.write()
		}
		s.requireKept()
		s.stop()
		s.convert()
		s.write()

		// The same flags suffice after a restart, and after the last member has lost its disk.
		s.kill()
		s.launchArakoon(s.members...)
		s.requireWritable()
		s.members[2].process.Kill()
		require.NoError(t, os.RemoveAll(s.members[2].dir))
		s.launchArakoon(s.members[2])
		s.requireWritable()
	})
}

func TestAnEtcdDirectoryNeverFoundsAClusterBesideARunningOne(t *testing.T) {
	s := stoppedSite(t, etcdcluster.Current, 3)
	s.convert()
	s.write()
	snapshot := s.saveSnapshot()
	m := s.members[2]
	m.process.Kill()
	for _, replaceDirectory := range []func(){
		func() { etcdcluster.UndoConversion(t, m.dir, "") },
		func() { s.restore(snapshot, s.members[2:]) },
		func() { s.restoreWith(snapshot, m) }, // only the flags list the other members
	} {
		replaceDirectory()
		before := treeDigest(t, m.dir)
		s.launchArakoon(m)
		m.requireFailure("start the node with --initial-cluster-state existing", "Nothing was changed")
		require.Equal(t, before, treeDigest(t, m.dir))
	}

	require.NoError(t, os.RemoveAll(m.dir))
	m.set("INITIAL_CLUSTER_STATE=existing")
	s.launchArakoon(m)
	s.requireWritable()
}

// etcd 3.4 records its index only with updates of keys, so its last update must be one. After an upgrade to 3.5, that
// no longer matters.
func TestConversionAcceptsDirectoriesThatEtcd34Created(t *testing.T) {
	oldest := etcdcluster.Release{Etcd: func(t testing.TB) string {
		return filepath.Join(harness.Conda(t, "etcd==3.4.16"), "etcd")
	}}
	s := stoppedSite(t, oldest, harness.Size(3, 1))
	s.convert()
	s.kill()
	for _, m := range s.members {
		etcdcluster.UndoConversion(t, m.dir, "")
	}
	s.release = etcdcluster.Old
	s.startEtcd()
	s.stop()
	s.convert()
	s.requireWritable()
}

func TestMembersThatWereRestoredAsSeparateClustersRefuseToStart(t *testing.T) {
	s := newSite(t, etcdcluster.Current, 3, "http")
	s.startEtcd()
	s.write()
	snapshot := s.saveSnapshot()
	s.kill()
	for _, m := range s.members {
		s.restoreWith(snapshot, m)
	}
	before := s.digests("")
	s.launchArakoon(s.members...)
	for _, m := range s.members {
		m.requireFailure("restored as a cluster without", "Nothing was changed")
	}
	require.Equal(t, before, s.digests(""))

	s.restore(snapshot, s.members)
	s.convert()
}

func TestASecondRestoreWithABumpContinuesAtAHigherRevision(t *testing.T) {
	s := stoppedSite(t, etcdcluster.Current, 1)
	s.convert()
	m := s.members[0]
	snapshot := s.saveSnapshot()
	var previous int64
	// This is a regression test. The result used to grow with the time between the run of etcdutl and the
	// start of the node.
	for _, age := range []time.Duration{time.Minute, 0} {
		s.kill()
		s.restore(snapshot, s.members, "--bump-revision", "1000000000", "--mark-compacted")
		modified := time.Now().Add(-age)
		require.NoError(t, os.Chtimes(filepath.Join(m.dir, "member", "snap", "db"), modified, modified))
		s.convert()
		var response struct{ Header struct{ Revision int64 } }
		require.NoError(t, json.Unmarshal([]byte(m.etcdctl("put", "marker", "value", "-w", "json")), &response))
		require.Greater(t, response.Header.Revision, previous)
		previous = response.Header.Revision
	}
}

func TestConversionAcceptsFlagsThatListAMemberUnderAFormerName(t *testing.T) {
	s := stoppedSite(t, etcdcluster.Current, 3)
	for _, m := range s.members[:2] {
		m.set(fmt.Sprintf("INITIAL_CLUSTER=m0=%s,m1=%s,former=%s", s.members[0].peers, s.members[1].peers, s.members[2].peers))
	}
	s.convert()
}
