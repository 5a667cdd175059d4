package replica

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// adminRequests tracks the admin requests that are in progress.
type adminRequests struct {
	// byID maps each admin request that the Node has not completed yet to the caller's tag. For a
	// leadership transfer, the value is the *handOver.
	byID        map[core.RequestID]any
	handOvers   []*handOver // leadership transfers waiting to be retried
	checkpoints []checkpointWait
	collapse    *collapse
	drops       []drop
	shrinks     []shrink
	maintenance int // number of operator maintenance operations in progress
}

// checkpointWait is a pending request for a checkpoint that includes a given instance.
type checkpointWait struct {
	tag      any
	instance core.Instance // instance that the newest checkpoint must include
	// both is true if the older of the two checkpoints on disk must also include the requested
	// instance. Only then can the log up to that instance be removed.
	both     bool
	shrink   bool // shrink the store file after the checkpoint
	forSpace bool // requested because of low disk space, not by an operator
	// forRepair is true if a repair on this node or a peer has requested the checkpoint.
	forRepair bool
}

// collapse is a log truncation in progress. Collapse requests that arrive while it is running join
// it.
type collapse struct {
	requests []collapseRequest
	leave    int  // number of log files to keep (minimum of all requests)
	removing bool // true once the checkpoints are written and removal has begun
	// through is the instance that was applied when the collapse began. The collapse waits until
	// archiveDeadline for the entries up to it to be archived.
	through         core.Instance
	archiveDeadline core.Time
}

// collapseRequest is a single collapse request and the progress last reported for it.
type collapseRequest struct {
	tag         any
	step, steps int
}

// Waive exempts a datacentre from the locality quorum rule, so that updates can be chosen without
// its votes. If waived is false, its votes are required again. The result is delivered as a
// Response with the given tag.
func (r *Replica) Waive(now core.Time, datacentre string, waived bool, tag any) {
	r.step(now, core.Waive{Datacentre: datacentre, Waived: waived, RequestID: r.registerRequest(tag)})
}

// ChangeMembers performs the next step of a membership request and responds immediately. The error
// in the Response is nil if the change is complete, a *Pending if the request must be repeated, and
// a *Refused if it was rejected.
func (r *Replica) ChangeMembers(now core.Time, req core.MemberRequest, tag any) {
	r.step(now, core.ChangeMembers{Request: req, RequestID: r.registerRequest(tag)})
}

// Pending is the error returned for a membership request that is still in progress.
type Pending struct{ WaitsFor string }

// Error describes the condition that the request is waiting for.
func (p *Pending) Error() string { return p.WaitsFor }

// Refused is the error returned for an admin request that the node has rejected.
type Refused struct {
	Reason core.Reason
	Text   string
}

// Error returns the explanation of the refusal.
func (r *Refused) Error() string { return r.Text }

// RefusedFor reports whether err is or wraps a *Refused with the given reason.
func RefusedFor(err error, reason core.Reason) bool {
	var r *Refused
	return errors.As(err, &r) && r.Reason == reason
}

// registerRequest allocates an ID for an admin request and records its tag for onOutcome.
func (r *Replica) registerRequest(tag any) core.RequestID {
	r.proposals.lastID++
	r.admin.byID[r.proposals.lastID] = tag
	return r.proposals.lastID
}

func (r *Replica) onOutcome(now core.Time, o core.Outcome) {
	tag, ok := r.admin.byID[o.RequestID]
	if !ok {
		return
	}
	delete(r.admin.byID, o.RequestID)
	var err error
	if o.Reason == core.ReasonPending {
		err = &Pending{o.Text}
	} else if o.Reason != core.ReasonNone {
		err = &Refused{o.Reason, o.Text}
	}
	if h, is := tag.(*handOver); is {
		r.onHandOverOutcome(now, h, err)
		return
	}
	r.respond(Response{Tag: tag, Err: err})
}

// Checkpoint requests a checkpoint of the currently applied state. The Response is delivered once
// the checkpoint is durable.
func (r *Replica) Checkpoint(tag any) {
	r.admin.checkpoints = append(r.admin.checkpoints, checkpointWait{tag: tag, instance: r.applier.applied})
}

// Maintenance records the start or end of an operator's maintenance operation on this node's files.
// While such an operation is running, the node does not reclaim leadership even if it is a
// preferred master.
func (r *Replica) Maintenance(now core.Time, begins bool) {
	if begins {
		r.admin.maintenance++
	} else {
		r.admin.maintenance--
	}
	r.announceMaintenance(now)
}

func (r *Replica) announceMaintenance(now core.Time) {
	r.step(now, core.Maintenance{Running: r.admin.maintenance > 0 || r.repairing()})
}

// Collapse removes the oldest log segments until at most leave segment files remain, but keeps any
// entries that are still needed. It first brings both checkpoints up to date and then removes the
// files one at a time, reporting each step in a Response with Progress set. A request that arrives
// during a collapse joins that collapse. The final Response wraps ErrNotArchived if files had to be
// kept for the archive.
func (r *Replica) Collapse(leave int, tag any) {
	if leave < 1 {
		r.respond(Response{Tag: tag, Err: fmt.Errorf("cannot collapse the log to %d files: at least 1 file must be kept", leave)})
		return
	}
	c := r.admin.collapse
	if c == nil {
		c = &collapse{leave: leave, through: r.applier.applied}
		r.admin.collapse = c
		r.admin.checkpoints = append(r.admin.checkpoints, checkpointWait{instance: r.applier.applied, both: true})
	}
	c.leave = min(c.leave, leave)
	o := collapseRequest{tag: tag, steps: 2 + max(0, r.log.Stats().Segments-leave)}
	r.respond(Response{Tag: tag, Progress: &Progress{Steps: o.steps}})
	c.requests = append(c.requests, o)
	if c.removing {
		r.reportCollapseSteps(c, func(*collapseRequest) int { return 2 })
	}
}

// tickAdmin triggers requested checkpoints and completes the requests whose checkpoints have been
// written.
func (r *Replica) tickAdmin(now core.Time) {
	// A node without a valid state needs a snapshot, but none is fetched during shutdown. Complete
	// the pending requests now, because no checkpoint will ever be written.
	if r.rebuilding && r.stopping.begun {
		r.completeCheckpointWaits()
	}
	if r.repair.store.readOnly && len(r.admin.checkpoints) > 0 {
		r.failAdminRequests(fmt.Errorf("no checkpoint can be written until the store is repaired: %w", r.repair.store.found))
	}
	if len(r.admin.checkpoints) == 0 || r.applier.busy || r.quiescing() || r.rebuilding {
		return
	}
	newest, older := r.sm.Checkpoints()
	left := r.admin.checkpoints[:0]
	for _, w := range r.admin.checkpoints {
		switch {
		case newest < w.instance || w.both && (older < w.instance || !r.checkpointer.written):
			left = append(left, w)
		case w.forSpace, w.forRepair: // no caller is waiting, and log maintenance removes the old segments
		case w.shrink:
			r.beginShrinking(now, w.tag)
		case w.both:
			r.beginRemoving(now)
		default:
			r.respond(Response{Tag: w.tag})
		}
	}
	clear(r.admin.checkpoints[len(left):])
	r.admin.checkpoints = left
	if len(left) == 0 || r.sm.Immutable() != 0 || r.checkpointer.busy {
		return
	}
	if r.sm.Freeze() {
		// A requested checkpoint must not postpone the periodic one. Otherwise frequent backups on
		// the master would keep its followers from writing checkpoints and shortening their logs.
		dirtySince := r.checkpointer.dirtySince
		r.noteApplied(now)
		r.checkpointer.dirtySince = min(r.checkpointer.dirtySince, dirtySince)
		r.checkpointer.nextSliceAt = now
		return
	}
	// No new checkpoint can be written, so complete the requests now. This happens in two cases:
	//
	//   - An earlier process already wrote the current state to both checkpoints. No log is removed
	//     in this case.
	//   - An older snapshot, which is already durable, has replaced the state since the request was
	//     made.
	r.completeCheckpointWaits()
	r.beginRemoving(now)
}

// completeCheckpointWaits completes all pending checkpoint requests. It is called when there is
// nothing more to write.
func (r *Replica) completeCheckpointWaits() {
	for _, w := range r.admin.checkpoints {
		if !w.both {
			r.respond(Response{Tag: w.tag})
		}
	}
	clear(r.admin.checkpoints)
	r.admin.checkpoints = r.admin.checkpoints[:0]
}

func (r *Replica) beginRemoving(now core.Time) {
	if c := r.admin.collapse; c != nil {
		c.removing = true
		c.archiveDeadline = now.Add(collapseArchiveWait)
		r.reportCollapseSteps(c, func(*collapseRequest) int { return 2 })
		r.maintenance.dueAt = now
	}
}

// noteCollapseProgress reports the progress of a running collapse after a log maintenance job, and
// completes the collapse if no removable segments remain.
func (r *Replica) noteCollapseProgress(now core.Time) {
	if c := r.admin.collapse; c != nil && c.removing {
		if left := r.log.Collapsible(r.logNeededFrom(now), c.leave); left == 0 {
			r.finishCollapse(now)
		} else {
			r.reportCollapseSteps(c, func(o *collapseRequest) int { return o.steps - left })
		}
	}
}

// reportCollapseSteps reports progress to the callers that are waiting for the collapse. For each
// request, reached returns the current step, and one response is sent for every step not yet
// reported.
func (r *Replica) reportCollapseSteps(c *collapse, reached func(o *collapseRequest) int) {
	for i := range c.requests {
		o := &c.requests[i]
		for step := min(reached(o), o.steps); o.step < step; {
			o.step++
			r.respond(Response{Tag: o.tag, Progress: &Progress{Step: o.step, Steps: o.steps}})
		}
	}
}

// finishCollapse completes the current collapse and responds to its requests. It does nothing
// unless the collapse has started removing files, or while it waits for entries to be archived.
func (r *Replica) finishCollapse(now core.Time) {
	c := r.admin.collapse
	if c == nil || !c.removing {
		return
	}
	err := r.collapseBlockedByArchive(now, c)
	if err != nil && now < c.archiveDeadline {
		return
	}
	if err == nil {
		r.reportCollapseSteps(c, func(o *collapseRequest) int { return o.steps })
	}
	r.admin.collapse = nil
	for _, o := range c.requests {
		r.respond(Response{Tag: o.tag, Err: err})
	}
}
