package replica

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// admin holds the requests of operators that take a while.
type admin struct {
	tickets     map[core.Ticket]any // of HandOver (a *handOver), Waive and ChangeMembers
	handOvers   []*handOver         // to be tried again
	checkpoints []checkpointWait
	collapse    *collapse
}

// checkpointWait is a request for a checkpoint of what is applied now.
type checkpointWait struct {
	tag   any
	at    core.Instance // the newest checkpoint must reach this
	twice bool          // and the older one too
	room  bool          // for room on the disk: the running collapse, if any, has its own
}

// collapse shortens the log, once for all who have ordered it meanwhile.
type collapse struct {
	orders   []collapseOrder
	leave    int // the fewest files that one of them leaves
	removing bool
}

// collapseOrder is one operator's request. Each of its steps is told once.
type collapseOrder struct {
	tag         any
	step, steps int
}

// Waive takes a datacentre out of the locality rule, or back in.
func (r *Replica) Waive(now core.Instant, datacentre string, waived bool, tag any) {
	r.step(now, core.Waive{Datacentre: datacentre, Waived: waived, Ticket: r.ticketFor(tag)})
}

// ChangeMembers takes the next step towards an order, and answers at once: without an error if it
// is done, with a *Pending if it is to be repeated, else with why it is refused.
func (r *Replica) ChangeMembers(now core.Instant, order core.Order, tag any) {
	r.step(now, core.ChangeMembers{Order: order, Ticket: r.ticketFor(tag)})
}

// Pending is the answer to an order that is under way.
type Pending struct{ WaitsFor string }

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

// Meet returns the seat of a node that speaks to this one, a new seat if neither file nor log
// has named it; core.NoSeat if that is no name.
func (r *Replica) Meet(now core.Instant, name string) core.Seat {
	r.step(now, core.Meet{Name: name})
	return r.node.SeatOf(name)
}

// Peers returns the table of seats.
func (r *Replica) Peers() []core.Peer { return r.node.Peers() }

// seatPeers follows a change of that table, and tells the host.
func (r *Replica) seatPeers() {
	r.out.Peers = r.node.Peers()
	r.upkeep.fed = append(r.upkeep.fed, make([]feeding, len(r.out.Peers)-len(r.upkeep.fed))...)
}

// ticketFor numbers an administrative request.
func (r *Replica) ticketFor(tag any) core.Ticket {
	r.flights.next++
	r.admin.tickets[r.flights.next] = tag
	return r.flights.next
}

func (r *Replica) outcome(now core.Instant, o core.Outcome) {
	tag, ok := r.admin.tickets[o.Ticket]
	if !ok {
		return
	}
	delete(r.admin.tickets, o.Ticket)
	var err error
	if o.Reason == core.ReasonPending {
		err = &Pending{o.Text}
	} else if o.Reason != core.ReasonNone {
		err = &Refused{o.Reason, o.Text}
	}
	if h, is := tag.(*handOver); is {
		r.triedHandOver(now, h, err)
		return
	}
	r.answer(Answer{Tag: tag, Err: err})
}

// Checkpoint writes what is applied to the tree now; its Answer comes when that
// is durable.
func (r *Replica) Checkpoint(tag any) {
	r.admin.checkpoints = append(r.admin.checkpoints, checkpointWait{tag: tag, at: r.applier.applied})
}

// Collapse shortens the log to leave files, as far as nothing needs what goes:
// two checkpoints, then the files one by one, each a step of progress. An order that
// comes while the log is being shortened joins in.
func (r *Replica) Collapse(leave int, tag any) {
	if leave < 1 {
		r.answer(Answer{Tag: tag, Err: fmt.Errorf("a log of %d files can't be: at least 1 stays", leave)})
		return
	}
	c := r.admin.collapse
	if c == nil {
		c = &collapse{leave: leave}
		r.admin.collapse = c
		r.admin.checkpoints = append(r.admin.checkpoints, checkpointWait{at: r.applier.applied, twice: true})
	}
	c.leave = min(c.leave, leave)
	o := collapseOrder{tag: tag, steps: 2 + max(0, r.log.Stats().Segments-leave)}
	r.answer(Answer{Tag: tag, Progress: &Progress{Steps: o.steps}})
	c.orders = append(c.orders, o)
	if c.removing {
		r.collapseStep(c, func(*collapseOrder) int { return 2 })
	}
}

// tickAdmin drives the checkpoints that operators wait for.
func (r *Replica) tickAdmin(now core.Instant) {
	if r.rebuilding && r.stopping.on { // no snapshot is taken any more: there is nothing to write
		r.answerCheckpoints()
	}
	if len(r.admin.checkpoints) == 0 || r.applier.busy || r.quiet() || r.rebuilding {
		return
	}
	newest, older := r.sm.Checkpoints()
	left := r.admin.checkpoints[:0]
	for _, w := range r.admin.checkpoints {
		switch {
		case newest < w.at || w.twice && (older < w.at || !r.ckpt.written):
			left = append(left, w)
		case w.room: // upkeep removes what may go now
		case w.twice:
			r.beginRemoving(now)
		default:
			r.answer(Answer{Tag: w.tag})
		}
	}
	clear(r.admin.checkpoints[len(left):])
	r.admin.checkpoints = left
	if len(left) == 0 || r.sm.Frozen() != 0 || r.ckpt.busy {
		return
	}
	if r.sm.Freeze() {
		r.noteApplied(now)
		r.ckpt.at = now
		return
	}
	// Both checkpoints are of the present state, but were found, not written, by this
	// process: they allow nothing to be removed, so nothing is. Or a snapshot of less than was
	// applied at the request took the place of that, and is durable.
	r.answerCheckpoints()
	r.beginRemoving(now)
}

// answerCheckpoints tells those who wait for a checkpoint that there is no more to write.
func (r *Replica) answerCheckpoints() {
	for _, w := range r.admin.checkpoints {
		if !w.twice {
			r.answer(Answer{Tag: w.tag})
		}
	}
	clear(r.admin.checkpoints)
	r.admin.checkpoints = r.admin.checkpoints[:0]
}

func (r *Replica) beginRemoving(now core.Instant) {
	if c := r.admin.collapse; c != nil {
		c.removing = true
		r.collapseStep(c, func(*collapseOrder) int { return 2 })
		r.upkeep.at = now
	}
}

// removed counts a finished piece of upkeep as a step of the running collapse.
func (r *Replica) removed(now core.Instant) {
	if c := r.admin.collapse; c != nil && c.removing {
		if left := r.log.Collapsible(r.kept(now), c.leave); left == 0 {
			r.collapsed()
		} else {
			r.collapseStep(c, func(o *collapseOrder) int { return o.steps - left })
		}
	}
}

// collapseStep tells every order the steps up to the one that reached gives for it.
func (r *Replica) collapseStep(c *collapse, reached func(o *collapseOrder) int) {
	for i := range c.orders {
		o := &c.orders[i]
		for step := min(reached(o), o.steps); o.step < step; {
			o.step++
			r.answer(Answer{Tag: o.tag, Progress: &Progress{Step: o.step, Steps: o.steps}})
		}
	}
}

// collapsed ends the running collapse: nothing more can go.
func (r *Replica) collapsed() {
	c := r.admin.collapse
	if c == nil || !c.removing {
		return
	}
	r.collapseStep(c, func(o *collapseOrder) int { return o.steps })
	r.admin.collapse = nil
	for _, o := range c.orders {
		r.answer(Answer{Tag: o.tag})
	}
}
