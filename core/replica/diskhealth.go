package replica

import "github.com/openvstorage/arakoon-go/core"

// diskHealth detects a master whose disk is slow or hung. Such a master keeps its lease, because
// heartbeats need no disk. It transfers leadership instead, provided that another node is ready.
type diskHealth struct {
	// startedAt holds, for each kind of job, the start time of the most recent job, or core.Never
	// if that job has finished.
	startedAt [jobKinds]core.Time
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

func (h *diskHealth) init() {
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
func (r *Replica) noteStarted(now core.Time) {
	h := &r.diskHealth
	for _, j := range r.output.Jobs {
		h.startedAt[j.Kind] = now
		if j.Kind == JobSync {
			h.syncCovers = r.node.Last()
		}
	}
}

// handOverIfDiskFails attempts a leadership transfer if the master's disk is failing.
func (r *Replica) handOverIfDiskFails(now core.Time) {
	h := &r.diskHealth
	if r.syncing && r.node.Commit() > h.syncCovers {
		h.overtakenAt = min(h.overtakenAt, now)
	}
	h.congestedSince = min(h.congestedSince, now)
	if !r.congested() || !r.Leads() {
		h.congestedSince = core.Never
	}
	if now >= r.diskHandOverDue() {
		h.notBefore = now.Add(r.node.DiskTimeout())
		r.tryHandOver(now, &handOver{to: core.NoSeat, onDone: func(core.Time, error) {}})
	}
}

// diskHandOverDue returns the time at which the master's disk counts as failing, or core.Never.
func (r *Replica) diskHandOverDue() core.Time {
	if !r.Leads() {
		return core.Never
	}
	h := &r.diskHealth
	timeout := r.node.DiskTimeout()
	due := core.Never
	if h.overtakenAt != core.Never {
		due = h.overtakenAt.Add(timeout / 4)
	}
	if stuck := min(h.congestedSince, h.startedAt[JobApply], h.startedAt[JobCheckpoint]); stuck != core.Never {
		due = min(due, stuck.Add(timeout))
	}
	return max(due, h.notBefore)
}
