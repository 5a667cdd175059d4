package replica

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// stopping is the state of a shutdown. A master hands over first.
type stopping struct {
	begun   bool
	tag     any
	failure error // the error that forces the stop, after which the store is left alone; nil: an operator's stop
	// successorDeadline is until when a master that has handed over waits for its successor's
	// heartbeat. Exiting earlier closes connections and may lose the release of the lease: a peer
	// that misses it keeps its grant, and the new master is one vote short for a lease period.
	// Never: the node isn't waiting.
	successorDeadline core.Time
}

// Stop prepares a clean stop: a master hands over, then what is applied is
// written to the tree, so that the next start has little to replay. The Answer
// says that the host may close; it needn't wait for it.
func (r *Replica) Stop(now core.Time, tag any) {
	if r.stopping.begun {
		r.answer(Response{Tag: tag})
		return
	}
	r.stopping = stopping{begun: true, tag: tag, successorDeadline: core.Never}
	r.orders.checkpoints = slices.DeleteFunc(r.orders.checkpoints, func(w checkpointWait) bool { return w.forSpace })
	if r.node.Role() == core.RoleMaster {
		r.handOverForStop(now)
		return
	}
	r.finishStop()
}

// stopWithError ends the process because it can no longer apply chosen entries. A master hands
// over first. Otherwise, after a restart, it would be the only node that needn't wait for its
// old lease, so it would be elected and fail again, for ever.
func (r *Replica) stopWithError(now core.Time, why error) {
	switch {
	case r.stopping.failure != nil: // already stopping for an earlier error
	case r.node.Role() != core.RoleMaster:
		// no reader may see a half-applied instance meanwhile
		r.output.Fatal = why
		r.stopping.failure = why
	default:
		r.stopping.begun = true
		r.stopping.failure = why
		r.stopping.successorDeadline = core.Never
		r.memoryFull = false // nothing will be applied any more
		r.handOverForStop(now)
	}
}

// handOverForStop hands over, and then starts the wait for the successor's heartbeat.
func (r *Replica) handOverForStop(now core.Time) {
	r.tryHandOver(now, &handOver{to: core.NoSeat, deadline: now.Add(r.handOverTimeout()), onDone: func(now core.Time, _ error) {
		r.stopping.successorDeadline = now.Add(r.cfg.Core.LeasePeriod / 2)
	}})
}

// stopDue is when a stop gives up waiting for the successor.
func (r *Replica) stopDue() core.Time {
	if !r.stopping.begun {
		return core.Never
	}
	return r.stopping.successorDeadline
}

// tickStop continues a stop once a master is known, or the wait for one has timed out.
func (r *Replica) tickStop(now core.Time) {
	if due := r.stopDue(); due != core.Never && (now >= due || r.node.Master() != core.NoSeat) {
		r.stopping.successorDeadline = core.Never
		r.finishStop()
	}
}

// stopped reports whether a stop has no checkpoint left to write. The host closes as soon as
// no job runs, so upkeep is left to the next process.
func (r *Replica) stopped() bool { return r.stopping.begun && len(r.orders.checkpoints) == 0 }

// finishStop follows the hand-over, successful or not: it reports the failure, or requests the
// final checkpoint.
func (r *Replica) finishStop() {
	if r.stopping.failure != nil {
		r.output.Fatal = r.stopping.failure
		return
	}
	if r.rebuilding {
		r.answer(Response{Tag: r.stopping.tag})
		return
	}
	r.Checkpoint(r.stopping.tag)
}
