package realnet

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/native"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// Whatever a node may take, its cache and all that it lets wait fit in, with space for its
// memory tables.
func TestMemory_CacheAndBoundsFitTheLimit(t *testing.T) {
	for _, c := range []struct{ limit, cache, wantCache, uses int64 }{ // MiB
		{24 << 10, 0, 512, 1152},
		{24 << 10, 4096, 4096, 4736}, // as configured
		{1000, 0, 360, 1000},
		{448, 0, 112, 448},
		{448, 4096, 112, 448},
		{448, 16, 16, 448},
		{192, 0, 48, 192},
	} {
		cfg := Config{StoreCache: c.cache << 20, Log: slog.New(slog.DiscardHandler)}
		uses, err := cfg.fitMemory(c.limit<<20, "a test")
		require.NoError(t, err)
		cfg.Limits.SetDefaults()
		require.Equal(t, c.uses, uses>>20, "%+v", c)
		require.Equal(t, c.wantCache, cfg.StoreCache>>20, "%+v", c)
		require.LessOrEqual(t, int64(cfg.Limits.MailboxBytes), max(uses/4, 40<<20), "%+v", c)
	}
}

// Limit: Available memory
func TestMemory_TooLittleIsSaidAtTheStart(t *testing.T) {
	cfg := Config{Log: slog.New(slog.DiscardHandler)}
	_, err := cfg.fitMemory(minMemory-1, "/sys/fs/cgroup/memory.max")
	require.EqualError(t, err, "realnet: a node needs 192 MiB of memory, but /sys/fs/cgroup/memory.max leaves it only 191 MiB: raise the limit to at least 220 MiB")
}

// Clients may take all of each at once, while a checkpoint is written and the next one fills.
func TestMemory_CoversAllBoundedQueues(t *testing.T) {
	require.LessOrEqual(t, 2*kvstore.DefaultCheckpointBytes+native.MaxMemory, memoryOverhead)
}

// Clients that take all file descriptors would end the node: its log needs one for each
// new file.
func TestLimits_LeaveFileDescriptorsToTheNode(t *testing.T) {
	var was unix.Rlimit
	require.NoError(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &was))
	defer func() { require.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &was)) }()
	require.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 1024, Max: was.Max}))
	c := Config{ClusterID: "c", Name: "n0", Home: "unused", Nodes: []peer.Node{{Name: "n0", IPs: []string{"::1"}}}}
	require.NoError(t, c.prepare())
	require.LessOrEqual(t, c.Limits.Connections+c.Limits.PeerConnects+guard.ReservedDescriptors, 1024)
	require.Greater(t, c.Limits.Connections, 512)
}
