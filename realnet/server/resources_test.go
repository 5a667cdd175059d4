package server

import (
	"log/slog"
	"net"
	"os"
	"os/exec"
	"runtime"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/etcdlimits"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// fitted returns the configuration of a node whose process may use limit bytes.
func fitted(t *testing.T, limit int64, cfg Config) Config {
	cfg.Log = slog.New(slog.DiscardHandler)
	_, err := cfg.fitMemory(limit-limit/outsideHeap, "a test")
	require.NoError(t, err)
	cfg.Limits.SetDefaults()
	return cfg
}

// This is the table in docs/reference/deployment-details.md.
func TestMemory_PlanForCommonLimits(t *testing.T) {
	for _, c := range []struct{ limit, cache, clients, response, connections int64 }{ // sizes in MiB
		{220, 15, 100, 40, 2240},
		{512, 46, 187, 104, 5213},
		{1024, 93, 392, 203, 10426},
		{1536, 368, 400, 209, 15639},
		{2048, 512, 400, 209, 20000},
		{4096, 512, 1296, 894, 20000},
		{8192, 512, 2480, 2078, 20000},
	} {
		cfg := fitted(t, c.limit<<20, Config{})
		l := &cfg.Limits
		response := admission.New(l.Gate()).MaxClaim(admission.Responses)
		assert.Equal(t, []int64{c.cache, c.clients, c.response, c.connections},
			[]int64{cfg.StoreCache >> 20, int64(l.ClientMemory) >> 20, response >> 20, int64(l.Connections)}, "limit %d MiB", c.limit)
	}
}

func TestMemory_AllPartsFitTheLimit(t *testing.T) {
	for _, cache := range []int64{16 << 20, 512 << 20, 4 << 30} {
		for limit := int64(minMemory); limit < 12<<30; limit += 7 << 20 {
			p := planMemory(limit, cache)
			require.Positive(t, p.cache)
			require.LessOrEqual(t, p.cache, cache)
			require.GreaterOrEqual(t, p.clients, int64(admission.MinMemory))
			if limit >= 560<<20 {
				require.LessOrEqual(t, p.total(), limit, "%+v", p)
			}
		}
	}
}

func TestMemory_MemtablesOfASmallStoreGrowOnlyIfTheIntervalIsConfigured(t *testing.T) {
	memtables := func(limit, interval int64) int {
		cfg := fitted(t, limit, Config{Settings: config.Settings{CheckpointBytes: interval}})
		return max(cfg.Limits.MemoryDivisor, int(cfg.smallStoreMemtables()))
	}
	require.Equal(t, 8, memtables(16<<30, 0))
	require.Equal(t, 1, memtables(16<<30, 128<<20))
	require.Equal(t, 3, memtables(1<<30, 128<<20))
	require.Equal(t, maxDivisor, memtables(256<<20, 128<<20))
}

func TestMemory_GarbageFollowsTheLiveHeapAndTheLoad(t *testing.T) {
	previous := heapSample{allocated: 1 << 40, cpu: time.Hour}
	for _, c := range []struct{ live, allocated, garbage int64 }{ // sizes in MiB
		{0, 0, 8},
		{20, 2, 8},
		{90, 2, 30},
		{400, 2, 64},
		{1000, 2, 120},
		{20, 80, 40},
		{20, 1000, 64},
	} {
		current := heapSample{live: c.live << 20, allocated: previous.allocated + c.allocated<<20, cpu: previous.cpu + 2*collectionInterval}
		assert.InDelta(t, c.garbage, max(c.live, 4)*int64(gcPercent(previous, current))/100, 1, "%+v", c)
	}
}

// The pacing cannot be stopped, so the test runs in a process of its own.
func TestMemory_CollectorIsAdjustedAfterEachCollection(t *testing.T) {
	const childEnv = "ARAKOON_TEST_PACING"
	if os.Getenv(childEnv) == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), childEnv+"=1", "GOGC=")
		output, err := child.CombinedOutput()
		require.NoError(t, err, "%s", output)
		return
	}
	require.NoError(t, FitProcess(&Config{Log: slog.New(slog.DiscardHandler)}))
	awaitPercent := func(low, high uint64) {
		require.Eventually(t, func() bool {
			runtime.GC()
			percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
			metrics.Read(percent)
			return low <= percent[0].Value.Uint64() && percent[0].Value.Uint64() <= high
		}, 10*time.Second, time.Millisecond)
	}
	data := make([]byte, 64<<20)
	awaitPercent(30, 35)
	runtime.KeepAlive(data)
	awaitPercent(101, 1600)
}

func TestMemory_LowersOnlyTheDefaultConnectionLimit(t *testing.T) {
	cfg := fitted(t, 1<<30, Config{})
	require.Equal(t, "the memory allowed by a test", cfg.Limits.ConnectionsLoweredBy)
	cfg = fitted(t, 1<<30, Config{NodeSettings: config.NodeSettings{MaxConnections: 50_000}})
	require.Equal(t, 50_000, cfg.Limits.Connections)
	require.Empty(t, cfg.Limits.ConnectionsLoweredBy)
}

// Limit: Available memory
func TestMemory_ALowLimitIsReportedAtStartup(t *testing.T) {
	cfg := Config{Log: slog.New(slog.DiscardHandler)}
	_, err := cfg.fitMemory(minMemory-1, "/sys/fs/cgroup/memory.max")
	require.EqualError(t, err, "realnet: a node needs 192 MiB of memory, but /sys/fs/cgroup/memory.max leaves it only 191 MiB: raise the limit to at least 220 MiB")
}

// If clients took all file descriptors, the node would stop, because its log needs a descriptor for
// each new file.
func TestLimits_LeaveFileDescriptorsToTheNode(t *testing.T) {
	var was unix.Rlimit
	require.NoError(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &was))
	defer func() { require.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &was)) }()
	require.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 1024, Max: was.Max}))
	c := Config{ClusterID: "c", Name: "n0", Home: "unused", Nodes: []peer.Node{{Name: "n0", IPs: []string{"::1"}}}}
	require.NoError(t, c.Prepare())
	require.LessOrEqual(t, c.Limits.Connections+c.Limits.PeerConnects+guard.ReservedDescriptors, 1024)
	require.Greater(t, c.Limits.Connections, 512)
	require.Contains(t, c.Limits.ConnectionsLoweredBy, "1024 open files")
}

func TestMemory_EtcdLimitsThatDoNotFitAreRefused(t *testing.T) {
	highestOps := int(config.RangeOf("etcd_max_txn_ops").Max)
	highestBytes := int(config.RangeOf("etcd_max_request_bytes").Max)
	require.Equal(t, 10240, highestOps, "the description of the option names this number")
	check := func(memory int64, operations, bytes int) error {
		cfg := fitted(t, memory, Config{})
		cfg.EtcdLimits = etcdlimits.Options{MaxTxnOps: operations, MaxRequestBytes: bytes}
		cfg.Etcd = func(backend.Config, backend.Node, []net.Listener) backend.Port { return nil }
		return cfg.checkNode(&peer.Node{Name: "a", IPs: []string{"127.0.0.1"}, EtcdPort: 2379}, true)
	}
	require.NoError(t, check(220<<20, 2048, 5<<20))
	require.NoError(t, check(4<<30, highestOps, highestBytes))
	require.ErrorContains(t, check(1<<30, highestOps, 0), "allows only 34 MiB")
	require.ErrorContains(t, check(1<<30, 0, highestBytes), "allows only 34 MiB")
}
