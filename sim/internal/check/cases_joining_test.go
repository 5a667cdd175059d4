package check

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// This file has the cases for the checks in joining.go and requests.go.

var (
	realCluster  = core.Incarnation{9}
	otherCluster = core.Incarnation{8}
	removedDisk  = []wrongDisk{{id: core.Incarnation{7}, what: "a removed disk", from: 5}}
)

// entriesFor returns a message that gives the entry of instance i to a disk of n1.
func entriesFor(disk core.Incarnation, i core.Instance) *core.Envelope {
	env := oracle.From(0, &core.Entries{Entries: []core.Entry{{Instance: i}}})
	env.ToInc = disk
	return env
}

// stepTo returns a step that changes a membership with the voters n0 and n1 and the learner n2.
func stepTo(change func(*core.Membership)) *oracle.MembershipStep {
	members := func() core.Membership {
		return core.Membership{
			Voters:   []core.Member{{Name: "n0", ID: 1, EtcdID: 10}, {Name: "n1", ID: 2, EtcdID: 11, Address: "old"}},
			Learners: []core.Member{{Name: "n2", EtcdID: 12}},
		}
	}
	step := &oracle.MembershipStep{Old: members(), Next: members()}
	change(&step.Next)
	return step
}

var joiningCases = []oracle.Case{
	{Flaw: "a removed disk gets a later entry", Run: func(flawed bool) *oracle.Violation {
		return checkNoData(entriesFor(removedDisk[0].id, oracle.Pick[core.Instance](flawed, 5, 4)), removedDisk)
	}},
	{Flaw: "an entry for a member goes to a removed disk", Run: func(flawed bool) *oracle.Violation {
		return checkNoData(entriesFor(oracle.Pick(flawed, removedDisk[0].id, core.Incarnation{2}), 5), removedDisk)
	}},
	{Flaw: "a removed disk is admitted", Run: func(flawed bool) *oracle.Violation {
		disk := oracle.Pick(flawed, removedDisk[0].id, core.Incarnation{3})
		return checkNotListed(stepTo(func(m *core.Membership) { m.Learners[0].Joined = disk }), "n2", removedDisk)
	}},
	{Flaw: "a removed disk gets a vote", Run: func(flawed bool) *oracle.Violation {
		voter := core.Member{Name: "n2", Incarnation: oracle.Pick(flawed, removedDisk[0].id, core.Incarnation{3})}
		return checkNotListed(stepTo(func(m *core.Membership) { m.Change.Added = voter }), "n2", removedDisk)
	}},
	{Flaw: "a stranger joins", Run: func(flawed bool) *oracle.Violation {
		return checkStranger(&cluster.StrangerState{Cluster: realCluster, IsMember: !flawed}, realCluster, 0, 1)
	}},
	{Flaw: "an empty disk at an unknown address gets an entry", Run: func(flawed bool) *oracle.Violation {
		o := stage.Options(3)
		o.Addresses = true
		o.MemberCalls = true
		o.EtcdFlags = true
		s := newStage(o)
		s.Boot()
		n := s.Nodes[1]
		s.WipeDisk(n)
		n.Moves = oracle.Pick(flawed, 1, 0)
		n.DiskAddresses = []string{o.Address(n.Seat, n.Moves)}
		n.Ledger.Incarnation = core.Incarnation{7}
		return checkerOf(s.World).checkRecipient(entriesFor(n.Ledger.Incarnation, 1))
	}},
}

func TestARemovedDiskIsAdmittedOnlyByANameThatWasAddedWithAFile(t *testing.T) {
	require.True(t, admitsAnyDisk(false, &core.Member{Name: "n2"}))
	require.False(t, admitsAnyDisk(true, &core.Member{Name: "n2"}))
	require.False(t, admitsAnyDisk(false, nil))
	require.False(t, admitsAnyDisk(false, &core.Member{Name: "n2", Joined: core.Incarnation{3}}))
	require.False(t, admitsAnyDisk(false, &core.Member{Name: "n2", Incarnation: core.Incarnation{3}}))
}

var secondClusterCases = []oracle.Case{
	{Flaw: "a wiped member bootstraps while it is called", Run: func(flawed bool) *oracle.Violation {
		s := &cluster.StrangerState{IsMember: true, Cluster: otherCluster, CalledEarly: flawed}
		return checkStranger(s, realCluster, 0, 1)
	}},
	{Flaw: "a wiped member serves after a call", Run: func(flawed bool) *oracle.Violation {
		s := &cluster.StrangerState{IsMember: true, Cluster: otherCluster, CalledByWorkingCluster: true, Leads: flawed}
		return checkStranger(s, realCluster, 0, 1)
	}},
	{Flaw: "a wiped member serves without an operator's permission", Run: func(flawed bool) *oracle.Violation {
		s := &cluster.StrangerState{IsMember: true, Cluster: otherCluster, CalledByWorkingCluster: true, Leads: true,
			ConfirmedAt: oracle.Pick[int64](flawed, 0, 1)}
		return checkStranger(s, realCluster, 2, 1)
	}},
}

var joiningLivenessCases = []oracle.Case{
	{Flaw: "serve-alone has no effect", Run: func(flawed bool) *oracle.Violation {
		s := &cluster.StrangerState{IsMember: true, Cluster: otherCluster, ConfirmedAt: 1, Leads: !flawed}
		return checkStranger(s, realCluster, 2+serveAloneBound, 1)
	}},
	{Flaw: "a reserved machine is not admitted", Run: func(flawed bool) *oracle.Violation {
		return unsettledAs(&core.Member{Name: oracle.Pick(flawed, "", "n3")})
	}},
	{Flaw: "a node that was added as a voter stays a learner", Run: func(flawed bool) *oracle.Violation {
		return unsettledAs(&core.Member{Name: "n3", WantsVote: flawed})
	}},
}

func unsettledAs(place *core.Member) *oracle.Violation {
	if lack := unsettledLearner(place, ""); lack != "" {
		return oracle.Violated("liveness", "%s", lack)
	}
	return nil
}

var trueRemovalCases = []oracle.Case{
	{Flaw: "a member exits as removed", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		others := s.Others(s.Boot())
		s.ChangeMembers(others[0].NewMemberChange(core.MemberOpRemove, nil))
		s.Until("the removal", 50, func() bool { return s.Nemesis.PendingChange == nil })
		return inspect(oracle.Pick(flawed, others[1], others[0])).checkRemovalIsTrue()
	}},
}

// refusalCase returns a case in which a request has the effect of change, and is either refused or still open.
func refusalCase(flaw, name string, request core.MemberRequest, change func(*core.Membership)) oracle.Case {
	return oracle.Case{Flaw: flaw, Run: func(flawed bool) *oracle.Violation {
		return checkRefusals(stepTo(change), []*cluster.Attempt{{Request: request, Name: name, Refused: flawed}})
	}}
}

func callFor(op core.MemberOp, id uint64) core.MemberRequest {
	return core.MemberRequest{Op: op, Call: 1, Node: core.Member{EtcdID: id, Address: "new"}}
}

func removeN1(m *core.Membership) { m.Change.Removed = "n1" }

func moveN1(m *core.Membership) { m.Voters[1].Address = "new" }

var finalRefusalCases = []oracle.Case{
	refusalCase("a refused reservation is made", "n3", callFor(core.MemberOpReserve, 13),
		func(m *core.Membership) { m.Reservations = []core.Member{{EtcdID: 13}} }),
	refusalCase("a refused call promotes a learner", "n2", callFor(core.MemberOpPromote, 12),
		func(m *core.Membership) { m.Change.Added = m.Learners[0] }),
	refusalCase("a refused call moves a member", "n1", callFor(core.MemberOpMove, 11), moveN1),
	refusalCase("a refused call removes a voter", "n1", callFor(core.MemberOpRemove, 11), removeN1),
	refusalCase("a refused request by name removes a learner", "n2", core.MemberRequest{Op: core.MemberOpRemove},
		func(m *core.Membership) { m.Learners = nil }),
	refusalCase("a refused request by name adds a learner", "n3", core.MemberRequest{Op: core.MemberOpAddLearner},
		func(m *core.Membership) { m.Learners = append(m.Learners, core.Member{Name: "n3"}) }),
	refusalCase("a refused request by name begins a promotion", "n2", core.MemberRequest{Op: core.MemberOpPromote},
		func(m *core.Membership) { m.Joining = "n2" }),
	{Flaw: "a request that has ended explains the effect of a refused one", Run: func(flawed bool) *oracle.Violation {
		removal := core.MemberRequest{Op: core.MemberOpRemove}
		return checkRefusals(stepTo(removeN1), []*cluster.Attempt{
			{Request: removal, Name: "n1", Refused: true}, {Request: removal, Name: "n1", Done: flawed}})
	}},
}

var keptUpdateCases = []oracle.Case{
	{Flaw: "an address changes although the machine has not moved", Run: func(flawed bool) *oracle.Violation {
		var u addressUpdate
		attempts := []*cluster.Attempt{{Request: callFor(core.MemberOpMove, 11), Name: "n1"}}
		update := stepTo(moveN1)
		undo := &oracle.MembershipStep{Old: update.Next, Next: update.Old}
		return oracle.FirstOf(u.check(update, "n1", []string{"old"}, attempts),
			u.check(undo, "n1", []string{"old", oracle.Pick(flawed, "old", "third")}, attempts))
	}},
	{Flaw: "an update is undone, and no delayed report can explain it", Run: func(flawed bool) *oracle.Violation {
		var u addressUpdate
		attempts := []*cluster.Attempt{{Request: callFor(core.MemberOpMove, 11), Name: "n1"}}
		update := stepTo(moveN1)
		moved := update.Next.Find("n1")
		moved.Former = ""
		undo := &oracle.MembershipStep{Old: update.Next, Next: update.Old}
		advertised := []string{oracle.Pick(flawed, "third", moved.Address), "old"}
		return oracle.FirstOf(u.check(update, "n1", advertised, attempts), u.check(undo, "n1", advertised, attempts))
	}},
}
