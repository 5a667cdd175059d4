package benchpeers

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
)

// report is all that a run has found.
type report struct {
	Date       string   `json:"date"`
	Processors int      `json:"processors"`
	Rounds     int      `json:"rounds"`
	Seconds    float64  `json:"seconds"` // of each measurement
	Etcd       string   `json:"etcd"`
	Reference  string   `json:"reference"`
	Repeated   int      `json:"repeated"` // measurements
	Notes      []string `json:"notes,omitempty"`
	Results    []result `json:"rows"`
}

// result is a row with its samples, one of each round.
type result struct {
	Name      string     `json:"name"`
	Ours      []sample   `json:"ours"`
	Etcd      comparison `json:"etcd,omitzero"`
	Reference comparison `json:"reference,omitzero"`

	load load.Load
	row  row
}

// comparison is our rate over another cluster's. Each round gives a ratio: the machine's speed changes within
// minutes, and so it is nearly the same for both.
type comparison struct {
	Samples []sample `json:"samples,omitempty"` // of the other cluster
	Median  float64  `json:"ratio,omitempty"`
	Least   float64  `json:"least,omitempty"`
	Most    float64  `json:"most,omitempty"`
	Goal    float64  `json:"goal,omitempty"`
	Verdict string   `json:"verdict,omitempty"`
}

// The verdicts.
const (
	met         = "met"
	short       = "short"
	notMeasured = "not measured"
)

func (p *report) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func (p *report) add(r result) {
	r.Etcd.compare(r.Ours, r.row.etcd)
	r.Reference.compare(r.Ours, r.row.reference)
	p.Results = append(p.Results, r)
}

func (c *comparison) compare(ours []sample, goal float64) {
	var ratios []float64
	for round, other := range c.Samples {
		ratios = append(ratios, ours[round].PerSecond/max(other.PerSecond, 1))
	}
	if len(ratios) > 0 {
		c.Median, c.Least, c.Most = median(ratios), slices.Min(ratios), slices.Max(ratios)
	}
	switch c.Goal = goal; {
	case goal == 0:
	case len(ratios) == 0:
		c.Verdict = notMeasured
	case c.Median >= goal:
		c.Verdict = met
	default:
		c.Verdict = short
	}
}

func median(xs []float64) float64 {
	xs = slices.Sorted(slices.Values(xs))
	return (xs[(len(xs)-1)/2] + xs[len(xs)/2]) / 2
}

// typical has the medians of the rates and of the processor times; zeros without samples.
func typical(samples []sample) (m sample) {
	var rates, times []float64
	for _, s := range samples {
		rates, times = append(rates, s.PerSecond), append(times, s.MasterMicros)
	}
	if len(samples) > 0 {
		m.PerSecond, m.MasterMicros = median(rates), median(times)
	}
	return m
}

func (p *report) json() (string, error) {
	text, err := json.MarshalIndent(p, "", " ")
	return string(text) + "\n", err
}

// markdown has both tables, aligned for a terminal too.
func (p *report) markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s. Rates are requests per second.\nA ratio is the median of the rounds' ratios, its spread their least and greatest. ", p.setting())
	b.WriteString("µs is the master's processor time per request.\n")
	if p.Etcd != "" {
		p.table(&b, p.Etcd, func(r *result) *comparison { return &r.Etcd })
	}
	p.table(&b, p.Reference, func(r *result) *comparison { return &r.Reference })
	fmt.Fprintf(&b, "\nMeasurements that were repeated because another cluster was busy: %d. Kept though it still was: %d.\n", p.Repeated, p.disturbed())
	for _, n := range p.Notes {
		fmt.Fprintf(&b, "Not measured: %s.\n", n)
	}
	return b.String()
}

func (p *report) setting() string {
	return fmt.Sprintf("%s, %d processors for everything, medians of %d × %g s", p.Date, p.Processors, p.Rounds, p.Seconds)
}

// disturbed counts such samples. The rows of a load have the same ones of etcd.
func (p *report) disturbed() int {
	found := map[sample]bool{}
	for _, r := range p.Results {
		for _, s := range slices.Concat(r.Ours, r.Etcd.Samples, r.Reference.Samples) {
			if s.Disturbed {
				found[s] = true
			}
		}
	}
	return len(found)
}

func (p *report) table(b *strings.Builder, other string, with func(*result) *comparison) {
	b.WriteString("\n")
	t := tabwriter.NewWriter(b, 0, 0, 1, ' ', 0)
	line := func(cells ...string) { fmt.Fprintf(t, "| %s\t|\n", strings.Join(cells, "\t| ")) }
	line("load", "clients", "connections", "ours", other, "ratio", "spread", "goal", "", "our µs", "their µs")
	line("---", "--:", "---", "--:", "--:", "--:", "---", "--:", "---", "--:", "--:")
	for i := range p.Results {
		r := &p.Results[i]
		c := with(r)
		if c.Samples == nil && c.Goal == 0 {
			continue
		}
		ours, theirs := typical(r.Ours), typical(c.Samples)
		line(r.title(), strconv.Itoa(r.load.Clients), r.row.wiring.String(), thousands(ours.PerSecond), thousands(theirs.PerSecond),
			figure("%.2f", c.Median), figure("%.2f", c.Least)+figure("–%.2f", c.Most), figure("%g", c.Goal), c.Verdict,
			figure("%.1f", ours.MasterMicros), figure("%.1f", theirs.MasterMicros))
	}
	_ = t.Flush() // a Builder takes everything
}

func (r *result) title() string {
	if r.load.Batch > 1 {
		return fmt.Sprintf("%s of %s", r.load.Kind, thousands(float64(r.load.Batch)))
	}
	return string(r.load.Kind)
}

// figure leaves a zero out: it wasn't measured, or is no goal.
func figure(format string, x float64) string {
	if x == 0 {
		return ""
	}
	return fmt.Sprintf(format, x)
}

func thousands(x float64) string {
	s := figure("%.0f", x)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// lastLine has for each row its ratios: to etcd, and behind a slash to the earlier build.
func (p *report) lastLine() string {
	count, ratios := map[string]int{}, ""
	for _, r := range p.Results {
		count[r.Etcd.Verdict]++
		count[r.Reference.Verdict]++
		ratios += fmt.Sprintf(" %s=%s/%s", r.Name, figure("%.2f", r.Etcd.Median), figure("%.2f", r.Reference.Median))
	}
	return fmt.Sprintf("bench-peers met=%d short=%d not_measured=%d%s", count[met], count[short], count[notMeasured], ratios)
}
