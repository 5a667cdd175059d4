package harness

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// exitDamaged is the exit status of a command that has found corruption.
const exitDamaged = 9

// StoreFile returns the path of a node's store file.
func (c *Operator) StoreFile(node string) string {
	n := c.Config().Node(node)
	return filepath.Join(n.Home, n.StoreFile())
}

// LogSegments returns the paths of a node's uncompressed log segments, in lexical order.
func (c *Operator) LogSegments(node string) []string {
	paths, err := filepath.Glob(filepath.Join(c.Config().Node(node).Home, "*.tlog"))
	require.NoError(c.t, err)
	return paths
}

// CorruptLog damages every record that contains marker in a node's uncompressed log segments, and
// confirms the damage. A running node is paused meanwhile.
func (c *Operator) CorruptLog(node, marker string) {
	c.t.Helper()
	defer c.Freeze(node)()
	corrupt(c.t, marker, c.LogSegments(node)...)
	out, status := c.Run("log", "verify", CopyDir(c.t, c.Config().Node(node).Home))
	require.Equal(c.t, exitDamaged, status, "the log of %s should be damaged: %s", node, out)
}

// CorruptStore damages every page that contains marker in a node's store, and confirms the damage. A
// running node is paused meanwhile.
func (c *Operator) CorruptStore(node, marker string) {
	c.t.Helper()
	defer c.Freeze(node)()
	corrupt(c.t, marker, c.StoreFile(node))
	out, status := c.Run("store", "check", filepath.Join(CopyDir(c.t, c.Config().Node(node).Home), node+".db"))
	require.Equal(c.t, exitDamaged, status, "the store of %s should be damaged: %s", node, out)
}

// corrupt overwrites two bytes of every occurrence of marker in the files, in place. At least one
// file must contain the marker.
func corrupt(t testing.TB, marker string, paths ...string) {
	t.Helper()
	hits := 0
	for _, path := range paths {
		content, err := os.ReadFile(path)
		require.NoError(t, err)
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		require.NoError(t, err)
		for from := 0; ; from++ {
			i := bytes.Index(content[from:], []byte(marker))
			if i < 0 {
				break
			}
			from += i
			_, err := f.WriteAt([]byte{0xa5, 0x5a}, int64(from))
			require.NoError(t, err)
			hits++
		}
		require.NoError(t, f.Sync())
		require.NoError(t, f.Close())
	}
	require.Positive(t, hits, "%v do not contain %q", paths, marker)
}

// RequireIntactFiles stops all nodes and verifies their logs and stores.
func (c *Operator) RequireIntactFiles() {
	c.t.Helper()
	require.NoError(c.t, c.Failed())
	c.StopNodes(c.Names()...)
	for _, node := range c.Names() {
		c.MustRun("log", "verify", c.Config().Node(node).Home)
		c.MustRun("store", "check", c.StoreFile(node))
	}
}

// Freeze pauses a node if it is running, so that its files do not change until resume is called.
func (c *Operator) Freeze(node string) (resume func()) {
	c.t.Helper()
	if c.PID(node) == 0 {
		return func() {}
	}
	c.Pause(node)
	return func() { c.SignalNodes(syscall.SIGCONT, node) }
}

// Pause sends SIGSTOP to a node. On Linux, it also waits until all threads of the node have stopped.
func (c *Operator) Pause(node string) {
	c.t.Helper()
	Pause(c.t, c.Cluster, node)
}

// checkStopped returns an error unless every thread of the process has stopped. The threads keep running for a
// moment after SIGSTOP has been sent.
func checkStopped(pid int) error {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	for _, path := range threads {
		if status, err := os.ReadFile(path); err != nil || !bytes.Contains(status, []byte("(stopped)")) {
			return fmt.Errorf("%s does not report a stopped thread", path)
		}
	}
	return err
}

// CopyDir copies a directory to a new temporary directory, and returns the path of the copy.
func CopyDir(t testing.TB, dir string) string {
	t.Helper()
	disk := filepath.Join(Dir(t), "disk")
	require.NoError(t, os.CopyFS(disk, os.DirFS(dir)))
	return disk
}
