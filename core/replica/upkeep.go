package replica

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// Limits of what keeps the log beyond its retention.
const (
	feedHold      = 60 * time.Second // a peer that was fed within this time pins the log
	feedHoldBytes = 2 << 30          // unless the log exceeds its retention by this much
)

// upkeepEvery is the longest interval between two checks for upkeep of the log.
const upkeepEvery = time.Second

// upkeep compresses, removes and prepares segments of the log, one job at a time.
type upkeep struct {
	busy  bool
	dueAt core.Time
	// fed[seat] is what was last sent to a peer, and when.
	fed       []feedProgress
	done      uint64
	lastError string // of the last job; "" if it succeeded
}

type feedProgress struct {
	from   core.Instance
	sentAt core.Time
}

// scheduleSoon brings the next check for upkeep forward.
func (u *upkeep) scheduleSoon(now core.Time) { u.dueAt = min(u.dueAt, now.Add(upkeepEvery/10)) }

// noteFeed notes that a peer is being fed from instance i on.
func (u *upkeep) noteFeed(seat core.Seat, i core.Instance, now core.Time) {
	u.fed[seat] = feedProgress{from: i, sentAt: now}
}

// restartNeedsFrom is the first instance that a restart may replay, whichever of the two
// checkpoints it finds. It is 0, which keeps the whole log, until this process has written a
// checkpoint.
func (r *Replica) restartNeedsFrom() core.Instance {
	if !r.checkpointer.written {
		return 0
	}
	newest, older := r.sm.Checkpoints()
	return min(newest, older) + 1
}

// logNeededFrom is the first instance that a restart, a peer that is being fed, or an open
// export needs. Peers don't count while space is low or the log is far above its retention:
// they can fetch a newer snapshot instead.
func (r *Replica) logNeededFrom(now core.Time) core.Instance {
	keep := r.restartNeedsFrom()
	if keep == 0 || r.space.low || r.log.Stats().Bytes > r.cfg.Retention.Bytes+feedHoldBytes {
		return keep
	}
	hold := r.cfg.FeedHold
	if r.collapseIsRemoving() {
		// A peer that has stopped fetching must not pin the segments that an operator asked to
		// remove. The shorter hold applies only while the operator's retention is in force.
		// Combined with the configured retention, it would remove segments that the operator
		// wanted to keep and that the peer still needs.
		hold = min(hold, r.cfg.Core.LeasePeriod/2)
	}
	for _, f := range r.upkeep.fed {
		if f.from != 0 && now < f.sentAt.Add(hold) {
			keep = min(keep, f.from)
		}
	}
	for _, e := range r.exports {
		keep = min(keep, e.snapshot.Instance()+1)
	}
	return keep
}

// collapseIsRemoving reports whether an operator's collapse has written its checkpoints and is
// now removing segments.
func (r *Replica) collapseIsRemoving() bool {
	return r.orders.collapse != nil && r.orders.collapse.removing
}

// upkeepDue is when startUpkeep has something to do.
func (r *Replica) upkeepDue() core.Time {
	if r.upkeep.busy || r.quiescing() || r.stopped() {
		return core.Never
	}
	return r.upkeep.dueAt
}

// startUpkeep hands out the next piece of work on the log.
func (r *Replica) startUpkeep(now core.Time) {
	u := &r.upkeep
	if now < r.upkeepDue() {
		return
	}
	u.dueAt = now.Add(upkeepEvery)
	r.checkpointer.mayHaveWork = true // a reader may have released an older state
	if r.collapseIsRemoving() && r.log.Collapsible(r.logNeededFrom(now), r.orders.collapse.leave) == 0 {
		r.finishCollapse()
	}
	// The end of a collapse changes both arguments, so they are computed after it.
	j := r.log.NextMaintenance(r.logNeededFrom(now), r.retention())
	if j == nil {
		r.finishCollapse()
		return
	}
	u.busy = true
	r.startJob(JobMaintenance, j.Run, func(now core.Time) { r.finishUpkeep(now, j) })
}

// retention is how much of the log stays below logNeededFrom. An operator's collapse or a
// shortage of space overrides the configured value.
func (r *Replica) retention() tlog.Retention {
	if r.collapseIsRemoving() {
		return tlog.Retention{Segments: r.orders.collapse.leave}
	}
	if r.space.dropRetention {
		return tlog.Retention{}
	}
	return r.cfg.Retention
}

func (r *Replica) finishUpkeep(now core.Time, j *tlog.MaintenanceJob) {
	u := &r.upkeep
	u.busy = false
	u.done++
	_, err := r.log.FinishMaintenance(j)
	if err != nil {
		u.lastError = err.Error()
		u.dueAt = now.Add(upkeepEvery)
		return
	}
	u.lastError = ""
	u.dueAt = now
	r.noteCollapseProgress(now)
}
