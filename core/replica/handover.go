package replica

import (
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// handOver is an order to transfer mastership. It is retried while no successor is ready:
// after an election, followers become ready within a few heartbeats.
type handOver struct {
	to       core.Seat // core.NoSeat: the node that fits best
	deadline core.Time // no retry from this time on; 0: a single attempt
	retryAt  core.Time // time of the next attempt
	onDone   func(now core.Time, err error)
}

// Leads reports whether this node is the master, whether it serves yet or not.
func (r *Replica) Leads() bool { return r.node.Role() == core.RoleMaster }

// HandOver makes a master let another node lead, the named one or the one that
// fits best; its Answer says whether it does.
func (r *Replica) HandOver(now core.Time, to string, tag any) {
	seat := core.NoSeat
	if to != "" {
		if seat = r.node.SeatOf(to); seat == core.NoSeat {
			r.answer(Answer{Tag: tag, Err: fmt.Errorf("no node is called %q", to)})
			return
		}
	}
	r.tryHandOver(now, &handOver{to: seat, deadline: now.Add(r.handOverTimeout()),
		onDone: func(_ core.Time, err error) { r.answer(Answer{Tag: tag, Err: err}) }})
}

// DropMaster makes a master hand over. If no node takes over, it steps down anyway and doesn't
// campaign for two lease periods, since the operator wants it out of the way. On any other
// node it does nothing.
func (r *Replica) DropMaster(now core.Time, tag any) {
	if r.node.Role() != core.RoleMaster {
		r.answer(Answer{Tag: tag})
		return
	}
	r.tryHandOver(now, &handOver{to: core.NoSeat, deadline: now.Add(r.handOverTimeout()), onDone: func(now core.Time, err error) {
		if err != nil {
			r.step(now, core.DropMaster{})
		}
		r.answer(Answer{Tag: tag})
	}})
}

// handOverTimeout is for how long a hand-over is tried.
func (r *Replica) handOverTimeout() time.Duration { return r.cfg.Core.LeasePeriod / 2 }

func (r *Replica) tryHandOver(now core.Time, h *handOver) {
	r.step(now, core.HandOver{To: h.to, RequestID: r.registerOrder(h)})
}

// onHandOverOutcome ends the hand-over, or schedules another attempt.
func (r *Replica) onHandOverOutcome(now core.Time, h *handOver, err error) {
	again := now.Add(r.handOverTimeout() / 25)
	if err == nil || RefusedFor(err, core.ReasonOnlyVoter) || again >= h.deadline || r.node.Role() != core.RoleMaster {
		h.onDone(now, err)
		return
	}
	h.retryAt = again
	r.orders.handOvers = append(r.orders.handOvers, h)
}

// handOverIfCongested hands mastership over once the node has been congested for a lease
// period: another node's disk may be faster.
func (r *Replica) handOverIfCongested(now core.Time) {
	switch {
	case !r.congested() || r.node.Role() != core.RoleMaster:
		r.congestedSince = core.Never
	case r.congestedSince == core.Never:
		r.congestedSince = now
	case now >= r.congestionDue():
		r.congestedSince = core.Never
		r.tryHandOver(now, &handOver{to: core.NoSeat, onDone: func(core.Time, error) {}})
	}
}

// congestionDue is when handOverIfCongested has something to do.
func (r *Replica) congestionDue() core.Time {
	if r.congestedSince == core.Never {
		return core.Never
	}
	return r.congestedSince.Add(r.cfg.Core.LeasePeriod)
}

// tickHandOvers starts the attempts that are due.
func (r *Replica) tickHandOvers(now core.Time) {
	r.handOverIfCongested(now)
	due := slices.Clone(r.orders.handOvers)
	r.orders.handOvers = slices.DeleteFunc(r.orders.handOvers, func(h *handOver) bool { return now >= h.retryAt })
	for _, h := range due {
		if now >= h.retryAt {
			r.tryHandOver(now, h)
		}
	}
}

// handOversDue is when tickHandOvers has something to do.
func (r *Replica) handOversDue() core.Time {
	wake := r.congestionDue()
	for _, h := range r.orders.handOvers {
		wake = min(wake, h.retryAt)
	}
	return wake
}
