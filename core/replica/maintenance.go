package replica

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// These constants limit how much log is kept for lagging peers and for the archive beyond the
// configured retention.
const (
	feedHold  = 60 * time.Second // default time for which entries are kept for a lagging peer
	holdBytes = 2 << 30          // default of Config.HoldBytes
)

// maintenanceInterval is the maximum interval between checks for log maintenance work.
const maintenanceInterval = time.Second

// logMaintenance compresses, removes and preallocates log segments, one job at a time.
type logMaintenance struct {
	busy  bool
	dueAt core.Time
	// fed records, for each peer index, the most recent catch-up request that was served.
	fed       []feedProgress
	lastError string // error of the last job, or empty if it succeeded
}

type feedProgress struct {
	from       core.Instance
	sentAt     core.Time
	advancedAt core.Time // time of the last request that began later than the one before it
}

// scheduleSoon schedules the next maintenance check within a tenth of the usual interval.
func (u *logMaintenance) scheduleSoon(now core.Time) {
	u.dueAt = min(u.dueAt, now.Add(maintenanceInterval/10))
}

// noteFeed records that a peer is being sent entries starting at instance i.
func (u *logMaintenance) noteFeed(seat core.Seat, i core.Instance, now core.Time) {
	f := &u.fed[seat]
	if i > f.from {
		f.advancedAt = now
	}
	f.from = i
	f.sentAt = now
}

// restartNeedsFrom returns the first instance that a restart may have to replay, from either of the
// two checkpoints. Until this process has written a checkpoint or installed a snapshot, it returns
// 0, which retains the entire log. A node that has discarded its store cannot replay its log at all.
func (r *Replica) restartNeedsFrom() core.Instance {
	if r.rebuilding && r.discarder.through != 0 {
		return r.discarder.through + 1
	}
	if !r.checkpointer.written {
		return 0
	}
	newest, older := r.sm.Checkpoints()
	return min(newest, older) + 1
}

// logNeededFrom returns the first instance that must stay in the log, for the nodes or the archive.
func (r *Replica) logNeededFrom(now core.Time) core.Instance {
	keep := r.nodesNeedFrom(now)
	if from := r.archiveNeedsFrom(now); from != 0 {
		keep = min(keep, from)
	}
	return keep
}

// excessLogBytes returns the amount by which the log exceeds its retention limit plus
// Config.HoldBytes. The result is negative for a shorter log.
func (r *Replica) excessLogBytes() int64 {
	return r.log.Stats().Bytes - r.cfg.Retention.Bytes - r.cfg.HoldBytes
}

// hasSpaceForPeers reports whether the disk has space for the entries that peers need. If it has
// not, the peers must fetch a newer snapshot. The excess of the log may take up to half of the
// space that would be free without it, and yields before the node starts to reject updates.
func (r *Replica) hasSpaceForPeers() bool {
	if excess := r.excessLogBytes(); excess > 0 && (r.space.short || uint64(excess) > r.space.logFree) {
		return false
	}
	return !r.space.low
}

// nodesNeedFrom returns the first instance that must stay in the log for a restart, a lagging peer
// or a snapshot that is being sent.
func (r *Replica) nodesNeedFrom(now core.Time) core.Instance {
	keep := r.restartNeedsFrom()
	if in := &r.installer; r.prefersOwnData() {
		return 0
	} else if r.repair.store.found != nil && in.phase != installIdle {
		keep = min(keep, in.instance+1) // the log must continue from the snapshot
	}
	if keep == 0 || !r.hasSpaceForPeers() {
		return keep
	}
	hold := r.cfg.FeedHold
	if r.collapseIsRemoving() {
		// While an operator is truncating the log, keep entries for lagging peers only briefly, so
		// that a peer that has stopped fetching cannot block the removal. Do not do this at other
		// times, because it could remove segments that a peer still needs and that no operator
		// asked to remove.
		hold = min(hold, r.node.DiskTimeout()/2)
	}
	excessive := r.excessLogBytes() > 0
	for _, f := range r.maintenance.fed {
		since := f.sentAt
		if excessive {
			since = f.advancedAt
		}
		if f.from != 0 && now < since.Add(hold) {
			keep = min(keep, f.from)
		}
	}
	for _, e := range r.exporter.open {
		if next := e.snapshot.Instance() + 1; next >= r.log.Stats().Base { // a log with a gap is of no use
			keep = min(keep, next)
		}
	}
	return keep
}

// collapseIsRemoving reports whether a collapse has written its checkpoints and is now removing
// segments.
func (r *Replica) collapseIsRemoving() bool {
	return r.admin.collapse != nil && r.admin.collapse.removing
}

// maintenanceDue returns the time of the next log maintenance check, or core.Never.
func (r *Replica) maintenanceDue() core.Time {
	if r.maintenance.busy || r.quiescing() || r.stopped() || r.repair.log.lost || r.repair.log.rewriting {
		return core.Never
	}
	return r.maintenance.dueAt
}

// startMaintenance starts the next log maintenance job, if one is due.
func (r *Replica) startMaintenance(now core.Time) {
	u := &r.maintenance
	if now < r.maintenanceDue() {
		return
	}
	u.dueAt = now.Add(maintenanceInterval)
	r.checkpointer.mayHaveWork = true // pages released by readers may allow compaction
	if r.collapseIsRemoving() && r.log.Collapsible(r.logNeededFrom(now), r.admin.collapse.leave) == 0 {
		r.finishCollapse(now)
	}
	// Call logNeededFrom and retention after finishCollapse, because both depend on whether a
	// collapse is running.
	j := r.log.NextMaintenance(r.logNeededFrom(now), r.retention())
	if j == nil {
		r.finishCollapse(now)
		return
	}
	u.busy = true
	r.startJob(JobMaintenance, j.Run, func(now core.Time) { r.finishMaintenance(now, j) })
}

// retention returns how much log to keep in addition to the entries that are still needed. A
// collapse that is removing segments, a discarded store, or a shortage of space on the log's disk
// overrides the configured value.
func (r *Replica) retention() tlog.Retention {
	if r.collapseIsRemoving() {
		return tlog.Retention{Segments: r.admin.collapse.leave}
	}
	if r.rebuilding && r.discarder.through != 0 {
		return tlog.Retention{}
	}
	if r.space.dropRetention {
		return tlog.Retention{}
	}
	return r.cfg.Retention
}

func (r *Replica) finishMaintenance(now core.Time, j *tlog.MaintenanceJob) {
	u := &r.maintenance
	u.busy = false
	err := r.log.FinishMaintenance(j)
	if err != nil {
		u.lastError = err.Error()
		u.dueAt = now.Add(maintenanceInterval)
		return
	}
	u.lastError = ""
	u.dueAt = now
	r.noteCollapseProgress(now)
}
