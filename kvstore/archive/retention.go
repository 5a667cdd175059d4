package archive

import (
	"errors"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// keptBackups is the number of newest verified full backups that are kept whatever their age.
const keptBackups = 2

// deletesPerJob limits the number of objects that one job deletes.
const deletesPerJob = 16

var errLeaseEnded = errors.New("the master's lease has ended")

// floor is the oldest part of the archive that is kept: an instance of a timeline, and everything that
// follows it in that timeline and in later ones. The zero floor keeps everything.
type floor struct {
	timeline int
	instance core.Instance
}

func (f floor) before(g floor) bool {
	return f.timeline < g.timeline || f.timeline == g.timeline && f.instance < g.instance
}

// newestVerifiedFloor returns the floor that keeps the newest verified backups.
func (c *Catalog) newestVerifiedFloor() floor {
	count := 0
	for _, tl := range slices.Backward(c.Timelines) {
		for _, b := range slices.Backward(tl.Backups) {
			if b.Verified() {
				count++
			}
			if count == keptBackups {
				return floor{tl.Number, b.Instance}
			}
		}
	}
	return floor{}
}

// retentionFloor returns the floor that keeps every point of at most the given age restorable. latest is
// the clock at the end of the current timeline.
//
// The age of a point is the Elapsed time that the archive covers after it, summed over the timelines.
// The clocks of two timelines cannot be compared, because a rollback or a restore sets them back. Gaps
// and outages do not count, and neither does the present time, so no clock can make a backup expire.
//
// The first entry after a rollback adds a step to Elapsed that the abandoned timeline already covers. A
// point therefore expires only if its stamp is old enough too.
func (c *Catalog) retentionFloor(latest core.LogClock, retention time.Duration) floor {
	var age time.Duration // of the end of tl
	end := latest
	expired := func(at core.LogClock) bool {
		return age+end.Elapsed-at.Elapsed > retention && latest.Time.Sub(at.Time) > retention
	}
	for k, tl := range slices.Backward(c.Timelines) {
		if k < len(c.Timelines)-1 {
			end = tl.End.Clock
		}
		if expired(end) {
			return floor{timeline: tl.Number + 1}
		}
		for _, b := range slices.Backward(tl.Backups) {
			if b.Verified() && expired(b.Info.Clock) {
				return floor{tl.Number, b.Instance}
			}
		}
		// The start of tl is no measure. After a rollback, its clock is that of an old disk, and the step
		// to the present would count the abandoned period a second time.
		if first := slices.IndexFunc(tl.Backups, func(b *Backup) bool { return b.Damage == nil }); first >= 0 {
			age += max(0, end.Elapsed-tl.Backups[first].Info.Clock.Elapsed)
		}
	}
	return floor{}
}

// expire removes the objects that are no longer needed from the catalog, and returns their names in the
// order in which they must be deleted.
//
// A full backup is deleted before the segments that follow it, and the start of a timeline comes last.
// After a crash at any point, the remaining objects therefore advertise only points that can be
// restored. The result depends only on the archive, and an expired object never becomes necessary
// again, so a deletion that takes effect late does no harm.
func (c *Catalog) expire(end core.LogClock, retention time.Duration) (names []string) {
	keep := c.retentionFloor(end, retention)
	if verified := c.newestVerifiedFloor(); verified.before(keep) {
		keep = verified
	}
	for len(c.Timelines) > 0 && c.Timelines[0].Number < keep.timeline {
		tl := c.Timelines[0]
		names = tl.expireBackups(names, ^core.Instance(0))
		names = tl.expireSegments(names, len(tl.Segments))
		names = append(names, TimelineName(tl.Number))
		c.Timelines = c.Timelines[1:]
	}
	if keep.instance != 0 {
		tl := c.Timelines[0]
		names = tl.expireBackups(names, keep.instance)
		// The segment that contains the floor stays. It may be the end of the timeline.
		count, _ := slices.BinarySearch(tl.Segments, keep.instance+1)
		names = tl.expireSegments(names, max(count-1, 0))
	}
	return names
}

// expireBackups removes the backups before instance i. Their verification records follow them, because a
// damaged backup would look intact without its record.
func (tl *Timeline) expireBackups(names []string, i core.Instance) []string {
	for len(tl.Backups) > 0 && tl.Backups[0].Instance < i {
		names = append(names, tl.Backups[0].Name)
		tl.Backups = tl.Backups[1:]
	}
	tl.records = slices.DeleteFunc(tl.records, func(record core.Instance) bool {
		if record < i {
			names = append(names, VerificationName(tl.Number, record))
		}
		return record < i
	})
	return names
}

func (tl *Timeline) expireSegments(names []string, count int) []string {
	for _, first := range tl.Segments[:count] {
		names = append(names, SegmentName(tl.Number, first))
	}
	tl.Segments = tl.Segments[count:]
	return names
}

// deleteExpired deletes the next expired objects. The job is stopped when the lease ends.
func (a *Archiver) deleteExpired() {
	k := &a.keeper
	names := k.expired[:min(len(k.expired), rare.Limit(a.opts.Rare, rare.ArchiveObjects, deletesPerJob))]
	marker := a.term.marker
	deleted := 0
	run := func(b Bucket) error {
		if err := checkMarker(b, marker); err != nil {
			return err
		}
		for _, name := range names {
			if err := b.Delete(name); err != nil {
				return err
			}
			deleted++
		}
		return nil
	}
	k.deleting = true
	a.reached(a.view.LeaseEnd)
	a.startBulkJob(run, func(err error) {
		k.deleting = false
		k.expired = k.expired[deleted:]
		a.counters.Deleted += uint64(deleted)
		switch {
		case err == nil:
			k.deletions = retry{}
		case !errors.Is(err, errLeaseEnded):
			a.failWork(&k.deletions, a.describe("delete expired objects", err))
		}
	})
}
