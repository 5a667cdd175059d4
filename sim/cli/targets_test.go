package cli

import (
	"encoding/json"
	"encoding/xml"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

func TestUncoveredIsANumberOnlyIfAllTargetsWereChecked(t *testing.T) {
	for _, c := range []struct {
		seeds           uint64
		options, inject string
		interrupted     bool
		skipped         string
	}{
		{seeds: 9, skipped: "all, because they need at least 10 seeds and 9 ran"},
		{seeds: 19, skipped: "fault classes and kinds of messages, because they need at least 20 seeds and 19 ran"},
		{seeds: 20, options: "nodes=1", skipped: "all, because --options or --inject changes the runs"},
		{seeds: 20, inject: "a-bug", skipped: "all, because --options or --inject changes the runs"},
		{seeds: 20, interrupted: true, skipped: "all, because the command was interrupted"},
		{seeds: 20},
	} {
		h := &fuzzer{profile: &profile{targetsFrom: 10, classes: 20}, options: c.options, inject: c.inject, requireCoverage: true}
		h.add(&seedResult{Kinds: sentKinds()}, false)
		h.seeds = c.seeds
		for f := range h.faults {
			h.faults[f] = 1
		}
		r := h.summary(c.interrupted)
		if c.skipped == "" {
			require.Equal(t, "0", r.uncovered())
			continue
		}
		require.Equal(t, []string{c.skipped}, r.Skipped)
		require.Equal(t, "skipped", r.uncovered())
		require.Len(t, r.Misses, 1)
	}
}

func TestSkippedTargetsAreInAllReportsAndFailOnRequest(t *testing.T) {
	t.Setenv(actEnv, "fail:99")
	report := filepath.Join(t.TempDir(), "report.json")
	junit := filepath.Join(t.TempDir(), "junit.xml")
	const reason = "all, because they need at least 400 seeds and 1 ran"
	for _, args := range [][]string{{"fuzz", "--from", "1", "--seeds", "1", "--json", report}, {"merge", report}} {
		code, out, _ := call(t, append(args, "--require-coverage")...)
		require.Equal(t, exitCoverage, code, out)

		code, out, _ = call(t, append(args, "--junit", junit)...)
		require.Zero(t, code, out)
		require.Contains(t, out, reason)
		require.Contains(t, lastLine(out), " uncovered=skipped ")
		suite := decodeFile[junitSuite](t, junit, xml.Unmarshal)
		require.Equal(t, []int{2, 0, 1}, []int{suite.Tests, suite.Failures, suite.Skipped})
		require.Contains(t, suite.Cases[1].Skipped.Message, reason)
	}
	require.Equal(t, []string{reason}, decodeFile[summary](t, report, json.Unmarshal).Skipped)
}

// No shard meets the targets alone, because each has too few seeds and lacks some marks and faults.
func TestMergeChecksTheTargetsOnTheTotals(t *testing.T) {
	s := newTestSweep(t)
	for _, shard := range s.shards {
		shard.Seeds = 1000
	}
	s.shards[0].Substantial = substantialSeeds{1000, 1000, 1000}
	s.shards[1].Substantial = substantialSeeds{500, 500, 500}
	for k, f := range config.Faults() {
		s.shards[k%3].Faults[f.String()] = 1
	}
	for k, m := range cluster.Marks() {
		s.shards[k%3].Marks[m.String()] = 1000
	}
	for _, shard := range s.shards {
		shard.Kinds = map[string]uint64{}
	}
	for k, kind := range sentKinds() {
		s.shards[k%3].Kinds[kind] = 1
	}
	code, out, _ := s.merge("--require-coverage")
	require.Zero(t, code, out)
	require.Contains(t, lastLine(out), " uncovered=0 ")

	s.shards[1].Substantial.Powers--
	code, out, _ = s.merge()
	require.Equal(t, exitCoverage, code)
	require.Contains(t, out, "Coverage target missed: seeds with a power loss: 1499, want at least 1500")

	shard := &fuzzer{profile: &profile{events: 1}, shard: "0/2"}
	shard.seeds = 1000
	require.Empty(t, shard.summary(false).Misses)
}
