package replica

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
)

// diskHealth detects a master whose disk is slow or hung. Such a master keeps its lease, because
// heartbeats need no disk. It transfers leadership instead, provided that another node is ready.
type diskHealth struct {
	activityBase
	// startedAt holds, for each kind of job, the start time of the most recent job, or core.Never
	// if that job has finished. An apply job counts as started again whenever it has done much work.
	startedAt [jobKinds]core.Time
	workSeen  int64 // core.StateMachine.TotalWork at startedAt[JobApply]
	// syncCovers is the last accepted instance at the start of the running sync.
	syncCovers core.Instance
	// overtakenAt is the time at which a later instance was chosen, or core.Never. That shows that
	// other nodes have completed a whole sync while this node's is still running. If all disks are
	// equally slow, a transfer would not help, and this happens only near the end of the sync.
	overtakenAt core.Time
	// congestedSince is the time at which the unwritten log data exceeded its limit, or core.Never.
	congestedSince core.Time
	notBefore      core.Time // earliest time of the next attempt to transfer leadership
}

func (h *diskHealth) init(core.Time) {
	for kind := range jobKinds {
		h.noteFinished(kind)
	}
	h.congestedSince = core.Never
}

func (h *diskHealth) noteFinished(kind JobKind) {
	h.startedAt[kind] = core.Never
	if kind == JobSync {
		h.overtakenAt = core.Never
	}
}

// noteStarted records the start of the jobs in the next Output.
func (h *diskHealth) noteStarted(now core.Time) {
	for _, j := range h.r.output.Jobs {
		h.startedAt[j.Kind] = now
		if j.Kind == JobSync {
			h.syncCovers = h.r.node.Last()
		}
		if j.Kind == JobApply {
			h.workSeen = h.r.sm.TotalWork()
		}
	}
}

// tick attempts a leadership transfer if the master's disk is failing.
func (h *diskHealth) tick(now core.Time) {
	if h.r.syncer.busy() && h.r.node.Commit() > h.syncCovers {
		h.overtakenAt = min(h.overtakenAt, now)
	}
	// A costly update takes as long on every other node, so a transfer would only add an outage.
	if work := h.r.sm.TotalWork(); h.startedAt[JobApply] != core.Never && work-h.workSeen > admission.CostlyWork {
		h.startedAt[JobApply] = now
		h.workSeen = work
	}
	h.congestedSince = min(h.congestedSince, now)
	if !h.r.congested() || !h.r.Leads() {
		h.congestedSince = core.Never
	}
	if now >= h.due(now) {
		h.notBefore = now.Add(h.r.node.DiskTimeout())
		h.r.handOvers.try(now, &handOver{to: core.NoSeat, onDone: func(core.Time, error) {}})
	}
}

// due returns the time at which the master's disk counts as failing, or core.Never.
func (h *diskHealth) due(core.Time) core.Time {
	if !h.r.Leads() {
		return core.Never
	}
	timeout := h.r.node.DiskTimeout()
	due := core.Never
	if h.overtakenAt != core.Never {
		due = h.overtakenAt.Add(timeout / 4)
	}
	if stuck := min(h.congestedSince, h.startedAt[JobApply], h.startedAt[JobCheckpoint]); stuck != core.Never {
		due = min(due, stuck.Add(timeout))
	}
	return max(due, h.notBefore)
}
