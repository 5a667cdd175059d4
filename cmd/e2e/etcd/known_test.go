//go:build e2e

package etcd

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// groupKind is the expectation that a group of known.txt states for its tests.
type groupKind string

const (
	// Tests of kind unlisted must pass.
	unlisted groupKind = ""
	// Tests of kind failing pass on etcd, and must fail on Arakoon.
	failing groupKind = "fails"
	// Tests of kind unreliable pass on etcd, and may have any result on Arakoon.
	unreliable groupKind = "varies"
	// Tests of kind ignored do not pass reliably on etcd. They may have any result, and do not count.
	ignored groupKind = "ignored"
)

// knownGroup is a group of known.txt. The zero value describes the tests that are in no group.
type knownGroup struct {
	name   string
	kind   groupKind
	reason string
}

func (g knownGroup) String() string {
	if g.kind == unlisted {
		return "not in known.txt"
	}
	return fmt.Sprintf("[%s] %s: %s", g.name, g.kind, g.reason)
}

// allows reports whether a test of the group may have the given result on Arakoon, or on the real etcd.
func (g knownGroup) allows(got outcome, onEtcd bool) bool {
	switch {
	case g.kind == ignored || got == inapplicable:
		return true
	case g.kind == unlisted || onEtcd:
		return got == passed
	case g.kind == failing:
		return got == failed
	default:
		return true
	}
}

// knownResults holds the contents of known.txt, which describes its own format.
type knownResults struct {
	// groups is indexed by the name of the group.
	groups map[string]knownGroup
	// tests is indexed by the names of the suite and of the test.
	tests map[string]map[string]knownGroup
}

func readKnownResults(t *testing.T) knownResults {
	text, err := os.ReadFile("known.txt")
	require.NoError(t, err)
	known, err := parseKnownResults(string(text))
	require.NoError(t, err)
	return known
}

var groupHeading = regexp.MustCompile(`^\[([a-z0-9-]+)\] (fails|varies|ignored): (.+)`)

func parseKnownResults(text string) (knownResults, error) {
	known := knownResults{
		groups: map[string]knownGroup{},
		tests:  map[string]map[string]knownGroup{"apiserver": {}, "cacher": {}, "common": {}, "e2e": {}},
	}
	var group knownGroup
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if heading := groupHeading.FindStringSubmatch(line); heading != nil {
			group = knownGroup{name: heading[1], kind: groupKind(heading[2]), reason: heading[3]}
			known.groups[group.name] = group
			continue
		}
		groupOf, isSuite := known.tests[fields[0]]
		if !isSuite || group.kind == unlisted {
			return known, fmt.Errorf("known.txt: %q is neither a heading nor a suite below a heading", line)
		}
		for _, name := range fields[1:] {
			if _, ok := groupOf[name]; ok {
				return known, fmt.Errorf("known.txt: %s %s is listed twice", fields[0], name)
			}
			groupOf[name] = group
		}
	}
	return known, nil
}

func TestKnownResultsDecideWhichOutcomesAreAllowed(t *testing.T) {
	known, err := parseKnownResults(`# A comment.
[a] fails: A reason.
e2e TestFails
[b] varies: A reason.
e2e TestVaries
[c] ignored: A reason.
e2e TestOther TestIgnored
common TestUnlisted
`)
	require.NoError(t, err)
	allowed := func(name string, onEtcd bool) []outcome {
		var outcomes []outcome
		for _, got := range []outcome{passed, failed, skipped} {
			if known.tests["e2e"][name].allows(got, onEtcd) {
				outcomes = append(outcomes, got)
			}
		}
		return outcomes
	}
	assert.Equal(t, []outcome{passed}, allowed("TestUnlisted", false))
	assert.Equal(t, []outcome{failed}, allowed("TestFails", false))
	assert.Equal(t, []outcome{passed}, allowed("TestFails", true))
	assert.Len(t, allowed("TestVaries", false), 3)
	assert.Equal(t, []outcome{passed}, allowed("TestVaries", true))
	assert.Len(t, allowed("TestIgnored", false), 3)
	assert.Len(t, allowed("TestIgnored", true), 3)
	assert.True(t, knownGroup{}.allows(inapplicable, false))
}

func TestKnownResultsRejectMalformedLines(t *testing.T) {
	readKnownResults(t)
	for _, text := range []string{
		"e2e TestWithoutGroup",
		"[a] fails:",
		"[a] crashes: A reason.",
		"[a] fails: A reason.\ne3e TestA",
		"[a] fails: A reason.\ne2e TestA\n[b] ignored: A reason.\ne2e TestA",
	} {
		_, err := parseKnownResults(text)
		assert.Error(t, err, text)
	}
}
