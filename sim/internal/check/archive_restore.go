package check

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file checks the points that a master's status or the catalog of the archive advertises. Every
// advertised range is compared with the records of archive_objects.go, and a sample of its points is
// restored with the production code.

// CheckStatus checks the ranges in a master's status. A status may lag behind the retention, whose
// deletions have their own check, so it is enough that each point could be restored at some time.
func (a *archiveRecord) CheckStatus(seat core.Seat, ranges []core.ArchiveRange) (found *oracle.Violation) {
	for _, r := range ranges {
		found = oracle.Earlier(found, a.checkRange(fmt.Sprintf("the status of n%d", seat), r,
			func(h *archivedTimeline) []instanceSpan { return h.ever }))
	}
	return found
}

// Holds reports whether every point of r can be restored now.
func (a *archiveRecord) Holds(r core.ArchiveRange) bool {
	return a.checkRange("", r, (*archivedTimeline).Restorable) == nil
}

func (a *archiveRecord) checkRange(who string, r core.ArchiveRange,
	restorable func(*archivedTimeline) []instanceSpan) *oracle.Violation {
	h := a.Timeline(r.Timeline)
	if h == nil {
		return oracle.Violated("archive-restores", "%s advertises history %d, which does not exist", who, r.Timeline)
	}
	if i, missing := lastMissing(instanceSpan{r.From.Instance, r.To.Instance}, restorable(h)); missing &&
		!a.excusesPoint(h, i) {
		return oracle.Violated("archive-restores", "%s advertises the instances %d to %d of history %d, but the objects for instance %d are missing",
			who, r.From.Instance, r.To.Instance, r.Timeline, i)
	}
	for _, p := range []core.ArchivePoint{r.From, r.To} {
		if want := h.Reference.Clock(p.Instance).Time; p.Time != want {
			return oracle.Violated("archive-restores", "%s advertises instance %d with the time %v, but its time is %v", who, p.Instance, p.Time, want)
		}
	}
	return nil
}

// CheckCatalog reads the catalog. It must report no damage, and advertise exactly the points that can
// be restored now.
func (a *archiveRecord) CheckCatalog() (*archive.Catalog, *oracle.Violation) {
	c, err := archive.ReadCatalog(a.Objects)
	if err != nil {
		return nil, oracle.Violated("archive-restores", "the catalog cannot be read: %v", err)
	}
	if len(c.Damage) > 0 && !a.excusesDamage() {
		return nil, oracle.Violated("archive-restores",
			"the catalog of an archive that nobody has damaged reports: %v", c.Damage[0])
	}
	point := func(p archive.Point) core.ArchivePoint {
		return core.ArchivePoint{Instance: p.Instance, Time: p.Clock.Time}
	}
	for _, r := range c.Ranges() {
		advertised := core.ArchiveRange{Timeline: r.Timeline, From: point(r.From), To: point(r.To)}
		if v := a.checkRange("the catalog", advertised, (*archivedTimeline).Restorable); v != nil {
			return nil, v
		}
	}
	return c, nil
}

// TargetAt returns a target that selects instance i of the range r, and the instance that a restore to
// this target must yield. If byTime is true, the target is the time just before instance i+1.
func (a *archiveRecord) TargetAt(r archive.Range, i core.Instance, byTime bool) (t archive.Target, want core.Instance) {
	reference := a.Timeline(r.Timeline).Reference
	if r.Timeline != a.Newest().Number {
		t.Timeline = r.Timeline
	}
	at := reference.Clock(i).Time
	if !byTime || at == 0 || a.damagedThrough > 0 {
		t.Instance = i
		return t, i
	}
	// Entries with the same time may follow the advertised range, which ends early after a late upload.
	for _, span := range a.Timeline(r.Timeline).Restorable() {
		for j := max(span.From, i+1); j <= span.To && reference.Clock(j).Time == at; j++ {
			i = j
		}
	}
	t.Time = at
	if i < r.To.Instance {
		t.Time = reference.Clock(i+1).Time - 1
	}
	return t, i
}

// CheckRestore restores a target, and compares the result with the state after instance want of the
// given timeline of the archive.
func (a *archiveRecord) CheckRestore(c *archive.Catalog, t archive.Target, timeline int,
	want core.Instance) *oracle.Violation {
	route, err := c.Locate(t)
	if err != nil {
		return a.restoreFailed(timeline, want, "it cannot be located", err)
	}
	opts := kvstore.Options{Disk: simdisk.NewMem(0), Path: "restored", Cache: tree.NewCache(0), Functions: config.Functions(),
		Rare: a.References()[0].Rare}
	store, err := route.Open(archive.Replay{Store: opts, Owner: core.Incarnation{1}})
	if err != nil {
		return a.restoreFailed(timeline, want, "its restore failed", err)
	}
	defer store.Close()
	if route.Timeline.Number != timeline || store.Applied() != want {
		return oracle.Violated("archive-restores", "a restore to %v yields instance %d of history %d instead of instance %d of history %d",
			t, store.Applied(), route.Timeline.Number, want, timeline)
	}
	view := store.View().(*kvstore.View)
	defer view.Release()
	who := fmt.Sprintf("a restore to %v from %s", t, route.Base.Name)
	if v := a.Timeline(timeline).Reference.Matches(who, view); v != nil {
		return oracle.Violated("archive-restores", "%s", v.Text)
	}
	return nil
}

// restoreFailed returns the violation for an advertised point whose restore has ended with err.
func (a *archiveRecord) restoreFailed(timeline int, i core.Instance, what string, err error) *oracle.Violation {
	if a.excusesPoint(a.Timeline(timeline), i) {
		return nil
	}
	return oracle.Violated("archive-restores", "instance %d of history %d is advertised, but %s: %v", i, timeline,
		what, err)
}

// CheckFounding is like CheckRestore, but runs the code of "arakoon restore", which founds a new cluster.
// That cluster has other revisions, so only the native keys and the users are compared.
func (a *archiveRecord) CheckFounding(c *archive.Catalog, t archive.Target, timeline int, want core.Instance,
	random func([]byte)) *oracle.Violation {
	opts := kvstore.Options{Disk: simdisk.NewMem(0), Path: "restored", Cache: tree.NewCache(0), Functions: config.Functions(),
		Rare: a.References()[0].Rare}
	restored, err := a.found(c, t, opts, random)
	if err != nil {
		return a.restoreFailed(timeline, want, "no cluster can be founded from it", err)
	}
	store, err := kvstore.Open(opts)
	if err != nil {
		return oracle.Violated("archive-restores", "the store of a cluster that was restored to %v cannot be opened: %v", t, err)
	}
	defer store.Close()
	view := store.View().(*kvstore.View)
	defer view.Release()
	if restored.Point.Instance != want || !a.Timeline(timeline).Reference.HasKeysAndUsers(view, want) {
		return oracle.Violated("archive-restores", "a cluster that was restored to %v starts from %v and lacks the state after instance %d of history %d",
			t, restored.Point, want, timeline)
	}
	return nil
}

func (a *archiveRecord) found(c *archive.Catalog, t archive.Target, store kvstore.Options,
	random func([]byte)) (*recovery.Restored, error) {
	const logDir = "tlog"
	backup, err := recovery.FromCatalog(c, t)
	if err != nil {
		return nil, err
	}
	if err := store.Disk.MkdirAll(logDir); err != nil {
		return nil, err
	}
	files := replica.Files{Log: store.Disk, LogDir: logDir, Stores: []replica.File{{Disk: store.Disk, Path: store.Path}}}
	r, err := recovery.BeginRestore(recovery.RestoreOptions{Backup: backup, Files: files, ClusterID: oracle.ClusterID, Rule: core.RuleMajority,
		Voters: []core.Member{{Name: "copy"}}, Founder: "copy", Store: store})
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if err := r.Prepare(random); err != nil {
		return nil, err
	}
	return r.Commit(a.Now().Time(), random)
}

// logKeeper describes a voter at the time when a master gives up on the end of the archive.
type logKeeper struct {
	Seat core.Seat
	// MayLack is true if the node has a reason not to hold the first entry that is not archived. It may
	// have installed a snapshot or not learned the entry yet.
	MayLack bool
	// LostData is true if the node's disk has been corrupt, replaced or full, or its log may have exceeded its limit.
	LostData bool
	// Unanswered is the number of the master's requests for that entry to which it got no response.
	Unanswered int
}

// minUnanswered is the number of requests after which a master may consider a peer to be down.
const minUnanswered = 3

// checkArchiveGap checks a master that starts a new timeline although h, which ends before instance h.End+1, is
// part of its own branch. No node that responds may be able to supply the next entry.
func checkArchiveGap(master core.Seat, h *archivedTimeline, keepers []logKeeper, uses exception.Uses) *oracle.Violation {
	if h.End >= h.Reference.Log.Prefix {
		return oracle.Violated("archive-continues", "n%d starts a new history, but history %d has all chosen entries", master, h.Number)
	}
	for _, k := range keepers {
		if !k.MayLack && k.Unanswered < minUnanswered && !uses.Waive(exception.ArchiveGap, k.LostData) {
			return oracle.Violated("archive-continues", "n%d starts a new history after instance %d of history %d, but n%d has the next entry or should have kept it",
				master, h.End, h.Number, k.Seat)
		}
	}
	return nil
}

// checkDeleter checks a node that deletes an object. leased reports whether it held the master lease
// when it started the job.
func checkDeleter(seat core.Seat, name string, leased bool) *oracle.Violation {
	if !leased {
		return oracle.Violated("archive-retains", "n%d started to delete %s without holding the lease", seat, name)
	}
	return nil
}

// checkNotReplaced checks a process that writes an object. deleted reports whether the same process has
// deleted an object of that name, which is the only way to overwrite one.
func checkNotReplaced(seat core.Seat, name string, deleted bool) *oracle.Violation {
	if deleted {
		return oracle.Violated("archive-retains", "n%d deleted %s and writes it again", seat, name)
	}
	return nil
}
