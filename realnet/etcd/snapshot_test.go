package etcd

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/etcdsnapshot"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// receiveSnapshot returns the rest of a snapshot.
func receiveSnapshot(stream pb.Maintenance_SnapshotClient) (file []byte, err error) {
	for {
		response, err := stream.Recv()
		if err == io.EOF {
			return file, nil
		}
		if err != nil {
			return nil, err
		}
		file = append(file, response.Blob...)
	}
}

func (c *cluster) saveSnapshot(conn *grpc.ClientConn) (etcdsnapshot.Contents, error) {
	stream, err := pb.NewMaintenanceClient(conn).Snapshot(c.ctx, &pb.SnapshotRequest{})
	if err != nil {
		return etcdsnapshot.Contents{}, err
	}
	file, err := receiveSnapshot(stream)
	if err != nil {
		return etcdsnapshot.Contents{}, err
	}
	snapshot, err := etcdsnapshot.Read(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return etcdsnapshot.Contents{}, err
	}
	return snapshot.Contents, nil
}

// beginSnapshot reads only the first response of a snapshot.
func (c *cluster) beginSnapshot(ctx context.Context, conn *grpc.ClientConn) pb.Maintenance_SnapshotClient {
	stream, err := pb.NewMaintenanceClient(conn).Snapshot(ctx, &pb.SnapshotRequest{})
	require.NoError(c.t, err)
	_, err = stream.Recv()
	require.NoError(c.t, err)
	return stream
}

func (c *cluster) snapshotsHaveEveryAcknowledgedPut(conns []*grpc.ClientConn) {
	stride := 1
	if testing.Short() {
		stride = 3
	}
	for i := 0; i < 9; i += stride {
		revision := c.put(conns[i%3], "k", fmt.Sprint(i))
		saved, err := c.saveSnapshot(conns[i/3])
		require.NoError(c.t, err)
		require.Equal(c.t, revision, saved.Revision)
	}
}

func TestSnapshot(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	conn := c.dial(0, "root")
	const keys = 5
	for i := range keys {
		c.put(conn, fmt.Sprint(i), strings.Repeat("v", 400<<10))
	}
	c.concurrentSnapshotsAllSucceed(conn, keys)
	c.cancelledSnapshotsReleaseTheirSlots(conn)
	c.conversionsRunOneAtATimeAndCanBeCancelled()
	c.snapshotsNeedTheAdminRoleUntilTheEnd()
	c.stalledSnapshotsReleaseTheirSlots(conn)
}

func (c *cluster) concurrentSnapshotsAllSucceed(conn *grpc.ClientConn, keys int64) {
	var group errgroup.Group
	for range 4 {
		group.Go(func() error {
			saved, err := c.saveSnapshot(conn)
			if err == nil && saved.Keys != keys {
				return fmt.Errorf("the snapshot has %d keys", saved.Keys)
			}
			return err
		})
	}
	require.NoError(c.t, group.Wait())
}

// A node has two backup slots, so the third call would wait for a slot that was not released.
func (c *cluster) cancelledSnapshotsReleaseTheirSlots(conn *grpc.ClientConn) {
	for range 3 {
		ctx, cancel := context.WithTimeout(c.ctx, nettest.Timeout)
		c.beginSnapshot(ctx, conn)
		cancel()
	}
}

// Limit: etcd snapshots that a node prepares at a time
func (c *cluster) conversionsRunOneAtATimeAndCanBeCancelled() {
	node := c.servers[0]
	left := make(chan struct{})
	var file backend.ScratchFile
	_, _, err := node.ConvertBackup(0, left, func(checkpoint core.Export, scratch backend.Scratch) (int64, func(io.Writer) error, error) {
		var err error
		file, err = scratch.Create()
		require.NoError(c.t, err)
		require.NoError(c.t, file.Sync())

		impatient := make(chan struct{})
		time.AfterFunc(50*time.Millisecond, func() { close(impatient) })
		_, _, err = node.ConvertBackup(0, impatient, func(core.Export, backend.Scratch) (int64, func(io.Writer) error, error) {
			c.t.Error("two conversions run at once")
			return 0, nil, io.EOF
		})
		require.Error(c.t, err)

		require.ErrorIs(c.t, scratch.Reserve(1<<60), backend.ErrNoSpace)
		c.scansStopWhenTheCheckpointIsWithdrawn(checkpoint)
		close(left)
		return 0, nil, scratch.Reserve(0)
	})
	require.ErrorContains(c.t, err, "the client disconnected")
	require.ErrorIs(c.t, file.Sync(), disk.ErrClosed)
}

func (c *cluster) scansStopWhenTheCheckpointIsWithdrawn(checkpoint core.Export) {
	space := kvstore.ExportedMVCC(checkpoint)
	space.Ascend("", "\xff", func(string, []byte) bool {
		checkpoint.Close()
		return true
	})
	require.ErrorContains(c.t, space.Err(), "aborted")
}

func (c *cluster) snapshotsNeedTheAdminRoleUntilTheEnd() {
	t, admin := c.t, command.Grant{Role: command.RoleAdmin}
	require.NoError(t, c.root.Admin().AddUser(c.ctx, "root"))
	require.NoError(t, c.root.Admin().AddUser(c.ctx, "alice"))
	require.NoError(t, c.root.Admin().GrantRole(c.ctx, "alice", command.Grant{Role: command.RoleWrite}))
	require.NoError(t, c.root.Admin().GrantRole(c.ctx, "alice", command.Grant{Role: command.RoleAdmin, Prefix: "a/"}))
	alice := c.dial(0, "alice")
	_, err := c.saveSnapshot(alice)
	require.ErrorIs(t, err, rpctypes.ErrGRPCPermissionDenied)

	require.NoError(t, c.root.Admin().GrantRole(c.ctx, "alice", admin))
	stream := c.beginSnapshot(c.ctx, alice)
	require.NoError(t, c.root.Admin().RevokeRole(c.ctx, "alice", admin))
	_, err = receiveSnapshot(stream)
	require.ErrorIs(t, err, rpctypes.ErrGRPCPermissionDenied)
}

// Limit: Time for which a client may pause the download of an etcd snapshot
func (c *cluster) stalledSnapshotsReleaseTheirSlots(conn *grpc.ClientConn) {
	c.ports[0].snapshotIdleTime.Store(int64(500 * time.Millisecond))
	ctx, cancel := context.WithTimeout(c.ctx, nettest.Timeout)
	defer cancel()
	stalled := []pb.Maintenance_SnapshotClient{c.beginSnapshot(ctx, conn), c.beginSnapshot(ctx, conn)}
	c.ports[0].snapshotIdleTime.Store(int64(snapshotIdleTime))
	// These calls get the two slots, so both stalled calls have lost theirs.
	c.beginSnapshot(ctx, conn)
	c.beginSnapshot(ctx, conn)
	for _, stream := range stalled {
		_, err := receiveSnapshot(stream)
		require.ErrorContains(c.t, err, errSnapshotUnread.Error())
	}
}
