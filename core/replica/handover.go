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
	r.tryHandOver(now, &handOver{to: seat, deadline: now.Add(r.handOverTimeout()),
		onDone: func(now core.Time, err error) {
			if err != nil || seat == core.NoSeat {
				r.respond(Response{Tag: tag, Err: err})
				return
			}
			r.awaitSuccessor(now, seat, tag)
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
	r.tryHandOver(now, &handOver{to: core.NoSeat, temporary: true, deadline: now.Add(r.handOverTimeout()), onDone: func(now core.Time, err error) {
		if err != nil {
			r.step(now, core.DropMaster{})
		}
		r.awaitSuccessor(now, core.NoSeat, tag)
	}})
}

func (r *Replica) awaitSuccessor(now core.Time, successor core.Seat, tag any) {
	r.admin.drops = append(r.admin.drops, drop{successor: successor, tag: tag, commit: r.node.Commit(), deadline: now.Add(r.node.DiskTimeout())})
}

// dropError returns an error if a node other than the requested one has become master, or none has.
func (r *Replica) dropError(d drop) error {
	switch master := r.node.Master(); {
	case d.successor == core.NoSeat || d.successor == master:
		return nil
	case master == core.NoSeat:
		return fmt.Errorf("this node stepped down, but %s has not become master in time. Next: arakoon status", r.node.NameOf(d.successor))
	default:
		return fmt.Errorf("this node stepped down, but %s became master instead of %s. Next: check the log and the lease period of %[2]s",
			r.node.NameOf(master), r.node.NameOf(d.successor))
	}
}

// completeDrops responds to the waiting requests once a new master is known and has advanced the
// commit index, or once their deadline has passed.
func (r *Replica) completeDrops(now core.Time) {
	r.admin.drops = slices.DeleteFunc(r.admin.drops, func(d drop) bool {
		over := now >= d.deadline || r.node.Master() != core.NoSeat && r.node.Commit() > d.commit
		if over {
			r.respond(Response{Tag: d.tag, Err: r.dropError(d)})
		}
		return over
	})
}

// handOverTimeout returns how long a leadership transfer is retried.
func (r *Replica) handOverTimeout() time.Duration { return r.node.HandOverTimeout() }

func (r *Replica) tryHandOver(now core.Time, h *handOver) {
	r.step(now, core.HandOver{To: h.to, RequestID: r.registerRequest(h), Temporary: h.temporary})
}

// onHandOverOutcome completes a leadership transfer or schedules another attempt.
func (r *Replica) onHandOverOutcome(now core.Time, h *handOver, err error) {
	again := now.Add(r.handOverTimeout() / 25)
	if err == nil || RefusedFor(err, core.ReasonOnlyVoter) || again >= h.deadline || r.node.Role() != core.RoleMaster {
		h.onDone(now, err)
		return
	}
	h.retryAt = again
	r.admin.handOvers = append(r.admin.handOvers, h)
}

// tickHandOvers starts the leadership transfer attempts that are due and completes DropMaster
// requests.
func (r *Replica) tickHandOvers(now core.Time) {
	r.handOverIfDiskFails(now)
	due := slices.Clone(r.admin.handOvers)
	r.admin.handOvers = slices.DeleteFunc(r.admin.handOvers, func(h *handOver) bool { return now >= h.retryAt })
	for _, h := range due {
		if now >= h.retryAt {
			r.tryHandOver(now, h)
		}
	}
	r.completeDrops(now)
}

// handOversDue returns the time at which tickHandOvers must run next, or core.Never.
func (r *Replica) handOversDue() core.Time {
	wake := r.diskHandOverDue()
	for _, h := range r.admin.handOvers {
		wake = min(wake, h.retryAt)
	}
	for _, d := range r.admin.drops {
		wake = min(wake, d.deadline)
	}
	return wake
}
