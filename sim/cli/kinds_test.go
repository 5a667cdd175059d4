package cli

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// sentKinds returns the kinds that a sweep must send.
func sentKinds() []string {
	return slices.DeleteFunc(allKinds(), func(kind string) bool { return unsentKinds[kind] != "" })
}

// TestForger_KnowsEveryKindOfMessage in package cluster does the same for the kinds of messages.
func TestUpdateKindsListsEveryTypeOfUpdate(t *testing.T) {
	marker := regexp.MustCompile(`(?m)^func \((?:\w+ )?\*?(\w+)\) (?:isUpdate|isRequest)\(\)`)
	var declared []string
	for _, name := range []string{"command", "mvcc"} {
		files, err := filepath.Glob(filepath.Join("../../kvstore", name, "*.go"))
		require.NoError(t, err)
		for _, file := range files {
			source, err := os.ReadFile(file)
			require.NoError(t, err)
			for _, match := range marker.FindAllStringSubmatch(string(source), -1) {
				declared = append(declared, name+"."+match[1])
			}
		}
	}
	require.ElementsMatch(t, declared, updateKinds)
	require.Subset(t, allKinds(), slices.Collect(maps.Keys(unsentKinds)))
	require.Subset(t, allKinds(), slices.Collect(maps.Keys(rareKinds)))
}

func TestAKindIsEitherSentOrListedAsUnsent(t *testing.T) {
	misses := func(kinds []string) []string {
		h := &fuzzer{profile: &profile{}}
		regular := seedResult{Seed: 1}
		for f := range regular.Faults {
			regular.Faults[f] = 1
		}
		h.add(&regular, false)
		h.add(&seedResult{Seed: 20000000000001, Kinds: kinds}, false) // a focused run
		return h.summary(false).Misses
	}
	require.Empty(t, misses(sentKinds()))

	missed := misses(append(sentKinds()[1:], "mvcc.Events"))
	require.Len(t, missed, 2)
	require.Contains(t, missed[0], "runs with mvcc.Events: 1, want 0")
	require.Contains(t, missed[1], "runs with core.Probe: 0, want at least 1")
}
