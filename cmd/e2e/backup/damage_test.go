//go:build e2e

package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// exitDamaged is the exit status of a command that has found corruption.
const exitDamaged = 9

var corruptions = map[string]func([]byte) []byte{
	"truncated": func(data []byte) []byte { return data[:len(data)*2/3] },
	"flipped": func(data []byte) []byte {
		data[len(data)*2/3] ^= 1
		return data
	},
}

func corrupt(t *testing.T, path string, change func([]byte) []byte) {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.Remove(path)) // the file may be read-only
	require.NoError(t, os.WriteFile(path, change(data), 0o600))
}

// requireRefused checks that verify and restore both refuse source with the given phrases, and that
// restore leaves no file behind.
func (c *cluster) requireRefused(source string, phrases ...string) {
	c.t.Helper()
	for _, args := range [][]string{{"backup", "verify", source}, {"restore", source, "--node", founder}} {
		out, status := c.Run(args...)
		require.Equal(c.t, exitDamaged, status, "arakoon %v: %s", args, out)
		for _, phrase := range phrases {
			require.Contains(c.t, out, phrase, "arakoon %v", args)
		}
	}
	files, err := os.ReadDir(c.Config().Node(founder).Home)
	require.NoError(c.t, err)
	require.Empty(c.t, files)
}

func TestDamagedBackupsAreRefused(t *testing.T) {
	// The archive gets two full backups, and at least three segments after the second one.
	dir := harness.Dir(t)
	c := startCluster(t, dir, localcluster.Options{})
	w := c.startWorkload()
	c.MustRun("backup", "create")
	for range 4 {
		c.waitArchived(w.waitForWrites(2).instance)
	}
	writes := w.finish()
	c.waitArchived(writes[len(writes)-1].instance)
	c.StopNodes(c.Names()...)
	catalog, err := archive.ReadCatalog(harness.OpenBucket(t, dir))
	require.NoError(t, err)
	timeline := catalog.Timelines[0]
	require.Len(t, timeline.Backups, 2)
	older := timeline.Backups[0].Name
	newer := timeline.Backups[1].Name

	// withCopy runs a subtest with empty machines and a copy of the archive.
	withCopy := func(name string, test func(t *testing.T, restored *cluster, source string)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source := harness.Dir(t)
			require.NoError(t, os.CopyFS(source, os.DirFS(dir)))
			test(t, c.beside(t), source)
		})
	}
	// segmentCase damages the segment at an index, and restores the point that the refusal names.
	segmentCase := func(name string, index int, damage func(t *testing.T, path string)) {
		withCopy(name, func(t *testing.T, restored *cluster, source string) {
			first := timeline.Segments[index]
			object := archive.SegmentName(timeline.Number, first)
			damage(t, filepath.Join(source, object))
			restored.requireRefused(source, object, fmt.Sprintf("The latest point that can be restored is instance %d ", first-1))
			restored.restoreAlone(source, "--to-instance", fmt.Sprint(first-1))
			// The recorded instance of a write can be later than the one that applied it. The write after
			// the last certain one may therefore be included too.
			n := slices.IndexFunc(writes, func(w write) bool { return w.instance >= uint64(first) })
			if n < 0 {
				n = len(writes)
			} else if stateAfter(writes[:n+1]).differences(restored.read()) == "" {
				n++
			}
			restored.requireState(stateAfter(writes[:n]))
		})
	}

	last := len(timeline.Segments) - 1
	segmentCase("missing segment", last-1, func(t *testing.T, path string) { require.NoError(t, os.Remove(path)) })
	for name, change := range corruptions {
		damage := func(t *testing.T, path string) { corrupt(t, path, change) }
		segmentCase(name+" segment", last-1, damage)
		segmentCase(name+" last segment", last, damage)
		withCopy(name+" file", func(t *testing.T, restored *cluster, source string) {
			file := filepath.Join(source, newer)
			damage(t, file)
			restored.requireRefused(file, filepath.Base(file))
		})
		withCopy(name+" full backups", func(t *testing.T, restored *cluster, source string) {
			damage(t, filepath.Join(source, older))
			damage(t, filepath.Join(source, newer))
			restored.requireRefused(source, "full/000001/", "No point can be restored")
		})
		withCopy(name+" full backup is bypassed", func(t *testing.T, restored *cluster, source string) {
			damage(t, filepath.Join(source, newer))
			out, status := restored.Run("backup", "verify", source)
			require.Equal(t, exitDamaged, status, out)
			require.Contains(t, out, newer)
			require.Contains(t, out, fmt.Sprintf("The latest point that can be restored is instance %d ", timeline.End.Instance))
			require.Contains(t, restored.restoreAlone(source), newer)
			restored.requireState(stateAfter(writes))
		})
	}
}

func TestSeparateDirectoryOnEachNodeIsReported(t *testing.T) {
	// The nodes share one file system, so each needs its own configuration file to get its own directory.
	shared := harness.Dir(t)
	c := harness.NewOperator(t, localcluster.Options{Settings: []localcluster.Setting{{Key: "backup_destination", Value: shared}}})
	text, err := os.ReadFile(c.ConfigPath())
	require.NoError(t, err)
	for _, node := range c.Names() {
		dir := filepath.Join(shared, node)
		require.NoError(t, os.Mkdir(dir, 0o700))
		file := filepath.Join(c.Dir(), node+".ini")
		require.NoError(t, os.WriteFile(file, []byte(strings.Replace(string(text), shared, dir, 1)), 0o600))
		c.UseConfig(node, file)
	}
	c.StartNodes(c.Names()...)
	c.WaitHealthy()
	c.MustRun("backup", "create")
	master := c.Master()
	followers := slices.DeleteFunc(c.Names(), func(node string) bool { return node == master })
	for _, node := range followers {
		c.WaitForAdvice(node + `\b.*has no marker file`)
	}

	c.MoveMaster(followers[0])
	c.MustRun("set", "key", "value")
	require.Contains(t, c.MustFail("backup", "create"), "has no marker file")
	c.WaitForStatus(followers[0], "to report its directory", func(page admin.StatusPage) bool { return page.Backup.WrongMarker })
	for _, node := range followers {
		files, err := os.ReadDir(filepath.Join(shared, node))
		require.NoError(t, err)
		require.Empty(t, files, "%s wrote to a directory without the marker", node)
	}
}
