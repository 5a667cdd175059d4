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
	to        core.Seat // core.NoSeat: the node that fits best
	deadline  core.Time // no retry from this time on; 0: a single attempt
	retryAt   core.Time // time of the next attempt
	temporary bool      // see core.HandOver
	onDone    func(now core.Time, err error)
}

// Leads reports whether this node is the master, whether it serves yet or not.
func (r *Replica) Leads() bool { return r.node.Role() == core.RoleMaster }

// HandOver makes a master let another node lead, the named one or the one that
// fits best; its Answer says whether it does.
func (r *Replica) HandOver(now core.Time, to string, tag any) {
	seat := core.NoSeat
	if to != "" {
		seat = r.node.SeatOf(to)
		if seat == core.NoSeat {
			r.answer(Response{Tag: tag, Err: fmt.Errorf("no node is called %q", to)})
			return
		}
	}
	r.tryHandOver(now, &handOver{to: seat, deadline: now.Add(r.handOverTimeout()),
		onDone: func(_ core.Time, err error) { r.answer(Response{Tag: tag, Err: err}) }})
}

// Master returns the seat of the master as far as this node knows, or core.NoSeat.
func (r *Replica) Master() core.Seat { return r.node.Master() }

// drop is an order to drop mastership that has been carried out, and awaits the next master.
type drop struct {
	tag      any
	commit   core.Instance // when this node left its ballot
	deadline core.Time
}

// DropMaster makes a master hand over. If no node takes over, it steps down anyway and doesn't
// campaign for two lease periods, since the operator wants it out of the way. The Answer comes when
// the next master serves, so that a script's next call finds it, or a lease period after this one
// left. On any other node it does nothing.
func (r *Replica) DropMaster(now core.Time, tag any) {
	if r.node.Role() != core.RoleMaster {
		r.answer(Response{Tag: tag})
		return
	}
	r.tryHandOver(now, &handOver{to: core.NoSeat, temporary: true, deadline: now.Add(r.handOverTimeout()), onDone: func(now core.Time, err error) {
		if err != nil {
			r.step(now, core.DropMaster{})
		}
		r.orders.drops = append(r.orders.drops, drop{tag, r.node.Commit(), now.Add(r.cfg.Core.LeasePeriod)})
	}})
}

// answerDrops answers the drops after which a master has its grant and has got its barrier chosen.
func (r *Replica) answerDrops(now core.Time) {
	r.orders.drops = slices.DeleteFunc(r.orders.drops, func(d drop) bool {
		over := now >= d.deadline || r.node.Master() != core.NoSeat && r.node.Commit() > d.commit
		if over {
			r.answer(Response{Tag: d.tag})
		}
		return over
	})
}

// handOverTimeout is for how long a hand-over is tried.
func (r *Replica) handOverTimeout() time.Duration { return r.cfg.Core.LeasePeriod / 2 }

func (r *Replica) tryHandOver(now core.Time, h *handOver) {
	r.step(now, core.HandOver{To: h.to, RequestID: r.registerOrder(h), Temporary: h.temporary})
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
	r.answerDrops(now)
}

// handOversDue is when tickHandOvers has something to do.
func (r *Replica) handOversDue() core.Time {
	wake := r.congestionDue()
	for _, h := range r.orders.handOvers {
		wake = min(wake, h.retryAt)
	}
	for _, d := range r.orders.drops {
		wake = min(wake, d.deadline)
	}
	return wake
}
