package diagnosis

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// healthy is a cluster of voters a, b, c and so on, as its master a sees it.
func healthy(n int) *Cluster {
	c := &Cluster{LeasePeriod: 10 * time.Second}
	var members []clusterinfo.Member
	for i := range n {
		members = append(members, clusterinfo.Member{Name: string(rune('a' + i)), Voter: true, Votes: true})
	}
	for _, m := range members {
		c.Nodes = append(c.Nodes, Report{Member: m, Connected: true, Response: &clusterinfo.Membership{Source: m.Name, Master: "a", Serving: m.Name == "a",
			Cluster: "5a0c91e7", Voters: n, Needed: n/2 + 1, Members: slices.Clone(members),
			Health: &clusterinfo.Health{Vote: "votes", Build: "v1", DiskFree: 50 << 30, DiskSize: 100 << 30}}})
	}
	c.Local = c.Nodes[0].Response
	return c
}

// event changes a cluster.
type event func(c *Cluster)

func period(i int, ms int64) event {
	return health(i, func(h *clusterinfo.Health) { h.LeasePeriodMS = ms })
}

// The method holds makes a node hold protocol version 8 in a cluster with the given version.
func holds(i int, cluster byte) event {
	return health(i, func(h *clusterinfo.Health) { h.HeldVersion, h.Version = 8, cluster })
}

func health(i int, edit func(h *clusterinfo.Health)) event {
	return func(c *Cluster) { edit(c.Nodes[i].Health()) }
}

func down(i int) event {
	return func(c *Cluster) {
		c.Nodes[i].Response, c.Nodes[i].Connected, c.Nodes[i].Disconnected = nil, false, 3*time.Minute
	}
}

// cut breaks the link from one node to another.
func cut(from, to int) event {
	return func(c *Cluster) {
		m := &c.Nodes[from].Response.Members[to]
		m.Votes = false
		m.Note = NoteUnreachable
	}
}

func seenFrom(i int) event { return func(c *Cluster) { c.Local = c.Nodes[i].Response } }

func loseVote(i int, why string) event {
	return health(i, func(h *clusterinfo.Health) { h.Vote, h.VoteLost = why, true })
}

func warn(i int, problem error) event {
	return func(c *Cluster) { c.Nodes[i].Response.Protection.Warn(problem, false) }
}

func resign(c *Cluster) { c.Local.Serving, c.Local.Master = false, "" }

func twoDatacentres(c *Cluster) { c.Local.Rule, c.Nodes[2].Datacentre = "locality", "west" }

const (
	spareOne  = "Any one voter can fail without data loss. If the master fails, clients wait about 10 s"
	spareNone = "If a or b fails, updates and consistent reads stop."
	stopped   = "already stopped"
)

var (
	nearlyFull = health(2, func(h *clusterinfo.Health) { h.DiskFree = 9 << 30 })
	errRefusal = fmt.Errorf("no connection to c: %w", &certs.Error{Reason: certs.Expired})
	ending     = remedy.Wrap(errors.New("the certificate expires in 9 days"), certs.Renew)
)

func TestDiagnosis(t *testing.T) {
	for _, row := range []struct {
		voters      int
		events      []event
		first, cost string // the start of the first line, and a part of the cost
	}{
		{3, nil, "The cluster is healthy: a is master, and 3 of 3 voters can vote.", spareOne},
		{5, nil, "The cluster is healthy", "Any 2 voters can fail"},
		{1, nil, "The cluster is healthy: a is master and the only voter.", "If a fails, nothing is served"},
		{3, []event{down(2)}, "c has been down or unreachable for 3 min. Next: start it", spareNone},
		{5, []event{down(2)}, "c has been down", spareOne},
		{3, []event{func(c *Cluster) { c.Nodes[2].Response = nil }}, "c is connected to a, but its client port does not respond from here. Next:", spareNone},
		{3, []event{func(c *Cluster) { c.Local, c.Nodes[0].Response, c.Nodes[2].Response = c.Nodes[1].Response, nil, nil }}, "a is connected to b, but", "Unknown"},
		{3, []event{func(c *Cluster) { c.Local.Members[2].Votes, c.Local.Members[2].Note = false, "unreachable" }}, "c is running, but a cannot connect to it. Next: check the firewall", "If b fails, updates and consistent reads stop: the other"},
		{3, []event{func(c *Cluster) { c.Local.Members[2].Votes, c.Local.Members[2].Note = false, "new disk" }}, "c is running, but a cannot count its vote (new disk)", "If b fails"},
		{3, []event{cut(1, 2)}, "c is running, but b cannot connect to it", "If a fails, updates and consistent reads stop: the other voters cannot"},
		{5, []event{cut(1, 2)}, "c is running, but b cannot connect to it", "Any 2 voters"},
		{5, []event{cut(1, 2), cut(1, 3)}, "c is running, but b cannot connect to it", spareOne},
		{3, []event{resign, down(0), cut(1, 2), seenFrom(1)}, "There is no master: enough voters are running, but they cannot reach each other. Next: repair", stopped},
		{3, []event{resign, down(1), health(2, func(h *clusterinfo.Health) { h.Hanging = "a sync" })}, "There is no master: 1 of 3 voters can vote, and a majority is 2. Next: follow the advice about c, which is still running", stopped},
		{3, []event{resign, down(1), func(c *Cluster) { c.Local.File.Master = "b" }}, "There is no master: only b may become master", stopped},
		{3, []event{resign}, "There is no master, although a majority can vote. Next: wait 20 s", stopped},
		{3, []event{func(c *Cluster) { c.Local = c.Nodes[1].Response }, down(0)}, "There is no master, although", stopped},
		{3, []event{resign, loseVote(1, "damaged log"), loseVote(2, "damaged log")}, "There is no master: 1 of 3 voters can vote, and a majority is 2. Next: wait while", stopped},
		{3, []event{resign, health(2, func(h *clusterinfo.Health) { h.Undecided, h.Waiting = 7, "instance 7 is lost. Next: recover" })}, "There is no master: instance 7 is lost. Next: recover", stopped},
		{3, []event{resign, down(1), down(2)}, "There is no master: 1 of 3 voters can vote, and a majority is 2. Next: bring back b and c, each", stopped},
		{3, []event{resign, down(1), loseVote(2, "new disk")}, "There is no master: 1 of 3 voters can vote, and a majority is 2. Next: bring back b, with", stopped},
		{3, []event{resign, loseVote(1, "new disk"), loseVote(2, "new disk")}, "There is no master: 1 of 3 voters can vote, and a majority is 2. Next: find the disks", stopped},
		{3, []event{stop(0, 9, 1), down(1), stop(2, 9, 2)},
			"The nodes have stopped, because they have committed conflicting histories", "Updates and reads have already"},
		{3, []event{func(c *Cluster) { *c.Local = clusterinfo.Membership{Source: "a", Health: &clusterinfo.Health{}} }}, "There is no master: the cluster has not been bootstrapped", stopped},
		{3, []event{loseVote(2, "new disk"), nearlyFull}, "c has no vote (new disk). Next: wait", spareNone},
		{3, []event{loseVote(2, "replaced disk")}, "c has no vote (replaced disk). Next: shut it down. If its replacement disk is lost, run arakoon member promote c", spareNone},
		{3, []event{nearlyFull, warn(0, ending)}, "The disk of c is nearly full: 9216 MiB of 100 GiB are free. Next: free space", spareOne},
		{3, []event{down(2), health(1, func(h *clusterinfo.Health) { h.DiskLow = true })}, "The disk of b is full", spareNone},
		{3, []event{health(2, func(h *clusterinfo.Health) { h.Hanging = "a sync for 4 s" })}, "c is stalled: a sync for 4 s. Next: check its disk", spareNone},
		{3, []event{health(2, func(h *clusterinfo.Health) { h.TooLarge = "refused a response" })}, "c refused a response. Next: give the node more memory", spareOne},
		{3, []event{health(2, func(h *clusterinfo.Health) { h.Clock = "the clock is wrong. Next: correct it" })}, "c reports: the clock is wrong. Next: correct it", spareOne},
		{3, []event{health(2, func(h *clusterinfo.Health) { h.Diverged = true })}, "The state of c differs", spareNone},
		{3, []event{health(2, func(h *clusterinfo.Health) { h.Damaged = true })}, "c has detected corruption", spareOne},
		{3, []event{health(2, func(h *clusterinfo.Health) { h.Damaged, h.Repair = true, "the store is damaged" })}, "c reports: the store is damaged. Next: wait", "Until c is repaired"},
		{3, []event{health(2, func(h *clusterinfo.Health) { h.Behind, h.Lag = true, 20000 })}, "c is catching up and is 20000 instances behind", spareOne},
		{3, []event{health(2, func(h *clusterinfo.Health) { h.Waiting = "it is no member. Next: add it" })}, "c reports: it is no member. Next: add it", spareOne},
		{3, []event{warn(0, ending), warn(1, ending)}, "a and b report: " + ending.Error(), spareOne},
		{3, []event{down(2), warn(0, ending), warn(1, errRefusal)}, "b reports: " + errRefusal.Error(), spareNone},
		{3, []event{func(c *Cluster) { c.Local.Changing, c.Local.Members[2].Leaving = true, true }}, "A membership change is in progress: c is leaving. Next: wait", spareOne},
		{3, []event{health(2, func(h *clusterinfo.Health) { h.Build = "v2" })}, "The nodes run different versions: v1 on a and b; v2 on c. Next:", spareOne},
		{3, []event{holds(0, 8), holds(2, 8)}, "a and c report: the protocol version is held at 8", spareOne},
		{3, []event{holds(1, 9)}, "b reports: the hold at protocol version 8 has no effect", spareOne},
		{3, []event{period(0, 750), period(1, 10000), period(2, 750)}, "The nodes use different lease periods: 750ms on a and c; 10s on b. Next:", "clients wait about 1 s"},
		{3, []event{period(0, 10000), period(1, 10000)}, "The cluster is healthy", spareOne},
		{3, []event{func(c *Cluster) { c.Nodes[1].Witness, c.Nodes[2].Witness = true, true }}, "The cluster is healthy", "If a fails, updates and consistent reads stop: the other"},
		{3, []event{func(c *Cluster) { c.Local.File.Master = "a" }}, "The cluster is healthy", "allows no other master"},
		{3, []event{twoDatacentres}, "The cluster is healthy", "If c fails, updates wait"},
		{3, []event{twoDatacentres, health(0, func(h *clusterinfo.Health) { h.Waived = []string{"west"} })}, "Datacentre west is waived", spareOne},
		{3, []event{twoDatacentres, down(2), health(0, func(h *clusterinfo.Health) { h.Awaited = []string{"west"} })}, "Updates are waiting for datacentre west. Next:", spareNone},
	} {
		c := healthy(row.voters)
		for _, happen := range row.events {
			happen(c)
		}
		line := c.Findings()[0].String()
		require.Equal(t, row.first, line[:min(len(line), len(row.first))], line)
		require.Contains(t, c.NextFailure(), row.cost, line)
		for _, f := range c.Findings() {
			require.GreaterOrEqual(t, len(f.Commands), strings.Count(f.Next, "arakoon "), "a command is not listed: %s", f.Next)
		}
	}
}

func TestDiagnosis_NeverAdvisesWaitingForALostMajority(t *testing.T) {
	c := healthy(3)
	for _, happen := range []event{resign, loseVote(1, "new disk"), loseVote(2, "older copy of its disk")} {
		happen(c)
	}
	require.Contains(t, c.Findings()[0].Next, "arakoon cluster recover")
	page, err := os.ReadFile("../../../../docs/operations/recovery.md")
	require.NoError(t, err)
	section := regexp.MustCompile(`see "(.+)" in docs/operations/recovery.md`).FindStringSubmatch(c.Findings()[0].Next)
	require.Contains(t, string(page), "\n## "+section[1]+"\n")
	for _, f := range c.Findings() {
		require.NotContains(t, f.Next, "wait", f.Summary)
	}
}

func TestVerdict_FromOutside(t *testing.T) {
	cluster := func(i int, incarnation string, ancestors ...string) event {
		return func(c *Cluster) {
			c.Nodes[i].Response.Cluster = incarnation
			c.Nodes[i].Response.Ancestors = ancestors
		}
	}
	refused := func(c *Cluster) { c.Nodes[2].Err = &certs.Error{Reason: certs.Expired} }
	for _, row := range []struct {
		events []event
		state  State
		first  string
	}{
		{nil, StateHealthy, "a is master"},
		{[]event{period(0, 750), period(1, 10000)}, StateHealthy, "different lease periods"},
		{[]event{down(0), down(1)}, StateUnreachable, "a is connected to c, but its client port does not respond from here"},
		{[]event{down(0), down(1), down(2)}, StateUnreachable, "No node"},
		{[]event{down(2), refused}, StateDegraded, "c cannot be checked"},
		{[]event{resign}, StateUnavailable, "no master"},
		{[]event{health(0, func(h *clusterinfo.Health) { h.Awaited = []string{"west"} })}, StateUnavailable, "west"},
		{[]event{health(1, func(h *clusterinfo.Health) { h.Behind = true })}, StateDegraded, "b is catching up"},
		{[]event{health(1, func(h *clusterinfo.Health) { h.FailedChecks = []string{"clients"} })}, StateDegraded, "b is not ready"},
		{[]event{cluster(2, "bb")}, StateSplit, "each may hold data that the other lacks"},
		{[]event{cluster(0, "bb", "5a0c91e7")}, StateSplit, "stop the nodes of 5a0c91e7 and keep their files"},
	} {
		c := healthy(3)
		for _, happen := range row.events {
			happen(c)
		}
		v := FromOutside(c.Nodes).Verdict()
		require.Equal(t, row.state, v.State, row.first)
		require.Contains(t, v.Findings[0].String(), row.first)
	}
}

func TestCollect_NamesANodeOnceIfBothOfItsCertificatesExpire(t *testing.T) {
	c := healthy(3)
	warn(0, ending)(c)
	warn(0, ending)(c)
	require.Len(t, c.Findings(), 1)
	require.Equal(t, []string{"a"}, c.Findings()[0].Nodes)
}

func TestTheSurvivorOfARecoveryIsAVoterUnlessAnotherNodeHasAppliedMore(t *testing.T) {
	c := healthy(3)
	for _, e := range []event{resign, loseVote(0, "new disk"), loseVote(2, "new disk")} {
		e(c)
	}
	require.Equal(t, []string{"arakoon cluster recover b"}, c.Findings()[0].Commands)
	c.Nodes[2].Health().Applied++
	require.Equal(t, []string{"arakoon cluster recover c"}, c.Findings()[0].Commands)
}

func TestAFindingHasTheCommandsForTheWayInWhichItsNodeWasStarted(t *testing.T) {
	c := healthy(3)
	for _, e := range []event{resign, down(1), down(2)} {
		e(c)
	}
	require.Equal(t, []string{"arakoon cluster recover a"}, c.Findings()[0].Commands)

	c.Local.Members[0].ClientPort = 2379
	c.Local.Members[0].AdminPort = 2379
	require.Equal(t, []string{"arakoon cluster recover a --data-dir DIR"}, c.Findings()[0].Commands)
	require.Contains(t, c.Findings()[0].Next, "--data-dir DIR")
}
