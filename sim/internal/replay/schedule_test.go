package replay

import (
	"embed"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Every phrase parses back to its decisions, and no two phrases match the same line.
func TestPhrasesParseBackUnambiguously(t *testing.T) {
	dice := choice.NamedStream(1, "words")
	o := config.Swarm(11)
	o.Nodes, o.Keys = 5, 6
	g := newWording(o)
	printed := map[string]choice.Decision{}
	worded := 0
	rounds := 800
	if testing.Short() {
		rounds = 100
	}
	for k := choice.DecisionKind(1); k < choice.DecisionEnd; k++ {
		for range rounds {
			d := choice.Decision{Identity: choice.Identity{Kind: k, A: uint8(dice.Below(7)), N: uint32(dice.Below(130)), M: uint32(dice.Below(3))},
				Choice: uint32(1 + dice.Below(choice.Pick(dice, 1, 8, 70)))}
			if dice.Below(2) == 0 {
				d.M = 0
			}
			if dice.Below(2) == 0 {
				d.B, d.Msg = uint8(dice.Below(8)), choice.Pick(dice, 0, core.KindAccept, core.KindAccepted, 40)
			}
			line := g.format(d)
			if before, ok := printed[line]; ok {
				require.Equal(t, before, d, line)
			}
			printed[line] = d
			got, err := g.parse(line)
			require.NoError(t, err, line)
			require.Equal(t, d, got, line)
			if line != d.String() {
				worded++
			}
		}
	}
	require.Greater(t, worded, 10*rounds, "most decisions have words")
}

// No phrase is hidden by an earlier one, or is mistaken for a header.
func TestEveryPhraseParsesAsItsOwnDecision(t *testing.T) {
	o := config.Swarm(11)
	o.Datacentres = 2
	g := newWording(o)
	for k, p := range phrases {
		d := choice.Decision{Identity: p.fixed, Choice: 1}
		d.Kind = p.kind
		if strings.Contains(p.text, "{msg}") {
			d.Msg = core.KindAccept
		}
		if strings.Contains(p.text, "{M}") || strings.Contains(p.text, "{response}") {
			d.M = 2
		}
		line := g.fill(k, d)
		require.Nil(t, headerOf(line), line)
		got, err := g.parse(line)
		require.NoError(t, err, line)
		require.Equal(t, d, got, line)
	}
}

// A new kind of decision needs a phrase in phrases.go, and a topic unless it belongs to a fault.
func TestEveryDecisionKindHasAPhrase(t *testing.T) {
	for k := choice.DecisionKind(1); k < choice.DecisionEnd; k++ {
		require.True(t, slices.ContainsFunc(phrases, func(p phrase) bool { return p.kind == k }), "decision %s has no phrase", k)
	}
	for k := core.MessageKind(1); k < core.MessageKind(len(oracle.MessageNames)); k++ {
		unused := core.KindRemoval < k && k < core.KindObsolete
		require.Equal(t, unused, oracle.MessageNames[k] == "")
	}
	require.NotContains(t, jobWords, "", "a new kind of job needs a name")
	require.Equal(t, int(core.KindMemberReply), len(oracle.MessageNames)-1, "a new message gets a name")
}

func TestPhrasesOfSampleDecisions(t *testing.T) {
	o := config.FaultFree()
	o.Delay, o.Sync, o.Nodes = "lan", "slow", 3
	g := newWording(o)
	for line, d := range map[string]choice.Decision{ // the cases are independent
		"drop the 3rd Accept message from node n2 to node n1": {
			Identity: choice.Identity{Kind: choice.DecideLose, A: 2, B: 1, Msg: 9, N: 3}, Choice: 1},
		"the 11th Accept message from node n2 to node n1 takes 5ms to arrive": {
			Identity: choice.Identity{Kind: choice.DecideDelay, A: 2, B: 1, Msg: 9, N: 11}, Choice: 59},
		"the 5th log-sync job of node n0 takes 125ms": {
			Identity: choice.Identity{Kind: choice.DecideJobTime, A: 0, N: 5}, Choice: 31},
		`the fault "power" in time slot 7 targets node n2`: {
			Identity: choice.Identity{Kind: choice.DecideFaultTarget, A: 1, N: 7}, Choice: 2},
		`the fault "power" in time slot 7 starts 250.5ms after the slot begins`: {
			Identity: choice.Identity{Kind: choice.DecideFaultAt, A: 1, N: 7}, Choice: 501},
		"the 2nd time that node n0 goes down, the power loss discards the 1st unsynced disk operation": {
			Identity: choice.Identity{Kind: choice.DecideImage, A: 0, N: 2, M: 1}, Choice: 1},
		`the fault "crash" in time slot 1 lasts 1s (variant 2)`: {
			Identity: choice.Identity{Kind: choice.DecideFaultDuration, A: 0, N: 1}, Choice: 10},
		"the 3rd operation of client c1 has the type Set (variant 2)": {
			Identity: choice.Identity{Kind: choice.DecideClientOp, A: 1, N: 3}, Choice: 2},
		"in time slot 4, an operator shuts a node down gracefully": {
			Identity: choice.Identity{Kind: choice.DecideAdminRequest, N: 4}, Choice: 7},
		"lose 0 0 9 1 0 = 2": {
			Identity: choice.Identity{Kind: choice.DecideLose, Msg: 9, N: 1}, Choice: 2},
	} {
		require.Equal(t, line, g.format(d))
		got, err := g.parse(line)
		require.NoError(t, err)
		require.Equal(t, d, got)
	}
	d, err := g.parse("the 11th Accept message from node n2 to node n1 takes 0.005s to arrive")
	require.NoError(t, err)
	require.Equal(t, uint32(59), d.Choice, "times may be written as one likes")
	for _, wrong := range []string{
		"drop the 3th Accept message from node n2 to node n1",
		"drop the 3rd Akzept message from node n2 to node n1",
		"the 5th log-sync job of node n0 takes 1s",
		"drop the 3rd Accept message from node n2",
		"drop the 3rd Accept message from node n2 to node n999",
		"the 5th log-sync job of node n0 takes 9ms (variant 31)",
	} {
		_, err := g.parse(wrong)
		require.Error(t, err, wrong)
	}
}

func TestRecordingReadsBackAndReplays(t *testing.T) {
	r := sim.Run(9)
	rec := Recorded(&r)
	rec.Check, rec.Message, rec.Commit, rec.Inject, rec.Cause = "agreement", "n0: # is no comment here", "abc", "a,b", "nobody knows"
	text := rec.Text()
	got, err := ParseRecording("f", text)
	require.NoError(t, err)
	require.Equal(t, text[:300], got.Text()[:300])
	require.ElementsMatch(t, undated(rec.Decisions), got.Decisions)
	again := got.Replay()
	require.Equal(t, r.Hash, again.Hash)
	require.Empty(t, got.Unapplied(&again))
	got.Decisions = rec.Decisions
	got.sources = nil
	got.file = ""
	require.Equal(t, rec, got)
}

// Every decision of a run has a phrase.
func TestEveryRecordedDecisionHasAPhrase(t *testing.T) {
	seeds := slices.Concat([]uint64{1, 2, 3, 4, 5, 6, 7, 8}, config.WithFocused(9), config.WithFocused(10), config.WithFocused(11))
	if testing.Short() {
		seeds = seeds[:4]
	}
	for _, seed := range seeds {
		r := sim.Run(seed)
		rec := Recorded(&r)
		g := newWording(rec.Options)
		for _, d := range rec.Decisions {
			require.NotEqual(t, d.String(), g.format(d), "seed %d", seed)
		}
	}
}

func undated(all []choice.Decision) (out []choice.Decision) {
	for _, d := range all {
		d.Time = 0
		out = append(out, d)
	}
	return out
}

func TestRecordingErrorsNameTheLine(t *testing.T) {
	for _, c := range [][2]string{
		{"seed x", "f:1: "},
		{"\n# a\noptions nodes=99", "f:3: sim: option nodes=99"},
		{"seed 1\n\ndrop the 1st Accept message", "f:3: "},
		{"seed 1\ndrop the 1st PreVote message from node n0 to node n1\ndrop the 1st PreVote message from node n0 to node n1",
			"f:3: sim: duplicate of the decision on line 2"},
		{"options nodes=5\noptions leases=10", `f:2: sim: duplicate of the header "options" on line 1`},
		{"seed 1\nneeds", `f:2: sim: the header "needs" has no value`},
		{"needs foo", `f:1: sim: unknown exception "foo"`},
		{"check foo", `f:1: sim: unknown check "foo"`},
		{`the fault "isolate" in time slot 4 targets node n3`, `expected one of "n1", "n2", "n0"`},
		{`the fault "isolate" in time slot 4 lasts 3.3s`, "expected one of "},
		{`the fault "crash" in time slot 4 starts 0s after the slot begins`, "0s is the default"},
	} {
		text, want := c[0], c[1]
		_, err := ParseRecording("f", text)
		require.ErrorContains(t, err, want)
	}
}

//go:embed testdata
var testdata embed.FS

// Each saved schedule once failed. It must now pass, because its bug was fixed or is not injected.
func TestSchedules(t *testing.T) {
	for _, file := range schedules(t) {
		replaysClean(t, file)
	}
}

// The heartbeats of the other master do not prove the conflict in this schedule, so a node follows that master
// until it is told of the conflict.
func TestSchedules_ANodeMayFollowAnotherBranchUntilTheConflictIsEvident(t *testing.T) {
	rec := readSchedule(t, "needs-conflict-not-evident.schedule")
	r := rec.Replay()
	require.Nil(t, r.Failure)
	require.NotZero(t, r.Exceptions[exception.ConflictNotEvident.Name])
}

func schedules(t *testing.T) (names []string) {
	t.Helper()
	files, err := testdata.ReadDir("testdata")
	require.NoError(t, err)
	for _, f := range files {
		if strings.HasSuffix(f.Name(), ".schedule") {
			names = append(names, f.Name())
		}
	}
	require.NotEmpty(t, names)
	return names
}

func readSchedule(t *testing.T, file string) Recording {
	t.Helper()
	text, err := testdata.ReadFile("testdata/" + file)
	require.NoError(t, err)
	rec, err := ParseRecording("testdata/"+file, string(text))
	require.NoError(t, err)
	return rec
}

// replaysClean replays a schedule in testdata, which must pass and must inject its faults. A schedule
// for an injected bug takes another course without the bug, so TestInjectedSchedulesStillFail checks it.
func replaysClean(t *testing.T, file string) {
	t.Helper()
	rec := readSchedule(t, file)
	require.NotEmpty(t, rec.Cause, "%s: its header names no cause", file)
	r := rec.Replay()
	require.Nil(t, r.Failure, "%s failed once because: %s", file, rec.Cause)
	require.True(t, rec.Needs == "" || r.Exceptions[rec.Needs] > 0, "%s no longer needs the exception %s", file, rec.Needs)
	if rec.Inject == "" {
		require.Empty(t, rec.Unapplied(&r), "%s has lost faults. Next: see Schedules in docs/internals/simulator.md", file)
	}
}

func TestFaultsWithoutAnEffectAreReportedWithTheReason(t *testing.T) {
	const dies = "in time slot 4, inject the fault \"crash\"\nthe 1st time that node n0 goes down, it restarts after 3s\n"
	for _, c := range [][2]string{
		{`in time slot 4, inject the fault "kill-master"`, ""},
		{"drop the 1st Accept message from node n6 to node n1",
			`f:3: "drop the 1st Accept message from node n6 to node n1" has no effect: there is no node n6`},
		{"optional: drop the 1st Accept message from node n6 to node n1", ""},
		{"the 1st Accept message from node n6 to node n1 takes 200us to arrive", ""},
		{"drop the 900th Accept message from node n0 to node n1", "does not reach this point"},
		{"drop the 1st request of client c0", "there is no client c0"},
		{`in time slot 9, inject the fault "crash"`, "the time slots are 1 to 7"},
		{`in time slot 8, inject the fault "crash"`, "fault injection has stopped"},
		{`in time slot 4, inject the fault "lose"`, "not injected in time slots"},
		{`the fault "crash" in time slot 4 targets node n1`, "no line injects this fault"},
		{"in time slot 4, inject the fault \"crash\"\nthe fault \"crash\" in time slot 4 lasts 4s", "has no duration"},
		{"in time slot 4, inject the fault \"kill-master\"\nthe fault \"kill-master\" in time slot 4 targets node n1",
			"targets the master"},
		{dies + `in time slot 5, inject the fault "restart"`, "the node is down"},
		{`in time slot 4, inject the fault "flip"`, "the option rot is 0"},
		{`in time slot 4, inject the fault "waive"`, "does not allow it"},
		{`in time slot 4, inject the fault "kill-source"`, "no node sends a snapshot"},
		{`in time slot 7, inject the fault "rollback"`, "cannot be restored"},
		{"in time slot 4, start a disaster that loses a majority, so that an operator must recover the cluster", ""},
		{"in time slot 8, start a disaster that rolls the disks of a majority back to older images",
			"until the disaster strikes"},
		{"in time slot 4, make node n1 apply a later update incorrectly, so that its state diverges",
			"needs the option period"},
		{"options nodes=2\nin time slot 4, inject the fault \"bridge\"", "too small"},
		{"options nodes=1\nin time slot 4, inject the fault \"transfers\"", "no other voter"},
		{`in time slot 4, inject the fault "transfers"`, ""},
		{`in time slot 4, inject the fault "sync-error"`, "no sync of the node fails"},
		{"in time slot 4, inject the fault \"sync-error\"\nin time slot 5, inject the fault \"drop-master\"", ""},
		{dies + `in time slot 5, inject the fault "restart-loop"`, "the node is down"},
		{`in time slot 4, inject the fault "restart-loop"`, ""},
		{`in time slot 4, inject the fault "unseen"`, "no clients"},
		{"in time slot 4, inject the fault \"wipe\"\nthe fault \"wipe\" in time slot 4 lasts 4s",
			"needs the option addresses"},
		{"in time slot 4, inject the fault \"votes\"\nthe fault \"votes\" in time slot 4 targets node n2",
			"a particular node"},
		{"in time slot 4, inject the fault \"isolate\"\nthe fault \"isolate\" in time slot 4 targets node n0", ""},
		{`the fault "crash" in time slot 4 lasts 1000ms`,
			`lasts 1000ms" has no effect`},
		{"run the 1st recovery test on a corrupted copy of the disk of node n9", "there is no node n9"},
		{"client c9 resends the update of its 9th request, because the outcome is unknown", "there is no client c9"},
		{"needs lease-reads", `f:3: "needs lease-reads" is not met`},
	} {
		lines, want := c[0], c[1]
		// The options of a case extend the common header.
		text := strings.Replace("seed 1\noptions leases=4,clients=0\n"+lines, "clients=0\noptions ", "clients=0,", 1)
		rec, err := ParseRecording("f", text)
		require.NoError(t, err)
		r := rec.Replay()
		require.Nil(t, r.Failure, lines)
		if want == "" {
			require.Empty(t, rec.Unapplied(&r), lines)
			continue
		}
		require.Len(t, rec.Unapplied(&r), 1, lines)
		require.Contains(t, rec.Unapplied(&r)[0], want)

		recorded := Recorded(&r)
		rec, err = ParseRecording("f", recorded.Text())
		require.NoError(t, err)
		again := rec.Replay()
		require.Empty(t, rec.Unapplied(&again), "a recorded schedule always runs")
	}
}
