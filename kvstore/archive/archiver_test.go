package archive

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
)

func eachSize(t *testing.T, test func(t *testing.T, size int)) {
	for _, size := range []int{1, 2, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) { test(t, size) })
	}
}

func stop(c *cluster) func(*replica.Replica, any) {
	return func(r *replica.Replica, tag any) { r.Stop(c.now, tag) }
}

func TestArchiver_EveryWriteCanBeRestoredASecondLater(t *testing.T) {
	eachSize(t, func(t *testing.T, size int) {
		c := runningCluster(t, size)
		for range 5 {
			i := c.write(7)
			c.requireIntact(1)
			_, chain := c.restore(Target{Instance: i - 3})
			require.Equal(t, c.chains[i-3], chain)
		}
		s := c.master().status()
		require.Zero(t, s.Lag)
		require.Nil(t, s.LastGap)
		require.Zero(t, s.Counters.Errors)
		require.LessOrEqual(t, s.Counters.Segments, uint64(8), "writes must share segments")
		require.Len(t, c.names(backupPrefix), 1)
	})
}

func TestArchiver_AnIdleClusterKeepsAdvancingTheRange(t *testing.T) {
	c := runningCluster(t, 3)
	last := c.write(1)
	written := c.wall.Add(c.now.Sub(0))
	c.pass(3100 * time.Millisecond)
	i, _ := c.restore(Target{Time: written.Add(time.Second)})
	require.Equal(t, last, i)

	segments := len(c.names(logPrefix))
	c.pass(3 * time.Minute)
	require.Greater(t, c.master().status().Archived.Time, written.Add(2*time.Minute))
	require.LessOrEqual(t, len(c.names(logPrefix))-segments, 8)
}

func TestArchiver_ABacklogIsWrittenInBoundedSegmentsWithoutPauses(t *testing.T) {
	c := runningCluster(t, 3, func(c *cluster) { c.options.SegmentBytes = 5000 })
	c.write(100)
	c.requireIntact(1)
	for _, name := range c.names(logPrefix) {
		require.Less(t, len(c.shared[name]), 7000)
	}
}

func TestArchiver_ANewMasterContinuesAtOnceWithoutAFullBackup(t *testing.T) {
	c := runningCluster(t, 3)
	for range 3 {
		last := c.write(3)
		old := c.master()
		old.kill()
		m := c.master()
		m.hangs = func(kind replica.JobKind) bool { return kind == replica.JobBackup }
		c.within(10*time.Millisecond, "archiving", func() bool { return m.status().Archived.Instance >= last })
		m.hangs = nil
		old.start()
		c.pass(3 * time.Second)
		c.requireIntact(1)
	}
	require.Len(t, c.names(backupPrefix), 1)
}

func TestArchiver_AnOutageLeavesNoGapEvenIfTheMasterChanges(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		c := runningCluster(t, 3)
		text := "injected fault"
		c.fail("", "")
		if hangs {
			text = "did not respond"
			for _, n := range c.nodes {
				n.hangs = always
			}
		}
		c.write(40)
		c.awaitProblem(c.master(), core.ArchiveFailing, text)
		c.pass(10 * time.Second)
		require.Greater(t, c.master().status().Lag, 10*time.Second)
		require.ErrorContains(t, c.request(c.master(), (*replica.Replica).BackUp).Err, text)
		c.collapse()
		c.master().kill()
		c.write(40)
		c.pass(time.Minute)
		c.collapse()

		c.fault = nil
		for _, n := range c.nodes {
			n.hangs = nil
		}
		c.pass(time.Second)
		c.requireIntact(1)
		require.Empty(t, c.master().status().Problem)
	}
}

func TestArchiver_AWriteWithAnUnknownOutcomeIsNotRepeated(t *testing.T) {
	for _, prefix := range []string{MarkerName, timelinePrefix, logPrefix, backupPrefix, verifiedPrefix} {
		failures := 0
		c := newCluster(t, 1)
		c.fault = func(_ *node, operation, name string) error {
			if operation != "acknowledge" || !strings.HasPrefix(name, prefix) || failures > 0 {
				return nil
			}
			failures++
			return errInjected
		}
		c.write(3)
		c.awaitVerifiedAfter(0)
		c.write(3)
		c.requireIntact(1)
		require.Equal(t, 1, failures, prefix)
		require.Len(t, c.names(timelinePrefix), 1, prefix)
		require.Zero(t, c.master().open, prefix)
	}
}

func TestArchiver_AGapIsReportedAndAFullBackupFollows(t *testing.T) {
	for _, restart := range []bool{false, true} {
		c := runningCluster(t, 1)
		m := c.master()
		before := m.status().Archived
		c.fail("", "")
		m.disk.SetCapacity(m.disk.Used() + 200<<20) // short enough for the hold to yield
		c.write(40)
		c.collapse()
		require.Greater(t, m.r.Status(c.now).Log.Base, before.Instance+1)
		if restart {
			m.kill()
			m.start()
		}

		c.fail("create", backupPrefix)
		c.awaitProblem(m, core.ArchiveRunning, "cannot write a full backup")
		c.write(3)
		c.awaitArchived()
		gap := m.status().LastGap
		require.True(t, gap.Open)
		require.Equal(t, before, gap.After)
		require.Contains(t, gap.Reason, "no longer reached back")

		c.fault = nil
		c.awaitVerifiedAfter(before.Instance)
		c.requireIntact(2)
		require.False(t, m.status().LastGap.Open)
		require.Equal(t, uint64(1), m.status().Counters.Gaps)
	}
}

func TestArchiver_TheLogAfterAGapIsKeptUntilTheNewTimelineExists(t *testing.T) {
	c := runningCluster(t, 1)
	m := c.master()
	before := m.status().Archived
	c.fail("", "")
	m.disk.SetCapacity(m.disk.Used() + 200<<20) // short enough for the hold to yield
	c.write(40)
	c.collapse()
	m.disk.SetCapacity(0)

	c.fail("create", timelinePrefix)
	c.awaitProblem(m, core.ArchiveFailing, "cannot start a history")
	c.write(3)
	c.pass(time.Minute)
	require.Equal(t, before.Instance, m.r.Status(c.now).LogHeldFrom)

	c.fault = nil
	c.awaitVerifiedAfter(before.Instance)
	require.Greater(t, m.r.Status(c.now).LogHeldFrom, before.Instance)
}

// rollBack returns a function that restores the present disks of all nodes.
func (c *cluster) rollBack() func() {
	var disks []*simdisk.Mem
	for _, n := range c.nodes {
		disks = append(disks, n.disk.Clone())
	}
	return func() {
		for k, n := range c.nodes {
			n.kill()
			n.disk = disks[k]
			n.disk.Crash()
			n.start()
		}
		c.mail = nil
	}
}

// incidents returns the kinds of the incidents that the nodes report.
func (c *cluster) incidents() (kinds []replica.IncidentKind) {
	for _, n := range c.nodes {
		for _, incident := range n.r.Status(c.now).Incidents {
			kinds = append(kinds, incident.Kind)
		}
	}
	return kinds
}

func TestArchiver_ARollbackStartsANewTimeline(t *testing.T) {
	for _, overtakes := range []int{0, 30} {
		c := runningCluster(t, 3)
		rollBack := c.rollBack()
		abandoned := c.write(10)
		c.awaitArchived()
		want := c.chains[abandoned]
		rollBack()
		c.fail("", "")
		c.write(overtakes)
		c.fault = nil
		c.within(10*time.Second, "a new history", func() bool { return len(c.names(verifiedPrefix)) == 2 })
		c.requireIntact(2)
		require.Contains(t, c.master().status().LastGap.Reason, "rolled back")
		require.Equal(t, []replica.IncidentKind{replica.IncidentArchiveAhead}, c.incidents())
		_, chain := c.restore(Target{Instance: abandoned, Timeline: 1})
		require.Equal(t, want, chain)
	}
}

func TestArchiver_AMasterThatAConflictStopsGivesUpADestinationThatHangs(t *testing.T) {
	c := runningCluster(t, 3, func(c *cluster) { c.options.Timeout = time.Hour })
	old := c.master()
	others := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n == old })
	disks := []*simdisk.Mem{others[0].disk.Clone(), others[1].disk.Clone()}
	c.write(10)
	c.awaitArchived()
	old.hangs = always
	old.cut = true
	for k, n := range others {
		n.kill()
		n.disk = disks[k]
		n.disk.Crash()
		n.start()
	}
	c.within(time.Minute, "a new history", func() bool { return len(c.names(verifiedPrefix)) == 2 })
	c.write(1) // a branch without updates would yield, and the old master would not stop
	c.within(time.Minute, "the hang", func() bool { return len(old.hanging) > 0 })
	old.cut = false
	c.within(time.Minute, "the stop", func() bool {
		return !slices.ContainsFunc(c.nodes, func(n *node) bool { return !n.r.Status(c.now).Ancestry.Obsolete })
	})
	c.within(time.Minute, "the end of the hang", func() bool { return len(old.hanging) == 0 })
	require.Nil(t, old.reopen, "the node keeps its files")
	require.Len(t, c.catalog().Timelines, 2)
}

// The segment has the lineage of the cluster, as if its machines had been resumed with their memory.
func TestArchiver_ADifferentEntryAtTheEndStartsANewTimeline(t *testing.T) {
	c := runningCluster(t, 3)
	end := c.catalog().Timelines[0].End
	other := NewSegment(end, []core.Value{core.TimestampValue(end.Clock.Time + 1)}, end.Lineage)
	require.NoError(t, Put(c.shared, SegmentName(1, other.First()), other.Encode(1)))
	c.awaitVerifiedAfter(c.write(5))
	c.requireIntact(2)
}

func TestArchiver_ADifferentLineageAtTheEndStartsANewTimeline(t *testing.T) {
	c := runningCluster(t, 1)
	first := slices.Max(c.catalog().Timelines[0].Segments)
	s, err := ReadSegment(c.shared, 1, first)
	require.NoError(t, err)
	lineage := []byte(s.End.Lineage)
	lineage[len(lineage)-1] ^= 1
	s.End.Lineage = core.Lineage(lineage)
	c.shared[SegmentName(1, first)] = s.Encode(1)
	c.nodes[0].kill()
	c.nodes[0].start()
	c.awaitVerifiedAfter(s.End.Instance)
	c.requireIntact(2)
}

func TestArchiver_AMasterThatMayBeDeposedDoesNotTreatMissingEntriesAsAConflict(t *testing.T) {
	for name, frozen := range map[string]func(*node) *core.Time{
		"the lease has ended":       func(m *node) *core.Time { return &m.leaseEnd },
		"the clock has stood still": func(m *node) *core.Time { return &m.confirmedAt },
	} {
		c := runningCluster(t, 1)
		c.pass(5 * time.Second)
		m := c.master()
		*frozen(m) = c.now
		end := c.catalog().Timelines[0].End
		newer := NewSegment(end, slices.Repeat([]core.Value{core.TimestampValue(end.Clock.Time + 1)}, 50), end.Lineage)
		require.NoError(t, Put(c.shared, SegmentName(1, newer.First()), newer.Encode(1)))
		c.pass(20 * time.Second)
		require.Len(t, c.names(timelinePrefix), 1, name)
		require.Empty(t, c.incidents(), name)
		if m.leaseEnd != 0 {
			require.Len(t, m.status().Ranges, 1, "the master has not even compared the archive")
		}
		*frozen(m) = 0
		c.awaitVerifiedAfter(end.Instance)
		require.Len(t, c.names(timelinePrefix), 2, name)
	}
}

func TestArchiver_OnlyScheduledBackupsPauseBetweenJobs(t *testing.T) {
	const jobTime = 20 * time.Millisecond
	c := runningCluster(t, 1, func(c *cluster) { c.options.Interval = time.Minute })
	m := c.master()
	c.write(20)
	pause := func() time.Duration {
		m.hangs = func(kind replica.JobKind) bool { return kind == replica.JobBackup }
		c.within(2*time.Minute, "a job", func() bool { return len(m.hanging) > 0 })
		c.pass(jobTime)
		hangs := m.hangs
		m.hangs = nil
		m.runJobs()
		m.hangs = hangs
		finished := c.now
		c.within(time.Second, "the next job", func() bool { return len(m.hanging) > 0 })
		m.hangs = nil
		return c.now.Sub(finished)
	}
	require.InDelta(t, jobTime, pause(), float64(2*time.Millisecond))
	c.pass(time.Second)
	c.send(m, (*replica.Replica).BackUp)
	require.LessOrEqual(t, pause(), time.Millisecond)
}

func TestArchiver_AFullBackupIsNeverAheadOfTheSegments(t *testing.T) {
	c := runningCluster(t, 1)
	m := c.master()
	m.hangs = func(kind replica.JobKind) bool { return kind == replica.JobArchive }
	tag := c.send(m, (*replica.Replica).BackUp)
	c.pass(3 * time.Second)
	require.Len(t, c.names(backupPrefix), 1)
	m.hangs = nil
	require.NoError(t, c.await(tag, time.Second).Err)
}

func TestArchiver_ADeposedMasterStartsNoTimeline(t *testing.T) {
	c := runningCluster(t, 3, func(c *cluster) { c.options.Timeout = time.Minute })
	old := c.master()
	old.hangs = always
	c.write(1)
	c.pass(time.Second)
	old.cut = true
	c.write(5)
	c.awaitArchived()
	old.hangs = nil
	c.pass(15 * time.Second)
	require.Equal(t, core.ArchiveStandby, old.status().State)
	c.requireIntact(1)
}

func TestArchiver_ARequestedBackupHasEveryAcknowledgedWrite(t *testing.T) {
	c := runningCluster(t, 3)
	m := c.master()
	c.write(20)
	m.hangs = func(kind replica.JobKind) bool { return kind == replica.JobBackup }
	first := c.send(m, (*replica.Replica).BackUp)
	c.within(time.Second, "the upload", func() bool { return len(m.hanging) > 0 })
	last := c.write(1)
	second := c.send(m, (*replica.Replica).BackUp)
	m.hangs = nil
	require.Less(t, c.await(first, time.Second).Result.(core.FullBackup).Instance, last)
	backup := c.await(second, time.Second).Result.(core.FullBackup)
	require.GreaterOrEqual(t, backup.Instance, last)
	require.NotZero(t, backup.VerifiedAt)
	require.Len(t, c.shared[backup.Object], int(backup.Bytes))
	require.Equal(t, backup, m.status().LastVerified)

	c.phases = nil
	c.backUp()
	require.Equal(t, []core.BackupPhase{core.BackupWaiting, core.BackupWriting, core.BackupVerifying}, c.phases)
	require.ErrorIs(t, c.request(c.follower(), (*replica.Replica).BackUp).Err, replica.ErrNotMaster)
	c.requireIntact(1)
}

// interruptAt makes the master's bulk worker hang as soon as it has left an object open.
func (c *cluster) interruptAt(phase core.BackupPhase) (m *node, tag any) {
	m = c.master()
	c.write(20)
	m.hangs = func(kind replica.JobKind) bool {
		return kind == replica.JobBackup && m.open > 0 && m.status().Progress.Phase == phase
	}
	tag = c.send(m, (*replica.Replica).BackUp)
	c.within(time.Second, "the hang", func() bool { return len(m.hanging) > 0 })
	return m, tag
}

func TestArchiver_AChangeOfMasterFailsTheRequestAndLeavesNothingOpen(t *testing.T) {
	for _, phase := range []core.BackupPhase{core.BackupWriting, core.BackupVerifying} {
		c := runningCluster(t, 3)
		m, tag := c.interruptAt(phase)
		c.send(m, func(r *replica.Replica, tag any) { r.HandOver(c.now, "", tag) })
		require.ErrorIs(t, c.await(tag, time.Second).Err, core.ErrArchiverDeposed)
		m.hangs = nil
		c.pass(time.Second)
		require.Zero(t, m.open)
		require.Len(t, c.names(verifiedPrefix), len(c.names(backupPrefix)), "the next master must verify the backup")
		c.requireIntact(1)
	}
}

func TestArchiver_SegmentsDoNotWaitForAFullBackup(t *testing.T) {
	c := runningCluster(t, 3)
	c.interruptAt(core.BackupWriting)
	for range 30 {
		c.write(1)
		c.awaitArchived()
	}
}

func TestArchiver_AHangingUploadDoesNotFillTheDisk(t *testing.T) {
	c := runningCluster(t, 1, func(c *cluster) {
		c.configure = func(_ *node, cfg *replica.Config) { cfg.TLogMaxSize = 1 << 20 }
	})
	overwrite := func() {
		for k := range 40 {
			c.set(fmt.Sprint("big", k), 100_000)
			c.pass(100 * time.Millisecond)
		}
		c.collapse()
	}
	overwrite()
	m, tag := c.interruptAt(core.BackupWriting)
	m.disk.SetCapacity(m.disk.Used() + 20<<20)
	for range 4 {
		overwrite()
	}
	m.hangs = nil
	require.ErrorContains(t, c.await(tag, time.Second).Err, "disk space")
	c.backUp()
	c.requireIntact(1)
}

// transferSlowly lets the given time pass, while a hanging job of the node transfers 10 KB per second.
func (n *node) transferSlowly(kind replica.JobKind, d time.Duration) {
	for range d / time.Second {
		n.handles[kind].transferred += 10_000
		n.c.pass(time.Second)
	}
}

func TestArchiver_ASlowSegmentIsAbortedOnlyWhenItStalls(t *testing.T) {
	c := runningCluster(t, 1)
	m := c.master()
	m.hangs = always
	c.write(1)
	m.transferSlowly(replica.JobArchive, time.Minute)
	require.NotContains(t, m.status().Problem, errTimeout.Error())
	c.awaitProblem(m, core.ArchiveFailing, errTimeout.Error())
}

func TestArchiver_ASlowBackupSurvivesTimeoutsOfTheLog(t *testing.T) {
	c := runningCluster(t, 1)
	m, _ := c.interruptAt(core.BackupWriting)
	c.within(time.Second, "the hang", func() bool { return len(m.hanging) > 0 })
	upload := m.hanging[0]
	m.hangs = always
	m.transferSlowly(replica.JobBackup, 11*time.Minute)
	require.True(t, slices.Contains(m.hanging, upload))
	c.within(30*time.Second, "the end of the stalled upload", func() bool { return !slices.Contains(m.hanging, upload) })
}

func TestArchiver_GeneralAdviceDoesNotFollowSpecificAdvice(t *testing.T) {
	a := NewArchiver(Options{})
	require.ErrorContains(t, a.describe("write", errInjected), "free space")
	require.NotContains(t, a.describe("write", remedy.Wrap(errors.New("unknown CA"), remedy.Do("trust it"))).Error(), "free space")
}

func TestArchiver_AStopArchivesTheLastWrites(t *testing.T) {
	eachSize(t, func(t *testing.T, size int) {
		c := runningCluster(t, size)
		m := c.master()
		c.pass(100 * time.Millisecond)
		c.fault = func(n *node, _, _ string) error {
			if n != m {
				return errInjected
			}
			return nil
		}
		last := c.write(3)
		require.NoError(t, c.await(c.send(m, stop(c)), 500*time.Millisecond).Err)
		i, _ := c.restore(Target{})
		require.GreaterOrEqual(t, i, last)
	})
}

func TestArchiver_AHangingDestinationDoesNotHoldUpAStop(t *testing.T) {
	c := runningCluster(t, 1)
	m, _ := c.interruptAt(core.BackupWriting)
	m.hangs = always
	c.write(1)
	require.NoError(t, c.await(c.send(m, stop(c)), 1100*time.Millisecond).Err)
	m.r.InterruptArchiver()
	m.runJobs()
	require.Empty(t, m.hanging)
	require.NoError(t, m.r.Close())
	require.Zero(t, m.open)
}

func TestArchiver_AHangingDestinationDoesNotHoldUpASnapshotOrMoveTheMaster(t *testing.T) {
	c := runningCluster(t, 3)
	m := c.master()
	f := c.follower()
	f.kill()
	c.write(40)
	c.pass(3 * time.Second)
	c.collapse()
	c.interruptAt(core.BackupWriting)
	f.hangs = always
	f.start()
	c.within(2*time.Second, "the snapshot", func() bool { return f.r.Status(c.now).Install.Done == 1 })
	require.NotEmpty(t, f.hanging)
	m.hangs = always
	c.pass(time.Minute)
	require.Equal(t, uint64(1), m.r.Status(c.now).Elections)
	require.Same(t, m, c.master())
}

func TestArchiver_TheScheduleSurvivesChangesOfMaster(t *testing.T) {
	c := runningCluster(t, 3, func(c *cluster) { c.options.Interval = 100 * time.Second })
	for range 7 {
		c.pass(45 * time.Second)
		m := c.master()
		m.kill()
		c.write(1)
		m.start()
	}
	require.Len(t, c.names(backupPrefix), 4)
	require.Len(t, c.names(verifiedPrefix), 4)
}

func TestArchiver_ABackupThatFailsItsVerificationIsReportedAndRepeated(t *testing.T) {
	for _, fraction := range []int{0, 2} { // in the header, which the catalog reads, or later
		c := runningCluster(t, 3)
		c.write(20)
		c.changed = func(_, name string) {
			if strings.HasPrefix(name, backupPrefix) {
				c.shared[name][len(c.shared[name])*fraction/3] ^= 1
			}
		}
		m := c.master()
		err := c.request(m, (*replica.Replica).BackUp).Err
		require.ErrorContains(t, err, c.names(backupPrefix)[1])
		require.Equal(t, uint64(1), m.status().Counters.VerificationFailures)
		c.pass(30 * time.Second)
		require.Contains(t, m.status().Problem, "verification")
		require.Len(t, c.names(backupPrefix), 6, "the attempts must back off")

		c.changed = nil
		c.awaitVerifiedAfter(c.write(1))
		c.requireAdvertised(c.catalog().Ranges())
	}
}

func TestArchiver_ADamagedSegmentEndsTheAdvertisedRange(t *testing.T) {
	for _, missing := range []bool{false, true} {
		c := runningCluster(t, 1)
		c.write(3)
		c.awaitArchived()
		name := slices.Max(c.names(logPrefix))
		c.write(3)
		c.awaitArchived()
		c.shared[name][len(c.shared[name])/2] ^= 1
		if missing {
			delete(c.shared, name)
		}
		first := c.backUp()
		c.pass(5 * time.Second)
		c.awaitArchived()
		require.Contains(t, c.master().status().LastGap.Reason, name)
		require.Len(t, c.names(backupPrefix), 2, "one backup closes the gap")
		require.Equal(t, name, c.catalog().KnownDamage()[0].Object)
		report, err := c.catalog().Verify(nil)
		require.NoError(t, err)
		require.Len(t, report.Ranges, 2)
		c.requireAdvertised(report.Ranges)
		require.Equal(t, first.ArchivePoint, c.master().status().LastGap.Before)
		require.Equal(t, first.Object, report.Unaffected.Name)

		delete(c.shared, c.names(backupPrefix)[0])
		require.Empty(t, c.catalog().KnownDamage(), "the damage must expire with the older backup")
	}
}

func TestArchiver_DamageToTheSegmentOfABackupCausesAnotherBackup(t *testing.T) {
	c := runningCluster(t, 1)
	c.changed = func(_, name string) {
		if strings.HasPrefix(name, backupPrefix) {
			c.changed = nil
			segment := c.shared[slices.Max(c.names(logPrefix))]
			segment[len(segment)/2] ^= 1
		}
	}
	m := c.master()
	m.hangs = func(kind replica.JobKind) bool {
		return kind == replica.JobBackup && c.changed == nil && len(c.names(verifiedPrefix)) == 1 && m.status().Progress.Bytes > 0
	}
	tag := c.send(m, (*replica.Replica).BackUp)
	c.within(time.Second, "the verification", func() bool { return len(m.hanging) > 0 })
	c.write(1)
	c.awaitArchived()
	m.hangs = nil
	first := c.await(tag, time.Second).Result.(core.FullBackup)
	require.Contains(t, m.status().Problem, logPrefix)
	c.awaitVerifiedAfter(first.Instance)
}

func TestArchiver_AVanishedBackupIsReportedAndReplaced(t *testing.T) {
	for _, requested := range []bool{false, true} {
		c := runningCluster(t, 3)
		m := c.master()
		lost := m.status().LastVerified
		delete(c.shared, lost.Object)
		wait := time.Minute
		if requested {
			require.NoError(t, c.request(m, (*replica.Replica).InitArchive).Err)
			wait = 10 * time.Millisecond
		}
		c.within(wait, "a report", func() bool { return strings.Contains(m.status().Problem, lost.Object) })
		require.Empty(t, m.status().Ranges)
		require.Zero(t, m.status().LastBackup)
		require.Equal(t, uint64(1), m.status().Counters.VerificationFailures)
		c.awaitVerifiedAfter(lost.Instance)
		c.requireIntact(1)
	}
}

func TestArchiver_ARequestedBackupAloneReplacesAVanishedOne(t *testing.T) {
	c := runningCluster(t, 1)
	delete(c.shared, c.names(backupPrefix)[0])
	backup := c.backUp()
	c.pass(2 * time.Minute)
	require.Equal(t, []string{backup.Object}, c.names(backupPrefix))
	require.Empty(t, c.master().status().Problem)
	c.requireIntact(1)
}

func TestArchiver_ALostEndIsWrittenAgain(t *testing.T) {
	c := runningCluster(t, 3)
	old := maps.Clone(c.shared)
	for range 2 {
		c.write(1)
		c.awaitArchived()
	}
	clear(c.shared)
	maps.Copy(c.shared, old)
	last := c.write(1)
	c.pass(3 * time.Second)
	c.requireIntact(1)
	i, _ := c.restore(Target{})
	require.GreaterOrEqual(t, i, last)
}

func TestArchiver_ADamagedEndStartsANewTimeline(t *testing.T) {
	c := runningCluster(t, 1)
	name := slices.Max(c.names(logPrefix))
	c.shared[name] = c.shared[name][:50]
	last := c.write(1)
	c.nodes[0].kill()
	c.nodes[0].start()
	c.awaitVerifiedAfter(last)
	require.Contains(t, c.master().status().LastGap.Reason, name)
}

func TestArchiver_APartlyDeletedArchiveIsNotMixedWithNewObjects(t *testing.T) {
	for _, kept := range [][]string{{}, {logPrefix}, {backupPrefix}, {logPrefix, backupPrefix}} {
		c := runningCluster(t, 1)
		last := c.write(1)
		maps.DeleteFunc(c.shared, func(name string, _ []byte) bool {
			return name != MarkerName && !slices.ContainsFunc(kept, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
		})
		c.pass(11 * time.Second)
		c.awaitVerifiedAfter(last)
		c.write(1)
		c.awaitArchived()
		i, chain := c.restore(Target{})
		require.Greater(t, i, last)
		require.Equal(t, c.chains[i], chain)
		timeline := 2
		if len(kept) == 0 {
			timeline = 1
		}
		require.Equal(t, []string{TimelineName(timeline)}, c.names(timelinePrefix))
	}
}

func TestArchiver_ASeparateDirectoryIsReportedAndNeverWritten(t *testing.T) {
	c := runningCluster(t, 3, func(c *cluster) {
		for _, n := range c.nodes {
			n.bucket = Memory{}
		}
	})
	first := c.master()
	f := c.follower()
	c.awaitProblem(f, core.ArchiveBlocked, "no marker")
	require.True(t, f.status().WrongMarker)
	first.kill()
	m := c.master()
	c.write(20)
	c.awaitProblem(m, core.ArchiveBlocked, "no marker")
	require.Empty(t, m.bucket)

	m.bucket[MarkerName] = (&Marker{ID: core.Incarnation{9}, ClusterID: "other"}).Encode()
	c.awaitProblem(m, core.ArchiveBlocked, "different marker")
	require.ErrorContains(t, c.request(m, (*replica.Replica).BackUp).Err, "different marker")
	require.ErrorContains(t, c.request(m, (*replica.Replica).InitArchive).Err, "another cluster")
	require.Len(t, m.bucket, 1)

	c.shared = first.bucket
	for _, n := range c.nodes {
		n.bucket = c.shared
	}
	c.pass(11 * time.Second)
	c.requireIntact(1)
}

func TestArchiver_AnUnmountedDirectoryReceivesNoSegment(t *testing.T) {
	c := runningCluster(t, 1)
	m := c.master()
	m.bucket = Memory{}
	c.write(1)
	c.pass(2 * time.Second)
	require.Empty(t, m.bucket)
	m.bucket = c.shared
	c.requireIntact(1)
}

func TestArchiver_InitResumesInAWipedDestination(t *testing.T) {
	c := runningCluster(t, 3)
	m := c.master()
	marker := c.shared[MarkerName]
	require.NoError(t, c.request(m, (*replica.Replica).InitArchive).Err)
	require.Equal(t, marker, c.shared[MarkerName])

	for _, wipe := range []func(){
		func() { delete(c.shared, MarkerName) },
		func() { clear(c.shared) },
	} {
		wipe()
		c.awaitProblem(m, core.ArchiveBlocked, "arakoon backup init")
		require.NoError(t, c.request(m, (*replica.Replica).InitArchive).Err)
		c.awaitVerifiedAfter(0)
		c.write(1)
		c.requireIntact(1)
		require.Equal(t, core.ArchiveStandby, c.follower().status().State)
	}
}

func TestArchiver_InitIsNotFailedByACheckThatStartedEarlier(t *testing.T) {
	c := runningCluster(t, 1)
	m := c.master()
	clear(c.shared)
	c.awaitProblem(m, core.ArchiveBlocked, "arakoon backup init")
	m.hangs = func(kind replica.JobKind) bool { return kind == replica.JobArchive }
	c.within(time.Minute, "the next check of the marker", func() bool { return len(m.hanging) > 0 })
	tag := c.send(m, (*replica.Replica).InitArchive)
	m.hangs = nil
	require.NoError(t, c.await(tag, time.Minute).Err)
}

func TestArchiver_AnotherClusterNeverWritesToTheArchive(t *testing.T) {
	original := runningCluster(t, 1)
	c := newCluster(t, 1, func(c *cluster) {
		c.rng = rand.NewChaCha8([32]byte{1})
		c.nodes[0].bucket = original.shared
		c.changed = func(operation, name string) { t.Errorf("%s %s", operation, name) }
	})
	m := c.master()
	c.awaitProblem(m, core.ArchiveBlocked, "belongs to another cluster")
	require.ErrorContains(t, c.request(m, (*replica.Replica).InitArchive).Err, "another cluster")
	delete(original.shared, MarkerName)
	c.awaitProblem(m, core.ArchiveBlocked, "no marker")
	require.ErrorContains(t, c.request(m, (*replica.Replica).InitArchive).Err, "another cluster")
}

func TestArchiver_AClusterThatWasReplacedStopsWritingUntilInit(t *testing.T) {
	c := runningCluster(t, 1)
	m := c.master()
	start := Start{Genesis: sampleGenesis}
	require.NoError(t, Put(c.shared, TimelineName(2), start.Encode()))
	c.awaitProblem(m, core.ArchiveBlocked, "taken over")
	c.changed = func(operation, name string) { t.Errorf("%s %s", operation, name) }
	last := c.write(40)
	c.collapse()
	require.Greater(t, m.r.Status(c.now).Log.Base, last-20, "the log must not be kept for that archive")

	c.changed = nil
	require.NoError(t, c.request(m, (*replica.Replica).InitArchive).Err)
	c.awaitVerifiedAfter(last)
	c.pass(15 * time.Second)
	c.awaitArchived()
	require.Len(t, c.names(timelinePrefix), 3)
	i, chain := c.restore(Target{})
	require.Equal(t, c.chains[i], chain)
}

func TestCheckSuccession_OnlyADescendantOfTheWriterTakesOverAndOnlyOnce(t *testing.T) {
	cluster := func(id byte, ancestors ...byte) *core.Genesis {
		g := *sampleGenesis
		g.Cluster = core.Incarnation{id}
		g.Version = core.Version
		g.Start = 1
		for _, ancestor := range ancestors {
			g.Ancestors = append(g.Ancestors, core.Ancestor{Cluster: core.Incarnation{ancestor}})
		}
		return &g
	}
	original, first, sibling := cluster(1), cluster(2, 1), cluster(3, 1)
	for name, test := range map[string]struct {
		writers []*core.Genesis
		asks    *core.Genesis
		allowed bool
	}{
		"successor":               {[]*core.Genesis{original}, first, true},
		"sibling":                 {[]*core.Genesis{original, first}, sibling, false},
		"successor of both":       {[]*core.Genesis{original, first}, cluster(4, 1, 2), true},
		"taken back":              {[]*core.Genesis{original, first, original}, first, false},
		"first restore again":     {[]*core.Genesis{original, first, sibling}, first, false},
		"original":                {[]*core.Genesis{first}, original, false},
		"replaced before writing": {[]*core.Genesis{original, cluster(4, 1, 2)}, first, false},
		"clone":                   {[]*core.Genesis{original}, cluster(5), false},
	} {
		b := Memory{}
		for k, g := range test.writers {
			b[TimelineName(k+1)] = (&Start{Genesis: g}).Encode()
		}
		found, err := findTail(b, test.asks, 100, tail{})
		require.NoError(t, err, name)
		require.NotEmpty(t, found.unusable, name)
		require.Equal(t, test.allowed, found.taken == nil, name)
	}
}

func TestArchiver_AWitnessNeverAccessesTheDestination(t *testing.T) {
	c := runningCluster(t, 3, func(c *cluster) {
		c.configure = func(_ *node, cfg *replica.Config) { cfg.Core.Seats[2].Witness = true }
		c.fault = func(n *node, operation, name string) error {
			require.NotEqual(t, core.Seat(2), n.seat, "%s %s", operation, name)
			return nil
		}
	})
	c.master().kill()
	c.write(1)
	c.pass(15 * time.Second)
	c.requireIntact(1)
}

func TestArchiver_ANodeWithoutADestinationRefusesRequests(t *testing.T) {
	c := newCluster(t, 1, func(c *cluster) {
		c.configure = func(_ *node, cfg *replica.Config) { cfg.Archiver = nil }
	})
	require.ErrorIs(t, c.request(c.master(), (*replica.Replica).BackUp).Err, core.ErrNoDestination)
	require.Equal(t, core.ArchiveOff, c.master().status().State)
}

// countingBucket counts the names that List returns.
type countingBucket struct {
	Memory
	listed int
}

func (b *countingBucket) List(prefix string) ([]Object, error) {
	objects, err := b.Memory.List(prefix)
	b.listed += len(objects)
	return objects, err
}

func TestFindTail_ListsOnlyTheSegmentsNearTheCommitIndex(t *testing.T) {
	at := Position{Point: Point{Instance: 950_000}}
	b := &countingBucket{Memory: Memory{TimelineName(1): (&Start{Genesis: sampleGenesis, After: at}).Encode()}}
	for at.Instance < 1_000_000-50 {
		s := NewSegment(at, slices.Repeat([]core.Value{core.TimestampValue(1)}, 50), "")
		b.Memory[SegmentName(1, s.First())] = s.Encode(1)
		at = s.End
	}
	for behind, limit := range map[core.Instance]int{0: 21, 49: 21, 60: 21, 5000: 201, 1 << 40: 1000} {
		b.listed = 0
		found, err := findTail(b, sampleGenesis, at.Instance+behind, tail{})
		require.NoError(t, err)
		require.Equal(t, at, found.end)
		require.LessOrEqual(t, b.listed, limit, "%d behind", behind)
	}
	for _, commit := range []core.Instance{5, 949_999, 960_000, 960_999, at.Instance - 1} {
		found, err := findTail(b, sampleGenesis, commit, tail{})
		require.NoError(t, err)
		require.Greater(t, found.end.Instance, commit, "a rollback must be noticed")
	}
}

func TestLagMeter_ReportsTheOldestEntryWithBoundedMemory(t *testing.T) {
	var m lagMeter
	second := func(n int) core.Time { return core.Time(0).Add(time.Duration(n) * time.Second) }
	for n := 1; n <= 1000; n++ {
		m.observe(second(n), core.Instance(n), time.Second)
	}
	require.LessOrEqual(t, len(m.marks), maxLagMarks)
	require.Equal(t, 999*time.Second, m.at(second(1000)))
	m.archived(990)
	require.InDelta(t, 10, m.at(second(1000)).Seconds(), 1)
	m.archived(1000)
	require.Zero(t, m.at(second(2000)))
}

func TestReadCatalog_ALateSegmentOfAnExpiredTimelineIsNotDamage(t *testing.T) {
	s := NewSegment(Position{Point: Point{Instance: 7}}, []core.Value{core.TimestampValue(1)}, "")
	b := Memory{SegmentName(1, s.First()): s.Encode(1)}
	c, err := ReadCatalog(b)
	require.NoError(t, err)
	require.Len(t, c.Damage, 1, "the current history needs its start")

	b[TimelineName(2)] = (&Start{Genesis: sampleGenesis}).Encode()
	c, err = ReadCatalog(b)
	require.NoError(t, err)
	require.Empty(t, c.Damage)
}

func TestArchiver_TheTimesOfAnIdleClusterArePlausible(t *testing.T) {
	c := runningCluster(t, 1)
	c.write(1)
	c.pass(2 * maxTimeStep)
	c.write(1)
	c.awaitArchived()
	now := c.wall.Add(c.now.Sub(0))
	c.restore(Target{Time: now.Add(-maxTimeStep), Now: now})
}
