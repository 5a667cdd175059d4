package archive

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// describedCatalog builds a catalog in which instance i has an Elapsed time of i hours. Each timeline is
// described by its start, its backups and its end. A backup is verified (v), unverified (u) or damaged (d).
func describedCatalog(t *testing.T, description string) *Catalog {
	c := &Catalog{}
	for k, text := range strings.Split(description, "|") {
		h := c.timeline(k + 1)
		point := func(i core.Instance) Point {
			elapsed := time.Duration(i) * time.Hour
			return Point{Instance: i, Clock: core.LogClock{Time: timeOf(0).Add(elapsed).Add(time.Duration(k) * 5000 * time.Hour), Elapsed: elapsed}}
		}
		for _, field := range strings.Fields(text) {
			var i core.Instance
			_, err := fmt.Sscan(strings.TrimLeft(field, "vud"), &i)
			require.NoError(t, err)
			b := &Backup{Object: Object{Name: field}, Instance: i, Info: &Info{}, Verification: &Verification{}}
			b.Info.Clock = point(i).Clock
			switch field[0] {
			case 'u':
				b.Verification = nil
			case 'd':
				b.Damage = damaged(field, "is damaged")
			case 'v':
			default:
				h.End.Point = point(i)
				if h.Start == nil {
					h.Start = &Start{After: h.End}
				}
				continue
			}
			h.Backups = append(h.Backups, b)
		}
	}
	return c
}

func TestRetention_KeepsTwoVerifiedBackupsAndTheBaseOfEveryRecentPoint(t *testing.T) {
	for description, want := range map[string]string{
		"0 v1 v20 v40 v50 55":                "v1 v20",
		"0 v1 v20 v45 v50 55":                "v1",
		"0 v1 v20 u40 v48 v50 55":            "v1",
		"0 v1 v20 d40 v48 v50 55":            "v1",
		"0 v1 v2 v3 1000":                    "v1",
		"0 v1 v2 u3 d4 u5 1000":              "",
		"0 u1 u2 v3 1000":                    "",
		"0 v1 v2 3 | 500 u501 1000":          "",
		"0 v1 v2 3 | 500 v501 1000":          "v1",
		"0 v1 v2 3 | 500 v501 v502 1000":     "v1 v2",
		"0 v1 v90 100 | 500 v501 v502 503":   "v1", // the gap does not count
		"0 v1 v95 100 | 500 v501 v502 503":   "",   // timeline 1 covers seven of the ten hours
		"0 v1 v990 1000 | 5 v6 v7 8":         "v1", // after a rollback
		"0 v1 9 | 0 u1 50 | 0 v2 v3 5":       "v1", // the unverified backup is the only base
		"0 v1 9 | 0 3 | 0 v2 v3 5":           "",   // a timeline without a backup
		"0 d1 9 | 20 v21 v22 v23 v31 v32 33": "d1 v21",
	} {
		c := describedCatalog(t, description)
		names := c.expire(c.Timelines[len(c.Timelines)-1].End.Clock, 10*time.Hour)
		backups := slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, "/") })
		require.Equal(t, want, strings.Join(backups, " "), description)
	}
}

func TestRetention_KeepsTheSegmentThatContainsTheOldestBackup(t *testing.T) {
	c := describedCatalog(t, "0 v1 v20 v40 1000")
	c.Timelines[0].Segments = []core.Instance{1, 10, 18, 25, 41}
	names := c.expire(c.Timelines[0].End.Clock, time.Hour)
	require.Equal(t, []string{"v1", SegmentName(1, 1), SegmentName(1, 10)}, names)
}

func TestRanges_DoNotBridgeTheGapAfterObjectsThatArrivedLate(t *testing.T) {
	h := describedCatalog(t, "0 u10 v40 v50 60").Timelines[0]
	h.Segments = []core.Instance{1, 9, 20, 38, 51}
	require.EqualValues(t, 60, h.reach(h.Backups[0]).Instance, "nothing has expired yet")

	h.Segments = []core.Instance{9, 38, 51}
	require.Equal(t, h.Backups[0].Info.Point(), h.reach(h.Backups[0]))
	require.EqualValues(t, 60, h.reach(h.Backups[1]).Instance)
}

func TestRanges_ADamagedVerificationRecordDoesNotMakeItsBackupLate(t *testing.T) {
	h := describedCatalog(t, "0 u10 v40 v50 60").Timelines[0]
	h.Segments = []core.Instance{9, 38, 51}
	h.records = []core.Instance{10, 40, 50}
	require.EqualValues(t, 60, h.reach(h.Backups[0]).Instance)
}

func shortRetention(c *cluster) {
	c.options.Interval = 10 * time.Second
	c.options.Retention = 25 * time.Second
}

func (c *cluster) writeFor(d time.Duration) {
	for end := c.now.Add(d); c.now < end; c.pass(2 * time.Second) {
		c.write(1)
	}
}

func TestRetention_EveryDeletionLeavesTheAdvertisedPointsRestorable(t *testing.T) {
	c := runningCluster(t, 1, shortRetention)
	c.changed = func(operation, name string) {
		if operation != "delete" {
			return
		}
		catalog := c.catalog()
		advertised := catalog.Ranges()
		report, err := catalog.Verify(nil)
		require.NoError(t, err)
		require.Empty(t, report.Damage, "after deleting %s", name)
		require.Equal(t, advertised, report.Ranges, "after deleting %s", name)
		require.Less(t, advertised[0].From.Clock.Time, c.master().status().Archived.Time.Add(-c.options.Retention))
	}
	rollBack := c.rollBack()
	c.writeFor(50 * time.Second)
	rollBack()
	c.writeFor(70 * time.Second)
	c.requireIntact(1)
	require.Equal(t, []string{TimelineName(2)}, c.names(timelinePrefix))
	require.Len(t, c.names(backupPrefix), 4)
	require.Len(t, c.names(verifiedPrefix), 4)
	require.Less(t, len(c.names(logPrefix)), 45)
}

func TestRetention_AJumpOfAllClocksExpiresNothing(t *testing.T) {
	c := runningCluster(t, 1)
	for range 3 {
		c.backUp()
	}
	c.wall = c.wall.Add(1000 * 24 * time.Hour)
	c.nodes[0].kill()
	c.nodes[0].start()
	c.write(1)
	c.pass(20 * time.Minute)
	require.Greater(t, c.backUp().Time, c.wall)
	require.Zero(t, c.master().status().Counters.Deleted)
}

func TestRetention_ADeposedMasterDeletesNothing(t *testing.T) {
	c := runningCluster(t, 3, shortRetention)
	old := c.master()
	c.fail("delete", "")
	c.writeFor(50 * time.Second)
	c.awaitProblem(old, core.ArchiveRunning, "cannot delete")
	require.Len(t, c.names(verifiedPrefix), 6, "a failing deletion must not block backups")

	// Between backups, the next job of the bulk worker is a deletion.
	old.hangs = func(kind replica.JobKind) bool {
		return kind == replica.JobBackup && old.status().Progress.Phase == ""
	}
	c.within(time.Minute, "a deletion", func() bool { return len(old.hanging) > 0 })
	old.cut = true
	c.within(time.Minute, "the end of the lease", func() bool { return !old.r.Status(c.now).Serving })
	c.fault = func(n *node, operation, name string) error {
		require.False(t, n == old && operation == "delete", name)
		return nil
	}
	old.hangs = nil
	c.writeFor(10 * time.Second)
	require.NotZero(t, c.master().status().Counters.Deleted)
	c.requireIntact(1)
}

func TestRetention_DeletesOnlyWhileTheLeaseLasts(t *testing.T) {
	c := runningCluster(t, 1, shortRetention)
	m := c.master()
	c.fail("delete", "")
	c.writeFor(50 * time.Second)
	m.hangs = func(kind replica.JobKind) bool { return kind == replica.JobBackup && m.status().Progress.Phase == "" }
	c.within(time.Minute, "a deletion", func() bool { return len(m.hanging) > 0 })
	m.leaseEnd = c.now.Add(10 * time.Millisecond)
	m.wake = c.now
	c.pass(10 * time.Millisecond)
	c.fault = nil
	m.hangs = nil
	c.writeFor(20 * time.Second)
	require.Zero(t, m.status().Counters.Deleted)
	m.leaseEnd = 0
	c.writeFor(2 * time.Second)
	require.NotZero(t, m.status().Counters.Deleted)
}
