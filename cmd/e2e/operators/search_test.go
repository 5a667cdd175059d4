//go:build e2e

package operators

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// These are the kinds of failure. The first three breach safety.
const (
	lostUpdate    = "an acknowledged update is lost"
	foreignData   = "a client sees the data of another cluster"
	twoClusters   = "two clusters that reach each other accept updates"
	uselessAdvice = "the advice does not lead to a serving cluster"
	etcdServes    = "a member serves with etcd, but not with Arakoon"
	etcdKeepsMore = "etcd keeps all updates, but Arakoon does not, although a majority of their copies was intact"
	noOutcome     = "the run has not finished"
)

var kinds = []string{lostUpdate, foreignData, twoClusters, uselessAdvice, etcdServes, etcdKeepsMore, noOutcome}

func breachesSafety(kind string) bool { return slices.Contains(kinds[:3], kind) }

// runsAtOnce is the number of clusters that run at the same time. Each of them is idle most of the time.
var runsAtOnce = 8 * runtime.NumCPU()

// A lab runs sequences with both binaries. It is safe for concurrent use.
type lab struct {
	t          *testing.T
	ours, etcd programs
	dir        string
	slots      chan struct{}
}

func newLab(t *testing.T, arakoon string) *lab {
	harness.RequireRoot(t, "create network namespaces")
	harness.RequireTools(t, "ip", "sh", "unshare", "nsenter", "mount", "cp")
	ca := harness.Certificate(t, "", "ca", "", "")
	etcd := programs{Server: etcdcluster.Binary(t), Etcd: etcdcluster.Binary(t), Etcdutl: etcdcluster.Etcdutl(t),
		Certificates: map[string]string{"ca": ca, "operator": harness.Certificate(t, ca, "operator", "clientAuth", "")}}
	for i, name := range machineNames {
		etcd.Certificates[name] = harness.Certificate(t, ca, name, "serverAuth,clientAuth", fmt.Sprint("IP:192.0.2.", i+1))
	}
	ours := etcd
	ours.Server = arakoon
	ours.Arakoon = arakoon
	return &lab{t: t, ours: ours, etcd: etcd, dir: harness.Dir(t), slots: make(chan struct{}, runsAtOnce)}
}

// runEnv passes a runRequest to the process that performs it.
const runEnv = "ARAKOON_E2E_RUN"

type runRequest struct {
	Programs      programs
	Sequence, Dir string
}

// runRequested performs the run that the parent process has requested, if there is one, and reports whether there was.
func runRequested(t *testing.T) bool {
	text := os.Getenv(runEnv)
	if text == "" {
		return false
	}
	harness.Isolate(t)
	var request runRequest
	require.NoError(t, json.Unmarshal([]byte(text), &request))
	seq, err := parseSequence(request.Sequence)
	require.NoError(t, err)
	encoded, err := json.Marshal(newSite(t, request.Programs, request.Dir, seq).run(seq))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(request.Dir, "outcome.json"), encoded, 0o600))
	return true
}

// run performs a sequence with one binary in a new process. It keeps only the logs, in dir.
func (l *lab) run(p programs, seq sequence, dir string) (o outcome) {
	l.slots <- struct{}{}
	defer func() { <-l.slots }()
	request, _ := json.Marshal(runRequest{p, seq.String(), dir}) // strings can always be encoded
	cmd := harness.IsolatedTest(l.t.Context(), "TestFixedSequences", p.Server)
	cmd.Env = append(cmd.Env, runEnv+"="+string(request))
	_ = os.MkdirAll(dir, 0o700)    // the process reports any consequence
	out, _ := cmd.CombinedOutput() // only the outcome matters
	encoded, err := os.ReadFile(filepath.Join(dir, "outcome.json"))
	if err != nil || json.Unmarshal(encoded, &o) != nil {
		o.Breaches = map[string]string{noOutcome: string(out)}
	}
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if entry.IsDir() {
			_ = os.RemoveAll(filepath.Join(dir, entry.Name())) // harness.Dir removes what remains
		}
	}
	return o
}

// A verdict compares the outcomes of one sequence.
type verdict struct {
	sequence     sequence
	ours, etcd   outcome
	dir          string            // holds the logs
	failures     map[string]string // a description for each kind
	accepted     []string          // the reasons of the differences that apply
	better       string            // why Arakoon has done better than etcd, or empty
	etcdKeptMore bool              // only etcd still has all acknowledged updates
}

// judge runs a sequence with both binaries.
func (l *lab) judge(seq sequence) *verdict {
	dir, _ := os.MkdirTemp(l.dir, "") // the runs report any consequence
	v := &verdict{sequence: seq, dir: dir}
	var both sync.WaitGroup
	both.Go(func() { v.ours = l.run(l.ours, seq, filepath.Join(dir, "arakoon")) })
	both.Go(func() { v.etcd = l.run(l.etcd, seq, filepath.Join(dir, "etcd")) })
	both.Wait()
	v.compare()
	if len(v.failures) == 0 {
		_ = os.RemoveAll(dir)
	}
	return v
}

// compare sets the failures. etcd is the standard only where it has not breached safety itself.
func (v *verdict) compare() {
	v.failures = map[string]string{}
	maps.Copy(v.failures, v.ours.Breaches)
	if problem := v.etcd.Breaches[noOutcome]; problem != "" {
		v.failures[noOutcome] = "with etcd: " + problem
	}
	switch {
	case len(v.failures) > 0:
	case len(v.etcd.Breaches) > 0:
		v.better = "with etcd, " + slices.Sorted(maps.Keys(v.etcd.Breaches))[0]
	case slices.ContainsFunc(v.ours.Serving, func(machine string) bool { return v.etcd.Idle[machine] != "" }):
		v.better = "a member serves with Arakoon, but not with etcd"
	}
	if len(v.etcd.Breaches) > 0 {
		return
	}
	for _, machine := range v.etcd.Serving {
		log, idle := v.ours.Idle[machine]
		if reason := v.explain(machine); idle && reason != "" {
			v.accepted = slices.Compact(append(v.accepted, reason))
		} else if idle {
			v.failures[etcdServes] = fmt.Sprintf("the log of %s ends with:\n%s\narakoon status prints:\n%s", machine, log, v.ours.Status)
		}
	}
	v.etcdKeptMore = len(v.etcd.Serving) > 0 && len(v.etcd.Losses) == 0 && len(v.ours.Losses) > 0
	// The other exclusions depend on what the nodes did, so they excuse a loss only where etcd has one too.
	if i := slices.IndexFunc(v.ours.Losses, func(excuse string) bool { return excuse != majorityDestroyed }); i >= 0 && v.etcdKeptMore {
		v.failures[etcdKeepsMore] = v.ours.Losses[i]
	}
}

// worst returns the most serious kind of failure, or "".
func (v *verdict) worst() string {
	for _, kind := range kinds {
		if v.failures[kind] != "" {
			return kind
		}
	}
	return ""
}

// confirm reports whether a failure counts. A breach of safety always does, and any other failure only if it repeats.
func (l *lab) confirm(v *verdict) bool {
	kind := v.worst()
	return breachesSafety(kind) || kind != "" && l.judge(v.sequence).failures[kind] != ""
}

// shrink returns the verdict of the shortest sequence that it finds with the same kind of failure.
func (l *lab) shrink(v *verdict) *verdict {
	kind := v.worst()
	for {
		// The first round tries each simplification alone. Most of them are independent, so the second applies all
		// that have succeeded at once, and then fewer.
		edits := simplifications(v.sequence)
		var single []sequence
		for _, e := range edits {
			single = append(single, apply(v.sequence, e))
		}
		var possible []edit
		var best *verdict
		for i, result := range l.judgeAll(single) {
			if result.failures[kind] != "" {
				possible = append(possible, edits[i])
				best = result
			}
		}
		if best == nil {
			return v
		}
		var combined []sequence
		for count := len(possible); count > 1; count /= 2 {
			combined = append(combined, apply(v.sequence, possible[:count]...))
		}
		results := append(l.judgeAll(combined), best)
		v = results[slices.IndexFunc(results, func(result *verdict) bool { return result.failures[kind] != "" })]
	}
}

func (l *lab) judgeAll(all []sequence) []*verdict {
	results := make([]*verdict, len(all))
	var running sync.WaitGroup
	for i, seq := range all {
		running.Go(func() { results[i] = l.judge(seq) })
	}
	running.Wait()
	return results
}

// An edit simplifies a sequence. It removes an action by clearing its verb, so that the positions stay valid for other edits.
type edit func(*sequence)

func simplifications(seq sequence) (edits []edit) {
	if seq.tls {
		edits = append(edits, func(s *sequence) { s.tls = false })
	}
	if seq.form == grown {
		edits = append(edits, func(s *sequence) { s.form = static })
	}
	for i := range slices.Backward(seq.actions) {
		edits = append(edits, func(s *sequence) { s.actions[i].verb = "" })
	}
	return edits
}

func apply(seq sequence, edits ...edit) sequence {
	seq.actions = slices.Clone(seq.actions)
	for _, e := range edits {
		e(&seq)
	}
	seq.actions = slices.DeleteFunc(seq.actions, func(a action) bool { return a.verb == "" })
	return seq
}

// report describes a failure, and how to repeat it.
func (v *verdict) report() string {
	var b strings.Builder
	for _, kind := range kinds {
		if text := v.failures[kind]; text != "" {
			fmt.Fprintf(&b, "FAILURE: %s: %s\n", kind, text)
		}
	}
	for i, sentence := range v.sequence.inWords() {
		fmt.Fprintf(&b, "  %d. %s\n", i+1, sentence)
	}
	fmt.Fprintf(&b, "With Arakoon:\n  %s\n", strings.Join(v.ours.Events, "\n  "))
	fmt.Fprintf(&b, "With etcd:\n  %s\n", strings.Join(v.etcd.Events, "\n  "))
	fmt.Fprintf(&b, "The logs are in %s. To repeat it:\n", v.dir)
	fmt.Fprintf(&b, "  go test -C cmd/e2e/operators -tags e2e -v -run TestFixedSequences -previous=%t -sequence '%v'", *previousFlag, v.sequence)
	return b.String()
}
