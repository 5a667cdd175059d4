//go:build e2e

package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/kubeload"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// sizeEnv is the environment variable that sets the size of the data in BenchmarkKubernetes and BenchmarkBulk.
const sizeEnv = "ARAKOON_E2E_GB"

// largeQuota is the flag that lets etcd store 8 GiB.
const largeQuota = "--quota-backend-bytes=8589934592"

// The rates of these rows are keys per second.
var (
	loadRow   = row{title: "load", kind: load.Updates, clients: kubeload.BatchClients, batch: kubeload.BatchKeys, connections: spread, target: 1}
	updateRow = row{title: "updates", kind: load.Updates, clients: 64, connections: spread, target: 1.8, writtenTarget: 5}
	listRow   = row{title: "list", kind: load.Ranges, clients: 1, batch: kubeload.PageKeys, connections: follower, target: 3}
)

// kubeCluster is a cluster with data like that of Kubernetes.
type kubeCluster struct {
	*cluster
	conns kubeload.Conns // in the order of pids
	pods  *kubeload.Data
	// flush makes the nodes write the changes that they hold only in memory and in their logs.
	flush func(b *testing.B)
}

// A job is the work of one cluster in one round. It returns the number of keys that it has written
// or read, and the measurements of its requests.
type job func(ctx context.Context, c *kubeCluster, round int) (keys int64, window load.Window, err error)

// BenchmarkKubernetes measures 2 GB of data like that of Kubernetes, through the etcd API. etcd has no
// memory limit, because it needs more than nodeMemory for this data.
func BenchmarkKubernetes(b *testing.B) {
	size := harness.Gigabytes(b, sizeEnv, 2, 0.02)
	harness.RequireSpace(b, 3e9+12*size)
	keys := kubeload.KeysFor(size)
	length := harness.Duration(15*time.Second, time.Second/2)

	members := etcdcluster.Start(b, etcdcluster.Options{Flags: []string{largeQuota}})
	our, nodes, endpoints := startEtcdPorts(b, ours, localcluster.Options{}, nil)
	clusters := []*kubeCluster{
		// etcd writes its changes every 100 ms.
		{cluster: etcdCluster(members), conns: kubeload.Dial(b, members.Endpoints()...), flush: func(*testing.B) {}},
		{cluster: our, conns: kubeload.Dial(b, endpoints...), flush: func(b *testing.B) { checkpoint(b, nodes.Cluster) }},
	}
	for _, c := range clusters {
		c.pods = kubeload.New("/registry/pods/", keys)
	}
	m := newMeter([]*cluster{clusters[0].cluster, our})
	run := func(r row, work job) {
		b.Run(r.name(), func(b *testing.B) {
			harness.Profile(b, nodes.Cluster)
			results.add(b, newResult(b.Name(), kubernetesAPI, r, m.measureJob(b, clusters, r, work)))
		})
	}

	// Each round loads a part of the keys.
	run(loadRow, func(ctx context.Context, c *kubeCluster, round int) (int64, load.Window, error) {
		before := c.pods.Keys()
		window, err := c.pods.Fill(ctx, c.conns, keys*(round+1)/m.rounds)
		return c.pods.Keys() - before, window, err
	})
	// The other rows need the keys even if the first was not selected.
	for _, c := range clusters {
		_, err := c.pods.Fill(b.Context(), c.conns, keys)
		require.NoError(b, err, "filling %s", c.role)
	}
	run(updateRow, func(ctx context.Context, c *kubeCluster, _ int) (int64, load.Window, error) {
		updates := c.pods.StartUpdates(ctx, c.conns, updateRow.clients, 0)
		updates.Wait(ctx, length)
		err := updates.Stop()
		window := updates.Take()
		return window.Acked, window, err
	})
	// Each round lists another tenth of the keys, which is 66,000 keys at 2 GB.
	run(listRow, func(ctx context.Context, c *kubeCluster, round int) (int64, load.Window, error) {
		const namespaces = kubeload.Namespaces / 10
		master, err := c.masterPID(ctx)
		if err != nil {
			return 0, load.Window{}, err
		}
		node := (slices.Index(c.pids, master) + 1) % len(c.pids)
		first := round * namespaces % kubeload.Namespaces
		return c.pods.List(ctx, c.conns[node], first, first+namespaces)
	})
	results.Notes = append(results.Notes, fmt.Sprintf(
		"The Kubernetes rows use %g GB of values, and count keys per second. A round of updates lasts %v", float64(size)/1e9, length))
	results.write(b)
}

// measureJob is like measure for a job that ends by itself. The CPU times and the bytes written
// include the background work that the job leaves behind, but the rate does not.
func (m *meter) measureJob(b *testing.B, clusters []*kubeCluster, r row, work job) map[role][]sample {
	for _, c := range clusters {
		m.drain(b, c)
	}
	samples := map[role][]sample{}
	for round := range m.rounds {
		for _, i := range rand.Perm(len(clusters)) {
			c := clusters[i]
			s := m.sampleJob(b, c, r, work, round)
			b.Logf("round %d, %s: %s keys/s, %.0f µs of CPU time per key, %.1f bytes written per byte",
				round+1, c.role, thousands(s.PerSecond), s.NodesMicros, s.WrittenPerByte)
			samples[c.role] = append(samples[c.role], s)
		}
	}
	return samples
}

// drain waits until a cluster has finished the background work for its updates.
func (m *meter) drain(b *testing.B, c *kubeCluster) {
	c.flush(b)
	m.budget = harness.Size(20*time.Second, 0)
	m.settle()
}

func (m *meter) sampleJob(b *testing.B, c *kubeCluster, r row, work job, round int) sample {
	master, err := c.masterPID(b.Context())
	require.NoError(b, err)
	deviceBefore, deviceErr := harness.DeviceBytesWritten()
	putBefore := c.pods.WrittenBytes()
	wasBusy := trackActivity(m.pidsExcept(c.pids))
	masterCPU := trackCPU(master)
	nodesCPU := trackCPU(c.pids...)
	clientCPU := trackCPU(os.Getpid())

	keys, window, err := work(b.Context(), c, round)
	require.NoError(b, errors.Join(err, window.Why), "measuring %s", c.role)
	require.Positive(b, keys, "keys written or read by %s", c.role)
	m.drain(b, c)

	s := sample{
		PerSecond:    float64(keys) / window.Took.Seconds(),
		MasterMicros: masterCPU(keys),
		NodesMicros:  nodesCPU(keys),
		ClientMicros: clientCPU(keys),
		P50Micros:    window.At(50).Microseconds(),
		P99Micros:    window.At(99).Microseconds(),
		Disturbed:    wasBusy(),
	}
	deviceAfter, err := harness.DeviceBytesWritten()
	put := c.pods.WrittenBytes() - putBefore
	if err := errors.Join(deviceErr, err); err != nil {
		b.Log("the bytes written were not measured:", err)
	} else if r.kind == load.Updates {
		s.WrittenPerByte = float64(deviceAfter-deviceBefore) / float64(len(c.pids)) / float64(put)
	}
	return s
}
