package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func orderOf(verb Verb, node, old string) Order {
	s := seatsOf(node)[0]
	return Order{Verb: verb, Node: Member{Name: s.Name, Datacentre: s.Datacentre, Address: s.Address}, Old: old}
}

// order repeats an order to whichever node leads until it ends, or stop says so, or time is up.
func (c *cluster) order(o Order, stop func() bool) (last Outcome) {
	last.Reason = ReasonPending
	for end := c.now.Add(5 * testLease); c.now < end && (stop == nil || !stop()); c.run(time.Millisecond) {
		for _, h := range c.hosts {
			if h.down || h.node.Role() != RoleMaster {
				continue
			}
			c.step(h, ChangeMembers{Order: o})
			if last, o.Repeated = h.ended[len(h.ended)-1], true; last.Reason != ReasonPending {
				return last
			}
		}
	}
	return last
}

func (c *cluster) must(verb Verb, node, old string) {
	c.t.Helper()
	require.Equal(c.t, Outcome{}, c.order(orderOf(verb, node, old), nil))
}

func (c *cluster) refuses(o Order, cause string) {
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
		c.must(VerbAdd, name, "")
		c.update()
	}
	for range 2 {
		m := c.elect()
		c.must(VerbRemove, m.name(), "")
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
		c.must(VerbRemove, c.hosts[k].name(), "")
		c.hosts[k].down, c.wires = true, nil
		c.restart(1 - k)
		c.update()
	}
}

func TestMembers_ALearnerCountsOnlyOncePromoted(t *testing.T) {
	c := founded(t, "a")
	h := c.boot("b", "a b")
	c.must(VerbAddLearner, "b", "")
	c.run(5 * testLease)
	require.False(t, h.node.Voter())
	h.down = true
	c.update()
	c.start(h)
	c.must(VerbPromote, "b", "")
	c.votesAs(h, 2)
}

func TestMembers_AWaiverEndsWithItsDatacentre(t *testing.T) {
	c := founded(t, "a@x b@x c@y")
	c.step(c.elect(), Waive{Datacentre: "y", Waived: true, RequestID: 1})
	c.run(testLease)
	c.crash(2)
	c.boot("d", "a@x d@z")
	c.must(VerbReplace, "d@z", "c")
	require.Empty(t, c.elect().node.Setting().Waived)
	require.Equal(t, []string{"x", "z"}, c.elect().node.members.Datacentres())
}

func TestMembers_MoreNamesThanSeats(t *testing.T) {
	c := founded(t, "a b c")
	for k := range 2 * MaxSeats {
		c.step(c.elect(), Meet{fmt.Sprint("stranger", k)})
	}
	c.boot("d", "a d")
	c.must(VerbAdd, "d", "")
	c.update()
}

// Limit: members
func TestOrders_RefusedForWhatTheySay(t *testing.T) {
	c := founded(t, "a")
	c.refuses(Order{Verb: VerbAdd}, "needs a verb and a name")
	c.refuses(orderOf(VerbRemove, "x", ""), "x is no member")
	c.refuses(Order{Verb: VerbPromote, Node: Member{Name: "x"}}, "x is no member")
	c.refuses(orderOf(VerbRemove, "a", ""), "the last voter")
	c.refuses(orderOf(VerbAdd, "a", ""), "a voter already")
	c.refuses(orderOf(VerbReplace, "b", "x"), "x is no voter")
	c.refuses(Order{Verb: VerbAdd, Node: Member{Name: "b", Address: "at a"}}, "has the address of a")
	c.refuses(Order{Verb: VerbReplace, Node: Member{Name: "b", Witness: true}, Old: "a"}, "may lead")

	require.Contains(t, c.order(orderOf(VerbAdd, "b", ""), nil).Text, "not heard of")
	c.refuses(orderOf(VerbAddLearner, "b", ""), "a learner already")
	c.refuses(orderOf(VerbAdd, "c", ""), "one change at a time")
	c.refuses(orderOf(VerbRemove, "a", ""), "one change at a time")
	c.must(VerbRemove, "b", "")
	for _, letter := range []string{"k", "l", "m"} {
		c.must(VerbAddLearner, strings.Repeat(letter, 250), "")
	}
	c.refuses(orderOf(VerbAddLearner, strings.Repeat("n", 250), ""), "make room")

	founded(t, "a b c d e f g h i").refuses(orderOf(VerbAdd, "j", ""), "at most 9 voters")
	atVersion2(t, "a b c").refuses(orderOf(VerbAdd, "d", ""), "speaks version 2")
}

// The voter fails in the very moment before the order.
func TestOrders_RefusedWithoutALiveQuorum(t *testing.T) {
	c := founded(t, "a b c")
	f := c.followers()
	f[0].down = true
	c.refuses(orderOf(VerbRemove, f[1].name(), ""), "no live quorum would be left")
	c.must(VerbRemove, f[0].name(), "")
	f[1].down = true
	c.refuses(orderOf(VerbRemove, f[1].name(), ""), "no live quorum: no answer from "+f[1].name())
}

func TestOrders_RefusedForADatacentre(t *testing.T) {
	c := founded(t, "a@x b@y c@z")
	c.refuses(orderOf(VerbAdd, "d", ""), "needs a datacentre")
	c.refuses(Order{Verb: VerbReplace, Node: Member{Name: "d", Datacentre: "z", Witness: true}, Old: "c"}, "z would have no full voter")
	f := c.followers()[0]
	f.down = true
	c.refuses(orderOf(VerbAdd, "d@w", ""), "locality waive")
	c.refuses(orderOf(VerbRemove, f.name(), ""), "locality waive")
}

func TestOrders_RefusedIfNoOtherNodeWouldLeadByItsOwnFile(t *testing.T) {
	c := founded(t, "a b")
	f := c.followers()[0]
	f.cfg.Seats[f.cfg.Self].Witness = true
	c.start(f)
	c.refuses(orderOf(VerbRemove, c.elect().name(), ""), "ready to lead")
}

func TestOrders_RefusedBeyondTheLimitOfMembers(t *testing.T) {
	c := founded(t, "a")
	for k := range MaxMembers - 1 {
		c.must(VerbAddLearner, fmt.Sprint("n", k), "")
	}
	c.refuses(orderOf(VerbAddLearner, "z", ""), "at most 24 members")
}

// While the order was under way the new voter ran without its mount, and now has it back.
func TestMembers_AnOrderGivesTheVoteToADiskThatWasReplacedMeanwhile(t *testing.T) {
	c := founded(t, "a b c")
	d := c.boot("d", "a b c d")
	c.must(VerbReplace, "d", "c")
	mount := c.image(d)
	c.newDisk(d)
	c.votesAs(d, 5)
	mount()
	c.run(2 * testLease)
	o := orderOf(VerbReplace, "d", "c")
	o.Repeated = true
	require.Equal(t, done, c.order(o, nil))
	c.votesAs(d, 6)
}
