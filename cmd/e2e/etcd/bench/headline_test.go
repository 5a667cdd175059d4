//go:build e2e

package bench

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/kubeload"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// compactions is the number of times that the history is compacted during one measurement of BenchmarkHeadline.
const compactions = 4

// kubernetesMix is the kind of the rows that run the load of kubernetesSide.
const kubernetesMix load.Kind = "kubernetes"

// The rows of BenchmarkHeadline.
var (
	manyGets      = row{title: "gets", kind: load.Reads, clients: 64, connections: spread}
	manyPuts      = row{title: "puts", kind: load.Updates, clients: 64, connections: spread}
	fullMix       = row{kind: kubernetesMix, clients: 64, connections: spread}
	singleGets    = row{title: "gets", kind: load.Reads, clients: 1, connections: spread}
	singlePuts    = row{title: "puts", kind: load.Updates, clients: 1, connections: spread}
	everydayMix   = row{title: "kubernetes-everyday", kind: kubernetesMix, clients: 16, connections: spread, rate: 100}
	everydayWatch = row{title: "fan-out-everyday", kind: load.Updates, clients: 1, connections: spread, watchers: 1000, rate: 5}

	headlineRows = []row{manyGets, manyPuts, fullMix, singleGets, singlePuts, everydayMix, everydayWatch}
)

// BenchmarkHeadline measures capacity, latency, CPU time at a fixed rate and memory through the etcd API. Both stores
// have their default settings and no memory limit. A measurement lasts a minute, so that it includes checkpoints and
// compactions. Its sub-benchmarks have names like Headline/puts_64_spread/round_1.
func BenchmarkHeadline(b *testing.B) {
	if _, err := memoryOf([]int{os.Getpid()}); err != nil {
		harness.Skip(b, "this benchmark needs /proc: %v", err)
	}
	harness.RequireSpace(b, 12e9)
	plan := schedule{rounds: rounds(3), duration: harness.Duration(time.Minute, time.Second)}
	var p report
	for _, r := range headlineRows {
		samples := map[role][]sample{}
		b.Run(r.name(), func(b *testing.B) {
			for round := range plan.rounds {
				for _, stores := range headlineTurns(r) {
					b.Run(fmt.Sprint("round_", round+1), func(b *testing.B) { measureTurn(b, r, stores, plan.duration, samples) })
				}
			}
		})
		if len(samples[ours]) == plan.rounds && len(samples[etcd]) == plan.rounds {
			p.Rows = append(p.Rows, newResult(r.name(), etcdAPI, r, samples))
		}
	}
	b.Log("\n" + p.headlineTables())
	p.writeFiles(b, "headline", plan, map[string]func() string{".md": func() string { return p.setting() + ".\n" + p.headlineTables() }})
}

// headlineTurns returns the groups of stores that run one after the other in a round. At a fixed rate, both stores run
// at the same time, so that the noise of the machine affects them alike.
func headlineTurns(r row) [][]role {
	if r.rate > 0 {
		return [][]role{{ours, etcd}}
	}
	turns := [][]role{{ours}, {etcd}}
	if rand.N(2) == 0 {
		slices.Reverse(turns)
	}
	return turns
}

// measureTurn starts a new cluster for each of the stores, and adds one sample for each of them.
func measureTurn(b *testing.B, r row, stores []role, duration time.Duration, samples map[role][]sample) {
	var clusters []*headlineCluster
	var pids []int
	for _, store := range stores {
		c := startHeadlineCluster(b, store, r)
		clusters = append(clusters, c)
		pids = append(pids, c.pids...)
	}
	(&meter{pids: pids, budget: harness.Size(10*time.Second, 0)}).settle()

	measured := make([]sample, len(clusters))
	var group errgroup.Group
	for i, c := range clusters {
		group.Go(func() (err error) {
			measured[i], err = c.sample(b.Context(), duration)
			return err
		})
	}
	require.NoError(b, group.Wait())

	b.ReportMetric(0, "ns/op")
	for i, c := range clusters {
		c.verify(b)
		samples[c.role] = append(samples[c.role], measured[i])
		b.ReportMetric(measured[i].PerSecond, string(c.role)+"-ops/s")
	}
}

// headlineCluster is a filled cluster, with the connected clients of one row.
type headlineCluster struct {
	*cluster
	clients side
	kv      pb.KVClient // compacts the history
}

func startHeadlineCluster(b *testing.B, store role, r row) *headlineCluster {
	c := &headlineCluster{}
	var endpoints []string
	if store == etcd {
		members := etcdcluster.Start(b, etcdcluster.Options{Flags: []string{largeQuota}})
		c.cluster = etcdCluster(members)
		endpoints = members.Endpoints()
	} else {
		nodes := harness.NewCluster(b, localcluster.Options{Etcd: true})
		harness.SetLeasePeriod(b, nodes, 0)
		c.cluster = startNodes(b, store, nodes)
		endpoints = enableEtcd(b, nodes)
	}
	c.dial = func(context.Context, connections) (load.Store, error) { return dialEtcd(endpoints...) }
	c.kv = kubeload.Dial(b, endpoints[0])[0]
	c.fill(b, spread)
	if r.kind == kubernetesMix {
		c.clients = c.kubernetesSide(b, r, endpoints)
	} else {
		c.clients = c.side(b, r)
	}
	return c
}

// kubernetesSide fills a cluster with pods of 15 kB and with the small leases that nodes renew, and connects the clients
// of a load like that of Kubernetes. Each node serves one watch cache of the pods.
func (c *cluster) kubernetesSide(b *testing.B, r row, endpoints []string) side {
	const (
		podBytes   = 15_000
		leaseBytes = 500
		leaseCount = 1000
	)
	podCount := harness.Size(10_000, 500)
	conns := kubeload.Dial(b, endpoints...)
	pods := kubeload.NewSized("/registry/pods/", podCount, podBytes)
	_, err := pods.Fill(b.Context(), conns, podCount)
	require.NoError(b, err, "filling %s with pods", c.role)
	nodeLeases := kubeload.NewSized("/registry/leases/", leaseCount, leaseBytes)
	_, err = nodeLeases.Fill(b.Context(), conns, leaseCount)
	require.NoError(b, err, "filling %s with leases", c.role)
	var caches []*kubeload.Cache
	for _, endpoint := range endpoints {
		cache, err := pods.StartCache(b.Context(), kubeload.Connect(b, endpoint))
		require.NoError(b, err, "watching the pods of %s", c.role)
		caches = append(caches, cache)
	}

	request := func(ctx context.Context, _ int) error {
		node := rand.N(len(endpoints))
		switch percent := rand.N(100); {
		case percent < 50:
			return nodeLeases.Update(ctx, conns[node])
		case percent < 70:
			return pods.Update(ctx, conns[node])
		case percent < 80:
			return pods.Get(ctx, conns[node])
		default:
			return caches[node].Get(ctx)
		}
	}
	start := func(ctx context.Context) (workload, error) {
		return rawload.Calls{Clients: r.clients, Rate: r.rate, Request: request}.Start(ctx), nil
	}
	return side{role: c.role, pids: c.pids, masterPID: c.masterPID, start: start}
}

// sample measures the load of the clients, while it compacts the history and observes the memory of the nodes.
func (c *headlineCluster) sample(ctx context.Context, duration time.Duration) (sample, error) {
	running, stop := context.WithCancel(ctx)
	defer stop()
	var memory memoryUse
	var background errgroup.Group
	background.Go(func() error { return c.compactEvery(running, duration/compactions) })
	background.Go(func() (err error) {
		memory, err = c.meanMemory(running, duration/60)
		return err
	})
	s, err := c.clients.sample(ctx, duration, nil)
	stop()
	if err := cmp.Or(err, background.Wait()); err != nil {
		return s, fmt.Errorf("measuring %s: %w", c.role, err)
	}
	s.AnonymousMB = memory.anonymous
	s.ResidentMB = memory.resident
	return s, nil
}

// compactEvery compacts as Kubernetes does: once per period, up to the revision of one period earlier. It returns nil
// when ctx ends.
func (c *headlineCluster) compactEvery(ctx context.Context, period time.Duration) error {
	var compacted int64
	for {
		current, err := c.kv.Range(ctx, &pb.RangeRequest{Key: []byte("any key")})
		if err == nil && harness.Sleep(ctx, period) == nil && current.Header.Revision > compacted {
			compacted = current.Header.Revision
			_, err = c.kv.Compact(ctx, &pb.CompactionRequest{Revision: compacted})
		}
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// meanMemory returns the mean memory of the largest node until ctx ends. A single reading would depend on when the
// last garbage collection and the last checkpoint happened.
func (c *headlineCluster) meanMemory(ctx context.Context, period time.Duration) (mean memoryUse, err error) {
	for readings := 1.0; harness.Sleep(ctx, period) == nil; readings++ {
		used, err := memoryOf(c.pids)
		if err != nil {
			return mean, err
		}
		mean.anonymous += (used.anonymous - mean.anonymous) / readings
		mean.resident += (used.resident - mean.resident) / readings
	}
	return mean, nil
}

// A figure is one line of a table of BenchmarkHeadline.
type figure struct {
	label string
	row   row
	value func(sample) float64
}

// headlineFigures lists the tables, each of which has one unit.
var headlineFigures = []struct {
	heading, format string
	figures         []figure
}{
	{"Requests per second of 64 clients (more is better)", "", []figure{
		{"Gets", manyGets, perSecond},
		{"Puts", manyPuts, perSecond},
		{"Kubernetes mix", fullMix, perSecond},
	}},
	{"Latency in ms (less is better)", "%.2f", []figure{
		{"Get of a single client, median", singleGets, medianMillis},
		{"Get of a single client, p99", singleGets, p99Millis},
		{"Put of a single client, median", singlePuts, medianMillis},
		{"Put of a single client, p99", singlePuts, p99Millis},
		{"Kubernetes mix at 100 requests per second, median", everydayMix, medianMillis},
		{"Kubernetes mix at 100 requests per second, p99", everydayMix, p99Millis},
	}},
	{"CPU time of all three nodes, in percent of one CPU (less is better)", "%.1f", []figure{
		{"Kubernetes mix at 100 requests per second", everydayMix, cpuPercent},
		{"1,000 watchers and 5 puts per second", everydayWatch, cpuPercent},
	}},
	{"Memory of the largest node in MB (less is better)", "", []figure{
		{"Small store, puts of a single client, anonymous", singlePuts, anonymousMB},
		{"Small store, puts of 64 clients, anonymous", manyPuts, anonymousMB},
		{"Kubernetes mix at 100 requests per second, anonymous", everydayMix, anonymousMB},
		{"Kubernetes mix at 100 requests per second, resident", everydayMix, residentMB},
		{"Kubernetes mix of 64 clients, anonymous", fullMix, anonymousMB},
		{"Kubernetes mix of 64 clients, resident", fullMix, residentMB},
	}},
}

func perSecond(s sample) float64    { return s.PerSecond }
func medianMillis(s sample) float64 { return float64(s.P50Micros) / 1000 }
func p99Millis(s sample) float64    { return float64(s.P99Micros) / 1000 }
func cpuPercent(s sample) float64   { return s.NodesMicros * s.PerSecond / 1e6 * 100 }
func anonymousMB(s sample) float64  { return s.AnonymousMB }
func residentMB(s sample) float64   { return s.ResidentMB }

// headlineTables returns the tables in Markdown. It omits the figures whose row was not measured.
func (p *report) headlineTables() string {
	var b strings.Builder
	for _, table := range headlineFigures {
		format := thousands
		if table.format != "" {
			format = func(x float64) string { return fmt.Sprintf(table.format, x) }
		}
		fmt.Fprintf(&b, "\n| %s | Arakoon | etcd | Ratio | Spread |\n|---|--:|--:|--:|---|\n", table.heading)
		for _, f := range table.figures {
			r, measured := p.find(etcdAPI, f.row.name())
			if !measured {
				continue
			}
			var our, their, ratios []float64
			for round := range r.Samples[ours] {
				our = append(our, f.value(r.Samples[ours][round]))
				their = append(their, f.value(r.Samples[etcd][round]))
				ratios = append(ratios, our[round]/their[round])
			}
			fmt.Fprintf(&b, "| %s | %s | %s | **%.2f** | %.2f–%.2f |\n", f.label, format(harness.Median(our)), format(harness.Median(their)),
				harness.Median(ratios), slices.Min(ratios), slices.Max(ratios))
		}
	}
	return b.String()
}

func TestHeadlineShowsEveryRowAndDividesWithinRounds(t *testing.T) {
	var p report
	for _, r := range headlineRows {
		samples := map[role][]sample{ours: samplesWithRates(7000, 14000, 30000), etcd: samplesWithRates(1000, 4000, 3000)}
		before := p.headlineTables()
		p.Rows = append(p.Rows, newResult(r.name(), etcdAPI, r, samples))
		require.NotEqual(t, before, p.headlineTables(), "no figure shows the row %s", r.name())
	}
	require.Contains(t, p.headlineTables(), "| Puts | 14,000 | 3,000 | **7.00** | 3.50–10.00 |")
}
