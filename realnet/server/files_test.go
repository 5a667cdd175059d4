package server

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// halt stops server i cleanly.
func (tr *trio) halt(i int) {
	tr.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), nettest.Timeout)
	defer cancel()
	require.NoError(tr.t, tr.servers[i].Stop(ctx))
	require.NoError(tr.t, ctx.Err(), "it gave up waiting")
	tr.servers[i] = nil
}

func TestStop_LeavesNothingToReplay(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, func(_ int, c *Config) { c.CheckpointPeriod = time.Hour })
	tr.write(0, 300)
	tr.stop(0)
	tr.start(0)
	p := tr.servers[0].admin.BriefPage()
	require.Greater(t, p.ReplayedThrough, p.ReplayedFrom, "a kill leaves the log to replay")
	tr.converged(300)

	stopped := tr.servers[0]
	tr.halt(0)
	tr.start(0)
	p = tr.servers[0].admin.BriefPage()
	require.Equal(t, p.ReplayedThrough, p.ReplayedFrom)
	// The restarted node may already have elected itself and committed further instances.
	require.GreaterOrEqual(t, p.Store.Checkpoint, uint64(stopped.Status().Commit))
	tr.converged(300)
}

// An interrupted shutdown is equivalent to a kill.
func TestStop_ReturnsWhenItsContextIsCancelled(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, nil)
	tr.write(0, 10)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	require.NoError(t, tr.servers[0].Stop(ctx))
	tr.servers[0] = nil
	tr.start(0)
	tr.converged(10)
}

func TestCollapse_RemovesFilesOfTheLog(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, func(_ int, c *Config) { c.TLogMaxEntries, c.RetentionBytes = 8, 1<<40 })
	for i := range 100 {
		tr.write(i, i+1) // an instance each
	}
	s := tr.servers[0]
	files := s.admin.BriefPage().Log.Files
	require.Greater(t, files, 3)
	p := nettest.Connect(t, s.ClientAddrs()[0])
	p.Send(wire.AppendCollapse(nil, 2))
	steps := p.Receive(wire.OpCollapseTLogs).Count
	require.GreaterOrEqual(t, steps, int64(2+files-2))
	for range steps {
		_, failure, err := wire.ReadCollapseStep(p.Reader)
		require.NoError(t, err)
		require.Nil(t, failure)
	}
	p.Send(wire.AppendCommand(nil, wire.OpWhoMaster))
	require.Equal(t, "n0", string(p.Receive(wire.OpWhoMaster).Option.Bytes))
	nettest.Eventually(t, "two files", func() bool { return s.admin.BriefPage().Log.Files <= 2 })
	tr.stop(0)
	tr.start(0)
	tr.converged(100)
}

func TestBackup_IsACompleteStoreFile(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 3, nil)
	tr.write(0, 200)
	tr.converged(200)
	m := tr.master()
	slave := tr.servers[(m+1)%3]
	p := nettest.Connect(t, slave.ClientAddrs()[0])
	p.Send(wire.AppendCommand(nil, wire.OpGetDB)) // includes updates that are not checkpointed yet
	reply := p.Receive(wire.OpGetDB)
	require.Nil(t, reply.Err)
	file := make([]byte, reply.Count)
	_, err := io.ReadFull(p.Reader, file)
	require.NoError(t, err)
	p.Send(wire.AppendCommand(nil, wire.OpWhoMaster))
	require.True(t, p.Receive(wire.OpWhoMaster).Option.Some, "the connection stays usable")

	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "copy.db"), file, 0o600))
	d, err := osdisk.New(dir)
	require.NoError(t, err)
	report, err := tree.Check(d, "copy.db", nil)
	require.NoError(t, err)
	require.True(t, report.Clean(), "%v", report.Findings)
	page := slave.admin.StatusPage(true)
	require.EqualValues(t, 200, report.Keys)
	require.Equal(t, page.ContentDigest, report.Sum.String())

	names, err := slave.storeDisk.List(".")
	require.NoError(t, err)
	for _, name := range names {
		require.NotContains(t, name, backupInfix, "the copy is gone")
	}
}

// firstEntry is a checkpoint that ends too early.
type firstEntry struct{ core.Export }

func (f firstEntry) Read(after []byte, begin bool, _ int) (chunk, last []byte, done bool, err error) {
	chunk, last, _, err = f.Export.Read(after, begin, 1)
	return chunk, last, true, err
}

func TestBackup_LeavesNothingWhenItFails(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, nil)
	tr.write(0, 10)
	tr.halt(0)
	tr.start(0)
	s := tr.servers[0]
	e := tr.export(s)
	defer e.Close()
	require.ErrorIs(t, kvstore.Copy{Disk: s.storeDisk, Path: "copy"}.Build(firstEntry{e}), core.ErrSnapshot)
	left, err := filepath.Glob(filepath.Join(tr.configs[0].Home, "copy*"))
	require.NoError(t, err)
	require.Empty(t, left)
}

func TestServer_KeepsLogArchiveAndStoreApart(t *testing.T) {
	t.Parallel()
	dirs := [3]string{t.TempDir(), t.TempDir(), t.TempDir()}
	tr := newTrio(t, 1, func(_ int, c *Config) {
		c.TLogDir, c.TLXDir, c.StoreDir = dirs[0], dirs[1], dirs[2]
		c.TLogMaxEntries, c.RetentionBytes = 8, 1<<40
	})
	leftover := filepath.Join(dirs[2], "n0.db"+backupInfix+"7")
	p := nettest.Connect(t, tr.servers[0].ClientAddrs()[0])
	for i := range 100 {
		tr.write(i, i+1)
		if i >= 98 { // segments that both checkpoints cover may be compressed
			p.Send(wire.AppendCommand(nil, wire.OpFlushStore))
			require.Nil(t, p.Receive(wire.OpFlushStore).Err)
		}
	}
	glob := func(dir, pattern string) int {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		require.NoError(t, err)
		return len(found)
	}
	nettest.Eventually(t, "compressed segments", func() bool { return glob(dirs[1], "*.tlx") > 0 })
	require.Zero(t, glob(dirs[0], "*.tlx"))
	require.Positive(t, glob(dirs[0], "*.tlog"))
	require.Equal(t, 1, glob(dirs[2], "n0.db"))

	other := tr.configs[0]
	other.TLogDir, other.TLXDir = t.TempDir(), ""
	other.PeerListener, other.ClientListener = nettest.Listen(t, "127.0.0.1:0"), nettest.Listen(t, "127.0.0.1:0")
	_, err := Start(other)
	require.ErrorIs(t, err, disk.ErrLocked, "the store is this process's")

	tr.stop(0)
	require.NoError(t, os.WriteFile(leftover, bytes.Repeat([]byte("x"), 100), 0o600))
	tr.start(0)
	tr.converged(100)
	require.NoFileExists(t, leftover)
}

// A second start of a running node, with other ports, is refused before it removes temporary files,
// such as an incoming snapshot or an outgoing backup.
func TestStart_ASecondProcessChangesNothing(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, nil)
	part, backup := filepath.Join(tr.configs[0].Home, "n0.db.part"), filepath.Join(tr.configs[0].Home, "n0.db"+backupInfix+"1")
	require.NoError(t, os.WriteFile(part, nil, 0o600))
	require.NoError(t, os.WriteFile(backup, nil, 0o600))
	for _, log := range []string{"", t.TempDir()} {
		other := tr.configs[0]
		other.TLogDir = log
		other.PeerListener, other.ClientListener = nettest.Listen(t, "127.0.0.1:0"), nettest.Listen(t, "127.0.0.1:0")
		_, err := Start(other)
		require.ErrorIs(t, err, disk.ErrLocked)
		require.FileExists(t, part)
		require.FileExists(t, backup)
	}
}

// A directory has one lock, regardless of the path that leads to it.
func TestStart_TheLogsDirectoryMayBeALinkToHome(t *testing.T) {
	t.Parallel()
	link := filepath.Join(t.TempDir(), "link")
	tr := newTrio(t, 1, func(_ int, c *Config) {
		require.NoError(t, os.Symlink(c.Home, link))
		c.TLogDir, c.TLXDir = link, c.Home
	})
	tr.write(0, 10)
}

// A witness votes, but neither leads nor serves data.
func TestWitness_VotesAndServesNothing(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 3, func(_ int, c *Config) {
		c.Nodes = append([]peer.Node(nil), c.Nodes...)
		c.Nodes[0].Witness = true
	})
	m := tr.master()
	require.NotZero(t, m, "the first in name order doesn't lead")
	tr.stop(3 - m) // the follower among n1 and n2
	tr.write(0, 50)
	w := tr.servers[0]
	tr.await("the witness folds its log", func() bool { return w.admin.BriefPage().Applied > 0 })
	for _, c := range []struct {
		request []byte
		want    command.Code
	}{
		{nettest.Dirty(command.Get{Key: "key000001"}), command.CodeNotSupported},
		{nettest.Get("key000001"), command.CodeNotMaster},
		{wire.AppendCommand(nil, wire.OpGetDB), command.CodeNotSupported},
	} {
		p := nettest.Connect(t, w.ClientAddrs()[0])
		p.Send(c.request)
		require.Equal(t, c.want, p.Receive(wire.OpGetDB).Err.Code)
	}
	tr.stop(m)
	require.False(t, w.Status().Serving)
	require.True(t, w.admin.BriefPage().Witness)
}
