package server

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Limit: Concurrent backups per node
func TestBackups_TakeTurns(t *testing.T) {
	b := newBackups(simdisk.NewMem(1 << 40))
	for range maxBackups {
		require.NoError(t, b.begin(nil, nettest.Timeout))
	}
	require.ErrorIs(t, b.begin(nil, time.Millisecond), errManyBackups)
	gone := make(chan struct{})
	close(gone)
	require.ErrorIs(t, b.begin(gone, nettest.Timeout), host.ErrStopped, "a client that has gone doesn't wait")
	next := make(chan error)
	go func() { next <- b.begin(nil, nettest.Timeout) }()
	b.end()
	require.NoError(t, <-next)
}

// Limit: Disk space that the index of an etcd snapshot leaves free
func TestBackups_LeaveFreeSpaceTogether(t *testing.T) {
	d := simdisk.NewMem(1 << 40)
	b := newBackups(d)
	d.SetCapacity(100 << 20)
	require.NoError(t, b.begin(nil, nettest.Timeout))
	require.NoError(t, b.checkSpace(0, 50<<20), "a small disk is left half of what was free")
	f, err := d.Create("copy")
	require.NoError(t, err)
	_, err = f.WriteAt(make([]byte, 40<<20), 0)
	require.NoError(t, err)
	require.NoError(t, b.begin(nil, nettest.Timeout))
	require.NoError(t, b.checkSpace(0, 10<<20))
	require.ErrorContains(t, b.checkSpace(0, 11<<20), "60 MiB are free, the file needs 11 MiB, and 50 MiB must stay free",
		"a second copy must not take half of what the first one left")
	b.end()
	b.end()
	require.NoError(t, b.checkSpace(0, 30<<20), "all are gone: the reserve is computed again")
}

// Limit: Minimum download rate of a backup while another backup is waiting
func TestBackups_ASlowClientHoldsUpNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBackups(simdisk.NewMem(1 << 40))
		began := time.Now().Add(-2 * backupGrace)
		enough := int64(3 * backupGrace.Seconds() * minBackupRate)
		require.False(t, b.tooSlow(0, began), "nobody waits")
		b.waiting.Store(1)
		require.True(t, b.tooSlow(enough/3, began))
		require.False(t, b.tooSlow(enough, began))
		require.False(t, b.tooSlow(0, time.Now()), "it has just begun")
	})
}

func TestBackup_LeavesNothingBehind(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 3, nil)
	tr.write(0, 300)
	tr.converged(300)
	slave := tr.servers[(tr.master()+1)%3]
	for i := range 2 * maxBackups {
		p := nettest.Connect(t, slave.ClientAddrs()[0])
		p.Send(wire.AppendCommand(nil, wire.OpGetDB))
		reply := p.Receive(wire.OpGetDB)
		require.Nil(t, reply.Err)
		if i%2 == 0 {
			_, err := io.CopyN(io.Discard, p.Reader, reply.Count)
			require.NoError(t, err)
		}
		require.NoError(t, p.Close())
	}
	nettest.Eventually(t, "no copy is left", func() bool {
		names, err := slave.storeDisk.List(".")
		require.NoError(t, err)
		for _, name := range names {
			if len(name) > len(slave.cfg.StoreFile) && name[:len(slave.cfg.StoreFile)] == slave.cfg.StoreFile {
				return false
			}
		}
		return len(slave.backups.slots) == 0
	})
}

func TestBackup_AStreamUsesNoCopyAndYieldsToAWaitingClient(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, nil)
	tr.write(0, 10)
	s := tr.servers[0]
	for _, format := range []native.BackupFormat{native.FullBackup, native.StoreFile, native.StoreFileHeaderLast} {
		_, from, err := s.Backup(native.BackupRequest{BackupRequest: replica.BackupRequest{Confirm: true}, Format: format}, nil)
		require.NoError(t, err)
		_, err = from.Read(make([]byte, 1))
		require.NoError(t, err)
		names, err := s.storeDisk.List(".")
		require.NoError(t, err)
		for _, name := range names {
			require.NotContains(t, name, backupInfix)
		}

		from.(*backupStream).began = time.Now().Add(-2 * backupGrace)
		s.backups.waiting.Store(1)
		_, err = from.Read(make([]byte, 1))
		require.ErrorIs(t, err, errSlowBackup)
		s.backups.waiting.Store(0)
		require.NoError(t, from.Close())
		require.Empty(t, s.backups.slots)
	}

	_, from, err := s.ConvertBackup(0, nil, func(_ core.Export, scratch backend.Scratch) (int64, func(io.Writer) error, error) {
		_, err := scratch.Create()
		return 1, func(io.Writer) error { return io.EOF }, err
	})
	require.NoError(t, err)
	_, err = io.ReadAll(from)
	require.Error(t, err, "a short read of the encoder is not the end of the backup")
	require.NoError(t, from.Close())
	names, err := s.storeDisk.List(".")
	require.NoError(t, err)
	require.NotContains(t, strings.Join(names, " "), backupInfix)
}

func TestBackup_ConcurrentClientsThatDisconnectReleaseTheirSlots(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 3, nil)
	tr.write(0, 300)
	tr.converged(300)
	follower := tr.servers[(tr.master()+1)%3]
	var clients []*nettest.RawClient
	for range 4 * maxBackups {
		p := nettest.Connect(t, follower.ClientAddrs()[0])
		p.Send(wire.AppendCreateBackup(nil, wire.Consistency{}, 0))
		clients = append(clients, p)
	}
	for k, p := range clients {
		if k%2 == 0 {
			require.Nil(t, p.Receive(wire.OpCreateBackup).Err)
		}
		require.NoError(t, p.Close())
	}
	nettest.Eventually(t, "the slots are free", func() bool { return len(follower.backups.slots) == 0 && follower.backups.waiting.Load() == 0 })
}

// Clients of the OCaml Arakoon send GET_DB, which has no way to accept a stale backup.
func TestBackup_GetDBIsRefusedByANodeWithoutAMaster(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 2, nil)
	tr.write(0, 3)
	tr.converged(3)
	master := tr.master()
	tr.stop(master)
	p := nettest.Connect(t, tr.servers[1-master].ClientAddrs()[0])
	p.Send(wire.AppendCommand(nil, wire.OpGetDB))
	responded := make(chan struct{})
	go func() {
		defer close(responded)
		_, _ = p.Reader.Peek(1) // Receive reports any error
	}()
	tr.awaitClosed("the response", responded)
	refusal := p.Receive(wire.OpGetDB).Err
	require.NotNil(t, refusal)
	require.Equal(t, command.CodeInconsistentRead, refusal.Code)
}
