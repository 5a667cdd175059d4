package proved

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// The tour of "make prove" shows only that each action can happen. These behaviours show that Wipe and Heal have the
// effects for which they exist, so that the theorems about them are not vacuous.

// replacement describes the voters 0, 1 and 2. The value reconfigure replaces node 2 with node 3, whose member ID is 4.
// The last digit of a ballot is its member ID.
type replacement struct{ threeNodes }

func (replacement) Owner(b Ballot) Member { return b % 10 }

func (replacement) Delta() Inst { return 2 }

func (replacement) Boundary(i Inst, v Value) Inst { return choose(v == reconfigure, i+2, 0) }

func (replacement) LastMember(v Value) Member { return choose[Member](v == reconfigure, 4, 3) }

func (replacement) MemberOf(v Value, n Node) Member {
	absent := choose[Node](v == reconfigure, 2, 3)
	return choose(n == absent, 0, n+1)
}

func (replacement) Quorums(v Value) []NodeSet {
	return choose(v == reconfigure, []NodeSet{NodeSetOf(0, 1), NodeSetOf(0, 3), NodeSetOf(1, 3)}, majorities)
}

// behave requires that all steps are enabled and preserve all properties, and returns the last state.
func behave(t *testing.T, steps ...[]Action) *State {
	t.Helper()
	s := Init(replacement{})
	for n := range Node(4) {
		s.MentionNode(n)
	}
	for _, step := range slices.Concat(steps...) {
		require.Nil(t, step.Check(s), "%#v", step)
		step.Apply(s)
		for _, p := range slices.Concat(Invariants, Theorems) {
			require.True(t, p.Holds(s, &Focus{}), "%s after %#v", p.Name, step)
		}
	}
	return s
}

func election(n, voter Node, b Ballot, epoch, barrier Inst) []Action {
	return []Action{StartElection{N: n, B: b}, SyncHardState{N: n, B: b, E: epoch}, Promise{N: voter, B: b},
		SyncHardState{N: voter, B: b, E: epoch}, BecomeMaster{N: n, Q: NodeSetOf(n, voter), Last: barrier}}
}

func replication(n, voter Node, b Ballot, i Inst, v Value) []Action {
	return []Action{Propose{N: n, I: i, V: v}, Accept{N: voter, B: b, I: i, V: v}, SyncEntry{N: n, B: b, I: i},
		SyncEntry{N: voter, B: b, I: i}, Commit{N: n, I: i, Q: NodeSetOf(n, voter)}, Send{N: n, I: i}}
}

func TestAWipedDiskCanBeAdmittedAndChooseAValue(t *testing.T) {
	s := behave(t, election(0, 1, 11, 0, 0), []Action{Wipe{N: 3}},
		replication(0, 1, 11, 1, reconfigure), replication(0, 1, 11, 2, 5),
		[]Action{Install{N: 3, K: 2}, Switch{N: 3, E: 3}, StepDown{N: 0}, Switch{N: 0, E: 3}},
		election(3, 0, 24, 3, 0), replication(3, 0, 24, 3, 6))
	require.EqualValues(t, 6, s.Chosen.At(3))
	require.NotNil(t, Wipe{N: 2}.Check(s), "the identity of a removed disk stays in use")
}

func TestHealCanForgetASyncedVote(t *testing.T) {
	s := behave(t, election(0, 1, 11, 0, 0),
		[]Action{Propose{N: 0, I: 1, V: 7}, Propose{N: 0, I: 2, V: 8}, SyncEntry{N: 0, B: 11, I: 2},
			Restart{N: 0, B: 11, Ballots: mapOf(map[Inst]Ballot{1: 11, 2: 11})}},
		election(1, 2, 22, 0, 1), []Action{Heal{N: 0, B: 22, K: 1}})
	require.True(t, s.Vote.At(0).At(11).At(2))
	require.Zero(t, s.DiskBallot.At(0).At(2))
}
