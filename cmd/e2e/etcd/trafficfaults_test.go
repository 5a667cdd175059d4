//go:build e2e

package etcd

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// trafficFault is a fault under which the robustness traffic runs.
type trafficFault struct {
	name     string
	binary   func(testing.TB) string
	settings []localcluster.Setting
	rate     int // requests per second, or 0 for defaultTrafficRate
	// inject injects the fault into a healthy cluster and repairs it. It fails the test unless the
	// fault has had its intended effect.
	inject func(faultRound, *testing.T)
}

var stoppedClockFault = trafficFault{
	name: "stopped-clock", binary: harness.MachineBinary, inject: faultRound.pauseWithClock,
}

var trafficFaults = []trafficFault{
	{name: "kill", binary: harness.Binary, rate: killTrafficRate, inject: faultRound.kill},
	{name: "pause", binary: harness.Binary, inject: faultRound.pause},
	stoppedClockFault,
	{name: "partition", binary: harness.MachineBinary, inject: faultRound.partition},
	{
		name: "snapshot", binary: harness.MachineBinary, inject: faultRound.forceSnapshot,
		settings: []localcluster.Setting{{Key: "tlog_max_entries", Value: "50"}},
	},
	{name: "lost-disk", binary: harness.Binary, inject: faultRound.loseDisk},
	{name: "replacement", binary: harness.Binary, inject: faultRound.replaceMember},
}

// newRun starts a cluster, and returns a run of the given traffic under the fault.
func (f trafficFault) newRun(t *testing.T, kind traffic.Traffic) *trafficRun {
	t.Helper()
	harness.Binary(t) // It runs the commands. Build it before the traffic starts.
	settings := append([]localcluster.Setting{{Key: "etcd_progress_ms", Value: "1000"}}, f.settings...)
	c := startArakoon(t, localcluster.Options{Binary: f.binary(t), Lease: leasePeriod, Settings: settings})
	rng := rand.New(rand.NewPCG(harness.Seed(t), 0))
	inject := func(round int) {
		f.inject(faultRound{arakoonCluster: c, number: round, master: leaderOf(t, c), rng: rng}, t)
		c.waitHealthy(t)
	}
	return &trafficRun{kind: kind, cluster: c, rate: cmp.Or(f.rate, defaultTrafficRate), inject: inject}
}

// faultRound is one injection of a fault.
type faultRound struct {
	arakoonCluster
	number int // number of earlier rounds
	master int // the master at the beginning of the round
	rng    *rand.Rand
}

// victim returns the master in the first round, and then alternates between a follower and the master.
func (r faultRound) victim() int {
	if r.number%2 == 0 {
		return r.master
	}
	return r.follower()
}

func (r faultRound) follower() int { return membersExcept(r.master)[r.rng.IntN(clusterSize-1)] }

func (r faultRound) kill(t *testing.T) { restartMember(t, r, r.victim()) }

// restartMember kills a member and starts it again.
func restartMember(t *testing.T, c cluster, member int) {
	require.NoError(t, c.Kill(member))
	require.Zero(t, c.PIDs()[member], "process ID of the killed member")
	require.NoError(t, c.Start(t.Context(), member))
}

func (r faultRound) pause(t *testing.T) {
	victim := r.victim()
	resume := harness.Pause(t, r.nodes, r.name(victim))
	r.waitUpdatesWithout(t, victim)
	resume()
}

// pauseWithClock pauses the master together with its clock. In every other round, the master also
// remains partitioned after the pause, so that only the end of its lease makes it step down.
func (r faultRound) pauseWithClock(t *testing.T) {
	resume := harness.PauseWithClock(t, r.nodes, r.name(r.master))
	if r.number%2 == 0 {
		r.waitUpdatesWithout(t, r.master)
		resume()
		return
	}
	heal := harness.Partition(t, r.nodes, r.name(r.master))
	r.waitUpdatesWithout(t, r.master)
	resume()
	r.waitIsolated(t, r.master)
	heal()
}

func (r faultRound) partition(t *testing.T) {
	victim := r.victim()
	heal := harness.Partition(t, r.nodes, r.name(victim))
	r.waitUpdatesWithout(t, victim)
	r.waitIsolated(t, victim)
	heal()
}

// forceSnapshot partitions a member until the others have deleted the log entries that it needs. The
// member keeps running, so it installs the snapshot while its clients are connected.
func (r faultRound) forceSnapshot(t *testing.T) {
	victim := r.victim()
	installed := r.status(t, victim).Snapshots.Installed
	heal := harness.Partition(t, r.nodes, r.name(victim))
	r.waitUpdatesWithout(t, victim)
	r.waitIsolated(t, victim)
	needed := r.status(t, victim).Last + 1
	for _, i := range membersExcept(victim) {
		waitFor(t, func() error {
			r.command(t, "node", "checkpoint", r.name(i))
			r.command(t, "node", "collapse", r.name(i))
			if first := r.status(t, i).Log.First; first <= needed {
				return fmt.Errorf("the log of %s begins at %d and still contains %d", r.name(i), first, needed)
			}
			return nil
		})
	}
	heal()
	r.waitStatus(t, victim, "installed a snapshot", func(p admin.StatusPage) bool {
		return p.Snapshots.Installed > installed
	})
}

// loseDisk restarts a member with an empty home directory, and waits until it votes again.
func (r faultRound) loseDisk(t *testing.T) {
	victim := r.victim()
	oldDisk := r.status(t, victim).Incarnation
	require.NoError(t, r.Kill(victim))
	home := r.nodes.Config().Node(r.name(victim)).Home
	require.NoError(t, os.RemoveAll(home))
	require.NoError(t, os.Mkdir(home, 0o755))
	require.NoError(t, r.Start(t.Context(), victim))
	r.waitAllVote(t)
	require.NotEqual(t, oldDisk, r.status(t, victim).Incarnation, "incarnation of the disk")
}

// replaceMember replaces a running member with a node of another name. The new node then takes over the
// etcd port of the old one, because the clients have fixed endpoints.
func (r faultRound) replaceMember(t *testing.T) {
	if r.number == 0 {
		incarnation := r.status(t, r.master).Cluster
		require.NoError(t, harness.SetGlobal(r.nodes, localcluster.Setting{Key: "cluster_incarnation", Value: incarnation}))
	}
	oldName := r.name(r.victim())
	newName := fmt.Sprint("new_", r.number)
	etcdPort := r.nodes.Config().Node(oldName).EtcdPort
	require.NoError(t, r.nodes.Add(newName, ""))
	require.NoError(t, r.nodes.Start(newName))
	r.status(t, clusterSize) // The command needs a response from the new node.
	r.command(t, "member", "replace", oldName, newName)
	require.NoError(t, r.nodes.Kill(oldName))
	require.NoError(t, harness.DropNode(r.nodes, oldName))
	r.waitAllVote(t)

	require.NoError(t, r.nodes.Stop(newName))
	require.NoError(t, r.nodes.Edit(func(text string) string {
		header := "[" + newName + "]\n"
		return strings.Replace(text, header, fmt.Sprintf("%setcd_port = %d\n", header, etcdPort), 1)
	}))
	require.NoError(t, r.Start(t.Context(), clusterSize-1))
}

// waitUpdatesWithout waits until the other members have a master, and for a lease period in which that
// master executes updates.
func (r faultRound) waitUpdatesWithout(t *testing.T, absent int) {
	t.Helper()
	r.waitSuccessor(t, absent)
	other := membersExcept(absent)[0]
	before := r.status(t, other).Commit
	time.Sleep(leasePeriod)
	r.waitStatus(t, other, "committed further updates", func(p admin.StatusPage) bool { return p.Commit > before })
}

// waitIsolated waits until a member has no master, and requires that it has fallen behind.
func (r faultRound) waitIsolated(t *testing.T, member int) {
	t.Helper()
	r.waitStatus(t, member, "lost its master", func(p admin.StatusPage) bool { return p.Master == "" })
	commit := r.status(t, membersExcept(member)[0]).Commit
	require.Less(t, r.status(t, member).Commit, commit, "commit index of the partitioned member")
}

// waitAllVote waits until the configured nodes are the only voters, and each of them can vote.
func (r faultRound) waitAllVote(t *testing.T) {
	t.Helper()
	for _, i := range allMembers() {
		r.waitStatus(t, i, "joined a complete set of voters", func(p admin.StatusPage) bool {
			return p.Vote == "votes" && p.VotesLeft == clusterSize && p.Votes == "" && !p.Membership.Changing
		})
	}
}

func (r faultRound) waitStatus(t *testing.T, member int, condition string, ok func(admin.StatusPage) bool) {
	t.Helper()
	waitFor(t, func() error {
		if page := r.status(t, member); !ok(page) {
			return fmt.Errorf("%s has not %s: %+v", r.name(member), condition, page)
		}
		return nil
	})
}
