//go:build e2e && linux

package monitoring

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// TestSiteSearchFindsEmergencies builds the documentation, and searches it for the phrases that an operator types in an
// emergency. It needs Node.js, and mdBook or micromamba.
func TestSiteSearchFindsEmergencies(t *testing.T) {
	const (
		resultsRead     = 3  // the number of results that an operator looks at
		requiredPhrases = 18 // the number of phrases that must have a right result among those
	)
	harness.RequireTools(t, "node")
	phrases, rightPaths := readPhrases(t)

	site := t.TempDir()
	_, err := harness.Output("", harness.FromRoot(t, ".ci/site-docs"), site)
	require.NoError(t, err)
	output, err := harness.Output("", "node", append([]string{"testdata/search.js", site}, phrases...)...)
	require.NoError(t, err)
	var results [][]string
	require.NoError(t, json.Unmarshal([]byte(output), &results))

	found := 0
	for i, phrase := range phrases {
		isRight := func(result string) bool {
			return slices.ContainsFunc(rightPaths[phrase], func(path string) bool { return strings.HasPrefix(result, path) })
		}
		first := results[i][:min(resultsRead, len(results[i]))]
		if slices.ContainsFunc(first, isRight) {
			found++
		} else {
			t.Logf("%q finds %q instead of %q", phrase, first, rightPaths[phrase])
		}
	}
	t.Logf("%d of %d phrases lead to a right page", found, len(phrases))
	require.GreaterOrEqual(t, found, requiredPhrases,
		"a section matches only if its heading or its text has all words of a phrase, so add them to docs/operations/emergencies.md")
}

// readPhrases returns the phrases, and for each one the beginnings of the paths that count as a right result.
func readPhrases(t *testing.T) (phrases []string, rightPaths map[string][]string) {
	text, err := os.ReadFile("testdata/emergency-phrases.txt")
	require.NoError(t, err)
	rightPaths = map[string][]string{}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		phrase, paths, ok := strings.Cut(line, " | ")
		require.True(t, ok, "the line %q has no bar", line)
		phrases = append(phrases, phrase)
		rightPaths[phrase] = strings.Fields(paths)
	}
	return phrases, rightPaths
}
