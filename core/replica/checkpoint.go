package replica

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// diskFullRetry is the delay before retrying a write that failed because the disk was full.
const diskFullRetry = 250 * time.Millisecond

// maxPause is the maximum pause between two consecutive jobs that write a checkpoint.
const maxPause = 50 * time.Millisecond

// These constants set the cooldown after a checkpoint, during which the store file is not
// compacted. Compaction would be wasted under load, because the next checkpoint follows soon and
// reuses the free pages.
//
// The cooldown lasts cooldownFactor times as long as the checkpoint took, up to maxCooldown. After
// startup it lasts maxCooldown, because the previous load may resume. Low disk space or a Shrink
// request ends it early.
//
// Under a heavy load, the next checkpoint always begins before the cooldown ends. There is therefore
// no cooldown while most of the file, and at least minUnusedBytes, is unused. That is more than the
// next checkpoints can reuse.
const (
	cooldownFactor = 4
	maxCooldown    = time.Minute
	minUnusedBytes = 512 << 20
)

// checkpointer schedules the state machine's checkpoints. Each checkpoint is written in small jobs,
// called slices, while the node continues to serve requests.
type checkpointer struct {
	// immutable is the instance of the frozen state that is being written or waiting to be written,
	// or 0 if there is none.
	immutable core.Instance
	// position is the log position that must be durable before the frozen state is written.
	// Otherwise a crash could leave the store file ahead of the log.
	position       core.Position
	busy           bool      // true while a checkpoint or compaction job is running
	sliceStartedAt core.Time // start time of the most recent checkpoint or compaction job
	// nextSliceAt is the earliest time at which the next checkpoint or compaction job may start. It
	// is core.Never while the checkpoint is waiting for the log to be synced.
	nextSliceAt core.Time
	// startedAt is the start time of the current checkpoint, or core.Never if no checkpoint is
	// being written.
	startedAt     core.Time
	cooldownUntil core.Time // store file compaction is suspended until this time
	mayHaveWork   bool      // true if checkpoint or compaction work may remain
	// dirtySince is the time since which applied changes have been waiting for a checkpoint to be
	// triggered, or core.Never if there are none. Each attempt to trigger a checkpoint resets it to
	// the current time.
	dirtySince core.Time
	// written is true once this process has completed a checkpoint or installed a snapshot. It is
	// cleared when the state machine has to be rebuilt.
	written bool
	newest  core.Instance // instance of the newest known checkpoint
	slices  uint64
}

func (c *checkpointer) init(sm StateMachine, now core.Time) {
	c.nextSliceAt = now
	c.cooldownUntil = now.Add(maxCooldown)
	c.dirtySince = core.Never
	c.startedAt = core.Never
	c.mayHaveWork = true
	c.newest, _ = sm.Checkpoints()
}

// shrink is a pending request to shrink the store file.
type shrink struct {
	tag any
	// checkpoints is the number of checkpoints completed since shrinking began.
	checkpoints int
}

// maxShrinkCheckpoints is the number of checkpoints after which a shrink request is considered
// complete. Without this limit, shrinking might never finish under load.
const maxShrinkCheckpoints = 3

// Shrink writes a checkpoint and then immediately compacts the store file to return its free pages
// to the file system. The Response is delivered when compaction has finished, or after
// maxShrinkCheckpoints further checkpoints.
func (r *Replica) Shrink(tag any) {
	r.admin.checkpoints = append(r.admin.checkpoints, checkpointWait{tag: tag, instance: r.applier.applied, shrink: true})
}

func (r *Replica) beginShrinking(now core.Time, tag any) {
	r.admin.shrinks = append(r.admin.shrinks, shrink{tag: tag})
	r.sm.Shrink()
	r.checkpointer.mayHaveWork = true
	r.checkpointer.endCooldown(now)
}

// endShrinks completes the shrink requests that have been pending for at least the given number of
// checkpoints.
func (r *Replica) endShrinks(checkpoints int) {
	r.admin.shrinks = slices.DeleteFunc(r.admin.shrinks, func(s shrink) bool {
		if s.checkpoints >= checkpoints {
			r.respond(Response{Tag: s.tag})
		}
		return s.checkpoints >= checkpoints
	})
}

// endCooldown allows compaction of the store file to start immediately.
func (c *checkpointer) endCooldown(now core.Time) {
	if c.nextSliceAt == c.cooldownUntil {
		c.nextSliceAt = now
	}
	c.cooldownUntil = min(c.cooldownUntil, now)
}

// noteApplied refreshes the Replica's copy of the state machine's status, such as whether its
// memory is full and whether it needs a checkpoint. It also reports new digests to the Node. It
// must not be called while an apply job is running.
func (r *Replica) noteApplied(now core.Time) {
	c := &r.checkpointer
	r.memoryFull = r.sm.Full()
	r.applier.fence = r.sm.Fence()
	r.clock.noteApplied(now, r.sm.Clock().Time)
	r.archiving.clock = r.sm.Clock()
	r.leaderTasks.observeApplied(now)
	r.evaluateSpace(now)
	if f := r.sm.Immutable(); f != 0 && f != c.immutable {
		c.immutable = f
		c.position = r.appended
		c.mayHaveWork = true
		// A local checkpoint postpones the periodic one. Under a heavy load, the nodes would miss a
		// proposed freeze point, and it would put off the next regular one, which they never miss.
		c.dirtySince = core.Never
		if c.nextSliceAt == c.cooldownUntil {
			c.nextSliceAt = now // start now, because only compaction has to wait for the cooldown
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

// reportDigests passes new state digests to the Node, which compares them with those of its peers.
func (r *Replica) reportDigests(now core.Time) {
	if marks := r.sm.Digests(); len(marks) > 0 {
		r.step(now, core.Digests{Digests: marks})
	}
}

// freezeDue returns the time at which the master should propose a freeze point (a log entry that
// makes every node write a checkpoint), or core.Never. Followers track the age of their changes
// too, so that a new master can propose an overdue freeze point immediately.
func (r *Replica) freezeDue() core.Time {
	if r.checkpointer.dirtySince == core.Never || r.node.FreeSlots() == 0 {
		return core.Never
	}
	return r.checkpointer.dirtySince.Add(r.cfg.CheckpointPeriod)
}

// proposeFreeze proposes a log entry that triggers a checkpoint on every node, once changes have
// waited for a checkpoint for longer than CheckpointPeriod.
func (r *Replica) proposeFreeze(now core.Time) {
	c := &r.checkpointer
	if now < r.freezeDue() {
		return
	}
	if !r.applier.busy && r.sm.Immutable() == 0 {
		r.step(now, core.Freeze{})
	}
	c.dirtySince = now // try again after CheckpointPeriod if no checkpoint starts
}

// sliceDue returns the earliest time at which the next checkpoint or compaction job may start, or
// core.Never.
func (r *Replica) sliceDue() core.Time {
	if r.checkpointer.busy || !r.checkpointer.mayHaveWork || r.quiescing() || r.repair.store.readOnly {
		return core.Never
	}
	return r.checkpointer.nextSliceAt
}

// startSlice starts a job that performs the next step of a checkpoint or of store file compaction,
// if one is due.
func (r *Replica) startSlice(now core.Time) {
	c := &r.checkpointer
	if now < r.sliceDue() {
		return
	}
	if c.immutable == 0 && now < c.cooldownUntil && !r.storeIsMostlyUnused() {
		c.nextSliceAt = c.cooldownUntil
		return
	}
	// A checkpoint must not get ahead of the log, so allow one only if the log is known to be
	// durable up to the state being written. Use the recorded position, because a running apply job
	// may just have frozen a state that the checkpointer has not seen yet.
	s := r.sm.NextSlice(c.immutable != 0 && r.mayStore(c.position))
	if s == nil {
		c.mayHaveWork = c.immutable != 0
		if c.mayHaveWork { // finishSync reschedules the checkpoint once the log is durable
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

func (r *Replica) storeIsMostlyUnused() bool {
	used := r.sm.CheckpointBytes()
	return r.sm.FileBytes()-used > max(used, minUnusedBytes)
}

// finishSlice processes the result of a checkpoint or compaction job. If the disk was full, it
// schedules a retry. Damage begins a repair, and any other error stops the node.
func (r *Replica) finishSlice(now core.Time, s core.Slice) {
	c := &r.checkpointer
	c.busy = false
	c.slices++
	err := r.sm.FinishSlice(s)
	if errors.Is(err, core.ErrStoreDamaged) && !errors.Is(err, disk.ErrFull) {
		r.noteStoreHalted(now, err, false)
		return
	}
	if err != nil && !errors.Is(err, disk.ErrFull) {
		r.stopWithError(now, fmt.Errorf("stopping because the store could not be written: %w", err))
		return
	}
	if err != nil {
		if c.immutable != 0 { // a node can keep up without compacting its store file
			r.discarder.noteWrite(now, forCheckpoint, err)
		}
		r.noteDiskFull(now)
		c.nextSliceAt = now.Add(diskFullRetry)
	} else {
		r.paceSlices(now)
	}
	if !r.applier.busy && !r.repair.store.readOnly {
		r.renewView()
		r.noteApplied(now) // even a failed job may have freed memory
	}
}

// paceSlices schedules the next checkpoint or compaction job, and records whether the last job
// completed a checkpoint.
//
// To leave disk bandwidth for client requests, the next job is delayed by the duration of the last
// one, up to maxPause. There is no delay during shutdown, while a checkpoint request is pending, or
// while the state machine's memory is full.
func (r *Replica) paceSlices(now core.Time) {
	c := &r.checkpointer
	c.nextSliceAt = now.Add(min(now.Sub(c.sliceStartedAt), maxPause))
	if r.stopping.begun || len(r.admin.checkpoints) > 0 || r.memoryFull {
		c.nextSliceAt = now
	}
	if newest, _ := r.sm.Checkpoints(); newest != c.newest || c.immutable != 0 && newest >= c.immutable {
		c.newest = newest
		c.written = true
		r.discarder.noteWrite(now, forCheckpoint, nil)
		c.immutable = 0
		c.cooldownUntil = now.Add(min(now.Sub(c.startedAt)*cooldownFactor, maxCooldown))
		c.startedAt = core.Never
		r.maintenance.scheduleSoon(now)
		if r.space.short {
			r.maintenance.dueAt = now
		}
		for k := range r.admin.shrinks {
			r.admin.shrinks[k].checkpoints++
		}
		r.endShrinks(maxShrinkCheckpoints)
		if r.space.low || len(r.admin.shrinks) > 0 {
			c.cooldownUntil = now
		}
		if r.space.low {
			r.sm.Shrink() // free pages inside the store file do not end the rejection of updates
		}
		r.space.checkAt = now // a checkpoint changes both the required and the free space
	}
}
