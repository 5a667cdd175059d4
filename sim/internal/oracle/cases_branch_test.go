package oracle

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// logValues appends the values to each log in ballot b, starting at instance from.
func logValues(g *ChosenLog, ledgers []*Ledger, b core.Ballot, from core.Instance, values ...core.Value) (found *Violation) {
	for _, l := range ledgers {
		batch := &Batch{Hard: Promise(b)}
		for k, v := range values {
			batch.Records = append(batch.Records, Entry(from+core.Instance(k), b, string(v)))
		}
		found = Earlier(found, l.Add(batch, g))
	}
	return found
}

// forked returns two branches that share the value a. The old one continues with b and c on node 2,
// and the new one with x on the other nodes, which have used the same ballot again.
func forked() (old, young *ChosenLog, ledgers []*Ledger) {
	old = ThreeVoters()
	ledgers = TestLedgers(old)
	found := logValues(old, ledgers, Ballot(1, 1), 1, Set("a"))
	images := []*Ledger{ledgers[0].Clone(), ledgers[1].Clone()}
	found = Earlier(found, logValues(old, ledgers, Ballot(2, 1), 2, Set("b"), Set("c")))
	ledgers[2].Hard.Commit = 3
	copy(ledgers, images)
	old.RolledBack()
	if found = Earlier(found, logValues(old, images, Ballot(2, 1), 2, Set("x"))); found != nil {
		panic(found)
	}
	young = old.Fork(ledgers, nil)
	for _, l := range images {
		l.Join(young)
	}
	return old, young, ledgers
}

func TestFork_KeepsBothBranches(t *testing.T) {
	old, young, _ := forked()
	require.Equal(t, []core.Value{Set("a"), Set("b"), Set("c")}, []core.Value{old.Value(1), old.Value(2), old.Value(3)})
	require.Equal(t, []core.Value{Set("a"), Set("x")}, []core.Value{young.Value(1), young.Value(2)})
	require.EqualValues(t, 2, young.Prefix)
	require.EqualValues(t, 1, young.SharedWith(old))
}

func TestCountVotes_CountsOnlyTheBallotOfTheMaster(t *testing.T) {
	old, young, ledgers := forked()
	require.Nil(t, logValues(young, ledgers[:1], Ballot(3, 1), 3, Set("y"), Set("z")))
	require.Nil(t, logValues(old, ledgers[2:], Ballot(3, 1), 4, Set("z")))
	require.Nil(t, young.CountVotes(ledgers[2], Ballot(2, 1), 4))
	require.False(t, young.Slots[4].Chosen)
	require.Nil(t, young.CountVotes(ledgers[2], Ballot(3, 1), 4))
	require.True(t, young.Slots[4].Chosen)
	require.False(t, young.Slots[3].Chosen)
}

func TestCountVotes_CanOverrideAValueThatPredatesTheRollback(t *testing.T) {
	old, young, ledgers := forked()
	require.Nil(t, logValues(young, ledgers[:1], Ballot(3, 3), 3, Set("y")))
	require.Nil(t, logValues(old, ledgers[2:], Ballot(3, 3), 3, Set("y")))
	require.Nil(t, old.Override)
	require.Nil(t, old.CountVotes(ledgers[0], Ballot(3, 3), 3))
	require.EqualValues(t, 3, old.Override.Instance)
}

// The exception conflict-not-evident applies only if ProvesConflict is false.
func TestSummary_ProvesAConflictWheneverTheBarriersOrTheLastValuesDiffer(t *testing.T) {
	first := core.BarrierValue(Ballot(1, 1), 7)
	old := ChosenValues(first, Set("a"), Set("b"), Set("c"), Set("d"))
	young := ChosenValues(first, Set("x"), core.BarrierValue(Ballot(2, 2), 8), Set("y"), core.BarrierValue(Ballot(3, 3), 9))
	from := func(i core.Instance) core.Lineage {
		return core.Lineage(LittleEndian.AppendUint64(nil, uint64(i))) + "tag."
	}
	for _, c := range []struct {
		name       string
		old, young core.Branch
		proves     bool
	}{
		{"a barrier differs", core.Branch{Commit: 3}, core.Branch{Commit: 5, Lineage: from(3)}, true},
		{"one log ends before that barrier", core.Branch{Commit: 2}, core.Branch{Commit: 5, Lineage: from(3)}, false},
		{"the message omits that barrier", core.Branch{Commit: 4}, core.Branch{Commit: 5, Lineage: from(5)}, false},
		{"the last values differ", core.Branch{Commit: 2, Sum: 1}, core.Branch{Commit: 2, Sum: 2}, true},
		{"a last value is unknown", core.Branch{Commit: 2}, core.Branch{Commit: 2, Sum: 2}, false},
	} {
		require.Equal(t, c.proves, Summary{old, c.old}.ProvesConflict(Summary{young, c.young}), c.name)
		require.Equal(t, c.proves, Summary{young, c.young}.ProvesConflict(Summary{old, c.old}), c.name)
	}
}

var forkCases = []Case{
	{Flaw: "a rollback does not excuse two values that were both proposed after it", Run: func(flawed bool) *Violation {
		_, g, ledgers := forked()
		return FirstOf(logValues(g, ledgers[:2], Ballot(2, 1), 3, Set("y")), logValues(g, ledgers[:2], Ballot(3, 2), 3, Set(Pick(flawed, "z", "y"))))
	}},
}

func is(v core.Value) func(core.Value) bool {
	return func(other core.Value) bool { return bytes.Equal(v, other) }
}

var oneBranchCases = []Case{
	{Flaw: "a voter ignores proof of a conflict", Run: func(flawed bool) *Violation {
		return CheckStopped(&core.Envelope{Msg: &core.Probe{}}, !flawed)
	}},
	{Flaw: "a cluster that has removed nobody ignores a stopped member", Run: func(flawed bool) *Violation { return CheckStranded(0, !flawed) }},
	{Flaw: "a recovered cluster elects a master with half of its voters", Run: func(flawed bool) *Violation {
		g := &core.Genesis{Voters: []core.Voter{{Name: "n0"}}, Returning: []string{"n1", "n2", "n3"}}
		return CheckFounded(g, Pick(flawed, 1, 2))
	}},
	{Flaw: "a node grants a lease to the master of a conflicting history", Run: func(flawed bool) *Violation {
		env := &core.Envelope{From: 1, Msg: &core.Heartbeat{B: Ballot(2, 2)}}
		return CheckKeptApart(env, Pick(flawed, core.ActGrant, core.ActStepDown))
	}},
	{Flaw: "a node continues the new history with the end of the old one", Run: func(flawed bool) *Violation {
		old, young, _ := forked()
		return CheckOneBranch(0, Pick(flawed, young, old), old, 3, is(Set("c")))
	}},
	{Flaw: "a node applies the other history's value for an instance that both have chosen", Run: func(flawed bool) *Violation {
		old, young, _ := forked()
		return FirstOf(CheckOneBranch(2, old, young, 1, is(Set("a"))), CheckOneBranch(2, old, young, 2, is(Set(Pick(flawed, "x", "b")))))
	}},
}

// recoveryAfter describes a cluster that was recovered after the given instance.
func recoveryAfter(start core.Instance) RecoveryPoint {
	genesis := TestGenesis()
	genesis.Cluster = core.Incarnation{10}
	genesis.Start = start
	return RecoveryPoint{Genesis: genesis, Setting: core.Setting{Instance: start}}
}

var trueConflictCases = []Case{
	{Flaw: "a node gives up its history without an operator", Run: func(flawed bool) *Violation { return CheckSetAside(2, !flawed) }},
	{Flaw: "a node stops although no disk was rolled back", Run: func(flawed bool) *Violation {
		g := &ChosenLog{Slots: []Slot{{Votes: []Vote{{Stale: !flawed}}}}}
		return (&Ledger{log: g, Obsolete: true, Conflict: true}).CheckStop(true, false)
	}},
	{Flaw: "a node is fenced although nobody has recovered its cluster", Run: func(flawed bool) *Violation {
		return (&Ledger{Obsolete: true}).CheckStop(!flawed, false)
	}},
	{Flaw: "an old member gives up an update that the recovery did not keep", Run: func(flawed bool) *Violation {
		old, _, ledgers := forked()
		kept := old.Salvage(ledgers[2:])[:Pick(flawed, 2, 3)]
		return CheckJoin(2, ledgers[2].Unmerged(old.Recovered(kept, recoveryAfter(core.Instance(len(kept)))), 3, true))
	}},
}

var staysFencedCases = []Case{
	{Flaw: "a fenced node accepts a value", Run: func(flawed bool) *Violation { return CheckReplaced(0, Pick(flawed, core.ActAccept, core.ActSync)) }},
}

var recoveryKeepsCases = []Case{
	{Flaw: "the recovery drops an entry above the survivor's commit index", Run: func(flawed bool) *Violation {
		_, g, ledgers := forked()
		return g.CheckRecoveryPoint(recoveryAfter(Pick(flawed, core.Instance(1), 2)), len(g.Salvage(ledgers[:1])), Ballot(9, 4))
	}},
	{Flaw: "the recovered cluster repeats a revision", Run: func(flawed bool) *Violation {
		enable := core.EncodeBatch([][]byte{command.Encode(command.EnableFeature{Name: command.FeatureRevisions})})
		r := recoveryAfter(1)
		r.Revision = Pick(flawed, int64(1), 2)
		return ChosenValues(enable).CheckRecoveryPoint(r, 1, Ballot(9, 4))
	}},
	{Flaw: "the recovered cluster repeats a term", Run: func(flawed bool) *Violation {
		g := ChosenValues(Set("a"))
		g.NoteElected(Ballot(7, 1))
		return g.CheckRecoveryPoint(recoveryAfter(1), 1, Ballot(Pick(flawed, uint64(6), 7), 4))
	}},
	{Flaw: "a cluster that is recovered twice repeats a term of the original one", Run: func(flawed bool) *Violation {
		g, _, _ := forked()
		g.NoteElected(Ballot(7, 1))
		first := recoveryAfter(1)
		first.Setting.Members.Voters = []core.Member{{ID: 1, Name: "n0", Founder: true}}
		forming := g.Recovered([]core.Value{Set("a")}, first)
		forming.NoteElected(Ballot(9, 1))
		return forming.CheckRecoveryPoint(recoveryAfter(1), 1, Ballot(Pick(flawed, uint64(6), 7), 4))
	}},
}
