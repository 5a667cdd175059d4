//go:build e2e && linux

package system

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// A node whose files are deleted still has its open descriptors. It must write the files again, so
// that the data survives a crash.
func TestNodeRewritesDeletedFiles(t *testing.T) {
	c := startCluster(t, 1)
	node := c.Names()[0]
	c.mustRun("set", "before", "1")
	c.removeFiles(node, "*")
	waitFor(t, harness.Timeout, func() error {
		page, err := c.Brief(t.Context(), node)
		if err == nil && page.Scrub.Repairs == 0 {
			return errors.New("the node has not repaired anything")
		}
		return err
	})
	c.waitHealthy(node)
	c.waitForSuccess(harness.Timeout, "set", "after", "2")

	require.NoError(t, c.Kill(node))
	c.startAll()
	require.Equal(t, "1\n", c.mustRun("get", "before"))
	require.Equal(t, "2\n", c.mustRun("get", "after"))
}

// A node reports that it is healthy only when it votes again. An operator who waits for that can
// therefore replace all disks, one at a time. Replacing two at once loses the majority.
func TestClusterSurvivesRollingDiskReplacement(t *testing.T) {
	c := startCluster(t, 3)
	replaceDisks := func(nodes ...string) {
		for _, node := range nodes {
			require.NoError(t, c.Kill(node))
			c.removeFiles(node, "*")
		}
		require.NoError(t, harness.StartAll(c.Cluster))
	}
	for _, node := range c.Names() {
		replaceDisks(node)
		c.waitHealthy(node)
	}
	require.Equal(t, "1\n", c.mustRun("get", "a"))

	replaceDisks(c.Names()[:2]...)
	waitFor(t, 20*time.Second, func() error {
		if out, _ := c.run("status"); !strings.Contains(out, "a majority is 2") {
			return fmt.Errorf("status does not report the lost majority: %s", out)
		}
		return nil
	})
}

// A node that has lost its whole log, but not its store, starts and votes again.
func TestNodeRecoversFromDeletedLog(t *testing.T) {
	c := startCluster(t, 3, localcluster.Setting{Key: "checkpoint_entries", Value: "1"})
	master, followers := c.roles()
	node := followers[0]
	c.writeBatches()
	require.NoError(t, c.Kill(node))
	c.removeFiles(node, "ID*", "*.tl*")
	require.NoError(t, c.Start(node))
	c.waitHealthy(node)

	require.NoError(t, c.Kill(master)) // Now the majority needs the recovered node.
	c.waitWritable()
	require.Equal(t, "v\n", c.mustRun("get", "k"))
}

// A node that has missed many large updates reports that it is healthy only when it has them.
// Otherwise the next step of a rolling restart would stall updates while it catches up.
func TestHealthyNodeHasCaughtUpOnLargeUpdates(t *testing.T) {
	values := harness.Size(100, 20)
	c := startCluster(t, 3)
	_, followers := c.roles()
	require.NoError(t, c.Kill(followers[0]))
	c.writeValues(values, 7_000_000, values)
	require.NoError(t, c.Start(followers[0]))
	c.waitHealthy(followers[0])

	require.NoError(t, c.Kill(followers[1]))
	start := time.Now()
	c.mustRun("set", "y", "1")
	require.Less(t, time.Since(start), 2*time.Second, "duration of the first update that needs the restarted node")
}

// A follower with a flipped bit in an old log record recovers from its peers and votes again.
func TestFollowerRecoversFromCorruptLogRecord(t *testing.T) {
	c := startCluster(t, 3)
	_, followers := c.roles()
	node := followers[0]
	c.writeBatches()
	require.NoError(t, c.Kill(node))
	segment, offsets := c.logBatches(node, 4)
	flipBit(t, segment, offsets[0]+inBatchBody)
	require.NoError(t, c.Start(node))
	c.writeBatches()
	c.waitHealthy(node)

	require.NoError(t, c.Kill(followers[1])) // Now the majority needs the recovered node.
	c.mustRun("set", "y", "1")
}

// A disk corrupts a batch that it had reported as durable, and a power failure tears the next
// one. This must be reported as damage, not as a harmless torn write.
func TestCorruptionBeforeTornWriteIsReportedAsDamage(t *testing.T) {
	const exitDamaged = 9
	c := startCluster(t, 1)
	node := c.Names()[0]
	c.writeBatches()
	require.NoError(t, c.Kill(node))
	segment, offsets := c.logBatches(node, 2)
	flipBit(t, segment, offsets[0]+inBatchBody)
	flipBit(t, segment, offsets[1]+inBatchHeader)

	out, status := c.run("log", "verify", c.home(node))
	require.Equal(t, exitDamaged, status, out)
	require.Regexp(t, fmt.Sprintf(`DAMAGED 001.tlog: batch \d+ at offset %d:`, offsets[0]), out)
}

// removeFiles removes the files in a node's home that match the patterns. Each pattern must match.
func (c *cluster) removeFiles(node string, patterns ...string) {
	for _, pattern := range patterns {
		paths, err := filepath.Glob(filepath.Join(c.home(node), pattern))
		require.NoError(c.t, err)
		require.NotEmpty(c.t, paths, "%s has no file %s", node, pattern)
		for _, path := range paths {
			require.NoError(c.t, os.RemoveAll(path))
		}
	}
}

// writeBatches sets the key "k" to "v" ten times, so that the log has ten more batches.
func (c *cluster) writeBatches() {
	for range 10 {
		c.mustRun("set", "k", "v")
	}
}

// These are offsets from the start of a batch in the log.
const (
	inBatchHeader = 8
	inBatchBody   = 150
)

// logBatches returns the path of a stopped node's only log segment, and the offsets of its last n
// batches in ascending order.
func (c *cluster) logBatches(node string, n int) (segment string, offsets []int64) {
	dump := c.mustRun("log", "dump", c.home(node))
	for line := range strings.Lines(dump) {
		var number, offset int64
		if _, err := fmt.Sscanf(line, "  batch %d at %d:", &number, &offset); err == nil {
			offsets = append(offsets, offset)
		}
	}
	require.GreaterOrEqual(c.t, len(offsets), n, "number of batches in this log: %s", dump)
	return filepath.Join(c.home(node), "001.tlog"), offsets[len(offsets)-n:]
}

func flipBit(t *testing.T, path string, offset int64) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	defer f.Close()
	var b [1]byte
	_, err = f.ReadAt(b[:], offset)
	require.NoError(t, err)
	b[0] ^= 0x10
	_, err = f.WriteAt(b[:], offset)
	require.NoError(t, err)
}
