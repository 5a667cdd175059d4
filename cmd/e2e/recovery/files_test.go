//go:build e2e && linux

package recovery

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// noRetention lets collapse remove log segments.
var noRetention = setting("log_retention", 0)

func (c *cluster) home(node string) string { return c.Config().Node(node).Home }

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return content
}

// corruptLog damages the record of a key in a node's log.
func (c *cluster) corruptLog(node, key string) {
	c.t.Helper()
	c.CorruptLog(node, marker(key))
}

// corruptStore damages the page of a key in a node's store.
func (c *cluster) corruptStore(node, key string) {
	c.t.Helper()
	c.CorruptStore(node, marker(key))
}

// collapse writes filler and checkpoints until the nodes' logs contain none of the updates so far.
// It requires the setting noRetention. Unlike "arakoon node collapse", it leaves no second copy of
// the store.
func (c *cluster) collapse(nodes ...string) {
	c.t.Helper()
	var last uint64
	for _, node := range nodes {
		last = max(last, c.BriefStatus(node).Last)
	}
	c.WaitFor("the logs to be collapsed", func(context.Context) error {
		c.set("filler", strings.Repeat("x", 600_000))
		var err error
		for _, node := range nodes {
			c.MustRun("node", "checkpoint", node)
			if first := c.BriefStatus(node).Log.First; first != 0 && first <= last {
				err = fmt.Errorf("the log of %s begins at instance %d, but should begin after %d", node, first, last)
			}
		}
		return err
	})
}

// waitStoreIdle waits until a node is not moving or writing any page of its store.
func (c *cluster) waitStoreIdle(node string) {
	c.t.Helper()
	c.WaitForStatus(node, "to finish writing its store", func(p admin.StatusPage) bool { return !p.Store.Maintenance && p.Store.Writing == 0 })
}

// copyDisk returns a copy of a node's home directory. A running node is paused meanwhile, as for a
// snapshot of a virtual machine.
func (c *cluster) copyDisk(node string) (disk string) {
	c.t.Helper()
	defer c.Freeze(node)()
	return harness.CopyDir(c.t, c.home(node))
}

// removeDisk gives a stopped node an empty home directory, and returns the old one.
func (c *cluster) removeDisk(node string) (disk string) {
	c.t.Helper()
	disk = filepath.Join(harness.Dir(c.t), "disk")
	require.NoError(c.t, os.Rename(c.home(node), disk))
	require.NoError(c.t, os.Mkdir(c.home(node), 0o755))
	return disk
}

// insertDisk replaces the home directory of a stopped node.
func (c *cluster) insertDisk(node, disk string) {
	c.t.Helper()
	require.NoError(c.t, os.RemoveAll(c.home(node)))
	require.NoError(c.t, os.Rename(disk, c.home(node)))
}

// forEachFile calls f for every file in and below dir, except for the output of the process.
func forEachFile(t *testing.T, dir string, f func(path string, content []byte)) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || filepath.Ext(path) == ".out" {
			return err
		}
		content, err := os.ReadFile(path)
		if os.IsNotExist(err) { // A running node has removed or renamed the file.
			return nil
		}
		f(path, content)
		return err
	}))
}

// hasValue reports whether any file in or below a node's home directory contains a key's marker.
func (c *cluster) hasValue(node, key string) (found bool) {
	c.t.Helper()
	forEachFile(c.t, c.home(node), func(_ string, content []byte) {
		found = found || bytes.Contains(content, []byte(marker(key)))
	})
	return found
}

// checksums returns the checksum of every file in or below a node's home directory, by path.
func (c *cluster) checksums(node string) map[string]string {
	c.t.Helper()
	sums := map[string]string{}
	forEachFile(c.t, c.home(node), func(path string, content []byte) {
		sums[path] = fmt.Sprintf("%x", sha256.Sum256(content))
	})
	return sums
}
