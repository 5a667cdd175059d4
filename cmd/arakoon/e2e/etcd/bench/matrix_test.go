//go:build e2e

package bench

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
)

// The targets of the matrix are relative to etcd.
const (
	cellTarget = 0.95
	meanTarget = 1.5 // for the geometric mean of the cells that have a target and no delay
)

// The dimensions of the matrix.
var (
	roundTrips    = []time.Duration{0, 2 * time.Millisecond, 20 * time.Millisecond}
	matrixClients = []int{1, 64}
	// matrixRows has the reads first, for the same reason as nativeRows.
	matrixRows = []struct {
		label string
		row
	}{
		{"Get", row{title: "get", kind: load.Reads, target: cellTarget}},
		{"Range of 100 keys", row{title: "range", kind: load.Ranges, batch: 100, target: cellTarget}},
		{"Put", row{title: "put", kind: load.Updates, target: cellTarget}},
		{"Compare-and-swap", row{title: "cas", operation: compareAndSwap, target: cellTarget}},
		{"Lock and unlock", row{title: "mutex", operation: lockAndUnlock, target: cellTarget}},
		{"Delete an empty prefix", row{title: "delete-prefix", operation: deletePrefix, target: cellTarget}},
		{"Lease grant and revoke", row{title: "lease", operation: grantAndRevoke, target: cellTarget}},
		{"Put-to-watch latency", row{title: "watch", operation: putToWatch, latency: true, target: cellTarget}},
		// Keep-alives have no target, because Arakoon confirms them with a quorum and etcd does not.
		{"Keep-alive (no target)", row{title: "keep-alive", operation: keepAlive}},
	}
)

// matrixAPI returns the value of result.API for the cells with a given round trip.
func matrixAPI(roundTrip time.Duration) string {
	return fmt.Sprintf("rtt_%dms", roundTrip.Milliseconds())
}

// secondTry is appended to result.API for the second measurement of a cell that has missed its target.
const secondTry = ", again"

// cell returns a row of the matrix with a given number of clients.
func cell(r row, clients int) row {
	r.clients = clients
	r.connections = spread
	// A single client may complete fewer than ten operations in a round. Counting them would be too coarse.
	r.latency = r.latency || clients == 1
	return r
}

// BenchmarkMatrix compares nine operations with etcd, for each number of clients and each round trip
// between the nodes. Its cells have names like Matrix/rtt_2ms/mutex_64_spread.
func BenchmarkMatrix(b *testing.B) {
	// The rounds are fewer and shorter than elsewhere, because there are 54 cells.
	plan := schedule{rounds: harness.Size(3, 1), duration: harness.Duration(600*time.Millisecond, 200*time.Millisecond)}
	var p report
	for _, roundTrip := range roundTrips {
		b.Run(matrixAPI(roundTrip), func(b *testing.B) { p.measureCells(b, roundTrip, plan) })
	}
	p.Notes = p.matrixSummary()
	for _, note := range p.Notes {
		b.Log(note)
	}
	p.writeFiles(b, "matrix", plan, p.matrixChart)
}

// measureCells adds the cells with one round trip to the report.
func (p *report) measureCells(b *testing.B, roundTrip time.Duration, plan schedule) {
	var relay harness.Relay
	if roundTrip > 0 {
		relay = harness.Delay(b, roundTrip/2)
	}
	clusters := []*cluster{
		startEtcd(b, etcdcluster.Options{Relay: relay}),
		startEtcdAPI(b, ours, harness.Binary(b), relay),
	}
	m := newMeter(clusters)
	m.schedule = plan
	m.budget /= time.Duration(len(roundTrips))
	api := matrixAPI(roundTrip)
	for _, line := range matrixRows {
		for _, clients := range matrixClients {
			r := cell(line.row, clients)
			b.Run(r.name(), func(b *testing.B) {
				sides := connectSides(b, r, clusters)
				first := newResult(b.Name(), api, r, m.measure(b, sides))
				p.add(b, first)
				if first.missed() {
					second := newResult(b.Name(), api+secondTry, r, m.measure(b, sides))
					harness.LogAtLeast(b, "measured again", second.Ratios[etcd].Median, r.target)
					p.Rows = append(p.Rows, second)
				}
			})
		}
	}
	for _, c := range clusters {
		c.verify(b)
		c.requireDelay(b, roundTrip)
	}
	p.Repeated += m.repeated
}

// requireDelay fails the benchmark if any node commits a put in less than one round trip, which means
// that the nodes bypass the relays.
func (c *cluster) requireDelay(b *testing.B, roundTrip time.Duration) {
	const puts = 30
	ctx, cancel := context.WithTimeout(b.Context(), stallTimeout)
	defer cancel()
	store := c.connect(b, spread)
	fastest := stallTimeout
	for range puts {
		start := time.Now()
		require.NoError(b, store.Set(ctx, "/delay", nil))
		fastest = min(fastest, time.Since(start))
	}
	b.Logf("fastest put of %s: %s", c.role, harness.Format(fastest))
	require.GreaterOrEqual(b, fastest, roundTrip, "the messages between the nodes of %s are not delayed", c.role)
}

func (r result) missed() bool { return r.Ratios[etcd].Median < r.row.target }

// matrixSummary lists the cells that have missed their target, and ends with the geometric mean. The
// mean uses only first measurements, because repeating only the low results would bias it.
func (p *report) matrixSummary() (lines []string) {
	for _, r := range p.Rows {
		if second, ok := p.find(r.API+secondTry, r.row.name()); ok {
			lines = append(lines, fmt.Sprintf("%s/%s MISSED the target of %.2f with %.3f, and then measured %.3f",
				r.API, r.row.name(), r.row.target, r.Ratios[etcd].Median, second.Ratios[etcd].Median))
		}
	}
	targeted := report{Rows: p.filter(func(r result) bool { return r.row.target > 0 })}
	if mean, cells := targeted.geometricMean(matrixAPI(0), etcd); cells > 0 {
		lines = append(lines, fmt.Sprintf("Geometric mean of %d cells without delay: %.2f (target of at least %.2f)",
			cells, mean, meanTarget))
	}
	return lines
}
