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
	said := map[string]choice.Decision{}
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
			if before, ok := said[line]; ok {
				require.Equal(t, before, d, line)
			}
			said[line] = d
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

// A new kind of decision needs a phrase in phrases.go, and a topic unless it belongs to a fault.
func TestEveryDecisionKindHasAPhrase(t *testing.T) {
	for k := choice.DecisionKind(1); k < choice.DecisionEnd; k++ {
		require.True(t, slices.ContainsFunc(phrases, func(p phrase) bool { return p.kind == k }), "decision %s has no phrase", k)
	}
	for k := core.MessageKind(1); k < core.MessageKind(len(oracle.MessageNames)); k++ {
		require.NotEmpty(t, oracle.MessageNames[k])
	}
	require.Equal(t, int(core.KindConfirmed), len(oracle.MessageNames)-1, "a new message gets a name")
}

func TestPhrasesOfSampleDecisions(t *testing.T) {
	o := config.FaultFree()
	o.Delay, o.Sync, o.Nodes = "lan", "slow", 3
	g := newWording(o)
	for line, d := range map[string]choice.Decision{ // the cases are independent
		"lose the 3rd Accept from n2 to n1":                        {Identity: choice.Identity{Kind: choice.DecideLose, A: 2, B: 1, Msg: 9, N: 3}, Choice: 1},
		"the 11th Accept from n2 to n1 takes 5ms":                  {Identity: choice.Identity{Kind: choice.DecideDelay, A: 2, B: 1, Msg: 9, N: 11}, Choice: 59},
		"the 5th sync of n0 takes 125ms":                           {Identity: choice.Identity{Kind: choice.DecideJobTime, A: 0, N: 5}, Choice: 31},
		"power of slot 7 strikes n2":                               {Identity: choice.Identity{Kind: choice.DecideFaultTarget, A: 1, N: 7}, Choice: 2},
		"power of slot 7 comes after 250.5ms":                      {Identity: choice.Identity{Kind: choice.DecideFaultAt, A: 1, N: 7}, Choice: 501},
		"the 2nd power loss of n0 loses the 1st pending operation": {Identity: choice.Identity{Kind: choice.DecideImage, A: 0, N: 2, M: 1}, Choice: 1},
		"crash of slot 1 lasts 1s:10":                              {Identity: choice.Identity{Kind: choice.DecideFaultDuration, A: 0, N: 1}, Choice: 10},
		"lose 0 0 9 1 0 = 2":                                       {Identity: choice.Identity{Kind: choice.DecideLose, Msg: 9, N: 1}, Choice: 2},
	} {
		require.Equal(t, line, g.format(d))
		got, err := g.parse(line)
		require.NoError(t, err)
		require.Equal(t, d, got)
	}
	d, err := g.parse("the 11th  Accept from n2 to n1 takes 0.005s")
	require.NoError(t, err)
	require.Equal(t, uint32(59), d.Choice, "times may be written as one likes")
	for _, wrong := range []string{"lose the 3th Accept from n2 to n1", "lose the 3rd Akzept from n2 to n1", "the 5th sync of n0 takes 1s",
		"lose the 3rd Accept from n2", "lose the 3rd Accept from n2 to n999", "the 5th sync of n0 takes 9ms:31"} {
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
	require.Equal(t, text[:200], got.Text()[:200])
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
	for text, want := range map[string]string{ // the cases are independent
		"seed x":                        "f:1: ",
		"\n# a\noptions nodes=99":       "f:3: sim: option nodes=99",
		"seed 1\n\nlose the 1st Accept": "f:3: ",
		"seed 1\nlose the 1st PreVote from n0 to n1\nlose the 1st PreVote from n0 to n1": "f:3: sim: duplicate of the decision on line 2",
		"options nodes=5\noptions leases=10":                                             `f:2: sim: duplicate of the header "options" on line 1`,
		"seed 1\nneeds":                                                                  `f:2: sim: the header "needs" has no value`,
		"needs foo":                                                                      `f:1: sim: unknown exception "foo"`,
		"check foo":                                                                      `f:1: sim: unknown check "foo"`,
		"isolate of slot 4 strikes n3":                                                   "expected one of n1, n2, n0",
		"isolate of slot 4 lasts 3.3s":                                                   "expected one of ",
		"crash of slot 4 comes after 0s":                                                 "0s is the default",
	} {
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

// The first report of the conflict is lost in this schedule, so a node follows the other master until the
// second one arrives. With its injected bug the node goes on, and the exception must not accept that.
func TestSchedules_ANodeMayFollowAnotherBranchUntilTheConflictIsEvident(t *testing.T) {
	rec := readSchedule(t, "mutant-conflict-forgotten.schedule")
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
	const dies = "slot 4 brings crash\nn0 stays down for 3s after its 1st death\n"
	for lines, want := range map[string]string{ // the cases are independent
		"slot 4 brings kill-master":                                   "",
		"lose the 1st Accept from n6 to n1":                           `f:3: "lose the 1st Accept from n6 to n1" has no effect: there is no node n6`,
		"optional: lose the 1st Accept from n6 to n1":                 "",
		"the 1st Accept from n6 to n1 takes 200us":                    "",
		"lose the 900th Accept from n0 to n1":                         "does not reach this point",
		"lose the 1st request of c0":                                  "there is no client c0",
		"slot 9 brings crash":                                         "the slots are 1 to 7",
		"slot 8 brings crash":                                         "fault injection has stopped",
		"slot 4 brings lose":                                          "not injected in slots",
		"crash of slot 4 strikes n1":                                  "the slot does not bring this fault",
		"slot 4 brings crash\ncrash of slot 4 lasts 4s":               "has no duration",
		"slot 4 brings kill-master\nkill-master of slot 4 strikes n1": "strikes the master",
		dies + "slot 5 brings restart":                                "the node is down",
		"slot 4 brings flip":                                          "the option rot is 0",
		"slot 4 brings waive":                                         "does not allow it",
		"slot 4 brings kill-source":                                   "no node sends a snapshot",
		"slot 7 brings rollback":                                      "cannot be restored",
		"slot 4 brings the disaster lose-most":                        "",
		"slot 8 brings the disaster rollback-most":                    "until the disaster strikes",
		"in slot 4 the store of n1 goes astray":                       "needs the option period",
		"options nodes=2\nslot 4 brings bridge":                       "too small",
		"options nodes=1\nslot 4 brings transfers":                    "no other voter",
		"slot 4 brings transfers":                                     "",
		"slot 4 brings sync-error":                                    "no sync of the node fails",
		"slot 4 brings sync-error\nslot 5 brings drop-master":         "",
		dies + "slot 5 brings restart-loop":                           "the node is down",
		"slot 4 brings restart-loop":                                  "",
		"slot 4 brings unseen":                                        "no clients",
		"slot 4 brings wipe\nwipe of slot 4 lasts 4s":                 "needs the option addresses",
		"slot 4 brings votes\nvotes of slot 4 strikes n2":             "a particular node",
		"slot 4 brings isolate\nisolate of slot 4 strikes n0":         "",
		"crash of slot 4 lasts 1000ms":                                `"crash of slot 4 lasts 1000ms" has no effect`,
		"ask the 1st time what damage would do to the disk of n9":     "there is no node n9",
		"c9 repeats its 9th request, whose outcome it doesn't know":   "there is no client c9",
		"needs clock-drift":                                           `f:3: "needs clock-drift" is not met`,
	} {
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
