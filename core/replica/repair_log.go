package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// logRepair writes a damaged or lost log again (see tlog.Log.NextRewrite). Each entry of the log is
// in one of three states:
//
//   - An applied entry becomes unnecessary with the next two checkpoints.
//   - An undecided entry is in the Node's memory.
//   - A chosen entry that is not applied yet is normally in the log's cache. If it is not, and is
//     unreadable, the node needs a snapshot that includes the entry.
type logRepair struct {
	fileRepair
	// checkpointed is true once checkpoints have been requested for the next attempt.
	checkpointed bool
	// rewriting is true while the rewrite is in flight. Log maintenance must not start then, because
	// the rewrite resets its state.
	rewriting bool
	// blocksApply is true if the next entry to apply is unreadable.
	blocksApply bool
	// needed is the instance that a snapshot must include because its entry is gone, or 0.
	needed core.Instance
	// reopenAt is the time at which the node gives up waiting for that snapshot and reopens its log.
	// It is 0 if reopening would not help.
	reopenAt core.Time
}

// snapshotPatience is the number of lease periods for which a node waits for a snapshot that
// includes an unreadable entry.
const snapshotPatience = 4

// logRepairDue returns the time of the next step of the log's repair, or core.Never.
//
// A log that is only damaged is left alone while the store is being repaired, because it may be the
// only other copy of the store's data.
func (r *Replica) logRepairDue() core.Time {
	l := &r.repair.log
	switch {
	case l.found == nil || r.syncing || r.maintenance.busy || r.quiescing() || r.awaitsRepairCheckpoint():
		return core.Never
	case !l.lost && (r.repair.store.found != nil || r.installer.logBase != 0 || r.rebuilding || r.stopping.begun):
		return core.Never
	default:
		return l.retryAt
	}
}

// tickLogRepair requests the checkpoints for a rewrite, or starts the rewrite. The first attempt for
// a lost log does not wait for checkpoints, because a crash would lose the log for good.
func (r *Replica) tickLogRepair(now core.Time) {
	l := &r.repair.log
	if now >= r.reopenForEntryDue() {
		r.reopen(now, Reopen{Reason: fmt.Sprintf("the log entry of instance %d is damaged and no peer has sent a snapshot", l.needed)})
		return
	}
	if now < r.logRepairDue() {
		return
	}
	if !l.checkpointed && (!l.lost || l.failure != "") {
		l.checkpointed = true
		r.checkpointForRepair()
		if r.awaitsRepairCheckpoint() {
			return
		}
	}
	floor := max(r.restartNeedsFrom(), 1) - 1
	r.syncing = true
	l.rewriting = true
	r.dropOutdatedVotes()
	j := r.log.NextRewrite(max(floor, r.installer.logBase), r.installer.setting, r.node.Uncommitted())
	var storeLost bool
	run := func() {
		j.Run()
		storeLost = r.sm.Detached() // the store may have been removed together with the log
	}
	r.startJob(JobSync, run, func(now core.Time) {
		if storeLost {
			r.noteDamage(now, &r.repair.store.fileRepair, errStoreLost, true)
		}
		r.finishRewrite(now, j)
	})
}

// dropOutdatedVotes discards the deferred messages that may describe an entry which a higher ballot
// has since replaced. A rewrite stores only the newest entry of each instance, so the older one would
// never become durable. A candidate that still needs a promise asks for it again.
func (r *Replica) dropOutdatedVotes() {
	r.afterSync = slices.DeleteFunc(r.afterSync, func(d deferredSend) bool {
		vote, isVote := d.env.Msg.(*core.Accepted)
		return isVote && vote.B.Less(r.node.Promised()) || d.env.Msg.Kind() == core.KindPromise
	})
}

func (r *Replica) finishRewrite(now core.Time, j *tlog.RewriteJob) {
	l := &r.repair.log
	r.syncing = false
	l.rewriting = false
	synced, err := r.log.FinishRewrite(j)
	switch {
	case r.log.Failed():
		r.output.Fatal = fmt.Errorf("stopping because the log could not be written again: %w", err)
	case err != nil:
		r.retryRewrite(now, err)
	default:
		*l = logRepair{fileRepair: l.repaired()}
		r.installer.logBase = 0
		r.space.full = false
		r.maintenance.scheduleSoon(now)
		r.noteSynced(now, synced)
	}
}

func (r *Replica) retryRewrite(now core.Time, err error) {
	l := &r.repair.log
	var gone *tlog.UnavailableError
	if errors.As(err, &gone) && l.checkpointed && l.blocksApply && !r.rebuilding {
		l.needed = max(gone.Instance, r.applier.applied+1)
		if !l.lost && !errors.Is(gone.Err, disk.ErrIO) {
			l.reopenAt = now.Add(snapshotPatience * r.cfg.Core.LeasePeriod)
		}
		r.halt(now)
	}
	if l.failure != "" || gone == nil {
		l.retryAt = now.Add(r.cfg.Core.LeasePeriod / 4)
	}
	l.failure = withoutAdvice(err)
	l.checkpointed = false
}

// reopenForEntryDue returns the time at which a node that cannot apply an unreadable entry reopens
// its log, or core.Never. Its peers may be unable to write a snapshot for the same reason. Recovery
// then reports the entry as lost, and the node learns it again like after a restart.
func (r *Replica) reopenForEntryDue() core.Time {
	l := &r.repair.log
	if l.reopenAt == 0 || l.lost || r.repair.store.found != nil || r.installer.incoming != nil || r.stopping.begun || len(r.snapshotSources()) == 0 {
		return core.Never
	}
	return l.reopenAt
}
