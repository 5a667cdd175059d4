//go:build e2e

package scale

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// The performance targets under sustained load.
const (
	// targetStall is the longest time without an acknowledged update.
	targetStall = 250 * time.Millisecond
	// targetDiskGrowth is the disk use in the second half of the test relative to the first half.
	targetDiskGrowth = 1.1
)

// Segments are so small and checkpoints so frequent that every node is always busy with
// maintenance.
func TestUpdatesContinueDuringMaintenance(t *testing.T) {
	// Under load, a node compresses only segments that shrink well.
	keys := rawload.Keys{Count: 100_000, Value: valueBytes, Zeros: true}
	length := harness.Duration(10*time.Minute, 5*time.Second)
	segmentBytes := harness.Size(4<<20, 512<<10)
	requireSpaceFor(t, keys.Count)
	c := newCluster(t, localcluster.Options{Settings: []localcluster.Setting{
		{Key: "tlog_max_size", Value: strconv.Itoa(segmentBytes)},
		{Key: "log_retention", Value: strconv.Itoa(4 * segmentBytes)},
		{Key: "checkpoint_period", Value: "1s"},
	}})
	startNodes(t, c)
	var nodes []*maintenance
	for _, name := range c.Names() {
		nodes = append(nodes, &maintenance{node: name, compressed: map[int]bool{}})
	}

	workload := closedLoad(t, c, peakClients, keys.Updates())
	background(t, workload.Run)
	sleep(t, harness.Size(3*time.Second, time.Second))
	workload.Recorder.Take()

	// The latencies prove nothing unless every node has done every kind of maintenance, so a short
	// run on a slow machine continues until that is the case.
	incomplete := func(m *maintenance) bool { return !m.didEverything() }
	total := workload.Recorder.Take()
	var diskSamples []int64 // bytes used by the largest node, once per second
	start := time.Now()
	for len(diskSamples) < 2 || time.Since(start) < length || slices.ContainsFunc(nodes, incomplete) {
		require.Less(t, time.Since(start), length+5*time.Minute, "some maintenance never ran: %v", nodes)
		require.NoError(t, c.Failed())
		sleep(t, time.Second)
		var largest int64
		for _, m := range nodes {
			m.observe(t, c)
			largest = max(largest, diskUse(t, filepath.Join(c.Dir(), m.node), "*"))
		}
		diskSamples = append(diskSamples, largest)
		if len(diskSamples)%10 == 0 {
			window := workload.Recorder.Take()
			total.Add(&window)
			harness.LogWindow(t, fmt.Sprintf("%d MiB on disk", largest>>20), &window)
		}
	}
	window := workload.Recorder.Take()
	total.Add(&window)

	harness.LogWindow(t, "total", &total)
	harness.LogAtMost(t, "longest stall", total.Stall, targetStall)
	// Disk use rises and falls with rolls and compression, so the halves are compared by median.
	middle := len(diskSamples) / 2
	growth := float64(harness.Median(diskSamples[middle:])) / float64(harness.Median(diskSamples[:middle]))
	harness.LogAtMost(t, "growth of disk use", growth, targetDiskGrowth)
	t.Logf("peak disk use of a node: %d MiB", slices.Max(diskSamples)>>20)
	for _, m := range nodes {
		page := status(t, c, m.node)
		t.Logf("%v; %d pages written, store of %d MiB, log of %d MiB in %d files, longest fsync %.3fs",
			m, page.Store.PagesWritten, page.Store.FileBytes>>20, page.Log.SizeBytes>>20, page.Log.Files, page.LongestSync)
	}
}

// maintenance counts the maintenance that a node has done. It derives the counts for the log from
// the names of the segment files, because the status page describes only the current files.
type maintenance struct {
	node        string
	checkpoints int
	rolls       int
	removals    int
	// compressed holds the numbers of the compressed segments seen so far. It lacks segments that
	// were compressed and removed between two observations.
	compressed map[int]bool
}

func (m *maintenance) observe(t *testing.T, c *localcluster.Cluster) {
	t.Helper()
	// A busy node may fail to respond in time. The next observation makes up for that.
	if page, err := c.Brief(t.Context(), m.node); err == nil {
		m.checkpoints = page.Store.Checkpoints
	}
	files, err := os.ReadDir(c.Config().Node(m.node).Home)
	require.NoError(t, err)
	var segments []int
	for _, file := range files {
		digits, extension, _ := strings.Cut(file.Name(), ".")
		number, err := strconv.Atoi(digits)
		if err != nil || (extension != "tlog" && extension != "tlx") {
			continue
		}
		segments = append(segments, number)
		if extension == "tlx" {
			m.compressed[number] = true
		}
	}
	if len(segments) > 0 {
		const firstSegment = 1
		m.rolls = slices.Max(segments) - firstSegment
		m.removals = slices.Min(segments) - firstSegment
	}
}

func (m *maintenance) didEverything() bool {
	return m.checkpoints > 0 && m.rolls > 0 && len(m.compressed) > 0 && m.removals > 0
}

func (m *maintenance) String() string {
	return fmt.Sprintf("%s: %d checkpoints, %d rolls, %d compressions, %d removals",
		m.node, m.checkpoints, m.rolls, len(m.compressed), m.removals)
}
