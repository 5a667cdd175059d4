//go:build e2e

// Package bench is "make bench". It compares the working tree with the real etcd and with an
// earlier build, through the native protocol and through the etcd API. docs/reference/performance.md describes
// the method.
//
//	go test -C cmd/e2e/etcd -tags e2e -run '^$' -bench . -benchtime 1x -timeout 1h ./bench
//
// Each benchmark starts its clusters and has one sub-benchmark per row, so that -bench selects
// rows, for example Native/updates_64 or EtcdAPI. A row ignores b.N. It runs its load on each
// cluster in turn for five rounds, and reports medians:
//
//	ops/s          requests or watch events per second of the working tree
//	x-etcd         that rate divided by etcd's rate in the same round
//	x-base         the same for the earlier build; x-plaintext, x-lease-reads and x-echo are analogous
//	master-µs/op   CPU time of the master per request or event
//	nodes-µs/op    CPU time of all three nodes
//	client-µs/op   CPU time of the benchmark's own process
//	written-B/B    bytes that each node writes to the disk per byte of keys and values (a mean)
//
// BenchmarkHeadline produces the results that the README quotes. It has three rounds of a minute, and gives
// each row new clusters.
//
// BenchmarkMatrix has three rounds of 0.6s, and one more level of names for the condition: Matrix/production
// selects a condition, Matrix/rtt_2ms/mutex_64 a cell, and Matrix//mutex an operation.
//
// BenchmarkBulk has three rounds, and names of the form Bulk/ROUND/STORE/PATH. Bulk//(etcd|ours) omits the
// earlier build, and Bulk///replace runs only the load and the replacement of a node.
//
// Targets are logged, but not enforced. A benchmark fails if a request fails, a response is wrong or
// stale, or a watcher misses a revision.
//
// The flag -rounds sets the number of rounds.
// The flag -duration sets how long each cluster is measured in a round (default 1s, 1m in
// BenchmarkHeadline, and 15s for the updates of BenchmarkKubernetes). With -short, each row runs one brief round without waiting for
// idle clusters, which only shows that it works.
//
// Relative paths in these environment variables are relative to the root of the repository:
//
//	ARAKOON_BENCH_BASE     the earlier build: a commit or the path of a binary (default: release 0.4.0)
//	ARAKOON_BENCH_OUT      a directory for {headline,bench,matrix,bulk}.{md,json} and matrix.svg (default: write no files)
//	ARAKOON_E2E_GB         the size of the data in BenchmarkKubernetes and BenchmarkBulk (default: 2)
//	ARAKOON_E2E_PROFILES   a directory for profiles of the nodes in those two benchmarks
//
// Building the earlier commit needs git and tar. CPU times are read from /proc, and are zero on
// systems other than Linux.
package bench

import (
	"cmp"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

func TestMain(m *testing.M) {
	if os.Getenv(echoEnv) != "" {
		serveEcho()
		return
	}
	harness.Main(m)
}

const (
	baseEnv = "ARAKOON_BENCH_BASE"

	// nodeMemory is the memory limit in bytes of each node that is measured through the etcd API.
	nodeMemory = 1 << 30
	// nativeTarget is the geometric mean of the native rates relative to those of the earlier build.
	nativeTarget = 0.9

	keyCount   = 10_000
	valueBytes = 100
	// The rows with large values have keys of their own.
	largeKeyCount   = 256
	largeValueBytes = 32 << 10
	// stallTimeout is how long a cluster may go without a successful response.
	stallTimeout = 30 * time.Second
)

// connections specifies how the clients of a row reach a cluster.
type connections string

const (
	shared   connections = "shared"   // all clients use one instance of the library, connected to the master
	own      connections = "own"      // each client has its own instance, as separate programs do
	bare     connections = "bare"     // each client has a socket to the master and uses no library
	spread   connections = "spread"   // the clients share eight etcd clients, each connected to all nodes
	follower connections = "follower" // all clients use one etcd client, connected to one follower
)

// row is one sub-benchmark.
type row struct {
	title       string // the name of the load, or empty to use the kind
	kind        load.Kind
	clients     int
	batch       int // keys per sequence or range
	connections connections
	watchers    int  // if not zero, the row counts the events of this many watchers instead of requests
	multiplexed bool // whether the watchers of each etcd client share one stream
	readBack    bool // whether each update is followed by a linearizable read of its key
	echo        bool // whether the row is also compared with an echo server
	large       bool // whether the values have largeValueBytes
	withoutBase bool // whether the row omits the earlier build

	rate float64 // if not zero, the clients together send this many requests per second

	operation operation // if not nil, the clients perform this operation instead of the kind
	latency   bool      // whether the row compares mean latencies instead of rates

	// The targets of the row. Zero means that there is none.
	target        float64 // the lowest rate relative to etcd's
	cpuTarget     float64 // the lowest CPU time of etcd's nodes per request, relative to ours
	writtenTarget float64 // the highest sample.WrittenPerByte
}

// nativeRows has the reads first, so that all clusters have had the same updates when they are read.
var nativeRows = []row{
	{kind: load.Reads, clients: 1, connections: own},
	{kind: load.Reads, clients: 1, connections: bare},
	{kind: load.Reads, clients: 64, connections: shared},
	{kind: load.Reads, clients: 64, connections: own},
	{kind: load.Reads, clients: 64, connections: bare, echo: true},
	{kind: load.Reads, clients: 256, connections: shared},
	{kind: load.Reads, clients: 256, connections: own},
	{kind: load.Reads, clients: 256, connections: bare},
	{kind: load.Ranges, clients: 16, batch: 1000, connections: own},
	{kind: load.Updates, clients: 1, connections: own},
	{kind: load.Updates, clients: 1, connections: bare},
	{kind: load.Updates, clients: 64, connections: shared},
	{kind: load.Updates, clients: 64, connections: own},
	{kind: load.Updates, clients: 64, connections: bare},
	{kind: load.Updates, clients: 256, connections: shared},
	{kind: load.Updates, clients: 256, connections: own},
	{kind: load.Updates, clients: 256, connections: bare},
	{kind: load.Sequences, clients: 16, batch: 100, connections: own},
}

var tlsRows = []row{
	{kind: load.Reads, clients: 1, connections: own},
	{kind: load.Reads, clients: 64, connections: own},
	{kind: load.Reads, clients: 256, connections: own},
	{kind: load.Updates, clients: 1, connections: own},
	{kind: load.Updates, clients: 64, connections: own},
	{kind: load.Updates, clients: 256, connections: own},
}

var etcdAPIRows = []row{
	{title: "gets", kind: load.Reads, clients: 1, connections: spread},
	{title: "gets", kind: load.Reads, clients: 64, connections: spread, target: 1.4},
	{title: "puts", kind: load.Updates, clients: 64, connections: spread},
	{title: "puts", kind: load.Updates, clients: 256, connections: spread},
	{title: "events", kind: load.Updates, clients: 64, connections: spread, watchers: 64},
	{title: "fan-out", kind: load.Updates, clients: 1, connections: spread, watchers: 1000, cpuTarget: 1 / 1.4},
	{title: "fan-out-multiplexed", kind: load.Updates, clients: 1, connections: spread, watchers: 1000, multiplexed: true, cpuTarget: 1},
	{title: "put-get", kind: load.Updates, clients: 1, connections: follower, readBack: true},
}

func (r row) loadName() string { return cmp.Or(r.title, string(r.kind)) }

func (r row) name() string { return fmt.Sprintf("%s_%d_%s", r.loadName(), r.clients, r.connections) }

func (r row) load() load.Load {
	return load.Load{Kind: r.kind, Clients: r.clients, Batch: r.batch, Timeout: stallTimeout}
}

var withLeaseReads = localcluster.Setting{Key: "lease_reads", Value: "true"}

// BenchmarkNative measures the native protocol in plaintext.
func BenchmarkNative(b *testing.B) {
	clusters := []*cluster{
		startEtcd(b, etcdcluster.Options{}),
		startNative(b, base, localcluster.Options{Binary: baseBinary(b)}),
		startNative(b, ours, localcluster.Options{}),
		startNative(b, leases, localcluster.Options{Settings: []localcluster.Setting{withLeaseReads}}),
	}
	runRows(b, nativeAPI, nativeRows, clusters)
	if mean, rows := results.geometricMean(base, func(r result) bool { return r.API == nativeAPI }); rows > 0 {
		harness.LogAtLeast(b, fmt.Sprintf("geometric mean of %d rates relative to %s", rows, baseName()), mean, nativeTarget)
	}
}

// BenchmarkTLS measures the native protocol with mutual TLS on all ports. etcd runs in plaintext.
// The rows are also compared with the working tree in plaintext, which gives the cost of TLS.
func BenchmarkTLS(b *testing.B) {
	clusters := []*cluster{
		startEtcd(b, etcdcluster.Options{}),
		startNative(b, plaintext, localcluster.Options{}),
		startNative(b, ours, localcluster.Options{TLS: true}),
		startNative(b, base, localcluster.Options{Binary: baseBinary(b), TLS: true}),
	}
	runRows(b, tlsAPI, tlsRows, clusters)
}

// BenchmarkEtcdAPI measures all clusters through etcd's client.
func BenchmarkEtcdAPI(b *testing.B) {
	clusters := []*cluster{
		startEtcd(b, etcdcluster.Options{}),
		startEtcdAPI(b, ours, harness.Binary(b), nil),
		startEtcdAPI(b, base, baseBinary(b), nil),
		startEtcdAPI(b, leases, harness.Binary(b), nil, withLeaseReads),
	}
	runRows(b, etcdAPI, etcdAPIRows, clusters)
}

// runRows runs a sub-benchmark for each row. It then checks that no cluster has lost an update, and
// writes the results of all benchmarks so far.
func runRows(b *testing.B, api string, rows []row, clusters []*cluster) {
	m := newMeter(clusters)
	for _, r := range rows {
		b.Run(r.name(), func(b *testing.B) {
			results.add(b, newResult(b.Name(), api, r, m.measure(b, connectSides(b, r, clusters))))
		})
	}
	for _, c := range clusters {
		c.verify(b)
	}
	results.Repeated += m.repeated
	results.write(b)
}

// connectSides connects the clients of a row to each cluster that takes part in it.
func connectSides(b *testing.B, r row, clusters []*cluster) []side {
	var sides []side
	for _, c := range clusters {
		r := r
		if c.role == leases && r.kind != load.Reads || c.role == base && r.withoutBase {
			continue
		}
		if c.role == etcd && r.connections != spread && r.connections != follower {
			// In the native rows, etcd gets only the single-key loads, and always through one
			// shared client, as its documentation recommends.
			if r.batch > 0 {
				continue
			}
			r.connections = shared
		}
		sides = append(sides, c.side(b, r))
	}
	if r.echo {
		sides = append(sides, startEcho(b, r.clients))
	}
	return sides
}
