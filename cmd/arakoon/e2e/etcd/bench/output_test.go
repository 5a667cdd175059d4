//go:build e2e

package bench

import (
	"encoding/xml"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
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
	mean, _ := p.geometricMean(nativeAPI, base)
	require.InDelta(t, 0.6, mean, 1e-9)
	require.NotContains(t, p.markdown(), "echo server", "a baseline without samples has no table")
	require.NoError(t, xml.Unmarshal([]byte(p.chart()), new(struct{})))
}

func TestChartShowsRowsThatTheBenchmarkMeasures(t *testing.T) {
	var p report
	for api, rows := range map[string][]row{nativeAPI: nativeRows, tlsAPI: tlsRows, etcdAPI: etcdAPIRows} {
		for _, r := range rows {
			samples := map[role][]sample{ours: samplesWithRates(3000), etcd: samplesWithRates(1000)}
			p.Rows = append(p.Rows, newResult(r.name(), api, r, samples))
		}
	}
	require.Equal(t, 6, strings.Count(p.chart(), "3.0× (3,000/s)"))
}

func TestMatrixReportsBothMeasurementsButAveragesOnlyTheFirst(t *testing.T) {
	var p report
	add := func(api string, r row, rate float64) {
		samples := map[role][]sample{ours: samplesWithRates(rate), etcd: samplesWithRates(1000)}
		p.Rows = append(p.Rows, newResult("", api, r, samples))
	}
	get := matrixRows[0].row
	keepAlive := matrixRows[len(matrixRows)-1].row
	add(matrixAPI(0), cell(get, 1), 500)
	add(matrixAPI(0)+secondTry, cell(get, 1), 1100)
	add(matrixAPI(0), cell(get, 64), 8000)
	add(matrixAPI(0), cell(keepAlive, 64), 100)
	add(matrixAPI(roundTrips[1]), cell(get, 64), 1000)

	require.Equal(t, []string{
		"rtt_0ms/get_1_spread MISSED the target of 0.95 with 0.500, and then measured 1.100",
		"Geometric mean of 2 cells without delay: 2.00 (target of at least 1.50)",
	}, p.matrixSummary())
	require.Contains(t, p.matrixChart(), "0.50×, 1.10×")
	require.NoError(t, xml.Unmarshal([]byte(p.matrixChart()), new(struct{})))
}
