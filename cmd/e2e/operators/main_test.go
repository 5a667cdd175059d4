//go:build e2e

// Package operators searches for faults in the transitions of a cluster. A seed generates a short sequence of ordinary and
// careless actions of an operator. The sequence runs on real processes with etcd's flags, once with etcd and once with
// Arakoon, while a client on each machine reads and writes.
//
// At the end, the operator repairs the network and starts all members. A sequence fails in these cases:
//
//   - Arakoon has breached safety at any time, for which etcd's behaviour does not matter.
//   - A member serves with etcd but not with Arakoon.
//   - Arakoon has lost an update and etcd has not, unless the actions have destroyed a majority of its copies.
//   - No member serves, and the steps that arakoon status prints do not change that, or lose updates.
//
// The suite needs root, because each run has its own network namespace, with a further one for each machine.
//
// # Reading order
//
//	actions_test.go      what an operator can do
//	sequence_test.go     the text of a sequence, and its generation from a seed
//	run_test.go          one run from start to end
//	site_test.go         machines and processes
//	client_test.go       the reads and writes
//	ledger_test.go       the judgement of safety
//	advice_test.go       following the steps of arakoon status
//	search_test.go       the comparison with etcd, and shrinking
//	differences_test.go  all cases that are accepted, with their reasons
package operators

import (
	"flag"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

var (
	sequenceFlag = flag.String("sequence", "", "the sequences for TestFixedSequences, one on each line (default: those in testdata)")
	countFlag    = flag.Int("sequences", 0, "number of random sequences (default: as many as start within -duration)")
	shrinkFlag   = flag.Bool("shrink", true, "shrink the failures of random sequences")
	previousFlag = flag.Bool("previous", false, "test the previous release instead of the working tree")
)

func TestMain(m *testing.M) { harness.Main(m) }

func binaryUnderTest(t *testing.T) string {
	if *previousFlag {
		return harness.BinaryAt(t, harness.PreviousRelease)
	}
	return harness.Binary(t)
}

// maxShrunk limits the failures that one search shrinks, because each takes as long as dozens of sequences.
const maxShrunk = 8

func TestRandomSequences(t *testing.T) {
	l := newLab(t, binaryUnderTest(t))
	start := time.Now()
	deadline := start.Add(harness.Duration(20*time.Minute, time.Second))
	first := harness.Seed(t)

	var mu sync.Mutex
	var started int
	var failed []*verdict
	counts := map[string]int{}
	next := func() (seed uint64, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		if *countFlag > 0 && started == *countFlag || *countFlag == 0 && time.Now().After(deadline) {
			return 0, false
		}
		started++
		return first + uint64(started-1), true
	}
	var workers sync.WaitGroup
	for range runsAtOnce {
		workers.Go(func() {
			for seed, ok := next(); ok; seed, ok = next() {
				v := l.judge(generate(seed))
				confirmed := l.confirm(v)
				mu.Lock()
				for _, label := range v.labels(confirmed) {
					counts[label]++
					t.Logf("seed %d, %v => %s", seed, v.sequence, label)
				}
				if confirmed {
					failed = append(failed, v)
					t.Errorf("seed %d:\n%s", seed, v.report())
				}
				mu.Unlock()
			}
		})
	}
	workers.Wait()

	t.Logf("%d sequences, %.0f per hour", started, float64(started)/time.Since(start).Hours())
	for _, label := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%4d %s", counts[label], label)
	}
	if *shrinkFlag {
		slices.SortStableFunc(failed, func(a, b *verdict) int { return slices.Index(kinds, a.worst()) - slices.Index(kinds, b.worst()) })
		for _, v := range failed[:min(len(failed), maxShrunk)] {
			workers.Go(func() { t.Errorf("%v shrinks to:\n%s", v.sequence, l.shrink(v).report()) })
		}
		workers.Wait()
	}
}

// labels returns the lines of the summary towards which the verdict counts.
func (v *verdict) labels(confirmed bool) (labels []string) {
	if confirmed {
		labels = append(labels, "failed: "+v.worst())
	} else if v.worst() != "" {
		labels = append(labels, "failed only once: "+v.worst())
	}
	for _, exclusion := range v.ours.Excluded {
		labels = append(labels, "excluded by the guarantees: "+exclusion)
	}
	for _, reason := range v.accepted {
		labels = append(labels, "accepted difference: "+reason)
	}
	if v.etcdKeptMore && v.failures[etcdKeepsMore] == "" {
		labels = append(labels, "excluded by the guarantees, although etcd has kept all of its updates")
	}
	if v.better != "" {
		labels = append(labels, "better than etcd: "+v.better)
	}
	if len(v.ours.Followed) > 0 {
		labels = append(labels, "the advice was followed")
	}
	return labels
}

// parseLines parses one sequence on each line. A line that begins with # is a comment.
func parseLines(t *testing.T, text string) (all []sequence) {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			seq, err := parseSequence(line)
			require.NoError(t, err)
			all = append(all, seq)
		}
	}
	require.NotEmpty(t, all)
	return all
}

func readSequences(t *testing.T, path string) []sequence {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return parseLines(t, string(text))
}

// TestFixedSequences runs the shrunk sequences of past faults. It is also the process of each single run.
func TestFixedSequences(t *testing.T) {
	if runRequested(t) {
		return
	}
	var all []sequence
	if *sequenceFlag != "" {
		all = parseLines(t, *sequenceFlag)
	} else {
		all = slices.Concat(readSequences(t, "testdata/previous-release.txt"), readSequences(t, "testdata/regressions.txt"))
	}
	l := newLab(t, binaryUnderTest(t))
	for _, v := range l.judgeAll(all) {
		confirmed := l.confirm(v)
		t.Logf("%v => %q", v.sequence, v.labels(confirmed))
		if confirmed {
			t.Error(v.report())
		} else if *sequenceFlag != "" {
			t.Logf("with Arakoon:\n  %s", strings.Join(v.ours.Events, "\n  "))
		}
	}
}

func TestControlSequencesDetectTheFaultsOfThePreviousRelease(t *testing.T) {
	l := newLab(t, harness.BinaryAt(t, harness.PreviousRelease))
	for _, v := range l.judgeAll(readSequences(t, "testdata/previous-release.txt")) {
		t.Logf("%v => %s", v.sequence, v.worst())
		if v.worst() == "" || v.worst() == noOutcome {
			t.Errorf("%v has not detected its fault:\n%s", v.sequence, v.report())
		}
	}
}

func TestAGeneratedSequenceSurvivesItsTextAndEveryActionOccurs(t *testing.T) {
	unused := maps.Clone(verbs)
	for seed := range uint64(1000) {
		seq := generate(seed)
		parsed, err := parseSequence(seq.String())
		require.NoError(t, err)
		require.Equal(t, seq.String(), parsed.String())
		require.Equal(t, seq, generate(seed))
		require.NotContains(t, strings.Join(seq.inWords(), " "), "{")
		for _, a := range seq.actions {
			delete(unused, a.verb)
		}
	}
	require.Empty(t, slices.Collect(maps.Keys(unused)))
}
