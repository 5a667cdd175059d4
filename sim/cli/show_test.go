package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	simpage "github.com/openvstorage/arakoon-go/sim/internal/page"
)

func TestShowFiltersLines(t *testing.T) {
	code, out, _ := call(t, "show", "7", "--node", "n1", "--what", "process,Accept", "--from", "100ms", "--to", "900ms")
	require.Zero(t, code)
	require.Contains(t, out, "true time in seconds")
	shown := 0
	for _, line := range strings.Split(out, "\n") {
		if !strings.HasPrefix(line, "0.") {
			continue
		}
		shown++
		require.Regexp(t, `^0\.[1-8]\d{5} n1 (process .*|.* Accept .*)$`, line)
	}
	require.Greater(t, shown, 3)
	_, all, _ := call(t, "show", "7")
	require.Greater(t, strings.Count(all, "\n"), 10*shown, "without flags, all lines")
	code, _, errs := call(t, "show", "7", "--node", "x9")
	require.Equal(t, exitUsage, code)
	require.Contains(t, errs, "--node x9")
}

// A run's page is self-contained, and its data can be parsed.
func TestPageOfAGoodRun(t *testing.T) {
	data, page := pageOf(t, 0, "show", "7", "--options", "nodes=3,learners=none")
	require.Nil(t, data.Failure)
	require.NotContains(t, page, "{{")
	for _, outside := range []string{"<link", "src=\"", "@import", "url("} {
		require.NotContains(t, page, outside)
	}
	tl := data.Timeline
	require.Equal(t, 3, len(tl.Tracks))
	for _, track := range tl.Tracks {
		require.NotEmpty(t, track.Lives)
		require.NotEmpty(t, track.States)
	}
	require.NotEmpty(t, tl.Calls)
	fates := map[string]int{}
	for _, a := range tl.Arrows {
		fates[a.Fate]++
	}
	require.Greater(t, fates["received"], 100)
	require.Positive(t, tl.Healed)
	require.NotEmpty(t, data.Decisions)
}

// pageOf renders the page of a run and extracts its data.
func pageOf(t *testing.T, exit int, args ...string) (simpage.Data, string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "run.html")
	code, out, errs := call(t, append(args, "--html", file)...)
	require.Equal(t, exit, code, errs)
	require.Contains(t, out, file)
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	page := string(text)
	_, after, ok := strings.Cut(page, `<script id="data" type="application/json">`)
	require.True(t, ok)
	inside, _, _ := strings.Cut(after, "</script>")
	var data simpage.Data
	require.NoError(t, json.Unmarshal([]byte(inside), &data))
	return data, page
}
