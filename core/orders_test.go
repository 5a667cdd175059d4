package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func orderOf(verb MemberOp, node, old string) MemberRequest {
	s := seatsOf(node)[0]
	return MemberRequest{Op: verb, Node: Member{Name: s.Name, Datacentre: s.Datacentre, Address: s.Address}, Old: old}
}

// order repeats an order to whichever node leads until it ends, or stop says so, or time is up.
func (c *cluster) order(o MemberRequest, stop func() bool) (last Outcome) {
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

func (c *cluster) must(verb MemberOp, node, old string) {
	c.t.Helper()
	require.Equal(c.t, Outcome{}, c.order(orderOf(verb, node, old), nil))
}

func (c *cluster) refuses(o MemberRequest, cause string) {
	c.t.Helper()
	out := c.order(o, nil)
	require.Equal(c.t, ReasonRefused, out.Reason, out.Text)
	require.Contains(c.t, out.Text, cause)
	require.Contains(c.t, out.Text, "arakoon ", "the next command")
}

// No two files list the same nodes, so no two tables of seats are alike.
func TestMembers_OneThreeFiveThree(t *testing.T) {
	c := founded(t, "e")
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

// Of two voters both are needed up to the boundary.
func TestMembers_DoneMeansThatTheOldMachineMayGo(t *testing.T) {
	for k := range 2 {
		c := founded(t, "a b")
		c.must(MemberOpRemove, c.hosts[k].name(), "")
		c.hosts[k].down, c.wires = true, nil
		c.restart(1 - k)
		c.update()
	}
}

func TestMembers_ALearnerCountsOnlyOncePromoted(t *testing.T) {
	c := founded(t, "a")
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
	c := founded(t, "a@x b@x c@y")
	c.step(c.elect(), Waive{Datacentre: "y", Waived: true, RequestID: 1})
	c.run(testLease)
	c.crash(2)
	c.boot("d", "a@x d@z")
	c.must(MemberOpReplace, "d@z", "c")
	require.Empty(t, c.elect().node.Setting().Waived)
	require.Equal(t, []string{"x", "z"}, c.elect().node.members.Datacentres())
}

func TestMembers_MoreNamesThanSeats(t *testing.T) {
	c := founded(t, "a b c")
	for k := range 2 * MaxSeats {
		c.step(c.elect(), Meet{fmt.Sprint("stranger", k)})
	}
	c.boot("d", "a d")
	c.must(MemberOpAdd, "d", "")
	c.update()
}

// Limit: members
func TestOrders_RefusedForWhatTheySay(t *testing.T) {
	c := founded(t, "a")
	c.refuses(MemberRequest{Op: MemberOpAdd}, "needs a verb and a name")
	c.refuses(orderOf(MemberOpRemove, "x", ""), "x is no member")
	c.refuses(MemberRequest{Op: MemberOpPromote, Node: Member{Name: "x"}}, "x is no member")
	c.refuses(orderOf(MemberOpRemove, "a", ""), "the last voter")
	c.refuses(orderOf(MemberOpAdd, "a", ""), "a voter already")
	c.refuses(orderOf(MemberOpReplace, "b", "x"), "x is no voter")
	c.refuses(MemberRequest{Op: MemberOpAdd, Node: Member{Name: "b", Address: "at a"}}, "has the address of a")
	c.refuses(MemberRequest{Op: MemberOpReplace, Node: Member{Name: "b", Witness: true}, Old: "a"}, "may lead")

	require.Contains(t, c.order(orderOf(MemberOpAdd, "b", ""), nil).Text, "not heard of")
	c.refuses(orderOf(MemberOpAddLearner, "b", ""), "a learner already")
	c.refuses(orderOf(MemberOpAdd, "c", ""), "one change at a time")
	c.refuses(orderOf(MemberOpRemove, "a", ""), "one change at a time")
	c.must(MemberOpRemove, "b", "")
	for _, letter := range []string{"k", "l", "m"} {
		c.must(MemberOpAddLearner, strings.Repeat(letter, 250), "")
	}
	c.refuses(orderOf(MemberOpAddLearner, strings.Repeat("n", 250), ""), "make room")

	founded(t, "a b c d e f g h i").refuses(orderOf(MemberOpAdd, "j", ""), "at most 9 voters")
	atVersion2(t, "a b c").refuses(orderOf(MemberOpAdd, "d", ""), "speaks version 2")
}

// The voter fails in the very moment before the order.
func TestOrders_RefusedWithoutALiveQuorum(t *testing.T) {
	c := founded(t, "a b c")
	f := c.followers()
	f[0].down = true
	c.refuses(orderOf(MemberOpRemove, f[1].name(), ""), "no live quorum would be left")
	c.must(MemberOpRemove, f[0].name(), "")
	f[1].down = true
	c.refuses(orderOf(MemberOpRemove, f[1].name(), ""), "no live quorum: no answer from "+f[1].name())
}

func TestOrders_RefusedForADatacentre(t *testing.T) {
	c := founded(t, "a@x b@y c@z")
	c.refuses(orderOf(MemberOpAdd, "d", ""), "needs a datacentre")
	c.refuses(MemberRequest{Op: MemberOpReplace, Node: Member{Name: "d", Datacentre: "z", Witness: true}, Old: "c"}, "z would have no full voter")
	f := c.followers()[0]
	f.down = true
	c.refuses(orderOf(MemberOpAdd, "d@w", ""), "locality waive")
	c.refuses(orderOf(MemberOpRemove, f.name(), ""), "locality waive")
}

func TestOrders_RefusedIfNoOtherNodeWouldLeadByItsOwnFile(t *testing.T) {
	c := founded(t, "a b")
	f := c.followers()[0]
	f.cfg.Seats[f.cfg.Self].Witness = true
	c.start(f)
	c.refuses(orderOf(MemberOpRemove, c.elect().name(), ""), "ready to lead")
}

func TestOrders_RefusedBeyondTheLimitOfMembers(t *testing.T) {
	c := founded(t, "a")
	for k := range MaxMembers - 1 {
		c.must(MemberOpAddLearner, fmt.Sprint("n", k), "")
	}
	c.refuses(orderOf(MemberOpAddLearner, "z", ""), "at most 24 members")
}

// While the order was under way the new voter ran without its mount, and now has it back.
func TestMembers_AnOrderGivesTheVoteToADiskThatWasReplacedMeanwhile(t *testing.T) {
	c := founded(t, "a b c")
	d := c.boot("d", "a b c d")
	c.must(MemberOpReplace, "d", "c")
	mount := c.image(d)
	c.newDisk(d)
	c.votesAs(d, 5)
	mount()
	c.run(2 * testLease)
	o := orderOf(MemberOpReplace, "d", "c")
	o.Repeated = true
	require.Equal(t, done, c.order(o, nil))
	c.votesAs(d, 6)
}
