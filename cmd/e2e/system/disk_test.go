//go:build e2e && linux

package system

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// startOnOwnDisks starts three nodes that each have a file system of the given size.
func startOnOwnDisks(t *testing.T, sizeMiB int) *cluster {
	c := newCluster(t, 3)
	for _, name := range c.Names() {
		harness.MountExt4Home(t, c.Cluster, name, int64(sizeMiB)<<20)
	}
	c.startAll()
	return c
}

// Overwriting 5 MB of data produces more log than the disk can hold. The nodes must remove old
// log segments instead of refusing updates.
func TestOverwritesDoNotFillSmallDisk(t *testing.T) {
	sizeMiB := harness.Size(900, 200)
	c := startOnOwnDisks(t, sizeMiB)
	c.writeValues(sizeMiB, 1_000_000, 5)
}

// Another program's files can use up all inodes while df still shows free space. The nodes then
// refuse updates with the reason, but can still restart and delete keys.
func TestNodesSurviveInodeExhaustion(t *testing.T) {
	c := newCluster(t, 3)
	for _, name := range c.Names() {
		harness.MountHome(t, c.Cluster, name, "-t", "tmpfs", "-o", "mode=700,size=1g,nr_inodes=40", "none")
	}
	c.startAll()
	c.mustRun("set", "k", "v")
	for _, name := range c.Names() {
		waitFor(t, 20*time.Second, func() error {
			_, err := os.Stat(filepath.Join(c.home(name), "reserve"))
			return err
		})
		var err error
		for i := 0; err == nil; i++ {
			err = os.WriteFile(filepath.Join(c.home(name), fmt.Sprint("junk", i)), nil, 0o600)
		}
		require.ErrorIs(t, err, syscall.ENOSPC)
	}

	// Each node checks its disk once per second, and a master first tries to hand over.
	c.waitForFailure(10*time.Second, "room", "set", "k", "w")

	for _, name := range c.Names() {
		require.NoError(t, c.Kill(name))
		require.NoError(t, c.Start(name))
	}
	c.mustRun("delete", "k")
	require.NoError(t, c.Failed())
}

// While the master's disk hangs, updates continue, and its metrics include the unfinished fsync.
func TestUpdatesContinueWhileMasterDiskHangs(t *testing.T) {
	harness.RequireTools(t, "fsfreeze")
	c := startOnOwnDisks(t, harness.Size(600, 200))
	master, _ := c.roles()
	mustExec(t, "fsfreeze", "--freeze", c.home(master))
	defer mustExec(t, "fsfreeze", "--unfreeze", c.home(master))

	for range 10 {
		c.mustRun("set", "b", "1")
		time.Sleep(500 * time.Millisecond)
	}
	health, _ := c.run("node", "health", master)
	require.Greater(t, c.metric(master, "arakoon_log_fsync_max_seconds"), 2.0,
		"the metric omits the fsync that hangs; node health reports: %s", health)
}

// metric returns the current value of one of a node's metrics.
func (c *cluster) metric(node, name string) float64 {
	web := http.Client{Timeout: 5 * time.Second}
	resp, err := web.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", c.Config().Node(node).AdminPort))
	require.NoError(c.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(c.t, err)
	match := regexp.MustCompile(`(?m)^` + name + `\b.* (\S+)$`).FindSubmatch(body)
	require.NotNil(c.t, match, "%s has no metric %s", node, name)
	value, err := strconv.ParseFloat(string(match[1]), 64)
	require.NoError(c.t, err)
	return value
}

// A node starts even if the disk of its log files is full, and logs again once space is free.
func TestNodeStartsWithFullLogDisk(t *testing.T) {
	harness.RequireRoot(t, "mount a file system")
	logDir := harness.Dir(t)
	if err := syscall.Mount("tmpfs", logDir, "tmpfs", 0, "mode=700,size=32k"); err != nil {
		harness.Skip(t, "this test needs to mount a tmpfs: %v", err)
	}
	t.Cleanup(func() { assert.NoError(t, syscall.Unmount(logDir, 0)) })
	filler := filepath.Join(logDir, "filler")
	require.ErrorIs(t, os.WriteFile(filler, make([]byte, 64<<10), 0o600), syscall.ENOSPC)

	c := startCluster(t, 1, localcluster.Setting{Key: "log_dir", Value: logDir})
	node := c.Names()[0]

	require.NoError(t, os.Remove(filler))
	waitFor(t, 10*time.Second, func() error {
		require.NoError(t, c.Signal(node, syscall.SIGHUP))
		log, err := os.ReadFile(filepath.Join(logDir, node+".log"))
		if err == nil && !strings.Contains(string(log), "reopened the log files") {
			return errors.New("the node has not logged that it reopened its log file")
		}
		return err
	})
	require.NoError(t, c.Failed())
	require.NoError(t, c.Stop(node))
}
