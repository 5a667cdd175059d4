package proved

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// threeNodes describes three voters. The value reconfigure starts a new epoch with the same voters.
type threeNodes struct{}

const reconfigure = -9

var majorities = []NodeSet{NodeSetOf(0, 1), NodeSetOf(0, 2), NodeSetOf(1, 2)}

func (threeNodes) Owner(b Ballot) Member   { return b%3 + 1 }
func (threeNodes) LastMember(Value) Member { return 3 }
func (threeNodes) Period(Ballot) Time      { return 100 }
func (threeNodes) Delta() Inst             { return 4 }
func (threeNodes) Quorums(Value) []NodeSet { return majorities }

func (threeNodes) MemberOf(_ Value, n Node) Member {
	if n < 3 {
		return n + 1
	}
	return 0
}

func (threeNodes) Boundary(i Inst, v Value) Inst {
	if v == reconfigure {
		return i + 10
	}
	return 0
}

func mapOf(cells map[int64]int64) (m Map[int64]) {
	for key, value := range cells {
		m.Set(key, value)
	}
	return m
}

// wrong is a step that the named rule must reject.
type wrong struct {
	Action
	rule string
}

// script lets node 0 commit a value and serve a read. Node 1 then restarts, takes over and recovers the
// second value. Finally, nodes 2 and 0 repair their corrupt logs, and an empty disk appears.
var script = []Action{
	StartElection{N: 0, B: 3},
	wrong{Promise{N: 1, B: 3}, "prepare-before-sync"},
	SyncHardState{N: 0, B: 3, T: 100},
	Promise{N: 1, B: 3},
	SyncHardState{N: 1, B: 3, T: 100},
	wrong{BecomeMaster{N: 0, Q: NodeSetOf(0)}, "election-one-short"},
	BecomeMaster{N: 0, Q: majorities[0]},
	Propose{N: 0, I: 1, V: 7},
	Accept{N: 1, B: 3, I: 1, V: 7},
	SyncEntry{N: 0, B: 3, I: 1},
	wrong{Commit{N: 0, I: 1, Q: majorities[0]}, "vote-before-sync"},
	SyncEntry{N: 1, B: 3, I: 1},
	Commit{N: 0, I: 1, Q: majorities[0]},
	wrong{LearnCommit{N: 2, B: 3, K: 1}, "commit-older-ballot"},
	LearnCommit{N: 1, B: 3, K: 1},
	wrong{Send{N: 2, I: 1}, "sends-uncommitted"},
	wrong{Take{N: 2, B: 3, I: 1, V: 7}, "takes-unchosen"},
	wrong{Install{N: 2, K: 1}, "snapshot-mislabelled"},
	Send{N: 1, I: 1},
	Install{N: 2, K: 1},
	LeaseRequest{N: 0, T: 100},
	LeaseGrant{N: 0, B: 3, T: 100, End: 104},
	LeaseGrant{N: 1, B: 3, T: 100, End: 104},
	SendGrant{N: 0, B: 3, T: 100},
	SendGrant{N: 1, B: 3, T: 100},
	wrong{Read{N: 0}, "read-without-lease"},
	LeaseHold{N: 0, T: 100, Q: majorities[0]},
	Read{N: 0},
	Propose{N: 0, I: 2, V: reconfigure},
	Accept{N: 1, B: 3, I: 2, V: reconfigure},
	SyncEntry{N: 1, B: 3, I: 2},
	wrong{Restart{N: 1, B: 3, T: 100, K: 1, End: 104}, "held-cut-behind"},
	wrong{Restart{N: 1, B: 3, T: 100, K: 1, End: 104,
		Ballots: mapOf(map[Inst]Ballot{2: 3}), Values: mapOf(map[Inst]Value{50: 1})}, "corruption-unnoticed"},
	Restart{N: 1, B: 3, T: 100, K: 1, End: 104,
		Ballots: mapOf(map[Inst]Ballot{2: 3}), Values: mapOf(map[Inst]Value{2: reconfigure})},
	wrong{StartElection{N: 1, B: 4}, "grants-ignored-own"},
	wrong{Tick{Now: mapOf(map[Node]Time{0: 104, 1: 104})}, "clock-stops"},
	Tick{Now: mapOf(map[Node]Time{0: 100, 1: 104, 2: 102, 3: 102})},
	StartElection{N: 1, B: 4},
	SyncHardState{N: 1, B: 4},
	Promise{N: 2, B: 4},
	SyncHardState{N: 2, B: 4},
	wrong{BecomeMaster{N: 1, Q: majorities[2], Last: 1}, "barrier-too-low"},
	BecomeMaster{N: 1, Q: majorities[2], Last: 2},
	wrong{Propose{N: 1, I: 2, V: 8}, "gap-filled-blindly"},
	Propose{N: 1, I: 2, V: reconfigure, Top: 3},
	Accept{N: 2, B: 4, I: 2, V: reconfigure},
	SyncEntry{N: 1, B: 4, I: 2},
	SyncEntry{N: 2, B: 4, I: 2},
	Commit{N: 1, I: 2, Q: majorities[2]},
	Collapse{N: 1, K: 2},
	wrong{RecordCommit{N: 2, K: 2}, "records-uncommitted"},
	LearnCommit{N: 2, B: 4, K: 2},
	RecordCommit{N: 2, K: 2},
	Restart{N: 2, B: 4, K: 1, End: 102, Ballots: mapOf(map[Inst]Ballot{2: 4})},
	wrong{Salvage{N: 0, B: 3, I: 2, V: reconfigure}, "salvages-unchosen"},
	wrong{Salvage{N: 2, B: 3, I: 2, V: reconfigure}, "salvages-superseded"},
	wrong{Salvage{N: 2, B: 4, I: 2, V: 8}, "salvages-corrupt"},
	wrong{SendLoss{N: 2, I: 3, B: 4}, "loss-unchosen"},
	wrong{SendLoss{N: 2, I: 2, B: 3}, "loss-bound-too-low"},
	wrong{HearLoss{N: 0, I: 2, B: 4}, "loss-unreported"},
	SendLoss{N: 2, I: 2, B: 4},
	wrong{HearLoss{N: 2, I: 2, B: 4}, "loss-own-entry-lost"},
	wrong{HearLoss{N: 0, I: 2, B: 4}, "loss-any-entry"},
	Salvage{N: 2, B: 4, I: 2, V: reconfigure},
	wrong{Mend{N: 2, B: 4, I: 2}, "mends-uncommitted"},
	Take{N: 2, B: 4, I: 2, V: reconfigure},
	wrong{Mend{N: 2, B: 3, I: 2}, "mend-lowers-ballot"},
	wrong{Mend{N: 2, B: 5, I: 2}, "mends-with-bound"},
	Mend{N: 2, B: 4, I: 2},
	Restart{N: 0, B: 3, T: 100, K: 1, End: 204, Ballots: mapOf(map[Inst]Ballot{2: 3, 3: 3})},
	wrong{Heal{N: 0, B: 5, K: 2}, "heals-unelected"},
	wrong{Heal{N: 0, B: 4, K: 1}, "heals-before-barrier"},
	wrong{Heal{N: 0, B: 3, K: 2}, "heals-with-old-barrier"},
	Heal{N: 0, B: 4, K: 2},
	wrong{Wipe{N: 2}, "identity-reused"},
	Wipe{N: 3},
	wrong{Promise{N: 3, B: 4}, "blank-promises"},
}

// runScript applies the correct steps of the script, and calls visit before every step.
func runScript(visit func(*State, Action)) *State {
	s := Init(threeNodes{})
	for n := range Node(4) {
		s.MentionNode(n)
	}
	for _, step := range script {
		visit(s, step)
		if _, skip := step.(wrong); !skip {
			step.Apply(s)
		}
	}
	return s
}

func TestCorrectStepsAreEnabledAndWrongStepsBreakTheirRule(t *testing.T) {
	runScript(func(s *State, step Action) {
		rule := step.Check(s)
		w, isWrong := step.(wrong)
		if !isWrong {
			require.Nil(t, rule, "%#v", step)
			return
		}
		require.NotNil(t, rule, w.rule)
		require.Contains(t, rule.Names, w.rule)
		x := plainExplanation()
		step.Explain(s, rule, x)
		require.NotEmpty(t, x.Unmet, w.rule)
		lenient := s.Clone()
		lenient.Ignored = rule
		require.NotSame(t, rule, step.Check(lenient))
	})
}

func TestPropertiesHoldInEveryStateOfTheScript(t *testing.T) {
	var states []*State
	last := runScript(func(s *State, _ Action) { states = append(states, s.Clone()) })
	for index, s := range append(states, last) {
		for _, p := range slices.Concat(Invariants, Theorems) {
			require.True(t, p.Holds(s, &Focus{}), "%s before step %d", p.Name, index)
		}
	}
	require.Zero(t, states[0].Promised.At(0))
	require.EqualValues(t, reconfigure, last.Chosen.At(2))
	require.EqualValues(t, 12, last.EpochEnd.At(0))
	require.Zero(t, last.Accepted.At(1).At(2))
}

func TestViolationIsReportedWithinTheFocus(t *testing.T) {
	s := runScript(func(*State, Action) {})
	s.Value.Edit(1).Set(2, 5)
	p := Theorems[slices.IndexFunc(Theorems, func(p Property) bool { return p.Name == "T_CommittedIsChosen" })]
	require.False(t, p.Holds(s, &Focus{}))
	require.False(t, p.Holds(s, &Focus{Inst: []Inst{2, 99}}))
	require.True(t, p.Holds(s, &Focus{Inst: []Inst{1}}))
	require.True(t, p.Holds(s, &Focus{Node: []Node{0, 2}}))
}

func TestChecksAndCopiesDoNotAllocate(t *testing.T) {
	var target State
	var everything Focus
	properties := slices.Concat(Invariants, Theorems)
	runScript(func(s *State, step Action) {
		require.Zero(t, testing.AllocsPerRun(5, func() {
			step.Check(s)
			s.CopyTo(&target)
			for _, p := range properties {
				p.Holds(s, &everything)
			}
		}), ActionNames[step.Index()])
	})
}

// BenchmarkReplication measures the steps with which two nodes commit one instance.
func BenchmarkReplication(b *testing.B) {
	s := Init(threeNodes{})
	for _, step := range []Action{StartElection{N: 0, B: 3}, Promise{N: 1, B: 3}, BecomeMaster{N: 0, Q: majorities[0]}} {
		step.Apply(s)
	}
	for i := Inst(1); b.Loop(); i++ {
		for _, step := range []Action{
			Propose{N: 0, I: i, V: i},
			Accept{N: 1, B: 3, I: i, V: i},
			SyncEntry{N: 0, B: 3, I: i},
			SyncEntry{N: 1, B: 3, I: i},
			Commit{N: 0, I: i, Q: majorities[0]},
			LearnCommit{N: 1, B: 3, K: i},
		} {
			if rule := step.Check(s); rule != nil {
				b.Fatal(rule)
			}
			step.Apply(s)
		}
	}
}
