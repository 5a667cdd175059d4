package diagnosis

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// stop stops node i because of a conflict. Its log ends at commit. The tag identifies the master that was
// elected at instance 5, so logs that end before that instance are a prefix of all others.
func stop(i int, commit core.Instance, tag uint32) event {
	branch := core.Branch{Commit: commit}
	if commit >= 5 {
		branch.Lineage = core.Lineage(binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(nil, 5), tag))
	}
	return func(c *Cluster) {
		m := c.Nodes[i].Response
		m.Fenced = true
		m.Serving = false
		m.Master = ""
		m.Health.Vote = core.VoteObsolete.String()
		m.Health.VoteLost = true
		m.Health.History = &clusterinfo.History{Conflict: true, Branch: core.EncodeBranch(branch)}
	}
}

// joined makes node i a member of another cluster, which has no master.
func joined(i int, incarnation string, ancestors ...string) event {
	return func(c *Cluster) {
		m := c.Nodes[i].Response
		m.Cluster = incarnation
		m.Ancestors = ancestors
		m.Serving = false
		m.Master = ""
	}
}

func awaits(i, needed int, voters ...string) event {
	return health(i, func(h *clusterinfo.Health) {
		h.JoinsNeeded = needed
		h.AwaitedVoters = voters
		h.Waiting = "this node was recovered"
	})
}

func serves(i int) event { return func(c *Cluster) { c.Nodes[i].Response.Serving = true } }

func after(voters int, events ...event) *Cluster {
	c := healthy(voters)
	for _, happen := range events {
		happen(c)
	}
	return c
}

// requireCritical requires one critical finding for each pattern, in that order.
func requireCritical(t *testing.T, v Verdict, patterns ...string) {
	t.Helper()
	critical := slices.DeleteFunc(slices.Clone(v.Findings), func(f Finding) bool { return f.Severity < Critical })
	require.Len(t, critical, len(patterns))
	for k, pattern := range patterns {
		require.Regexp(t, pattern, critical[k].String())
	}
}

const original = "5a0c91e7"

func TestHistories_AreListedWithTheCommandThatKeepsEach(t *testing.T) {
	witness := func(c *Cluster) { c.Nodes[0].Witness = true }
	updated := health(2, func(h *clusterinfo.Health) { h.History.UpdatedAt = time.Date(2026, 3, 1, 14, 0, 0, 0, time.UTC) })
	for name, row := range map[string]struct {
		events []event
		want   []string
	}{
		"the longest log of a history survives": {[]event{stop(0, 6, 1), stop(1, 7, 1), stop(2, 9, 2), updated}, []string{
			"of c ends at instance 9, and its last update was at 2026-03-01T14:00:00Z. .* machine of c: .* recover c --yes$",
			"of a and b ends at instance 7. .* machine of b: .* recover b --yes$"}},
		"a common prefix is listed once": {[]event{stop(0, 4, 0), stop(1, 7, 1), stop(2, 9, 2)},
			[]string{"of a and c .* recover c", "of b .* recover b"}},
		"a witness cannot survive": {[]event{stop(0, 8, 1), stop(1, 7, 1), stop(2, 6, 2), witness},
			[]string{"of a and b ends at instance 8.* recover b", "of c .* recover c"}},
		"only the last values differ": {[]event{stop(0, 7, 1), stop(1, 7, 1), stop(2, 9, 1),
			health(2, func(h *clusterinfo.Health) { h.Conflicts = []string{"a", "b"} })},
			[]string{"of c .* recover c", "of a and b .* recover a"}},
		"two recoveries of one log": {[]event{joined(0, "aa", original), joined(1, "bb", original), down(2),
			stop(0, 7, 1), stop(1, 7, 1)}, []string{"of a .* recover a", "of b .* recover b"}},
		"the other history is down": {[]event{stop(0, 7, 1), stop(1, 7, 1), down(2)}, []string{"of a and b .* recover a"}},
	} {
		t.Run(name, func(t *testing.T) {
			v := after(3, row.events...).Verdict()
			require.Equal(t, StateUnavailable, v.State)
			requireCritical(t, v, append([]string{"^The nodes have stopped.* start every member"}, row.want...)...)
		})
	}
}

func TestHistories_AStoppedNodeBesideAMasterMustBeEmptied(t *testing.T) {
	const advice = "of c ends at instance 9. .* the cluster of a may lack its updates. Next: stop c, move its directories"
	v := FromOutside(after(3, stop(2, 9, 2)).Nodes).Verdict()
	require.Equal(t, StateDegraded, v.State)
	requireCritical(t, v, advice)

	// A second recovery has stopped when it met the first. Its own status page gives the same advice.
	c := after(3, joined(0, "aa", original), serves(0), down(1), joined(2, "cc", "older", original), stop(2, 9, 2))
	v = FromOutside(c.Nodes).Verdict()
	require.Equal(t, StateDegraded, v.State)
	requireCritical(t, v, advice)
	c.Local = c.Nodes[2].Response
	require.Regexp(t, advice, c.Findings()[0].String())
}

func TestAwaitedVoters_AreNamedWithTheOverride(t *testing.T) {
	const override = ".* arakoon node serve-alone a$"
	for name, row := range map[string]struct {
		events []event
		want   []string
	}{
		"the others are down": {[]event{down(1), down(2)},
			[]string{"joined by 1 of the voters b and c. Next: start b and c with empty directories" + override}},
		"the others have stopped": {[]event{stop(1, 7, 1), stop(2, 7, 1)}, []string{
			"Next: b and c hold other data. To keep the data of a instead, stop b and c, move their" + override,
			"of b and c .* the cluster of a may lack its updates. Next: stop b and c"}},
		"a restore on every member": {[]event{joined(0, "aa"), joined(1, "bb"), joined(2, "cc"),
			awaits(1, 1, "a", "c"), awaits(2, 1, "a", "b")},
			[]string{"Next: b and c hold other data" + override, "^b .* different clusters", "^c .* different clusters"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := after(3, append([]event{joined(0, "aa", original), awaits(0, 1, "b", "c")}, row.events...)...)
			v := FromOutside(c.Nodes).Verdict()
			require.Equal(t, StateUnavailable, v.State)
			requireCritical(t, v, row.want...)
		})
	}
}

func TestAwaitedVoters_AreAlsoReportedByANodeThatHasJoined(t *testing.T) {
	c := after(5, joined(0, "aa", original), joined(1, "aa", original), awaits(1, 1, "c", "d", "e"),
		down(2), down(3), down(4))
	requireCritical(t, c.Verdict(), "^There is no master: b was recovered or restored.* serve-alone b$")
}

// fence changes the description of the log of node i, which must have been stopped with the method stop.
func fence(i int, change func(h *clusterinfo.History)) event {
	return health(i, func(h *clusterinfo.Health) { change(h.History) })
}

func yields(h *clusterinfo.History) { h.Yielded = true }

func provisional(h *clusterinfo.History) {
	h.Conflict = false
	h.Provisional = true
}

func hasNoCopy(i, percent int) event {
	return health(i, func(h *clusterinfo.Health) {
		h.NoCopy = true
		h.CopiedPercent = uint64(percent)
	})
}

func TestYieldedHistories_DoNotReplaceTheClusterThatServes(t *testing.T) {
	c := after(5, joined(4, "cc", original), stop(4, 9, 2), fence(4, yields), stop(3, 7, 1), fence(3, provisional))
	v := FromOutside(c.Nodes).Verdict()
	require.Equal(t, StateDegraded, v.State)
	requireCritical(t, v, "^d reports: this node is fenced")
	require.Regexp(t, "of e .* has yielded.* Next: stop e, move its .* stop all of its nodes first", v.Findings[1].String())
}

func TestYieldedHistories_AMajorityRequiresARecoveryFromTheNodeThatContinues(t *testing.T) {
	c := after(3, stop(0, 9, 2), fence(0, yields), stop(1, 9, 2), fence(1, yields), joined(2, original))
	c.Nodes[2].Health().Applied = 12
	v := FromOutside(c.Nodes).Verdict()
	requireCritical(t, v, "a majority has yielded to this history, so stop c and run arakoon cluster recover")
	require.Regexp(t, "^first give the other history a master.* Then stop a and b", v.Findings[1].Next)
}

func TestYieldedHistories_AreKeptIfNoRunningNodeHasTheOtherOne(t *testing.T) {
	for _, loss := range []event{down(2), joined(2, "")} {
		c := after(3, stop(0, 9, 2), fence(0, yields), stop(1, 9, 2), fence(1, yields), loss)
		text := fmt.Sprint(FromOutside(c.Nodes).Findings())
		require.Regexp(t, "keep these files, and start a node .* Only if all of its disks are lost: .* recover a --yes", text)
		require.NotContains(t, text, "start them with empty ones")
	}
}

func TestAwaitedVoters_TheStepThatKeepsAllUpdatesComesFirst(t *testing.T) {
	ahead := func(h *clusterinfo.History) { h.Ahead = true }
	for name, row := range map[string]struct {
		events []event
		want   string
	}{
		"the old cluster serves": {nil, "^to keep all acknowledged updates, stop c, move its directories"},
		"fenced nodes hold more": {[]event{stop(0, 7, 1), fence(0, provisional), fence(0, ahead),
			stop(1, 8, 1), fence(1, provisional), fence(1, ahead)},
			"^stop c and keep its files.* recover b --yes.* give up the updates that c lacks: .* serve-alone c$"},
	} {
		t.Run(name, func(t *testing.T) {
			c := after(3, append(row.events, joined(2, "cc", original), awaits(2, 1, "a", "b"))...)
			require.Regexp(t, row.want, FromOutside(c.Nodes).Findings()[0].Next)
		})
	}
}

func TestAwaitedVoters_TheProgressOfEachCopyIsShown(t *testing.T) {
	forming := health(0, func(h *clusterinfo.Health) { h.Forming = true })
	c := after(3, joined(0, "aa"), awaits(0, 1, "b", "c"), forming, joined(1, "aa"), hasNoCopy(1, 40), down(2))
	requireCritical(t, c.Verdict(), "a needs 1 more.*: b has copied 40% and c is absent. Next: start c .* serve-alone a$")

	c = after(3, joined(0, "aa"), awaits(0, 0, "c"), forming, joined(1, "aa"), joined(2, "aa"), hasNoCopy(2, 23))
	requireCritical(t, c.Verdict(), "which a majority has.*: c has copied 23%. Next: wait. To serve at once.* serve-alone a$")
}

func TestNoMaster_AdvisesARecoveryOnlyOnANodeWithData(t *testing.T) {
	c := after(5, joined(0, original), joined(1, original), hasNoCopy(0, 0), down(2), down(3), down(4))
	requireCritical(t, c.Verdict(), "stop b and run arakoon cluster recover")
	hasNoCopy(1, 0)(c)
	requireCritical(t, c.Verdict(), "no running node has the data.* member.etcd")
}

func TestNoMaster_TheErrorOfANodeThatRefusesToStartComesBeforeARecovery(t *testing.T) {
	c := after(3, joined(0, original), down(1), down(2))
	requireCritical(t, c.Verdict(), "follow the step in its log first.*stop a and run arakoon cluster recover")
}

func TestFindings_ANodeOutsideTheMembershipGetsTheStepsOfTheMembers(t *testing.T) {
	withPorts := func(admin int) *Cluster {
		c := healthy(3)
		c.Nodes[2].Response.Cluster = "bbbe08a8"
		c.Local.Members = c.Local.Members[:2]
		for i := range c.Local.Members {
			c.Local.Members[i].ClientPort = 2379
			c.Local.Members[i].AdminPort = admin
		}
		return c
	}
	require.Contains(t, withPorts(2379).Findings()[0].Next, "--initial-cluster-state existing")
	require.Contains(t, withPorts(2381).Findings()[0].Next, "the current configuration file")
}
