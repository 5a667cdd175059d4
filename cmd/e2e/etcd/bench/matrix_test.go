//go:build e2e

package bench

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

// The targets of the matrix.
const (
	cellTarget = 0.95 // for a cell, relative to etcd
	baseTarget = 0.92 // for the geometric mean of all cells in which the earlier build is measured, relative to it
)

// matrixRow is an operation of the matrix.
type matrixRow struct {
	label string
	row
}

// The dimensions of the matrix.
var (
	conditions = []condition{
		{name: "rtt_0ms", heading: "Round trip of 0 ms"},
		{name: "rtt_2ms", heading: "Round trip of 2 ms", nodeRoundTrip: 2 * time.Millisecond},
		{name: "rtt_20ms", heading: "Round trip of 20 ms", nodeRoundTrip: 20 * time.Millisecond},
		production,
	}
	production = condition{name: "production", heading: "Production", nodeRoundTrip: 2 * time.Millisecond,
		clientRoundTrip: 20 * time.Millisecond, secure: true}
	matrixClients = []int{1, 64}
	// matrixRows has the reads first, for the same reason as nativeRows. The basic rows are those that are also
	// compared with the earlier build. The other rows come last, so that their data and background work cannot
	// affect the basic rows.
	matrixRows = []matrixRow{
		{"Get", row{title: "get", kind: load.Reads, target: cellTarget}},
		{"Range of 100 keys", row{title: "range", kind: load.Ranges, batch: 100, target: cellTarget}},
		{"Put", row{title: "put", kind: load.Updates, target: cellTarget}},
		{"Compare-and-swap", row{title: "cas", operation: compareAndSwap, target: cellTarget}},
		{"Lock and unlock", row{title: "mutex", operation: lockAndUnlock, target: cellTarget}},
		{"Delete a prefix of 10 keys", row{title: "delete-prefix", operation: deletePrefix, latency: true, target: cellTarget}},
		{"Lease grant and revoke", row{title: "lease", operation: grantAndRevoke, target: cellTarget}},
		{"Put-to-watch latency", row{title: "watch", operation: putToWatch, latency: true}},
		// Keep-alives at the master have no target, because Arakoon confirms them with a quorum and etcd does not.
		{"Keep-alive", row{title: "keep-alive", operation: keepAlive}},
		{"1,000 leases at the master", row{title: "stream-master", operation: keepAliveStream(false), clients: 1, withoutBase: true}},
		{"1,000 leases at a follower", row{title: "stream-follower", operation: keepAliveStream(true), clients: 1,
			withoutBase: true, target: cellTarget}},
		{"Put of 32 KiB", row{title: "put-32k", kind: load.Updates, large: true, withoutBase: true, target: cellTarget}},
	}
)

// secondTry is appended to result.API for the second measurement of a cell that has missed its target.
const secondTry = ", again"

// cell returns the row for a given number of clients. It returns false if the row is meant for another number.
func (line matrixRow) cell(clients int) (row, bool) {
	r := line.row
	r.connections = spread
	if r.clients != 0 {
		return r, r.clients == clients
	}
	r.clients = clients
	// A single client may complete fewer than ten operations in a round. Counting them would be too coarse.
	r.latency = r.latency || clients == 1
	return r, true
}

// BenchmarkMatrix compares each operation with etcd, for each number of clients and each condition. Its cells have
// names like Matrix/rtt_2ms/mutex_64_spread.
func BenchmarkMatrix(b *testing.B) {
	// The rounds are fewer and shorter than elsewhere, because there are 88 cells.
	plan := schedule{rounds: rounds(3), duration: harness.Duration(600*time.Millisecond, 200*time.Millisecond)}
	var p report
	for _, cond := range conditions {
		b.Run(cond.name, func(b *testing.B) { p.measureCells(b, cond, plan) })
	}
	p.Notes = p.matrixSummary()
	for _, note := range p.Notes {
		b.Log(note)
	}
	p.writeFiles(b, "matrix", plan, map[string]func() string{".md": p.markdown, ".svg": p.matrixChart})
}

// measureCells adds the cells of one condition to the report. Their result.API is the name of the condition.
func (p *report) measureCells(b *testing.B, cond condition, plan schedule) {
	clusters := cond.start(b)
	m := newMeter(clusters)
	m.schedule = plan
	m.budget /= 2
	for _, line := range matrixRows {
		for _, clients := range matrixClients {
			if r, ok := line.cell(clients); ok {
				b.Run(r.name(), func(b *testing.B) { p.measureCell(b, m, cond.name, r, connectSides(b, r, clusters)) })
			}
		}
	}
	for _, c := range clusters {
		c.verify(b)
		cond.requireDelay(b, c)
	}
	p.Repeated += m.repeated
}

// measureCell adds a cell to the report. If it misses its target, measureCell compares it with etcd once more.
func (p *report) measureCell(b *testing.B, m *meter, api string, r row, sides []side) {
	first := newResult(b.Name(), api, r, m.measure(b, sides))
	p.add(b, first)
	if first.missed() {
		sides = slices.DeleteFunc(sides, func(s side) bool { return s.role == base })
		second := newResult(b.Name(), api+secondTry, r, m.measure(b, sides))
		harness.LogAtLeast(b, "measured again", second.Ratios[etcd].Median, r.target)
		p.Rows = append(p.Rows, second)
	}
}

func (r result) missed() bool { return r.Ratios[etcd].Median < r.row.target }

// matrixSummary lists the cells that have missed their target, and ends with the outcome of each target of the matrix.
// The mean uses only first measurements, because repeating only the low results would bias it.
func (p *report) matrixSummary() (lines []string) {
	targeted := p.filter(func(r result) bool { return r.row.target > 0 && !strings.HasSuffix(r.API, secondTry) })
	var missedOnce, missedTwice int
	for _, r := range targeted {
		if second, ok := p.find(r.API+secondTry, r.row.name()); ok {
			lines = append(lines, fmt.Sprintf("%s/%s MISSED the target of %.2f with %.3f, and then measured %.3f",
				r.API, r.row.name(), r.row.target, r.Ratios[etcd].Median, second.Ratios[etcd].Median))
			missedOnce++
			if second.missed() {
				missedTwice++
			}
		}
	}
	if len(targeted) > 0 {
		lines = append(lines, fmt.Sprintf("Of %d cells with a target, %d measured below %.2f times etcd, "+
			"and %d did so twice (target of none twice %s)",
			len(targeted), missedOnce, cellTarget, missedTwice, harness.Outcome(missedTwice == 0)))
	}
	if mean, cells := p.geometricMean(base, func(result) bool { return true }); cells > 0 {
		lines = append(lines, fmt.Sprintf("Geometric mean of %d basic cells, relative to %s: %.3f (target of at least %.2f %s)",
			cells, baseName(), mean, baseTarget, harness.Outcome(mean >= baseTarget)))
	}
	return lines
}
