//go:build e2e

package bench

import (
	"encoding/json"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/version"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// The values of result.API.
const (
	nativeAPI     = "native"
	tlsAPI        = "native, TLS"
	etcdAPI       = "etcd"
	kubernetesAPI = "etcd, Kubernetes"
)

// results collects the rows of all benchmarks of this process, which run one after another.
var results report

// report is the content of the output files.
type report struct {
	Date     string          `json:"date"`
	CPUs     int             `json:"cpus"`
	Rounds   int             `json:"rounds"`
	Seconds  float64         `json:"seconds"`  // the length of one measurement
	Names    map[role]string `json:"names"`    // the display name of each role
	Repeated int             `json:"repeated"` // measurements that were discarded and repeated
	Notes    []string        `json:"notes,omitempty"`
	Rows     []result        `json:"rows"`
}

// result holds the measurements of one row.
type result struct {
	Name    string            `json:"name"`
	API     string            `json:"api"`
	Samples map[role][]sample `json:"samples"` // one per round
	Ratios  map[role]ratio    `json:"ratios"`  // for each baseline that was measured

	row row
}

// ratio summarizes the rate of the working tree divided by that of a baseline. The division is done
// within each round, because the speed of a shared machine changes within minutes.
type ratio struct {
	Median float64 `json:"median"`
	Min    float64 `json:"min"`
	Max    float64 `json:"max"`
}

func newResult(name, api string, r row, samples map[role][]sample) result {
	res := result{Name: name, API: api, Samples: samples, Ratios: map[role]ratio{}, row: r}
	if len(samples[ours]) == 0 {
		return res
	}
	for _, baseline := range baselines {
		var ratios []float64
		for round, other := range samples[baseline] {
			our := samples[ours][round]
			if r.latency {
				ratios = append(ratios, other.MeanMicros/our.MeanMicros)
			} else {
				ratios = append(ratios, our.PerSecond/other.PerSecond)
			}
		}
		if len(ratios) > 0 {
			res.Ratios[baseline] = ratio{Median: harness.Median(ratios), Min: slices.Min(ratios), Max: slices.Max(ratios)}
		}
	}
	return res
}

// medians returns the medians of the rates, durations, latencies and CPU times of one side.
func (r result) medians(of role) sample {
	median := func(field func(sample) float64) float64 {
		var values []float64
		for _, s := range r.Samples[of] {
			values = append(values, field(s))
		}
		return harness.Median(values)
	}
	medianLatencies := func(client func(sample) latencies) latencies {
		return latencies{
			P99Micros: int64(median(func(s sample) float64 { return float64(client(s).P99Micros) })),
			MaxMicros: int64(median(func(s sample) float64 { return float64(client(s).MaxMicros) })),
		}
	}
	return sample{
		PerSecond:    median(func(s sample) float64 { return s.PerSecond }),
		MeanMicros:   median(func(s sample) float64 { return s.MeanMicros }),
		MasterMicros: median(func(s sample) float64 { return s.MasterMicros }),
		NodesMicros:  median(func(s sample) float64 { return s.NodesMicros }),
		ClientMicros: median(func(s sample) float64 { return s.ClientMicros }),
		Seconds:      median(func(s sample) float64 { return s.Seconds }),
		Writer:       medianLatencies(func(s sample) latencies { return s.Writer }),
		Reader:       medianLatencies(func(s sample) latencies { return s.Reader }),
	}
}

// speed formats the rate of one side, or its mean latency if the row reports latencies.
func (r result) speed(of role) string {
	if r.row.latency {
		return fmt.Sprintf("%.1f ms", r.medians(of).MeanMicros/1000)
	}
	return thousands(r.medians(of).PerSecond)
}

// medianLatency returns the median over all rounds of one side's median latency.
func (r result) medianLatency(of role) time.Duration {
	var latencies []time.Duration
	for _, s := range r.Samples[of] {
		latencies = append(latencies, time.Duration(s.P50Micros)*time.Microsecond)
	}
	return harness.Median(latencies)
}

// writtenPerByte returns the mean of one side's bytes written per byte. A median would miss the
// background work that falls into only some of the rounds.
func (r result) writtenPerByte(of role) (mean float64) {
	for _, s := range r.Samples[of] {
		mean += s.WrittenPerByte / float64(len(r.Samples[of]))
	}
	return mean
}

// cpuRatio returns the median over all rounds of etcd's CPU time per request divided by ours.
func (r result) cpuRatio() float64 {
	var ratios []float64
	for round, their := range r.Samples[etcd] {
		ratios = append(ratios, their.NodesMicros/r.Samples[ours][round].NodesMicros)
	}
	return harness.Median(ratios)
}

func (r result) logTargets(b *testing.B) {
	if r.row.readBack {
		harness.LogAtMost(b, "median latency, with that of etcd as the target", r.medianLatency(ours), r.medianLatency(etcd))
	}
	if r.row.target > 0 {
		harness.LogAtLeast(b, "rate relative to etcd", r.Ratios[etcd].Median, r.row.target)
	}
	if r.row.cpuTarget > 0 && r.medians(ours).NodesMicros > 0 {
		harness.LogAtLeast(b, "etcd's CPU time per request divided by ours", r.cpuRatio(), r.row.cpuTarget)
	}
	if written := r.writtenPerByte(ours); r.row.writtenTarget > 0 && written > 0 {
		harness.LogAtMost(b, fmt.Sprintf("bytes written per byte updated, where etcd writes %.2f", r.writtenPerByte(etcd)), written, r.row.writtenTarget)
	}
}

func (r result) reportMetrics(b *testing.B) {
	m := r.medians(ours)
	b.ReportMetric(0, "ns/op") // This hides the default metric, which would be the length of the row.
	b.ReportMetric(m.PerSecond, "ops/s")
	b.ReportMetric(m.MasterMicros, "master-µs/op")
	b.ReportMetric(m.NodesMicros, "nodes-µs/op")
	b.ReportMetric(m.ClientMicros, "client-µs/op")
	if written := r.writtenPerByte(ours); written > 0 {
		b.ReportMetric(written, "written-B/B")
	}
	for baseline, ratio := range r.Ratios {
		b.ReportMetric(ratio.Median, "x-"+string(baseline))
	}
}

// title describes the load of the row.
func (r result) title() string {
	if r.row.batch > 0 && r.API == kubernetesAPI {
		return fmt.Sprintf("%s, %d keys per request", r.row.loadName(), r.row.batch)
	}
	if r.row.batch > 0 {
		return fmt.Sprintf("%s of %s", r.row.loadName(), thousands(float64(r.row.batch)))
	}
	return r.row.loadName()
}

// add reports and records the result of a row.
func (p *report) add(b *testing.B, r result) {
	r.reportMetrics(b)
	r.logTargets(b)
	p.Rows = append(p.Rows, r)
}

// geometricMean returns the geometric mean of the ratios to a baseline over the selected rows, and
// the number of those rows.
func (p *report) geometricMean(baseline role, keep func(result) bool) (mean float64, rows int) {
	var sum float64
	for _, r := range p.filter(func(r result) bool { return keep(r) && len(r.Samples[baseline]) > 0 }) {
		sum += math.Log(r.Ratios[baseline].Median)
		rows++
	}
	return math.Exp(sum / float64(rows)), rows
}

// write writes the output files of the benchmarks that have none of their own.
func (p *report) write(b *testing.B) {
	p.writeFiles(b, "bench", defaultSchedule(), map[string]func() string{".md": p.markdown})
}

// writeFiles writes name.json, and a file for each extension in formats, if harness.OutEnv is set and the benchmark
// has passed.
func (p *report) writeFiles(b *testing.B, name string, plan schedule, formats map[string]func() string) {
	if len(p.Rows) == 0 || b.Failed() {
		return
	}
	p.Date = time.Now().Format(time.DateOnly)
	p.CPUs = runtime.NumCPU()
	p.Rounds = plan.rounds
	p.Seconds = plan.duration.Seconds()
	p.Names = roleNames()
	encoded, err := json.MarshalIndent(p, "", " ")
	require.NoError(b, err)
	files := map[string]string{name + ".json": string(encoded) + "\n"}
	for extension, format := range formats {
		files[name+extension] = format()
	}
	harness.WriteResults(b, files)
}

// roleNames returns the display name of each role.
func roleNames() map[role]string {
	return map[role]string{
		ours:      "working tree",
		etcd:      "etcd " + version.Version,
		base:      baseName(),
		plaintext: "plaintext",
		leases:    "lease reads",
		echo:      "echo server",
		plainCopy: "plain copy",
	}
}

func (p *report) setting() string {
	return fmt.Sprintf("%s, %d CPUs for all processes, medians of %d × %g s", p.Date, p.CPUs, p.Rounds, p.Seconds)
}

// markdown returns one table per baseline.
func (p *report) markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s. Rates are requests or watch events per second.\n", p.setting())
	b.WriteString("A ratio is the median of the ratios within the rounds, and its spread is their minimum and maximum.\n")
	b.WriteString("CPU times are per request or event, as ours / theirs.\n")
	for _, baseline := range baselines {
		p.table(&b, baseline)
	}
	for _, r := range p.filter(func(r result) bool { return r.writtenPerByte(ours) > 0 }) {
		fmt.Fprintf(&b, "\nBytes written per byte in the row %q: %.1f / %.1f.\n", r.title(), r.writtenPerByte(ours), r.writtenPerByte(etcd))
	}
	fmt.Fprintf(&b, "\nMeasurements during which another cluster was busy: %d repeated, %d kept.\n", p.Repeated, p.disturbed())
	for _, note := range p.Notes {
		fmt.Fprintf(&b, "%s.\n", note)
	}
	return b.String()
}

func (p *report) table(b *strings.Builder, baseline role) {
	rows := p.filter(func(r result) bool { return len(r.Samples[baseline]) > 0 })
	if len(rows) == 0 {
		return
	}
	b.WriteString("\n")
	t := tabwriter.NewWriter(b, 0, 0, 1, ' ', 0)
	line := func(cells ...string) { fmt.Fprintf(t, "| %s\t|\n", strings.Join(cells, "\t| ")) }
	line("API", "load", "clients", "connections", "ours", p.Names[baseline], "ratio", "spread", "master µs", "all nodes µs")
	line("---", "---", "--:", "---", "--:", "--:", "--:", "---", "--:", "--:")
	for _, r := range rows {
		our := r.medians(ours)
		their := r.medians(baseline)
		ratio := r.Ratios[baseline]
		line(r.API, r.title(), strconv.Itoa(r.row.clients), string(r.row.connections),
			r.speed(ours), r.speed(baseline),
			fmt.Sprintf("%.2f", ratio.Median), fmt.Sprintf("%.2f–%.2f", ratio.Min, ratio.Max),
			fmt.Sprintf("%.1f / %.1f", our.MasterMicros, their.MasterMicros),
			fmt.Sprintf("%.1f / %.1f", our.NodesMicros, their.NodesMicros))
	}
	_ = t.Flush() // Writing to a strings.Builder cannot fail.
}

// find returns the result of the named row, if that row was compared with etcd.
func (p *report) find(api, name string) (result, bool) {
	for _, r := range p.Rows {
		if r.API == api && r.row.name() == name && len(r.Samples[etcd]) > 0 {
			return r, true
		}
	}
	return result{}, false
}

func (p *report) filter(keep func(result) bool) []result {
	return slices.DeleteFunc(slices.Clone(p.Rows), func(r result) bool { return !keep(r) })
}

// disturbed returns the number of samples during which another cluster was busy.
func (p *report) disturbed() int {
	count := 0
	for _, r := range p.Rows {
		for _, samples := range r.Samples {
			for _, s := range samples {
				if s.Disturbed {
					count++
				}
			}
		}
	}
	return count
}

// thousands formats a non-negative number as an integer with thousands separators.
func thousands(x float64) string {
	s := fmt.Sprintf("%.0f", x)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
