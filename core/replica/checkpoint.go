package replica

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// diskFullRetry is how long work that found the disk full waits before it is tried
// again.
const diskFullRetry = 250 * time.Millisecond

// maxPause bounds the pause between two slices of a checkpoint.
const maxPause = 50 * time.Millisecond

// After a checkpoint, upkeep of the store's file rests for restFactor times as long as the
// checkpoint took, at most maxRest: under load the next checkpoint comes soon, and reuses the
// free pages that upkeep would cut off. After a start it rests for maxRest, since the earlier
// load may resume.
const (
	restFactor = 4
	maxRest    = time.Minute
)

// checkpointer drives the state machine's checkpoints in slices, beside traffic.
type checkpointer struct {
	immutable      core.Instance // instance of the immutable state that is to be written, or is being written; 0: none
	position       core.Position // the log must be durable through here first, or a crash could leave the store ahead of the log
	busy           bool          // a slice is running
	sliceStartedAt core.Time     // when the latest slice started
	nextSliceAt    core.Time     // no slice starts earlier; Never: it waits for a sync of the log
	startedAt      core.Time     // when the running checkpoint's first slice started; Never: none runs
	restUntil      core.Time     // no upkeep of the store's file before this
	mayHaveWork    bool          // the state machine is worth asking for a slice
	dirtySince     core.Time     // since when changes have waited for a freeze point; Never: none do
	written        bool          // this process has finished a checkpoint
	newest         core.Instance // instance of the newest checkpoint, as last seen
	slices         uint64
}

func (c *checkpointer) init(sm StateMachine, now core.Time) {
	c.nextSliceAt = now
	c.restUntil = now.Add(maxRest)
	c.dirtySince = core.Never
	c.startedAt = core.Never
	c.mayHaveWork = true
	c.newest, _ = sm.Checkpoints()
}

// shrink is an order that waits for the store's file to shrink.
type shrink struct {
	tag         any
	checkpoints int // finished since; they use the free pages again
}

// maxShrinkCheckpoints ends a shrink under load, where there may always be more to move.
const maxShrinkCheckpoints = 3

// Shrink writes a checkpoint, and then lets the store give its free pages back without a rest. Its
// Answer comes when the store has no more to do.
func (r *Replica) Shrink(tag any) {
	r.orders.checkpoints = append(r.orders.checkpoints, checkpointWait{tag: tag, instance: r.applier.applied, shrink: true})
}

func (r *Replica) beginShrinking(now core.Time, tag any) {
	r.orders.shrinks = append(r.orders.shrinks, shrink{tag: tag})
	r.sm.Shrink()
	r.checkpointer.mayHaveWork = true
	r.checkpointer.endRest(now)
}

// endShrinks answers the orders that have seen at least so many checkpoints.
func (r *Replica) endShrinks(checkpoints int) {
	r.orders.shrinks = slices.DeleteFunc(r.orders.shrinks, func(s shrink) bool {
		if s.checkpoints >= checkpoints {
			r.answer(Response{Tag: s.tag})
		}
		return s.checkpoints >= checkpoints
	})
}

// endRest lets upkeep of the store's file begin at once, because the space that it frees is
// needed.
func (c *checkpointer) endRest(now core.Time) {
	if c.nextSliceAt == c.restUntil {
		c.nextSliceAt = now
	}
	c.restUntil = min(c.restUntil, now)
}

// noteApplied reads what has changed in the state machine: its memory, a new immutable state,
// unfrozen changes, new digests. No apply job may be running.
func (r *Replica) noteApplied(now core.Time) {
	c := &r.checkpointer
	r.memoryFull = r.sm.Full()
	r.duties.observeApplied(now)
	r.evaluateSpace(now)
	if f := r.sm.Immutable(); f != 0 && f != c.immutable {
		c.immutable = f
		c.position = r.appended
		c.mayHaveWork = true
		if c.nextSliceAt == c.restUntil {
			c.nextSliceAt = now // the rest delays only upkeep, never a checkpoint
		}
	}
	switch dirty := r.sm.Dirty(); {
	case !dirty:
		c.dirtySince = core.Never
	case c.dirtySince == core.Never:
		c.dirtySince = now
	}
	r.reportDigests(now)
}

// reportDigests gives new digests to the node, which compares them with its peers'.
func (r *Replica) reportDigests(now core.Time) {
	if marks := r.sm.Digests(); len(marks) > 0 {
		r.step(now, core.Digests{Digests: marks})
	}
}

// freezeDue is when proposeFreeze has something to do. A follower tracks dirtySince too, so
// that it proposes an overdue freeze point as soon as it is master.
func (r *Replica) freezeDue() core.Time {
	if r.checkpointer.dirtySince == core.Never || r.node.FreeSlots() == 0 {
		return core.Never
	}
	return r.checkpointer.dirtySince.Add(r.cfg.CheckpointPeriod)
}

// proposeFreeze proposes a freeze point once changes have waited for a CheckpointPeriod.
func (r *Replica) proposeFreeze(now core.Time) {
	c := &r.checkpointer
	if now < r.freezeDue() {
		return
	}
	if !r.applier.busy && r.sm.Immutable() == 0 {
		r.step(now, core.Freeze{})
	}
	c.dirtySince = now // try again after a period if no freeze point results
}

// sliceDue is when startSlice has something to do.
func (r *Replica) sliceDue() core.Time {
	if r.checkpointer.busy || !r.checkpointer.mayHaveWork || r.quiescing() {
		return core.Never
	}
	return r.checkpointer.nextSliceAt
}

// startSlice starts the next slice of a checkpoint, or of upkeep of the store's file, if one
// is due.
func (r *Replica) startSlice(now core.Time) {
	c := &r.checkpointer
	if now < r.sliceDue() {
		return
	}
	if c.immutable == 0 && now < c.restUntil {
		c.nextSliceAt = c.restUntil
		return
	}
	// A running apply job may have frozen a state whose log position isn't known yet: it must wait.
	s := r.sm.NextSlice(c.immutable != 0 && r.durable >= c.position)
	if s == nil {
		c.mayHaveWork = c.immutable != 0
		if c.mayHaveWork { // the checkpoint waits for the log; finishSync reschedules it
			c.nextSliceAt = core.Never
		} else {
			r.endShrinks(0)
		}
		return
	}
	c.busy = true
	c.sliceStartedAt = now
	if c.immutable != 0 && c.startedAt == core.Never {
		c.startedAt = now
	}
	r.startJob(JobCheckpoint, s.Run, func(now core.Time) { r.finishSlice(now, s) })
}

// finishSlice handles the result of a slice. A full disk is retried; any other error stops the
// node.
func (r *Replica) finishSlice(now core.Time, s core.Slice) {
	c := &r.checkpointer
	c.busy = false
	c.slices++
	err := r.sm.FinishSlice(s)
	if err != nil && !errors.Is(err, disk.ErrFull) {
		r.stopWithError(now, fmt.Errorf("the store can't be written, so this node stops: %w", err))
		return
	}
	if err != nil {
		r.noteDiskFull(now)
		c.nextSliceAt = now.Add(diskFullRetry)
	} else {
		r.paceSlices(now)
	}
	if !r.applier.busy {
		r.renewView()
		r.noteApplied(now) // even a slice that hit a full disk may have freed memory
	}
}

// paceSlices schedules the next slice, and notes whether this one completed a checkpoint. The
// pause is as long as the slice took, up to maxPause, to leave the disk to traffic. There is
// no pause while a stop, an order or full memory waits for the checkpoint.
func (r *Replica) paceSlices(now core.Time) {
	c := &r.checkpointer
	c.nextSliceAt = now.Add(min(now.Sub(c.sliceStartedAt), maxPause))
	if r.stopping.begun || len(r.orders.checkpoints) > 0 || r.memoryFull {
		c.nextSliceAt = now
	}
	if newest, _ := r.sm.Checkpoints(); newest != c.newest || c.immutable != 0 && newest >= c.immutable {
		c.newest = newest
		c.written = true
		c.immutable = 0
		c.restUntil = now.Add(min(now.Sub(c.startedAt)*restFactor, maxRest))
		c.startedAt = core.Never
		r.upkeep.scheduleSoon(now)
		if r.space.short {
			r.upkeep.dueAt = now
		}
		for k := range r.orders.shrinks {
			r.orders.shrinks[k].checkpoints++
		}
		r.endShrinks(maxShrinkCheckpoints)
		if r.space.low || len(r.orders.shrinks) > 0 {
			c.restUntil = now
		}
		r.space.checkAt = now // the checkpoint has changed both the needed and the free space
	}
}
