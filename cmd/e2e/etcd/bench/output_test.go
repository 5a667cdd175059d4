//go:build e2e

package bench

import (
	"encoding/xml"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

func samplesWithRates(perSecond ...float64) []sample {
	var samples []sample
	for _, rate := range perSecond {
		samples = append(samples, sample{PerSecond: rate, MeanMicros: 1e6 / rate})
	}
	return samples
}

func TestRatiosAreTakenWithinRounds(t *testing.T) {
	r := newResult("name", nativeAPI, row{kind: load.Updates, clients: 64, connections: own}, map[role][]sample{
		ours: samplesWithRates(7000, 14000, 30000),
		etcd: samplesWithRates(1000, 4000, 3000), // The ratio of the medians would be 4.67.
		base: samplesWithRates(7000, 10000, 25000),
	})
	p := report{Names: map[role]string{etcd: "etcd", base: "a<b", echo: "echo server"}, Rows: []result{r}}

	require.Regexp(t, `\| 14,000 \| 3,000 \| 7.00 +\| 3.50–10.00 \|`, p.markdown())
	require.Regexp(t, `\| 14,000 \| 10,000 \| 1.20 +\| 1.00–1.40 \|`, p.markdown())
	p.Rows = append(p.Rows, newResult("other", nativeAPI, row{}, map[role][]sample{ours: samplesWithRates(300), base: samplesWithRates(1000)}))
	mean, _ := p.geometricMean(base, func(result) bool { return true })
	require.InDelta(t, 0.6, mean, 1e-9)
	require.NotContains(t, p.markdown(), "echo server", "a baseline without samples has no table")
}

func TestMatrixReportsBothMeasurementsButAveragesOnlyTheFirst(t *testing.T) {
	var p report
	add := func(api, title string, clients int, rate float64, baseRate ...float64) {
		line := matrixRows[slices.IndexFunc(matrixRows, func(line matrixRow) bool { return line.title == title })]
		r, exists := line.cell(clients)
		require.True(t, exists)
		samples := map[role][]sample{ours: samplesWithRates(rate), etcd: samplesWithRates(1000), base: samplesWithRates(baseRate...)}
		p.Rows = append(p.Rows, newResult("", api, r, samples))
	}
	add("rtt_0ms", "get", 1, 500, 1000)
	add("rtt_0ms"+secondTry, "get", 1, 1100)
	add("rtt_0ms", "get", 64, 8000, 4000)
	add("rtt_0ms", "keep-alive", 64, 100, 1600)
	add("rtt_0ms", "stream-follower", 1, 50_000)
	add("rtt_2ms", "get", 64, 1000, 1000)
	add("production", "put-32k", 64, 900)
	add("production"+secondTry, "put-32k", 64, 800)

	require.Equal(t, []string{
		"rtt_0ms/get_1_spread MISSED the target of 0.95 with 0.500, and then measured 1.100",
		"production/put-32k_64_spread MISSED the target of 0.95 with 0.900, and then measured 0.800",
		"Of 5 cells with a target, 2 measured below 0.95 times etcd, and 1 did so twice (target of none twice MISSED)",
		"Geometric mean of 4 basic cells, relative to " + baseName() + ": 0.500 (target of at least 0.92 MISSED)",
	}, p.matrixSummary())
	require.Equal(t, 1, strings.Count(p.matrixChart(), "50.00×"), "a stream has only one cell")
	require.Contains(t, p.matrixChart(), "0.90×, 0.80×")
	require.Contains(t, p.matrixChart(), "0.50×, 1.10×")
	require.NoError(t, xml.Unmarshal([]byte(p.matrixChart()), new(struct{})))
}
