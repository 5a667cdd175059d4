package whatif

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/sim/internal/page"
	"github.com/openvstorage/arakoon-go/sim/internal/story"
)

func visitOf(t require.TestingT, s *Simulator, run string) *page.Visit {
	visit, err := s.visit(url.Values{"run": {run}}.Encode())
	require.NoError(t, err)
	return visit
}

// told returns the captions of the given kinds, or else all captions, one per line.
func told(visit *page.Visit, kinds ...story.Kind) string {
	var text strings.Builder
	for _, c := range visit.Story.Captions {
		if len(kinds) == 0 || slices.Contains(kinds, c.Kind) {
			fmt.Fprintln(&text, c.Text)
		}
	}
	return text.String()
}

// click returns the scenario after a visitor has added a step at the end of a visit.
func click(visit *page.Visit, step string) string {
	return fmt.Sprintf("%sat %v: %s\n", visit.Scenario, time.Duration(visit.Story.End)+150*time.Millisecond, step)
}

func TestStoriesWithoutBugsShowNoHarm(t *testing.T) {
	endings := map[string]string{
		"start":              "acknowledges colour = green",
		"master-crashes":     `(?s)crashes.*election.*is master.*restarts.*returns colour = blue`,
		"master-cut-off":     `(?s)is cut off.*acknowledges colour = blue.*read of colour fails.*connected again`,
		"disk-lost":          `(?s)loses its disk.*votes again`,
		"majority-destroyed": `(?s)stops safely.*read of colour fails`,
		"one-copy":           `(?s)blue is not acknowledged.*returns colour = green`,
		"unsynced-vote":      `(?s)stalls.*returns colour = blue`,
		"deposed-reader":     `(?s)freezes.*resumes.*read of colour fails`,
	}
	for _, name := range sampled(stories...) {
		visit := visitOf(t, siteWithoutBugs(), name)
		require.Empty(t, visit.Warnings, name)
		require.NotEmpty(t, visit.Introduction, name)
		require.Empty(t, told(visit, story.Check, story.Harm), name)
		require.Contains(t, endings, name)
		require.Regexp(t, endings[name], told(visit), name)

		// The timeline and the command line run the scenario to its end, with all checks.
		data := open(t, siteWithoutBugs(), url.Values{"run": {visit.Scenario}}.Encode(), "")
		require.Nil(t, data.Failure, name)
		requireReplays(t, data)
	}
}

func TestAWriteIsToldWithSixMessagesAndReachesAllNodes(t *testing.T) {
	s := visitOf(t, siteWithoutBugs(), "start").Story
	var texts []string
	for _, m := range s.Messages {
		if m.Topic != "" && m.Sent >= s.Start && m.Topic != "election" {
			texts = append(texts, m.Text)
		}
	}
	const write = "colour = green"
	require.ElementsMatch(t, []string{write, write, write, "stored", "stored", "ok"}, texts)
	for _, states := range s.Nodes {
		require.Equal(t, map[string]string{"colour": "green"}, states[len(states)-1].Data)
	}
}

func TestCaptionsSurviveAnEdit(t *testing.T) {
	s := siteWithoutBugs()
	before := visitOf(t, s, "start")
	after := visitOf(t, s, click(before, "kill the master"))
	require.Equal(t, before.Story.Captions, after.Story.Captions[:len(before.Story.Captions)])
	require.Regexp(t, `(?s)crashes.*is master`, told(after))
}

// The last node would otherwise bootstrap an empty cluster together with the other two.
func TestAClusterWithoutAnyDiskServesNothing(t *testing.T) {
	s := siteWithoutBugs()
	visit := visitOf(t, s, click(visitOf(t, s, "start"), "wipe the disks of all nodes\nget colour"))
	require.Regexp(t, `(?s)stops safely.*read of colour fails`, told(visit))
	require.Empty(t, told(visit, story.Check, story.Harm))
}

func TestNoClicksCauseHarm(t *testing.T) {
	s := siteWithoutBugs()
	start := visitOf(t, s, "start")
	clicks := rapid.Custom(func(t *rapid.T) string {
		step := rapid.SampledFrom([]string{
			"kill N", "partition N", "heal N", "heal N", "wipe the disk of N",
			"set colour to V", "set colour to V through N", "get colour", "get colour through N",
		}).Draw(t, "step")
		node := fmt.Sprint("n", rapid.IntRange(0, 2).Draw(t, "node"))
		value := fmt.Sprint("v", rapid.IntRange(0, 3).Draw(t, "value"))
		return strings.NewReplacer("N", node, "V", value).Replace(step)
	})
	examples := 20
	if testing.Short() {
		examples = 1
	}
	for seed := range examples {
		scenario := start.Scenario
		at := time.Duration(start.Story.End)
		for k, step := range rapid.SliceOfN(clicks, 10, 10).Example(seed) {
			at += time.Duration(rapid.IntRange(1, 1500).Example(seed*100+k)) * time.Millisecond
			scenario += fmt.Sprintf("at %v: %s\n", at, step)
		}
		require.Empty(t, told(visitOf(t, s, scenario), story.Check, story.Harm), scenario)
	}
}

func TestBadVisitIsRefused(t *testing.T) {
	for run, want := range map[string]string{
		"7":                                     "needs a first line",
		"kill n1\n":                             "needs a first line",
		"scenario x\nkil n1":                    `scenario:2: sim: unknown line "kil n1": did you mean "kill NODES"`,
		"scenario x\nset colour to dark green":  `invalid value "dark green"`,
		"scenario x\nget <img>":                 `invalid key "<img>"`,
		"scenario x\nset colour to a through n": `unknown node "n"`,
	} {
		_, err := siteWithoutBugs().visit(url.Values{"run": {run}}.Encode())
		require.ErrorContains(t, err, want)
	}
	visit := visitOf(t, siteWithoutBugs(), "scenario x\noptions clients=0\nheal n1")
	require.Equal(t, []string{`Line 3: "heal n1" did not run: n1 has no fault that can be healed.`}, visit.Warnings)
}

func TestTypedStepsAreNarrated(t *testing.T) {
	visit := visitOf(t, siteWithoutBugs(), "scenario x\noptions clients=0\nwrite 3 keys\nkill n0 and n1\n"+
		"expect a write succeeds within 1s")
	require.Empty(t, visit.Warnings)
	require.Regexp(t, `(?s)"write 3 keys".*n0 crashes.*has failed in line 5`, told(visit))
}

func TestVisitorPageLinksToTheProjectOnlyIfItHasAnAddress(t *testing.T) {
	html, err := siteWithoutBugs().VisitorPage("")
	require.NoError(t, err)
	require.NotContains(t, string(html), "Source code")

	html, err = siteWithoutBugs().VisitorPage("https://example.com/a")
	require.NoError(t, err)
	require.Contains(t, string(html), `<a href="https://example.com/a">Source code</a>`)
}
