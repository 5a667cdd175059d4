package whatif

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/page"
	"github.com/openvstorage/arakoon-go/sim/internal/replay"

	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

func siteWithoutBugs() *Simulator { return ForSite("test", func(string) error { return nil }) }

// simulatorOf returns a simulator that edits the given schedule.
func simulatorOf(t *testing.T, schedule string) *Simulator {
	rec, err := replay.ParseRecording("test", schedule)
	require.NoError(t, err)
	s := siteWithoutBugs()
	s.Original = &rec
	return s
}

func send(t *testing.T, s *Simulator, address, previous string) (response, error) {
	text, err := json.Marshal(request{Address: address, Previous: previous})
	require.NoError(t, err)
	return s.handle(text)
}

func open(t *testing.T, s *Simulator, address, previous string) *page.Data {
	t.Helper()
	r, err := send(t, s, address, previous)
	require.NoError(t, err)
	return r.Data
}

// sampled returns only the first case in the short form of the tests.
func sampled(cases ...string) []string {
	if testing.Short() {
		return cases[:1]
	}
	return cases
}

func eventsBefore(data *page.Data, at int64) []trace.Event {
	return slices.DeleteFunc(slices.Clone(data.Timeline.Entries), func(e trace.Event) bool { return e.At >= at })
}

// requireReplays checks that the saved file has the hash of the page, and that the command line accepts it.
func requireReplays(t *testing.T, data *page.Data) {
	t.Helper()
	rec, err := replay.ParseRecording("saved", data.Editor.Schedule)
	require.NoError(t, err)
	result := rec.Replay()
	require.Equal(t, data.Editor.Hash, fmt.Sprintf("%016x", result.Hash))
	require.Empty(t, rec.Unapplied(&result))
}

func TestAddedFaultLeavesEarlierEventsIdentical(t *testing.T) {
	const at = int64(2500 * time.Millisecond)
	const cleared = "clear=1. at 3s: kill the master for 3s"
	s := siteWithoutBugs()
	before := open(t, s, cleared, "")
	for _, fault := range sampled(
		"kill n1 for 1s", "partition n1 for 1s", "when there is a master: pause the master for 200ms",
		"slow the disk of n1 for 1s", "damage the disk of n1", "wipe the disk of n1",
	) {
		after := open(t, s, cleared+"&add=at 2.500s: "+fault, cleared)
		require.Empty(t, after.Editor.Warnings, fault)
		require.Equal(t, eventsBefore(before, at), eventsBefore(after, at), fault)
		require.Equal(t, at, after.Editor.Difference.At, fault)
		requireReplays(t, after)
	}
}

func TestClearedFaultOfASeedLeavesEarlierEventsIdentical(t *testing.T) {
	s := siteWithoutBugs()
	before := open(t, s, "run=7", "")
	require.Equal(t, fmt.Sprintf("%016x", sim.Run(7).Hash), before.Editor.Hash)
	require.Empty(t, before.Editor.Warnings)
	switches := before.Editor.Switches
	for _, word := range sampled(" inject the fault ", " it restarts after ") {
		k := slices.IndexFunc(switches, func(s page.Switch) bool { return strings.Contains(s.Text, word) })
		require.GreaterOrEqual(t, k, 0, word)
		fault := switches[k]
		after := open(t, s, "run=7&clear="+url.QueryEscape(fault.ID), "run=7")
		require.False(t, after.Editor.Switches[k].On)
		require.NotEqual(t, before.Editor.Hash, after.Editor.Hash, fault.Text)
		require.Equal(t, eventsBefore(before, fault.At), eventsBefore(after, fault.At), fault.Text)
		requireReplays(t, after)
	}
}

func TestDifferenceRefersToTheRunThatThePageShows(t *testing.T) {
	const first = "run=power-loss&add=at 2s: kill n0 for 200ms"
	const both = first + "&add=at 5s: kill n0 for 1s"
	s := siteWithoutBugs()
	require.EqualValues(t, 2*time.Second, open(t, s, both, "").Editor.Difference.At, "a link was opened")
	require.EqualValues(t, 5*time.Second, open(t, s, both, first).Editor.Difference.At)
	require.Nil(t, open(t, s, both, both).Editor.Difference)
}

func TestEachStepHasItsOwnSwitch(t *testing.T) {
	s := simulatorOf(t, "at 1s: restart n0\nwait 1s\nrestart n1\nwait 1s\nrestart n1\n")
	switches := open(t, s, "", "").Editor.Switches
	data := open(t, s, url.Values{"clear": {switches[0].ID, switches[1].ID}}.Encode(), "")
	require.Equal(t, []page.Decision{{At: int64(3 * time.Second), Text: "restart n1"}}, data.Decisions)
}

func TestScenarioWithoutRandomFaultsHasSwitchesOnlyForItsSteps(t *testing.T) {
	s := simulatorOf(t, "scenario test\noptions nodes=5\nwrite 100 keys\ncut the power of all nodes for 1s")
	require.Len(t, open(t, s, "", "").Editor.Switches, 1)
}

func TestFaultWithoutEffectIsReported(t *testing.T) {
	data := open(t, siteWithoutBugs(), "add=at 4s: pause n2 for 1s", "")
	require.Len(t, data.Editor.Warnings, 1)
	require.Contains(t, data.Editor.Warnings[0], "n2 is down")
	require.True(t, data.Incomplete)

	data = open(t, simulatorOf(t, `in time slot 99, inject the fault "isolate"`), "add=at 2s: kill n1 for 1s", "")
	require.True(t, data.Incomplete, "an edit must not excuse a fault that never had an effect")
}

func TestBadAddressIsRefused(t *testing.T) {
	s := siteWithoutBugs()
	for _, c := range []struct{ address, want string }{
		{"run=%zz", "malformed"},
		{"run=../tour/election", "neither a seed nor a scenario"},
		{"options=nodes=7", "only run, add and clear"},
		{"clear=bug", "has no fault"},
		{"add=at 1s: start 10000 writers", "instead of a fault"},
		{"add=at 1s: kill n1%0Awrite 10000 keys", "instead of a fault"},
		{"add=at 30s: kill n1", "faults end at"},
		{"add=at 1s: kill n1 for 999s", "instead of a fault"},
		{"add=at 99999s: kill n1", "invalid time"},
		{strings.Repeat("add=at 1s: kill n1&", maxEdits+1), "more than 100 edits"},
		{strings.Repeat("x", MaxRequestBytes), "too long"},
	} {
		_, err := send(t, s, c.address, "")
		require.ErrorContains(t, err, c.want)
	}
	require.Contains(t, string(s.Handle([]byte("{"))), `"error":"Cannot simulate`)
	_, err := send(t, simulatorOf(t, "seed 1"), "run=7", "")
	require.ErrorContains(t, err, "runs only")
}

func TestLongRunIsRefusedInsteadOfPassing(t *testing.T) {
	s := siteWithoutBugs()
	s.Run = func(w *cluster.World) cluster.Result {
		w.Limit /= 100 // keeps the test short
		return w.Run()
	}
	_, err := send(t, s, "run=healthy", "")
	require.ErrorContains(t, err, "more than 1000 events")
}

func TestGuidedScenariosPassAndKeepTheirCaptionsAfterAnEdit(t *testing.T) {
	for _, name := range sampled(tour...) {
		data := open(t, siteWithoutBugs(), "run="+name+"&add=at 2s: pause n1 for 200ms", "")
		require.Nil(t, data.Failure, name)
		require.Empty(t, data.Editor.Warnings, name)
		require.NotEmpty(t, data.Editor.Introduction, name)
		require.Contains(t, fmt.Sprint(data.Editor.Captions), "n1 freezes", name)
	}
}
