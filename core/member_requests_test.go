package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func memberRequestOf(op MemberOp, node, old string) MemberRequest {
	s := seatsOf(node)[0]
	return MemberRequest{Op: op, Node: Member{Name: s.Name, Datacentre: s.Datacentre, Address: s.Address}, Old: old}
}

// requestMembers repeats a request to the master until it ends, stop returns true, or time is up.
func (c *cluster) requestMembers(o MemberRequest, stop func() bool) (last Outcome) {
	last.Reason = ReasonPending
	for end := c.now.Add(5 * testLease); c.now < end && (stop == nil || !stop()); c.run(time.Millisecond) {
		for _, h := range c.hosts {
			if h.down || h.node.Role() != RoleMaster {
				continue
			}
			c.step(h, ChangeMembers{Request: o})
			if last, o.Repeated = h.ended[len(h.ended)-1], true; last.Reason != ReasonPending {
				return last
			}
		}
	}
	return last
}

func (c *cluster) must(op MemberOp, node, old string) {
	c.t.Helper()
	require.Equal(c.t, Outcome{}, c.requestMembers(memberRequestOf(op, node, old), nil))
}

func (c *cluster) refuses(o MemberRequest, cause ObstacleKind) *Obstacle {
	c.t.Helper()
	out := c.requestMembers(o, nil)
	require.Equal(c.t, ReasonRefused, out.Reason, out.Text)
	require.NotNil(c.t, out.Obstacle, out.Text)
	require.Equal(c.t, cause, out.Obstacle.Kind)
	return out.Obstacle
}

// All configuration files list different nodes, so all nodes have different seats.
func TestMembers_AClusterGrowsFromOneToFiveAndShrinksToThree(t *testing.T) {
	c := bootstrapped(t, "e")
	for _, name := range []string{"d", "c", "b", "a"} {
		c.boot(name, name+" e")
		c.must(MemberOpAdd, name, "")
		c.update()
	}
	for range 2 {
		m := c.elect()
		c.must(MemberOpRemove, m.name(), "")
		require.Equal(t, RoleLearner, m.node.Role())
		m.down = true
	}
	require.Len(t, c.elect().node.members.Voters, 3)
	c.elect().down = true
	c.update()
}

// With two voters, both are needed up to the boundary.
func TestMembers_TheOldMachineIsNotNeededOnceTheChangeIsDone(t *testing.T) {
	for k := range 2 {
		c := bootstrapped(t, "a b")
		c.must(MemberOpRemove, c.hosts[k].name(), "")
		c.hosts[k].down, c.wires = true, nil
		c.restart(1 - k)
		c.update()
	}
}

func TestMembers_ALearnerCountsOnlyOncePromoted(t *testing.T) {
	c := bootstrapped(t, "a")
	h := c.boot("b", "a b")
	c.must(MemberOpAddLearner, "b", "")
	c.run(5 * testLease)
	require.False(t, h.node.Voter())
	h.down = true
	c.update()
	c.start(h)
	c.must(MemberOpPromote, "b", "")
	c.votesAs(h, 2)
}

func TestMembers_AWaiverEndsWithItsDatacentre(t *testing.T) {
	c := bootstrapped(t, "a@x b@x c@y")
	c.step(c.elect(), Waive{Datacentre: "y", Waived: true, RequestID: 1})
	c.run(testLease)
	c.crash(2)
	c.boot("d", "a@x d@z")
	c.must(MemberOpReplace, "d@z", "c")
	require.Empty(t, c.elect().node.Setting().Waived)
	require.Equal(t, []string{"x", "z"}, c.elect().node.members.Datacentres())
}

func TestMembers_MoreNamesThanSeats(t *testing.T) {
	c := bootstrapped(t, "a b c")
	for k := range 2 * MaxSeats {
		c.step(c.elect(), AddPeer{fmt.Sprint("unlisted", k)})
	}
	c.boot("d", "a d")
	c.must(MemberOpAdd, "d", "")
	c.update()
}

// Limit: Cluster members
func TestMemberRequest_RefusedIfInvalid(t *testing.T) {
	c := bootstrapped(t, "a")
	c.refuses(MemberRequest{Op: MemberOpAdd}, ObstacleMalformed)
	require.Equal(t, "x", c.refuses(memberRequestOf(MemberOpRemove, "x", ""), ObstacleRemoveUnknown).Node)
	require.Equal(t, "x",
		c.refuses(MemberRequest{Op: MemberOpPromote, Node: Member{Name: "x"}}, ObstaclePromoteUnknown).Node)
	c.refuses(memberRequestOf(MemberOpRemove, "a", ""), ObstacleLastVoter)
	c.refuses(memberRequestOf(MemberOpAdd, "a", ""), ObstacleAlreadyVoter)
	require.Equal(t, "x", c.refuses(memberRequestOf(MemberOpReplace, "b", "x"), ObstacleNotVoter).Node)
	require.Equal(t, "a",
		c.refuses(MemberRequest{Op: MemberOpAdd, Node: Member{Name: "b", Address: "at a"}},
			ObstacleSameAddress).Other)
	c.refuses(MemberRequest{Op: MemberOpReplace, Node: Member{Name: "b", Witness: true}, Old: "a"}, ObstacleNoCandidate)

	require.Equal(t, &Obstacle{Kind: ObstacleNotResponding, Node: "b", Applicant: "b"},
		c.requestMembers(memberRequestOf(MemberOpAdd, "b", ""), nil).Obstacle)
	c.refuses(memberRequestOf(MemberOpAddLearner, "b", ""), ObstacleAlreadyLearner)
	c.refuses(memberRequestOf(MemberOpAdd, "c", ""), ObstacleOtherChange)
	c.refuses(memberRequestOf(MemberOpRemove, "a", ""), ObstacleOtherChange)
	c.must(MemberOpRemove, "b", "")
	for _, letter := range []string{"k", "l", "m"} {
		c.must(MemberOpAddLearner, strings.Repeat(letter, 250), "")
	}
	c.refuses(memberRequestOf(MemberOpAddLearner, strings.Repeat("n", 250), ""), ObstacleTooLarge)

	bootstrapped(t, "a b c d e f g h i").refuses(memberRequestOf(MemberOpAdd, "j", ""), ObstacleTooManyVoters)
}

// The voter fails immediately before the request.
func TestMemberRequest_RefusedWithoutALiveQuorum(t *testing.T) {
	c := bootstrapped(t, "a b c")
	f := c.followers()
	f[0].down = true
	c.refuses(memberRequestOf(MemberOpRemove, f[1].name(), ""), ObstacleNoQuorumAfter)
	c.must(MemberOpRemove, f[0].name(), "")
	f[1].down = true
	require.Equal(t, f[1].name(), c.refuses(memberRequestOf(MemberOpRemove, f[1].name(), ""), ObstacleNoQuorum).Down[0])
}

func TestMemberRequest_RefusedForADatacentre(t *testing.T) {
	c := bootstrapped(t, "a@x b@y c@z")
	c.refuses(memberRequestOf(MemberOpAdd, "d", ""), ObstacleNoDatacentre)
	require.Equal(t, "z",
		c.refuses(MemberRequest{Op: MemberOpReplace, Node: Member{Name: "d", Datacentre: "z", Witness: true}, Old: "c"},
			ObstacleOnlyWitness).Datacentre)
	f := c.followers()[0]
	f.down = true
	c.refuses(memberRequestOf(MemberOpAdd, "d@w", ""), ObstacleDatacentreDown)
	c.refuses(memberRequestOf(MemberOpRemove, f.name(), ""), ObstacleDatacentreDown)
}

func TestMemberRequest_RefusedIfNoOtherNodeIsConfiguredToLead(t *testing.T) {
	c := bootstrapped(t, "a b")
	f := c.followers()[0]
	f.cfg.Seats[f.cfg.Self].Witness = true
	c.start(f)
	c.refuses(memberRequestOf(MemberOpRemove, c.elect().name(), ""), ObstacleNoSuccessor)
}

func TestMemberRequest_RefusedBeyondTheLimitOfMembers(t *testing.T) {
	c := bootstrapped(t, "a")
	for k := range MaxMembers - 1 {
		c.must(MemberOpAddLearner, fmt.Sprint("n", k), "")
	}
	c.refuses(memberRequestOf(MemberOpAddLearner, "z", ""), ObstacleTooLarge)
}

// The new voter ran without its mount while the request was in progress, and now has it again.
func TestMembers_ARequestGivesTheVoteToADiskThatWasReplacedMeanwhile(t *testing.T) {
	c := bootstrapped(t, "a b c")
	d := c.boot("d", "a b c d")
	c.must(MemberOpReplace, "d", "c")
	mount := c.image(d)
	c.newDisk(d)
	c.votesAs(d, 5)
	mount()
	c.run(2 * testLease)
	o := memberRequestOf(MemberOpReplace, "d", "c")
	o.Repeated = true
	require.Equal(t, done, c.requestMembers(o, nil))
	c.votesAs(d, 6)
}
