package replay

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

// parseLines parses a schedule whose lines are separated by semicolons.
func parseLines(t *testing.T, lines string) Recording {
	t.Helper()
	rec, err := ParseRecording("f", strings.ReplaceAll(lines, ";", "\n"))
	require.NoError(t, err)
	return rec
}

// shortScenario has four lines, and names the master m and a follower f.
const shortScenario = "scenario test; options leases=1,clients=0; let m be the master; let f be a follower;"

// Each expectation holds only because of the step before it, so both the step and the condition must work.
func TestSteps_ExpectationsFailWithoutTheirCause(t *testing.T) {
	for _, c := range []causalCase{
		{"", "kill m", "there is no master", "is master"},
		{"", "cut the power of all nodes", "no read succeeds for 4s", "a request succeeded"},
		{"", "pause m", "any node except m is master within 3s", "is master"},
		{"", "restart m", "a master is elected within 3s", "no master was elected"},
		{"", "partition m", "no write through m succeeds for 2s", "a request succeeded"},
		{"", "partition f from m", "no read through f succeeds for 0.5s", "a request succeeded"},
		{"", "drop messages from all nodes to m", "m is not master within 2s", "is master"},
		{"", "drop every Accept from m to all nodes", "no write succeeds for 0.5s", "a request succeeded"},
		{"", "delay messages from m to all nodes by 50ms", "no write succeeds for 50ms", "a request succeeded"},
		{"", "slow the disks of all nodes for 1s", "no write succeeds for 0.9s", "a request succeeded"},
		{"start 16 writers", "fill the disks of all nodes for 2s; wait 1s", "no write succeeds for 500ms", "a request succeeded"},
		{"write 200 keys; partition f", "damage the disk of f", "f does not vote for 1s", "votes"},
		{"wait 1s", "wipe the disk of f", "f does not vote for 0.5s", "votes"},
		{"wait 1s", "wipe the disks of f and m", "no write succeeds for 9s", "a request succeeded"},
		{"kill f; write 3 keys", "heal f", "all nodes have caught up within 2s", "is down"},
		{"partition f; write 3 keys", "heal f", "f has every acknowledged write within 2s", "has 0 of 3"},
		{"pause f; wait 1ms", "heal f", "a write through m and f succeeds within 1s", "20 without a response"},
		{"kill f for 1s", "wait 1.5s", "f votes", "is down"},
		{"wait 1s", "transfer the leadership to f", "f is master within 1s", "is master"},
		{"", "start 1 writer", "f or m has sent an Accept within 50ms", "has sent no Accept"},
		{"start 1 writer; wait 15ms", "stop the writers", "the master has sent no Accept for 50ms", "has sent"},
		{"start 1 writer", "when any node has sent an Accept: kill the sender", "m is not master", "is master"},
		{"", "background: when m has sent an Accept: kill m", "no write succeeds for 0.2s", "a request succeeded"},
		{"", "crash the leader", "there is no leader", "is master"},
		{"", "pause m for 9s; at 9s: wait 0s", "m is not master", "is master"},
	} {
		c.check(t, shortScenario)
	}
}

// A causalCase holds an expectation that is met only after a certain step, and a part of the failure message
// that results if that step is omitted.
type causalCase struct{ setUp, cause, expectation, instead string }

// check runs the case after the four lines of start, with and without its cause.
func (c causalCase) check(t *testing.T, start string) {
	t.Run(c.cause, func(t *testing.T) {
		rec := parseLines(t, start+c.setUp+";"+c.cause+"; expect "+c.expectation)
		r := rec.Replay()
		require.Nil(t, r.Failure)
		require.Empty(t, rec.Unapplied(&r))

		rec = parseLines(t, start+c.setUp+"; expect "+c.expectation)
		r = rec.Replay()
		require.True(t, r.Fired(steps.Check))
		message := Recorded(&r).Message
		require.Contains(t, message, fmt.Sprintf("line %d: ", 6+strings.Count(c.setUp, ";")))
		_, instead, _ := strings.Cut(message, "is not met")
		require.Contains(t, instead, c.instead)
	})
}

// shortScenarioWith returns shortScenario with further options.
func shortScenarioWith(options string) string {
	return strings.Replace(shortScenario, "options ", "options "+options+",", 1)
}

func TestSteps_ClocksDecideWhenALeaseEnds(t *testing.T) {
	for _, c := range []causalCase{
		{"partition m; partition f", "suspend m", "m is master for 3s", "there is no master"},
		{"partition m; partition f", "slow the clock of m by 50%", "m is master for 1.9s", "there is no master"},
		{"partition m", "speed up the clock of m by 50%", "there is no master within 0.7s", "is master"},
		{"partition m; slow the clock of m by 50%; partition f; wait 1ms", "heal m; partition m",
			"there is no master within 1.1s", "is master"},
	} {
		c.check(t, shortScenarioWith("drift=true"))
	}
	// The random changes of rate must not override the step.
	held := causalCase{"at 10s: partition m; partition f", "at 1s: slow the clock of m by 50%; at 10.001s: wait 0s",
		"m is master for 1.5s", "there is no master"}
	held.check(t, shortScenarioWith("drift=true,rate=1000"))
}

func TestSteps_TheChecksAllowForTheirSlowClocks(t *testing.T) {
	rec := parseLines(t, shortScenarioWith("drift=true")+"slow the clocks of all nodes by 50%; partition f;"+
		"expect no write through f succeeds for 6s")
	require.Nil(t, rec.Replay().Failure)
}

func TestSteps_TheMasterIsTheNewestLeaseHolder(t *testing.T) {
	for _, old := range []string{"n0", "n2"} {
		rec := parseLines(t, shortScenarioWith("drift=true")+"wait 1s; transfer the leadership to "+old+
			"; when "+old+" is master: suspend "+old+"; expect any node except "+old+" is master within 3s")
		r := rec.Replay()
		require.Nil(t, r.Failure)
		require.Empty(t, rec.Unapplied(&r))
	}
}

func TestSteps_AWallClockIsWrongUntilItIsHealed(t *testing.T) {
	for direction, offset := range map[string]time.Duration{"ahead": time.Hour, "back": -time.Hour} {
		step := "at 1s: set the wall clock of n1 " + direction + " by 1h for 2s"
		rec := parseLines(t, shortScenarioWith("wall-clocks=true")+"start 1 writer; wait 100ms; stop the writers;"+step)
		w := rec.World()
		for _, want := range []time.Duration{offset, 0} {
			w.RunUntil(w.Now + int64(2500*time.Millisecond))
			require.InDelta(t, want, w.Nodes[1].Status().Clock.Skew, float64(time.Second), step)
		}
	}
}

func TestSteps_MembersChange(t *testing.T) {
	for _, c := range []causalCase{
		{"", "add n3 as a voter", "n3 votes within 1s", "does not vote"},
		{"add n3 as a learner", "promote n3", "n3 votes within 1s", "does not vote"},
		{"", "replace m with n3; expect m is not master", "n3 votes within 1s", "does not vote"},
		{"", "remove f; kill a follower", "no write succeeds for 0.5s", "a request succeeded"},
	} {
		c.check(t, shortScenarioWith("nodes=4,learners=n3"))
	}
}

func TestSteps_ATransferThatHasStartedHasRun(t *testing.T) {
	const transfer = "background: transfer the leadership to f;"
	const underLoad = "start 4 writers; wait 50ms; delay messages from m to f by 20ms; wait 50ms;" + transfer
	for _, interruption := range []string{
		transfer + "when f has sent a Prepare: cut the power of f for 2s",
		transfer + "kill m",
		"partition f; wait 1s;" + transfer + "kill f",
		underLoad + "when m has sent a Release: partition f; stop the writers",
		underLoad + "partition f; stop the writers", // the master gives up, because f lacks the latest entry
	} {
		rec := parseLines(t, shortScenario+interruption)
		r := rec.Replay()
		require.Nil(t, r.Failure, interruption)
		require.Empty(t, rec.Unapplied(&r), interruption)
		require.Contains(t, fmt.Sprint(steps.Of(&r).Notes), "interrupted after", interruption)
	}
}

func TestSteps_ThatDoNotRunAreReportedWithoutAFailure(t *testing.T) {
	for _, c := range [][2]string{
		{shortScenario + "kill f; kill f", `f:6: "kill f" did not run: n`},
		{shortScenario + "kill m; pause the master", "there is no master at that time"},
		{shortScenario + "kill all nodes; optional: when there is a master: kill f", "its trigger does not fire"},
		{shortScenario + "kill all nodes; write 1 key", "the writes do not succeed"},
		{shortScenario + "at 0s: wipe the disk of n0", "by design"},
		{shortScenario + "get colour through f and m", "through one node"},
		{shortScenario + "expect f has every acknowledged write", "no step has written a key"},
		{shortScenario + "optional: partition all nodes; heal f", "has no fault"},
		{shortScenario + "optional: kill n7", "there is no node n7"},
		{shortScenario + "partition m; heal m", "no time has passed"},
		{shortScenario + "drop every Accept from f to m; write 1 key", "no such message"},
		{shortScenario + "kill f; transfer the leadership to f", "is down"},
		{shortScenario + "delay messages from m to f by 15s", "cannot exceed 2s"},
		{shortScenario + "partition all nodes", "no node on the other side"},
		{shortScenario + "at 0s: kill f", `defines "f" has not run`},
		{shortScenario + "partition f; wait 1s; transfer the leadership to f", "is not responding"},
		{shortScenario + "transfer the leadership to f; when f has sent a Prepare: kill f", `line 5 with "background:"`},
		{shortScenario + "wait 1s; when f has sent a Prepare: kill f", "Add a step that causes"},
		{shortScenario + "suspend f", "drift=true"},
		{shortScenario + "slow the clock of f by 2%", "drift=true"},
		{shortScenario + "slow the clock of f by 1%; speed up the clock of f by 1%", "Heal that fault"},
		{shortScenario + "set the wall clock of f ahead by 1h", "wall-clocks=true"},
		{shortScenarioWith("wall-clocks=true") + "set the wall clock of f back by 1h; set the wall clock of m back by 1h",
			"only one node"},
		{shortScenario + "add n3 as a voter", "spare nodes"},
		{shortScenario + "add f as a learner", "has refused the change"},
		{shortScenario + "remove m and f", "needs one node"},
		{shortScenario + "background: remove f; remove m", "still in progress"},
		{shortScenarioWith("nodes=4,learners=n3") + "kill n3; add n3 as a voter", "does not complete"},
		{"seed 1; at 7s: kill n1", "faults stop at 6s"},
		{"seed 1; at 1h: kill n1", "does not reach"},
		{"seed 1; expect there is a master for 9s", "faults stop at 6s"},
		{"seed 1; write 1 key", "ranges=false"},
	} {
		rec := parseLines(t, c[0])
		r := rec.Replay()
		assert.Nil(t, r.Failure, c[0])
		first, _, _ := strings.Cut(strings.Join(rec.Unapplied(&r), "\n"), "\n")
		assert.Contains(t, first, c[1], c[0])
	}
}

// invalidSteps holds pairs of an invalid line and a part of its error.
var invalidSteps = [][2]string{
	{"kil n1", `did you mean "kill NODES"`},
	{"at 1s: wipe n1", `did you mean "wipe the disk of NODES"`},
	{"power off all nodes", `did you mean "cut the power of NODES"`},
	{"kill master", `did you mean "the master"`},
	{"kill the sender", "needs a trigger"},
	{"kill n0 or n1", "belong in conditions"},
	{"kill n1 for 2", "such as 1.5s"},
	{"kill n1 for 0s", "must be positive"},
	{"at -1s: kill n1", "invalid time"},
	{"at 1s kill n1", "a colon must follow"},
	{"after 1s: kill n1", "at TIME"},
	{"restart n1 for 1s", "has no duration"},
	{"slow the disk of n1", "must end with a duration"},
	{"when n1 has sent an acept: kill n1", `did you mean "Accept"`},
	{"when no write succeeds: kill n1", "would fire at once"},
	{"expect a write suceeds within 1s", `did you mean "a write succeeds"`},
	{"expect a write succeeds for 1s", `"within 2s"`},
	{"expect no write succeeds within 1s", `"for 2s"`},
	{"optional: expect there is a master", "only a fault"},
	{"expect there is a master", `must begin with a line such as "scenario`},
	{"let n1 be n2", "invalid name"},
	{"write 0 keys", "from 1 to"},
	{"stop the clock of n1", `"suspend NODES"`},
	{"slow the clock of n1 by 10", "such as 1.5%"},
	{"slow the clock of n1 by 51%", "up to 50%"},
	{"slow the clock of n1 by NaN%", "invalid percentage"},
	{"add n3", `did you mean "add NODES as a`},
	{"nodes 5", `did you mean "options nodes=5"`},
	{"options nodes=5", "move the header"},
	{"drop the 1st Accept message from node n1", `did you mean "drop the {N} {msg} message from node {A} to node {B}"`},
}

func TestSteps_ErrorsGiveTheLineAndASuggestion(t *testing.T) {
	for _, c := range invalidSteps {
		_, err := ParseRecording("f", "wait 1 s\n"+c[0])
		assert.ErrorContains(t, err, "f:2: ", c[0])
		assert.ErrorContains(t, err, c[1])
	}
}

func TestSteps_NeitherAnEmptyFileNorAnImpossibleExpectationPasses(t *testing.T) {
	_, err := ParseRecording("f", "\ufeff# only a comment\n")
	require.ErrorContains(t, err, "the file is empty")
	rec := parseLines(t, shortScenario+"expect all nodes are master")
	require.True(t, rec.Replay().Fired(steps.Check))
}

func TestSteps_LeaveTheRunBeforeTheirTimeIdentical(t *testing.T) {
	const at = 3_500_000_000
	original := sim.RunWith(3, config.FaultFree())
	rec := Recorded(&original)
	plain := rec.World()
	plain.RunUntil(at - 1)
	for _, fault := range []string{"kill n1", "pause the master", "damage the disk of n1", "wipe the disk of n1"} {
		edited := parseLines(t, rec.Text()+"at 3.5s: "+fault)
		w := edited.World()
		w.RunUntil(at - 1)
		require.Equal(t, plain.Hash, w.Hash, fault)
		r := w.Run()
		require.Nil(t, r.Failure, fault)
		require.Empty(t, steps.Of(&r).Incomplete())
	}
}

// The checks also run at the beginning of each slot, which is where a pause with round times ends.
func TestSteps_APauseMayEndAtTheBeginningOfASlot(t *testing.T) {
	rec := parseLines(t, shortScenario+"start 1 writer; at 0.9s: partition m; at 1s: pause m for 5s")
	rec.Options.Leases = 7 // schedules the slot before the end of the pause
	require.Nil(t, rec.Replay().Failure)
}

// randomStep fills a random template. Its result may be invalid.
func randomStep(random *choice.Stream) string {
	pick := func(values ...string) string { return values[random.Next()%uint64(len(values))] }
	words := strings.Fields(pick(steps.Templates()...) + pick("", " for TIME", " within TIME"))
	for k, word := range words {
		switch word {
		case "NODES":
			words[k] = pick("n0", "n1", "n2", "the master", "a follower", "n0 and n2", "all nodes")
		case "TIME":
			words[k] = pick("10ms", "700ms", "2s", "15s")
		case "PERCENT":
			words[k] = pick("1%", "1.96%", "20%", "50%")
		case "MESSAGE":
			words[k] = pick(steps.Messages()[:16]...)
		}
	}
	return strings.Join(words, " ")
}

// No combination of steps may make a check blame the correct code, and each run must replay from its recording.
func TestSteps_RandomScenariosPassAllChecks(t *testing.T) {
	runs := uint64(20)
	if testing.Short() {
		runs = 1
	}
	for seed := range runs {
		random := choice.NamedStream(seed, "steps")
		options := []string{"nodes=3", "nodes=5", "witnesses=n2", "nodes=4,learners=n2", "lease-reads=true"}[seed%5]
		options += []string{",drift=true", ",wall-clocks=true", ",drift=true,wall-clocks=true"}[seed%3]
		text := fmt.Sprintf("scenario random; seed %d; options %s; write 60 keys", seed, options)
		for count := 0; count < 8; {
			step, err := steps.Parse(randomStep(random), 1, nil)
			if err == nil && step.IsFault() {
				text += "; optional: " + step.Text + "; wait 400ms"
				count++
			} else if err == nil && step.IsExpectation() {
				text += "; background: " + step.Text
			}
		}
		rec := parseLines(t, text)
		w := rec.World()
		w.Ignores = func(check string) bool { return check == steps.Check }
		r := w.Run()
		assert.Nil(t, r.Failure, text)

		rec = Recorded(&r)
		rec = parseLines(t, rec.Text())
		w = rec.World()
		w.Ignores = func(check string) bool { return check == steps.Check }
		require.Equal(t, r.Hash, w.Run().Hash, text)
	}
}

// The parser never panics, its errors name a line, and every file that it accepts survives Recording.Text.
func FuzzParseRecording(f *testing.F) {
	for _, c := range invalidSteps {
		f.Add(c[0])
	}
	f.Add("scenario a\noptions nodes=5\nlet x be n0, a follower\nat 1s: optional: when x votes: kill x for 1s\nwait 1s")
	f.Add("seed 1\nin time slot 4, inject the fault \"isolate\"\nthe fault \"isolate\" in time slot 4 lasts 4s\nexpect no write succeeds for 1s # comment")
	f.Fuzz(func(t *testing.T, text string) {
		rec, err := ParseRecording("f", text)
		if err != nil {
			require.Regexp(t, `^f:\d+: `, err.Error())
			return
		}
		again, err := ParseRecording("f", rec.Text())
		require.NoError(t, err)
		require.Equal(t, rec.Text(), again.Text())
		for k := range rec.Steps {
			steps.Without(rec.Steps, k)
		}
	})
}
