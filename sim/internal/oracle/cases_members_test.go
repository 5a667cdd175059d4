package oracle

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// firstNew is the boundary of a change at instance 1.
const firstNew core.Instance = 1 + config.DefaultDelta

// changed is a cluster in which instance 1 lets n3 take the place of n1.
type changed struct {
	Members
	entry core.Membership
	found *Violation
}

func change(spoil func(*core.Membership)) *changed {
	g := ThreeVoters()
	c := &changed{Members: Members{Log: g, Ledgers: TestLedgers(g)}, entry: TestGenesis().Membership()}
	c.Ledgers = append(c.Ledgers, &Ledger{seat: 3, log: g, Incarnation: core.Incarnation{4}})
	c.entry.Instance, c.entry.LastID = 1, 4
	c.entry.Change = core.Change{From: firstNew, Removed: "n1", Added: core.Member{Name: "n3", ID: 4, Incarnation: core.Incarnation{4}}}
	if spoil != nil {
		spoil(&c.entry)
	}
	return c.hold(1, Ballot(1, 1), core.MembersValue(0, c.entry), 0, 1)
}

// hold makes an entry durable on some disks.
func (c *changed) hold(i core.Instance, b core.Ballot, v core.Value, seats ...core.Seat) *changed {
	for _, seat := range seats {
		c.found = Earlier(c.found, c.Ledgers[seat].Add(&Batch{Hard: Promise(b), Records: []core.Record{Entry(i, b, string(v))}}, c.Log))
	}
	return c
}

// filled returns the cluster after all instances of the old voters are chosen.
func filled() *changed {
	c := change(nil)
	for i := core.Instance(2); i < firstNew; i++ {
		c.hold(i, Ballot(1, 1), core.Value{core.KindNoop}, 0, 1)
	}
	return c
}

func (c *changed) sends(seat core.Seat, epoch core.Instance, msg core.Message) *changed {
	c.found = Earlier(c.found, c.Sent(&core.Envelope{From: seat, Epoch: epoch, Msg: msg}))
	return c
}

func entryCase(flaw string, spoil func(*core.Membership)) Case {
	return Case{Flaw: flaw, Run: func(flawed bool) *Violation { return change(Pick(flawed, spoil, nil)).found }}
}

// voteCase is a message in the new voters' first ballot, from the node that has left or from the
// node that has joined.
func voteCase(what string, vote core.Message) Case {
	return Case{Flaw: what + " of a disk that has left", Run: func(flawed bool) *Violation {
		return filled().sends(0, firstNew, &core.Prepare{B: Ballot(2, 1), From: firstNew}).sends(Pick[core.Seat](flawed, 1, 3), firstNew, vote).found
	}}
}

var memberCases = []Case{
	entryCase("a change is in force too soon", func(m *core.Membership) { m.Change.From-- }),
	entryCase("a member id is given again", func(m *core.Membership) { m.Change.Added.ID = 2 }),
	entryCase("a voter changes without a boundary", func(m *core.Membership) { m.Voters[2].Incarnation = core.Incarnation{7} }),
	voteCase("a promise", &core.Promise{B: Ballot(2, 1)}),
	voteCase("a vote", &core.Accepted{B: Ballot(2, 1)}),
	voteCase("a grant", &core.HeartbeatReply{B: Ballot(2, 1), Granted: true}),
	voteCase("a renewed grant", &core.Renewed{B: Ballot(2, 1)}),
	{Flaw: "a second change is made from one that is not in force", Run: func(flawed bool) *Violation {
		c := change(nil)
		c.entry.Instance, c.entry.Change = 2, core.Change{From: firstNew + 1, Removed: "n2"}
		return c.hold(2, Ballot(1, 1), core.MembersValue(Pick[core.Instance](flawed, 1, 0), c.entry), 0, 1).found
	}},
	{Flaw: "an entry is accepted whose voters nobody knows", Run: func(flawed bool) *Violation {
		return change(nil).hold(Pick(flawed, firstNew+1, firstNew), Ballot(2, 1), Set("a"), 0).found
	}},
	{Flaw: "a ballot goes on after its boundary, on a disk", Run: func(flawed bool) *Violation {
		return filled().hold(firstNew, Ballot(Pick[uint64](flawed, 1, 2), 1), Set("a"), 0).found
	}},
	{Flaw: "a ballot goes on after its boundary, on the wire", Run: func(flawed bool) *Violation {
		return filled().sends(0, 0, &core.Accept{B: Ballot(1, 1), First: 1, From: Pick(flawed, firstNew, firstNew-1), Values: []core.Value{Set("a")}}).found
	}},
	{Flaw: "a new voter campaigns under the old member id", Run: func(flawed bool) *Violation {
		return filled().sends(3, firstNew, &core.Prepare{B: Ballot(2, Pick[core.MemberID](flawed, 2, 4)), From: firstNew}).found
	}},
	{Flaw: "a node after the boundary grants a ballot from before it", Run: func(flawed bool) *Violation {
		return filled().sends(2, Pick(flawed, firstNew, 0), &core.HeartbeatReply{B: Ballot(1, 1), Granted: true}).found
	}},
	{Flaw: "a voter is reminded of what another member id acknowledged", Run: func(flawed bool) *Violation {
		return filled().sends(2, firstNew, &core.Identity{Acked: core.Acknowledged{B: Ballot(1, 1)}, AckedBy: Pick[core.MemberID](flawed, 4, 1)}).found
	}},
	{Flaw: "a lease outlives its voters", Run: func(flawed bool) *Violation {
		c := filled()
		c.BecameMaster(0, 0)
		return c.CheckServing(0, Pick(flawed, firstNew-1, firstNew-2))
	}},
	{Flaw: "a change is called done before the new voters have chosen anything", Run: func(flawed bool) *Violation {
		return filled().hold(firstNew, Ballot(2, 1), Set("a"), 0, Pick[core.Seat](flawed, 1, 3)).Log.CheckChangeDone(0, 0b1000, 0b0010)
	}},
	{Flaw: "a disk lacks a change that is not in force yet", Run: func(flawed bool) *Violation {
		c := change(nil)
		c.entry.Change = Pick(flawed, core.Change{}, c.entry.Change)
		return c.Log.CheckStoredSetting("n0", core.EncodeSetting(nil, core.Setting{Instance: 1, Members: c.entry}), 1)
	}},
	{Flaw: "a process goes by the old voters after the boundary", Run: func(flawed bool) *Violation {
		c := filled()
		return c.Log.CheckSetting("n0", core.Setting{Instance: 1, Members: c.entry}, Pick(flawed, firstNew-1, firstNew-2))
	}},
	{Flaw: "a second cluster is bootstrapped", Run: func(flawed bool) *Violation {
		genesis := TestGenesis()
		genesis.Cluster[1] = Pick[byte](flawed, 1, 0)
		return change(nil).Log.noteGenesis(0, genesis)
	}},
}

func TestChosenLogCountsANewVoterFromItsBoundaryOn(t *testing.T) {
	c := change(nil).hold(2, Ballot(1, 1), Set("a"), 0, 3)
	require.Equal(t, core.Instance(1), c.Log.Prefix)
	c = filled().hold(firstNew, Ballot(2, 3), Set("a"), 2, 3)
	require.Nil(t, c.found)
	require.Equal(t, firstNew, c.Log.Prefix, "no node of this majority was in the one before")
}

// disclosureCase sends data from after the change to the node that has left or to the node that has
// joined.
func disclosureCase(flaw string, msg core.Message) Case {
	return Case{Flaw: flaw, Run: func(flawed bool) *Violation {
		return filled().Log.CheckRecipient(&core.Envelope{To: Pick[core.Seat](flawed, 1, 3), Msg: msg})
	}}
}

var removedCases = []Case{
	disclosureCase("entries for a removed node", &core.Entries{Entries: []core.Entry{{Instance: firstNew}}}),
	disclosureCase("a proposal for a removed node", &core.Accept{From: firstNew - 1, Values: []core.Value{{core.KindNoop}, {core.KindNoop}}}),
	disclosureCase("a snapshot for a removed node", &core.SnapshotChunk{Instance: firstNew}),
	disclosureCase("a digest for a removed node", &core.ReportReply{Digests: []core.Digest{{Instance: firstNew}}}),
	{Flaw: "the first entry after the removal", Run: func(flawed bool) *Violation {
		entries := []core.Entry{{Instance: Pick(flawed, firstNew, firstNew-1)}}
		return filled().Log.CheckRecipient(&core.Envelope{To: 1, Msg: &core.Entries{Entries: entries}})
	}},
}
