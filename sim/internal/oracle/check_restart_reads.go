package oracle

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// RestartReads implements the reads-after-restart check for one disk. A process must serve no state that is
// older than one that an earlier process has applied, until its grace period is over.
//
// The grace period starts again at every contact with a master. After two disk timeouts, a contact counts
// only if the node has committed entries that it has not applied, so that a master that cannot commit
// does not block local reads forever. All times are on the clock of the process.
type RestartReads struct {
	applied core.Instance // highest instance that any process has applied
	before  core.Instance // highest instance that an earlier process has applied

	grace      time.Duration
	graceUntil core.Time
	stalledAt  core.Time
	contact    *core.Event // contact with a master in the current event loop iteration, or nil
}

// Started records the start of a process with the given lease period and disk timeout.
func (r *RestartReads) Started(now core.Time, period, diskTimeout time.Duration) {
	r.before = r.applied
	r.grace = max(period/2, diskTimeout/3)
	r.graceUntil = now.Add(r.grace)
	r.stalledAt = now.Add(2 * diskTimeout)
	r.contact = nil
}

// Applied records that the process has applied instance i.
func (r *RestartReads) Applied(i core.Instance) { r.applied = max(r.applied, i) }

// Traced records a protocol action. A node is in contact with a master if it starts a ballot, or requests
// or grants a lease. It may lose that contact again within the same iteration.
func (r *RestartReads) Traced(e *core.Event) {
	switch e.Action {
	case core.ActStart, core.ActLeaseReq, core.ActGrant:
		r.contact = new(*e)
	case core.ActPromise, core.ActFollow, core.ActStepDown, core.ActRelease:
		r.contact = nil
	default: // other actions do not affect the contact
	}
}

// Flushed records the end of an event loop iteration, at which the store is at the given instance.
func (r *RestartReads) Flushed(now core.Time, applied core.Instance) {
	if r.contact != nil && now < r.graceUntil && (now < r.stalledAt || applied < r.contact.Commit) {
		r.graceUntil = now.Add(r.grace)
	}
	r.contact = nil
}

// Served verifies that the process may serve the state after instance i to a read or a watch.
func (r *RestartReads) Served(seat core.Seat, now core.Time, i core.Instance) *Violation {
	if i < r.before && now < r.graceUntil {
		return Violated("reads-after-restart",
			"n%d serves reads of the state after instance %d, but had applied instance %d before its restart", seat, i, r.before)
	}
	return nil
}
