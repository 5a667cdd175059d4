package replica

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// stopping holds the state of a shutdown. A master transfers leadership before it shuts down.
type stopping struct {
	begun bool
	tag   any // tag of the Stop request, until its final checkpoint is requested
	// failure is the error that forced the shutdown, or nil for a graceful shutdown. Once it is
	// set, no more jobs run on the state machine.
	failure error
	// successorDeadline is the time until which a former master delays its shutdown to wait for the
	// new master's first heartbeat. It is core.Never if the node is not waiting.
	//
	// Closing the connections earlier could lose the message that releases the lease. A peer that
	// missed that message would withhold its vote from the new master for a lease period.
	successorDeadline core.Time
}

// Stop prepares for a graceful shutdown. A master first attempts a leadership transfer, and tries
// briefly to archive its last entries. The applied state is then checkpointed, so that the next
// startup has little to replay. The Response signals that these steps are complete, but it is also
// safe to call Close earlier, once no job is running. If a shutdown has already begun, Stop responds
// immediately.
func (r *Replica) Stop(now core.Time, tag any) {
	if r.stopping.begun || r.Reopening() {
		r.respond(Response{Tag: tag})
		return
	}
	r.stopping = stopping{begun: true, tag: tag, successorDeadline: core.Never}
	r.admin.checkpoints = slices.DeleteFunc(r.admin.checkpoints, func(w checkpointWait) bool { return w.forSpace })
	if r.node.Role() == core.RoleMaster {
		r.handOverForStop(now)
		return
	}
	r.finishStop()
}

// stopWithError shuts the node down because it can no longer apply chosen entries.
//
// A master transfers leadership first, to avoid being re-elected after a restart and failing again
// indefinitely. It would otherwise win each election, because it is the only node that does not
// have to wait for its old lease to expire.
func (r *Replica) stopWithError(now core.Time, why error) {
	switch {
	case r.stopping.failure != nil: // already stopping because of an earlier error
	case r.node.Role() != core.RoleMaster:
		// Report the error to the host. Recording the failure also disables reads, which could
		// otherwise see a partially applied instance.
		r.output.Fatal = why
		r.stopping.failure = why
	default:
		r.stopping.begun = true
		r.stopping.failure = why
		r.stopping.successorDeadline = core.Never
		r.memoryFull = false // no more entries will be applied
		r.handOverForStop(now)
	}
}

// handOverForStop attempts a leadership transfer and then starts waiting for the successor's
// heartbeat.
func (r *Replica) handOverForStop(now core.Time) {
	r.tryHandOver(now, &handOver{to: core.NoSeat, deadline: now.Add(r.handOverTimeout()), onDone: func(now core.Time, _ error) {
		r.stopping.successorDeadline = now.Add(r.handOverTimeout())
	}})
}

// stopDue returns the time at which a shutdown stops waiting for the new master, or core.Never.
func (r *Replica) stopDue() core.Time {
	if !r.stopping.begun {
		return core.Never
	}
	return r.stopping.successorDeadline
}

// tickStop continues a shutdown once a master is known or the wait for one has timed out.
func (r *Replica) tickStop(now core.Time) {
	if due := r.stopDue(); due != core.Never && (now >= due || r.node.Master() != core.NoSeat) {
		r.stopping.successorDeadline = core.Never
		if r.Reopening() {
			r.reopening.resigned = true
			return
		}
		r.finishStop()
	}
}

// stopped reports whether a shutdown has begun and no checkpoint request is pending. The host
// closes the Replica as soon as no job is running, so no further log maintenance should be started.
func (r *Replica) stopped() bool { return r.stopping.begun && len(r.admin.checkpoints) == 0 }

// finishStop runs after any leadership transfer, whether or not it succeeded. It reports the fatal
// error if there is one. Otherwise it requests the final checkpoint, unless the node is waiting for
// a snapshot and has no state to save.
func (r *Replica) finishStop() {
	if r.stopping.failure != nil {
		r.output.Fatal = r.stopping.failure
		return
	}
	if r.drainArchiver() {
		return
	}
	tag := r.stopping.tag
	r.stopping.tag = nil
	if r.rebuilding {
		r.respond(Response{Tag: tag})
		return
	}
	r.Checkpoint(tag)
}
