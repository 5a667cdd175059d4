//go:build e2e

package backup

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// TestUpgradeLosesNothingAndKeepsBackupsRestorable upgrades a cluster of the previous release node by
// node under load. The working tree then restores the archive, to which both builds have written, and
// the backup files of the previous release.
func TestUpgradeLosesNothingAndKeepsBackupsRestorable(t *testing.T) {
	current := harness.Binary(t)
	d := destination{location: harness.Dir(t)}
	c := startCluster(t, d.location, localcluster.Options{Binary: harness.BinaryAt(t, harness.PreviousRelease)})
	w := c.startWorkload()
	c.requireProgress(w)

	var files backupFiles
	var inFiles state
	w.whilePaused(func(now state) {
		files = c.writeBackupFiles()
		inFiles = now
	})
	c.requireProgress(w)
	beforeUpgrade := w.record()
	lastOldInstance := beforeUpgrade[len(beforeUpgrade)-1].instance
	c.waitArchived(lastOldInstance)

	c.upgrade(w, current)
	writes := w.finish()
	c.requireState(stateAfter(writes))
	live := c.read()
	last := c.Applied(c.Master())
	require.Nil(t, c.waitArchived(last).LastGap)
	c.requireNoGap(d, writes[0].instance, last)
	require.NoError(t, c.Failed())

	t.Run("archive", func(t *testing.T) {
		restored := c.beside(t)
		restored.restore()
		restored.requireState(live)
	})
	t.Run("archive before the upgrade", func(t *testing.T) {
		restored := c.beside(t)
		restored.restoreAlone("--to-instance", fmt.Sprint(lastOldInstance))
		restored.requireState(stateAfter(beforeUpgrade))
	})
	t.Run("backup create", func(t *testing.T) {
		restored := c.beside(t)
		restored.restoreAlone(files.full)
		restored.requireState(inFiles)
	})
	for command, file := range map[string]string{"node backup": files.nodeBackup, "backup-db": files.backupDB} {
		t.Run(command, func(t *testing.T) {
			restored := c.beside(t)
			restored.restoreAlone(file, "--admin", "admin") // A store file contains no users.
			require.Empty(t, inFiles.differences(restored.read()))
		})
	}
}

// TestPreviousReleaseRunsWhatAHeldClusterHasCreated checks the backups of a new cluster whose protocol version is
// held, and the clusters that are restored and recovered from it.
func TestPreviousReleaseRunsWhatAHeldClusterHasCreated(t *testing.T) {
	current, previous := harness.Binary(t), harness.BinaryAt(t, harness.PreviousRelease)
	hold := localcluster.Setting{Key: "max_protocol_version", Value: fmt.Sprint(harness.PreviousVersion)}
	c := startCluster(t, harness.Dir(t), localcluster.Options{Settings: []localcluster.Setting{hold}})
	w := c.startWorkload()
	c.requireProgress(w)
	w.finish()
	live := c.read()
	c.waitArchived(c.Applied(c.Master()))
	goBack := func(c *cluster) {
		for _, node := range c.Names() {
			c.Use(node, previous)
		}
		c.join()
		c.requireState(live)
	}

	for name, binary := range map[string]string{"the working tree": current, "the previous release": previous} {
		t.Run("restore with "+name, func(t *testing.T) {
			restored := c.beside(t)
			restored.Binary = binary
			restored.MustRun("restore", "--node", founder)
			goBack(restored)
		})
	}
	t.Run("restore without the option", func(t *testing.T) {
		restored := c.beside(t)
		require.NoError(t, restored.Edit(func(text string) string { return strings.Replace(text, hold.Key, "#", 1) }))
		require.Contains(t, restored.MustRun("restore", "--node", founder), "which ends any hold")
	})

	c.StopNodes(c.Names()...)
	require.Contains(t, c.MustRun("cluster", "recover", founder, "--yes"), "the protocol version is held")
	c.join()
	c.put()
	live = c.read()
	c.StopNodes(c.Names()...)
	goBack(c)
	c.waitArchived(c.Applied(c.Master()))
}

// TestFilesAndBackupsOfThirdReleaseAreReadable stops all nodes before it exchanges the binary, because
// a rolling upgrade cannot skip a release.
func TestFilesAndBackupsOfThirdReleaseAreReadable(t *testing.T) {
	c := startCluster(t, harness.Dir(t), localcluster.Options{Binary: harness.BinaryAt(t, harness.ThirdRelease)})
	w := c.startWorkload()
	c.requireProgress(w)
	w.finish()
	want := c.read()
	files := c.writeBackupFiles()
	c.waitArchived(c.Applied(c.Master()))
	c.StopNodes(c.Names()...)

	c.Binary = harness.Binary(t)
	for name, args := range map[string][]string{
		"archive":       nil,
		"backup create": {files.full},
		"node backup":   {files.nodeBackup, "--admin", "admin"}, // A store file contains no users.
	} {
		t.Run(name, func(t *testing.T) {
			restored := c.beside(t)
			restored.restoreAlone(args...)
			require.Empty(t, want.differences(restored.read()))
		})
	}

	for _, node := range c.Names() {
		c.Use(node, c.Binary)
	}
	c.StartNodes(c.Names()...)
	c.WaitHealthy()
	c.requireState(want)
}

// backupFiles holds the paths of the files from "backup create", "node backup" and "--backup-db".
type backupFiles struct{ full, nodeBackup, backupDB string }

func (c *cluster) writeBackupFiles() backupFiles {
	c.t.Helper()
	dir := harness.Dir(c.t)
	files := backupFiles{
		full:       filepath.Join(dir, "full.backup"),
		nodeBackup: filepath.Join(dir, "node-backup.db"),
		backupDB:   filepath.Join(dir, "backup-db.db"),
	}
	c.MustRun("backup", "create", files.full)
	master := c.Master()
	c.MustRun("node", "backup", master, files.nodeBackup)

	// The master refuses --backup-db.
	follower := c.Names()[0]
	if follower == master {
		follower = c.Names()[1]
	}
	host, port, err := net.SplitHostPort(c.Address(follower))
	require.NoError(c.t, err)
	ca := c.Config().TLS.CA
	c.MustRun("--backup-db", c.Config().ClusterID, host, port, files.backupDB,
		"-tls-ca-cert", ca,
		"-tls-cert", filepath.Join(filepath.Dir(ca), "admin.crt"),
		"-tls-key", filepath.Join(filepath.Dir(ca), "admin.key"))
	return files
}

// upgrade restarts one node after the other with binary, which also runs all later commands.
//
// After each restart, the upgraded node and the node that is upgraded last take turns as master. Each
// build therefore forwards updates to the other one, and continues the archive of the other one.
func (c *cluster) upgrade(w *workload, binary string) {
	c.t.Helper()
	c.Binary = binary
	names := c.Names()
	last := names[len(names)-1]
	for _, node := range names {
		c.StopNodes(node)
		c.Use(node, binary)
		c.StartNodes(node)
		c.WaitHealthy()
		c.MoveMaster(node)
		c.requireProgress(w)
		if node != last {
			c.MoveMaster(last)
			c.requireProgress(w)
		}
	}
	for _, node := range names {
		c.WaitForStatus(node, "to use the current protocol version", func(p admin.StatusPage) bool {
			return p.Version == core.Version
		})
	}
	c.requireProgress(w)
}

// requireProgress waits for further writes, compares the cluster with the workload's record, and waits
// until those writes are archived. A comparison at the end of the test would not suffice, because the
// workload overwrites its keys and would thereby hide a lost write.
func (c *cluster) requireProgress(w *workload) {
	c.t.Helper()
	last := w.waitForWrites(10)
	w.whilePaused(func(now state) { require.Empty(c.t, now.differences(c.read())) })
	c.waitArchived(last.instance)
}

// whilePaused calls f between two writes, with the state that the writes so far have produced.
func (w *workload) whilePaused(f func(now state)) {
	w.turn.Lock()
	defer w.turn.Unlock()
	f(stateAfter(w.record()))
}
