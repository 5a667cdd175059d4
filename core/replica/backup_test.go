package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

var confirmed = BackupRequest{Confirm: true}

// openBackup starts a request and returns its tag.
func (b *bench) openBackup(k int, req BackupRequest) (tag any) {
	tag = fmt.Sprint("backup", b.now, req)
	b.nodes[k].OpenBackup(b.now, req, tag)
	return tag
}

func (b *bench) awaitBackup(tag any) *Backup {
	b.t.Helper()
	a := b.await(tag)
	require.NoError(b.t, a.Err)
	return a.Result.(*Backup)
}

func (b *bench) cutOff(k int) {
	b.drops = func(env core.Envelope) bool { return int(env.From) == k || int(env.To) == k }
}

func readFirstChunk(backup *Backup) error {
	_, _, _, err := backup.Read(nil, true, 1)
	return err
}

func TestBackup_ContainsEveryAcknowledgedWrite(t *testing.T) {
	for size := 1; size <= 3; size++ {
		b, master, _ := newForwardingBench(t, size)
		for k := range size {
			written := b.submit(master, fmt.Sprint("u", k))
			require.NoError(t, written.Err)
			backup := b.awaitBackup(b.openBackup(k, confirmed))
			require.GreaterOrEqual(t, backup.Instance(), written.Instance, "node %d of %d", k, size)
			require.Equal(t, b.nodes[k].node.Cluster(), backup.Genesis.Cluster)
			require.NoError(t, readFirstChunk(backup))
			backup.Close()
		}
	}
}

func TestBackup_WaitsForAFollowerThatLags(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	b.cutOff(followers[0])
	written := b.submit(master, "u")
	byRead := b.openBackup(followers[0], confirmed)
	byInstance := b.openBackup(followers[0], BackupRequest{AtLeast: written.Instance})
	b.pass(time.Second)
	b.drops = nil
	require.GreaterOrEqual(t, b.awaitBackup(byRead).Instance(), written.Instance)
	require.GreaterOrEqual(t, b.awaitBackup(byInstance).Instance(), written.Instance)
}

func TestBackup_OfAPartitionedNodeFailsUnlessItMayBeStale(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	b.cutOff(followers[0])
	written := b.submit(master, "u")
	require.ErrorIs(t, b.await(b.openBackup(followers[0], confirmed)).Err, ErrUnconfirmed)
	require.ErrorIs(t, b.await(b.openBackup(followers[0], BackupRequest{AtLeast: written.Instance})).Err, ErrUnconfirmed)

	began := b.now
	require.ErrorIs(t, b.await(b.openBackup(followers[0], BackupRequest{Confirm: true, Wait: time.Second})).Err, ErrUnconfirmed)
	require.Equal(t, time.Second, b.now.Sub(began))
	require.Less(t, b.awaitBackup(b.openBackup(followers[0], BackupRequest{})).Instance(), written.Instance)
}

// The old master is paused, so it has had no opportunity to notice that its lease has expired.
func TestBackup_OfADeposedMasterFails(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	paused := b.nodes[master]
	b.nodes[master] = nil
	require.NoError(t, b.await(b.forward(followers[0], "u")).Err)
	b.cutOff(master)
	b.nodes[master] = paused
	require.Equal(t, core.RoleMaster, paused.node.Role())
	require.ErrorIs(t, b.await(b.openBackup(master, confirmed)).Err, ErrUnconfirmed)
}

func TestBackup_IsNeverTakenFromANodeThatHasNotJoined(t *testing.T) {
	b := newBench(t, 3)
	b.cutOff(0)
	b.pass(time.Minute)
	for _, req := range []BackupRequest{confirmed, {}} {
		err := b.await(b.openBackup(0, req)).Err
		require.ErrorIs(t, err, ErrNoBackupState)
		require.ErrorContains(t, err, "has not joined")
	}
}

// Limit: Growth of the store file while a backup is read
func TestBackup_IsAbortedWhenItCostsSpaceThatIsShort(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	k := followers[0]
	require.NoError(t, b.submit(master, "u").Err)
	first := b.awaitBackup(b.openBackup(k, confirmed))
	b.sms[k].size++
	b.pass(2 * spaceCheckInterval)
	require.NoError(t, readFirstChunk(first), "there is enough space")

	second := b.awaitBackup(b.openBackup(k, confirmed))
	b.disks[k].SetCapacity(2 * b.nodes[k].cfg.TLogMaxSize)
	b.pass(2 * spaceCheckInterval)
	require.False(t, b.nodes[k].space.low)
	require.ErrorIs(t, readFirstChunk(first), errBackupSpace)
	require.NoError(t, readFirstChunk(second), "the file has not grown since this backup began")
	second.Close()
	b.iterate()
	require.Empty(t, b.nodes[k].backups.open)
}

// closeCounter is an export that calls duringRead in each Read.
type closeCounter struct {
	core.Export
	duringRead func()
	closed     int
}

func (c *closeCounter) Read([]byte, bool, int) (chunk, last []byte, done bool, err error) {
	c.duringRead()
	return nil, nil, false, nil
}

func (c *closeCounter) Close() { c.closed++ }

func TestBackup_IsWithdrawnWithoutWaitingForItsReader(t *testing.T) {
	b, master, _ := newForwardingBench(t, 1)
	backup := b.awaitBackup(b.openBackup(master, confirmed))
	export := &closeCounter{}
	export.duringRead = func() {
		b.nodes[master].closeExports()
		require.Zero(t, export.closed, "the pages are still being read")
	}
	backup.export = export
	require.NoError(t, readFirstChunk(backup))
	require.Equal(t, 1, export.closed)
	require.ErrorIs(t, readFirstChunk(backup), errBackupRevoked)
	backup.Close()
	require.Equal(t, 1, export.closed)
}
