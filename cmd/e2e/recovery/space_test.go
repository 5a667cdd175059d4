//go:build e2e && linux

package recovery

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// startOnSmallDisks starts a cluster in which each node has a file system of its own.
func startOnSmallDisks(t *testing.T, nodes, megabytes int, settings ...localcluster.Setting) *cluster {
	settings = append(settings, setting("tlog_max_size", 64<<20), setting("checkpoint_period", "30s"))
	c := newCluster(t, localcluster.Options{Nodes: nodes, Settings: settings})
	for _, node := range c.Names() {
		harness.MountHome(t, c.Cluster, node, "-t", "tmpfs", "-o", fmt.Sprintf("mode=700,size=%dm", megabytes), "none")
	}
	c.bootstrap()
	return c
}

// megabyte returns an incompressible value.
func megabyte() string {
	value := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // It never fails.
	return string(value)
}

// One megabyte of data is overwritten until its history is twice as large as the disk. Neither
// history_age nor history_bytes is reached.
func TestFullDiskIsClearedByCompactingHistory(t *testing.T) {
	forEachSize(t, []int{3, 1}, func(t *testing.T, nodes int) {
		diskMegabytes := harness.Size(300, 80)
		c := startOnSmallDisks(t, nodes, diskMegabytes)
		require.Zero(t, c.BriefStatus(node0).Etcd.Compacted)

		value := megabyte()
		for range 2 * diskMegabytes {
			c.put("overwritten", value)
		}
		c.set("large", value)
		c.requireHealed()
		require.Positive(t, c.BriefStatus(node0).Etcd.Compacted)
	})
}

// The operator has turned compaction off, so the node must refuse updates instead. This also shows
// that the updates of TestFullDiskIsClearedByCompactingHistory fill the disk.
func TestFullDiskKeepsHistoryIfCompactionIsOff(t *testing.T) {
	t.Parallel()
	diskMegabytes := harness.Size(300, 80)
	c := startOnSmallDisks(t, 1, diskMegabytes, setting("history_age", 0), setting("history_bytes", 0))

	request := &pb.PutRequest{Key: []byte("overwritten"), Value: []byte(megabyte())}
	refused := false
	for puts := 0; !refused; puts++ {
		require.Less(t, puts, diskMegabytes, "the history is larger than the disk")
		c.CallEtcd("a put, or its refusal for a whole window", func(ctx context.Context, cl harness.EtcdClient) error {
			var err error
			for ctx.Err() == nil {
				if _, err = cl.Put(ctx, request); err == nil {
					return nil
				}
				_ = harness.Sleep(ctx, 5*harness.PollPause)
			}
			refused = c.BriefStatus(node0).Disk.Low
			if refused {
				return nil
			}
			return err
		})
	}
	page := c.WaitForStatus(node0, "to report a full disk", func(p admin.StatusPage) bool { return p.Disk.Low })
	require.Zero(t, page.Etcd.Compacted)
	require.NoError(t, c.Failed())
}
