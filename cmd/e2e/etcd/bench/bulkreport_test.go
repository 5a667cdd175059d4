//go:build e2e

package bench

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/kubeload"
)

// latencies describes the requests of one client of the background workload.
type latencies struct {
	P99Micros int64 `json:"p99_us"`
	MaxMicros int64 `json:"max_us"`
}

// bulkReport is the content of bulk.md and bulk.json.
type bulkReport struct {
	Date   string          `json:"date"`
	CPUs   int             `json:"cpus"`
	SHA    string          `json:"sha_instructions"` // yes, no or unknown
	Bytes  int64           `json:"bytes"`            // the size of the values
	Rounds int             `json:"rounds"`
	Names  map[role]string `json:"names"`
	Rows   []result        `json:"rows"` // in the order of bulkPaths
}

func newBulkReport(size int64, rounds []bulkRound) bulkReport {
	p := bulkReport{
		Date:   time.Now().Format(time.DateOnly),
		CPUs:   runtime.NumCPU(),
		SHA:    hasSHAInstructions(),
		Bytes:  size,
		Rounds: len(rounds),
		Names:  roleNames(),
	}
	for _, path := range bulkPaths {
		samples := map[role][]sample{}
		for _, round := range rounds {
			for r, s := range round[path.name] {
				samples[r] = append(samples[r], s)
			}
		}
		p.Rows = append(p.Rows, newResult(path.name, etcdAPI, row{}, samples))
	}
	return p
}

var shaFeature = regexp.MustCompile(`\b(sha_ni|sha2)\b`) // on amd64 and arm64

func hasSHAInstructions() string {
	features, err := os.ReadFile("/proc/cpuinfo")
	switch {
	case err != nil:
		return "unknown"
	case shaFeature.Match(features):
		return "yes"
	default:
		return "no"
	}
}

// publish logs the results and the targets, and writes bulk.md and bulk.json if harness.OutEnv is set.
func (p bulkReport) publish(b *testing.B) {
	text := p.markdown() + "\n" + strings.Join(p.targets(), "\n") + "\n"
	b.Log("\n" + text)
	encoded, err := json.MarshalIndent(p, "", " ")
	require.NoError(b, err)
	harness.WriteResults(b, map[string]string{"bulk.md": text, "bulk.json": string(encoded) + "\n"})
}

// markdown returns a table with one line for each path and store.
func (p bulkReport) markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, %d CPUs for all processes, SHA instructions: %s, %g GB of values, rounds: %d.\n",
		p.Date, p.CPUs, p.SHA, float64(p.Bytes)/1e9, p.Rounds)
	b.WriteString("All numbers are medians. The latencies are the p99 and the maximum of the background workload.\n\n")
	t := tabwriter.NewWriter(&b, 0, 0, 1, ' ', 0)
	line := func(cells ...string) { fmt.Fprintf(t, "| %s\t|\n", strings.Join(cells, "\t| ")) }
	line("path", "store", "s", "MB/s", "share of the copy", "our rate relative to it", "nodes' CPU µs/key", "writer ms", "reader ms")
	line("---", "---", "--:", "--:", "--:", "---", "--:", "--:", "--:")
	megabytesPerKey := float64(p.Bytes) / 1e6 / float64(kubeload.KeysFor(p.Bytes))
	add := func(name string, r result, store role) {
		var shares []float64
		for round, s := range r.Samples[store] {
			shares = append(shares, s.PerSecond/r.Samples[plainCopy][round].PerSecond)
		}
		relative := ""
		if ratio, ok := r.Ratios[store]; ok && store != plainCopy {
			relative = fmt.Sprintf("%.2f (%.2f–%.2f)", ratio.Median, ratio.Min, ratio.Max)
		}
		m := r.medians(store)
		line(name, p.Names[store], fmt.Sprintf("%.2f", m.Seconds), fmt.Sprintf("%.1f", m.PerSecond*megabytesPerKey),
			fmt.Sprintf("%.2f", harness.Median(shares)), relative, fmt.Sprintf("%.0f", m.NodesMicros),
			m.Writer.String(), m.Reader.String())
	}
	add("copy", p.Rows[0], plainCopy)
	for _, r := range p.Rows {
		for _, store := range []role{ours, base, etcd} {
			if len(r.Samples[store]) > 0 {
				add(r.Name, r, store)
			}
		}
	}
	_ = t.Flush() // Writing to a strings.Builder cannot fail.
	return b.String()
}

func (l latencies) String() string {
	if l == (latencies{}) {
		return ""
	}
	return fmt.Sprintf("%.1f / %.0f", float64(l.P99Micros)/1000, float64(l.MaxMicros)/1000)
}

// targets returns the outcome of each target whose baseline was measured.
func (p bulkReport) targets() (lines []string) {
	for i, path := range bulkPaths {
		r := p.Rows[i]
		for _, baseline := range baselines {
			ratio, measured := r.Ratios[baseline]
			if !measured {
				continue
			}
			if target, ok := path.targets[baseline]; ok {
				lines = append(lines, fmt.Sprintf("* %s, rate relative to %s: %.2f (target of at least %.2f %s)",
					path.name, p.Names[baseline], ratio.Median, target, harness.Outcome(ratio.Median >= target)))
			}
			atMost := func(subject string, ourMicros, theirMicros int64) {
				lines = append(lines, fmt.Sprintf("* %s, %s: %.1f ms (target of at most the %.1f ms of %s %s)",
					path.name, subject, float64(ourMicros)/1000, float64(theirMicros)/1000, p.Names[baseline],
					harness.Outcome(ourMicros <= theirMicros)))
			}
			our := r.medians(ours)
			their := r.medians(baseline)
			if baseline == path.p99Of {
				atMost("p99 of the writer", our.Writer.P99Micros, their.Writer.P99Micros)
				atMost("p99 of the reader", our.Reader.P99Micros, their.Reader.P99Micros)
			}
			if baseline == path.maxLatencyOf {
				atMost("longest delay of the writer", our.Writer.MaxMicros, their.Writer.MaxMicros)
			}
		}
	}
	return lines
}

func TestBulkReportComparesWithinRounds(t *testing.T) {
	took := func(seconds float64, longestMillis int64) sample {
		return sample{Seconds: seconds, PerSecond: 1e6 / seconds, Writer: latencies{MaxMicros: longestMillis * 1000}}
	}
	round := func(copySeconds, ourSeconds, theirSeconds float64, ourDelay int64) bulkRound {
		plain := took(copySeconds, 0)
		return bulkRound{
			loadPath:  {plainCopy: plain, ours: took(ourSeconds, 0), etcd: took(theirSeconds, 0)},
			"restore": {plainCopy: plain, etcd: took(5, 0)},
			"delete":  {plainCopy: plain, ours: took(1, ourDelay), etcd: took(1, 500)},
		}
	}
	p := newBulkReport(3e9, []bulkRound{round(10, 100, 150, 100), round(30, 60, 30, 700), round(10, 50, 65, 600)})

	require.Regexp(t, `\| load +\| working tree +\| 60.00 +\| 50.0 +\| 0.20 `, p.markdown())
	require.Regexp(t, `\| load +\| etcd \S+ +\| 65.00 +\| 46.2 +\| 0.15 +\| 1.30 \(0.50–1.50\) `, p.markdown())
	require.Regexp(t, `\| restore +\| etcd `, p.markdown(), "a store is reported even without the working tree")
	require.Equal(t, []string{
		"* load, rate relative to " + p.Names[etcd] + ": 1.30 (target of at least 1.20 met)",
		"* delete, longest delay of the writer: 600.0 ms (target of at most the 500.0 ms of " + p.Names[etcd] + " MISSED)",
	}, p.targets())
}
