package replica

import (
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// handOver is a pending leadership transfer. It is retried while no successor is ready, because
// followers need a few heartbeats to become ready after an election.
type handOver struct {
	to        core.Seat // target node, or core.NoSeat for the most suitable one
	deadline  core.Time // time at which retries stop, or 0 for a single attempt
	retryAt   core.Time // time of the next attempt
	temporary bool      // true if a preferred master may reclaim leadership later
	onDone    func(now core.Time, err error)
}

// handOvers retries leadership transfers, and waits for the next master.
type handOvers struct {
	activityBase
	retries []*handOver // transfers waiting to be retried
	drops   []drop
}

// Leads reports whether this node is the master, even if it is not serving requests yet.
func (r *Replica) Leads() bool { return r.node.Role() == core.RoleMaster }

// HandOver transfers leadership to the named node, or to the most suitable node if to is empty. The
// Response reports whether the transfer succeeded. For a named node, it waits until that node is
// serving.
func (r *Replica) HandOver(now core.Time, to string, tag any) {
	seat := core.NoSeat
	if to != "" {
		seat = r.node.SeatOf(to)
		if seat == core.NoSeat {
			r.respond(Response{Tag: tag, Err: fmt.Errorf("unknown node %q", to)})
			return
		}
	}
	r.handOvers.try(now, &handOver{to: seat, deadline: now.Add(r.handOverTimeout()),
		onDone: func(now core.Time, err error) {
			if err != nil || seat == core.NoSeat {
				r.respond(Response{Tag: tag, Err: err})
				return
			}
			r.handOvers.awaitSuccessor(now, seat, tag)
		}})
}

// Master returns the peer index of the current master, or core.NoSeat if no master is known. A
// master whose lease has expired does not report itself.
func (r *Replica) Master() core.Seat { return r.node.Master() }

// drop is a HandOver or DropMaster request that is waiting for the next master to start serving.
type drop struct {
	successor core.Seat // node that must become master, or core.NoSeat for any outcome
	tag       any
	commit    core.Instance // commit index when this node stepped down
	deadline  core.Time
}

// DropMaster makes this node give up leadership. It first attempts a leadership transfer. If no
// node takes over, it steps down anyway and does not campaign for two lease periods. On a node that
// is not the master, DropMaster succeeds without doing anything.
//
// The Response is delivered when the next master is serving, so that the caller's next request
// finds a master, or at the latest one disk timeout after this node stepped down.
func (r *Replica) DropMaster(now core.Time, tag any) {
	if r.node.Role() != core.RoleMaster {
		r.respond(Response{Tag: tag})
		return
	}
	r.handOvers.try(now, &handOver{to: core.NoSeat, temporary: true, deadline: now.Add(r.handOverTimeout()),
		onDone: func(now core.Time, err error) {
			if err != nil {
				r.step(now, core.DropMaster{})
			}
			r.handOvers.awaitSuccessor(now, core.NoSeat, tag)
		}})
}

func (o *handOvers) awaitSuccessor(now core.Time, successor core.Seat, tag any) {
	o.drops = append(o.drops, drop{successor: successor, tag: tag, commit: o.r.node.Commit(),
		deadline: now.Add(o.r.node.DiskTimeout())})
}

// HandOverError is returned if this node has stepped down, but the requested node has not taken over.
type HandOverError struct {
	Successor string // the requested node
	Master    string // the node that has become master instead, or empty if none has
}

func (e *HandOverError) Error() string {
	if e.Master == "" {
		return fmt.Sprintf("this node stepped down, but %s has not become master in time", e.Successor)
	}
	return fmt.Sprintf("this node stepped down, but %s became master instead of %s", e.Master, e.Successor)
}

// dropError returns an error if a node other than the requested one has become master, or none has.
func (o *handOvers) dropError(d drop) error {
	switch master := o.r.node.Master(); {
	case d.successor == core.NoSeat || d.successor == master:
		return nil
	case master == core.NoSeat:
		return &HandOverError{Successor: o.r.node.NameOf(d.successor)}
	default:
		return &HandOverError{Successor: o.r.node.NameOf(d.successor), Master: o.r.node.NameOf(master)}
	}
}

// completeDrops responds to the waiting requests once a new master is known and has advanced the
// commit index, or once their deadline has passed.
func (o *handOvers) completeDrops(now core.Time) {
	o.drops = slices.DeleteFunc(o.drops, func(d drop) bool {
		over := now >= d.deadline || o.r.node.Master() != core.NoSeat && o.r.node.Commit() > d.commit
		if over {
			o.r.respond(Response{Tag: d.tag, Err: o.dropError(d)})
		}
		return over
	})
}

// handOverTimeout returns how long a leadership transfer is retried.
func (r *Replica) handOverTimeout() time.Duration { return r.node.HandOverTimeout() }

func (o *handOvers) try(now core.Time, h *handOver) {
	assert(!slices.Contains(o.retries, h), "a leadership transfer makes one attempt at a time")
	o.r.step(now, core.HandOver{To: h.to, RequestID: o.r.admin.register(h), Temporary: h.temporary})
}

// onOutcome completes a leadership transfer or schedules another attempt.
func (o *handOvers) onOutcome(now core.Time, h *handOver, err error) {
	again := now.Add(o.r.handOverTimeout() / 25)
	possible := o.r.Leads() && !RefusedFor(err, core.ReasonOnlyVoter)
	if err == nil || !possible || again >= h.deadline {
		h.onDone(now, err)
		return
	}
	h.retryAt = again
	o.retries = append(o.retries, h)
}

// tick starts the leadership transfer attempts that are due and completes DropMaster
// requests.
func (o *handOvers) tick(now core.Time) {
	due := slices.Clone(o.retries)
	o.retries = slices.DeleteFunc(o.retries, func(h *handOver) bool { return now >= h.retryAt })
	for _, h := range due {
		if now >= h.retryAt {
			o.try(now, h)
		}
	}
	o.completeDrops(now)
}

// due returns the time at which tick must run next, or core.Never.
func (o *handOvers) due(core.Time) core.Time {
	wake := core.Never
	for _, h := range o.retries {
		wake = min(wake, h.retryAt)
	}
	for _, d := range o.drops {
		wake = min(wake, d.deadline)
	}
	return wake
}
