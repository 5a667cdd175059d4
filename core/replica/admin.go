package replica

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// adminOrders holds the requests of operators that take a while.
type adminOrders struct {
	byID        map[core.RequestID]any // tags of the orders that await the node's Outcome; a *handOver for a hand-over
	handOvers   []*handOver            // to be tried again
	checkpoints []checkpointWait
	collapse    *collapse
	drops       []drop
	shrinks     []shrink
	maintenance int // pieces of maintenance that have begun and not ended
}

// checkpointWait is a request for a checkpoint of what is applied now.
type checkpointWait struct {
	tag      any
	instance core.Instance // the newest checkpoint must reach this
	both     bool          // the older checkpoint must reach it too, so that the log below can be removed
	shrink   bool          // the store's file is to shrink afterwards
	forSpace bool          // requested by checkpointForSpace, not by an operator
}

// collapse is a running truncation of the log. All orders that arrive meanwhile share it.
type collapse struct {
	orders   []collapseOrder
	leave    int  // how many files stay: the minimum over the orders
	removing bool // both checkpoints are written, and files are being removed
}

// collapseOrder is one operator's request, with the last step that was reported to it.
type collapseOrder struct {
	tag         any
	step, steps int
}

// Waive takes a datacentre out of the locality rule, or back in.
func (r *Replica) Waive(now core.Time, datacentre string, waived bool, tag any) {
	r.step(now, core.Waive{Datacentre: datacentre, Waived: waived, RequestID: r.registerOrder(tag)})
}

// ChangeMembers takes the next step towards an order, and answers at once: without an error if it
// is done, with a *Pending if it is to be repeated, else with why it is refused.
func (r *Replica) ChangeMembers(now core.Time, order core.MemberRequest, tag any) {
	r.step(now, core.ChangeMembers{Request: order, RequestID: r.registerOrder(tag)})
}

// Pending is the answer to an order that is under way.
type Pending struct{ WaitsFor string }

// Error says what the order waits for.
func (p *Pending) Error() string { return p.WaitsFor }

// Refused is the answer to an operator's request that the node doesn't carry out.
type Refused struct {
	Reason core.Reason
	Text   string
}

// Error returns the text.
func (r *Refused) Error() string { return r.Text }

// RefusedFor reports whether an error is a refusal for that reason.
func RefusedFor(err error, reason core.Reason) bool {
	var r *Refused
	return errors.As(err, &r) && r.Reason == reason
}

// registerOrder gives an operator's order a request id, by which onOutcome finds its tag.
func (r *Replica) registerOrder(tag any) core.RequestID {
	r.proposals.lastID++
	r.orders.byID[r.proposals.lastID] = tag
	return r.proposals.lastID
}

func (r *Replica) onOutcome(now core.Time, o core.Outcome) {
	tag, ok := r.orders.byID[o.RequestID]
	if !ok {
		return
	}
	delete(r.orders.byID, o.RequestID)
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
	r.answer(Response{Tag: tag, Err: err})
}

// Checkpoint writes what is applied to the tree now; its Answer comes when that
// is durable.
func (r *Replica) Checkpoint(tag any) {
	r.orders.checkpoints = append(r.orders.checkpoints, checkpointWait{tag: tag, instance: r.applier.applied})
}

// Maintenance tells the node that a piece of an operator's work on its files begins, or has ended.
// A preferred node takes mastership back only when none is left.
func (r *Replica) Maintenance(now core.Time, begins bool) {
	if begins {
		r.orders.maintenance++
	} else {
		r.orders.maintenance--
	}
	r.step(now, core.Maintenance{Running: r.orders.maintenance > 0})
}

// Collapse shortens the log to leave files, but keeps what is still needed. It writes two
// checkpoints, then removes the files one by one, and reports each as a step of Progress. An
// order that arrives during a collapse joins it.
func (r *Replica) Collapse(leave int, tag any) {
	if leave < 1 {
		r.answer(Response{Tag: tag, Err: fmt.Errorf("a log of %d files can't be: at least 1 stays", leave)})
		return
	}
	c := r.orders.collapse
	if c == nil {
		c = &collapse{leave: leave}
		r.orders.collapse = c
		r.orders.checkpoints = append(r.orders.checkpoints, checkpointWait{instance: r.applier.applied, both: true})
	}
	c.leave = min(c.leave, leave)
	o := collapseOrder{tag: tag, steps: 2 + max(0, r.log.Stats().Segments-leave)}
	r.answer(Response{Tag: tag, Progress: &Progress{Steps: o.steps}})
	c.orders = append(c.orders, o)
	if c.removing {
		r.reportCollapseSteps(c, func(*collapseOrder) int { return 2 })
	}
}

// tickAdmin drives the checkpoints that operators wait for.
func (r *Replica) tickAdmin(now core.Time) {
	if r.rebuilding && r.stopping.begun { // a stopping node fetches no snapshot, so there is nothing to write
		r.answerCheckpoints()
	}
	if len(r.orders.checkpoints) == 0 || r.applier.busy || r.quiescing() || r.rebuilding {
		return
	}
	newest, older := r.sm.Checkpoints()
	left := r.orders.checkpoints[:0]
	for _, w := range r.orders.checkpoints {
		switch {
		case newest < w.instance || w.both && (older < w.instance || !r.checkpointer.written):
			left = append(left, w)
		case w.forSpace: // upkeep removes what may go now
		case w.shrink:
			r.beginShrinking(now, w.tag)
		case w.both:
			r.beginRemoving(now)
		default:
			r.answer(Response{Tag: w.tag})
		}
	}
	clear(r.orders.checkpoints[len(left):])
	r.orders.checkpoints = left
	if len(left) == 0 || r.sm.Immutable() != 0 || r.checkpointer.busy {
		return
	}
	if r.sm.Freeze() {
		r.noteApplied(now)
		r.checkpointer.nextSliceAt = now
		return
	}
	// There is nothing to freeze. Either both checkpoints have the present state but were written
	// by an earlier process, in which case no log is removed. Or an older snapshot has replaced
	// the state since the request, and is durable already.
	r.answerCheckpoints()
	r.beginRemoving(now)
}

// answerCheckpoints ends all requests for checkpoints, when there is nothing more to write.
func (r *Replica) answerCheckpoints() {
	for _, w := range r.orders.checkpoints {
		if !w.both {
			r.answer(Response{Tag: w.tag})
		}
	}
	clear(r.orders.checkpoints)
	r.orders.checkpoints = r.orders.checkpoints[:0]
}

func (r *Replica) beginRemoving(now core.Time) {
	if c := r.orders.collapse; c != nil {
		c.removing = true
		r.reportCollapseSteps(c, func(*collapseOrder) int { return 2 })
		r.upkeep.dueAt = now
	}
}

// noteCollapseProgress counts a finished piece of upkeep as a step of the running collapse.
func (r *Replica) noteCollapseProgress(now core.Time) {
	if c := r.orders.collapse; c != nil && c.removing {
		if left := r.log.Collapsible(r.logNeededFrom(now), c.leave); left == 0 {
			r.finishCollapse()
		} else {
			r.reportCollapseSteps(c, func(o *collapseOrder) int { return o.steps - left })
		}
	}
}

// reportCollapseSteps sends each order a Progress for every new step up to reached(order).
func (r *Replica) reportCollapseSteps(c *collapse, reached func(o *collapseOrder) int) {
	for i := range c.orders {
		o := &c.orders[i]
		for step := min(reached(o), o.steps); o.step < step; {
			o.step++
			r.answer(Response{Tag: o.tag, Progress: &Progress{Step: o.step, Steps: o.steps}})
		}
	}
}

// finishCollapse ends a collapse that is removing files, and answers its orders.
func (r *Replica) finishCollapse() {
	c := r.orders.collapse
	if c == nil || !c.removing {
		return
	}
	r.reportCollapseSteps(c, func(o *collapseOrder) int { return o.steps })
	r.orders.collapse = nil
	for _, o := range c.orders {
		r.answer(Response{Tag: o.tag})
	}
}
