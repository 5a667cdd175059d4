package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// LockRound implements the lock-service check for one lease of a client of the Lock service. The
// client may make several calls with that lease, of which it waits only for the latest. Each queue
// argument lists the model's keys of the lock in the order of their creation. The value of the
// client's key is the key itself.
type LockRound struct {
	Key string
	// Token is the fencing token of the latest call that has won.
	Token int64
	// Calls is the number of calls so far.
	Calls int
	// Unsettled is set if a call could not clean up: its node died, the outcome of an update was
	// unknown, or it won after the client had given up.
	Unsettled bool
}

// Won checks a call that has won. ended is true if the end of the lease was acknowledged before the
// call's last step began.
func (r *LockRound) Won(ended bool) *Violation {
	if ended {
		return Violated("lock-service", "the call with key %q won after its lease had ended", r.Key)
	}
	return nil
}

// Holds checks a client that has been told that it won, and has neither unlocked nor ended its lease.
func (r *LockRound) Holds(queue []mvcc.Entry) *Violation {
	if len(queue) == 0 {
		return Violated("lock-service", "the client with key %q believes that it holds the lock, which is free", r.Key)
	}
	if queue[0].Key != r.Key {
		return Violated("lock-service", "the client with key %q believes that it holds the lock, which belongs to %q", r.Key, queue[0].Key)
	}
	if queue[0].CreateRevision != r.Token || string(queue[0].Value) != r.Key {
		return Violated("lock-service", "the client with key %q and token %d holds the lock as %+v", r.Key, r.Token, queue[0])
	}
	return nil
}

// Waits checks a call that goes on waiting until one of the given keys changes. These must be its own
// key and a key that precedes it, because the call might otherwise never be woken up.
func (r *LockRound) Waits(queue []mvcc.Entry, keys []string) *Violation {
	position := slices.IndexFunc(queue, func(e mvcc.Entry) bool { return e.Key == r.Key })
	watched := slices.IndexFunc(queue, func(e mvcc.Entry) bool { return slices.Contains(keys, e.Key) })
	if !slices.Contains(keys, r.Key) || position <= watched {
		return Violated("lock-service", "the call with key %q waits for %q in the queue %+v", r.Key, keys, queue)
	}
	return nil
}

// CheckLeader checks the leader that an observer of an election has reported last.
func CheckLeader(queue []mvcc.Entry, reported mvcc.Entry) *Violation {
	if len(queue) == 0 || queue[0].Key != reported.Key || queue[0].ModRevision != reported.ModRevision ||
		string(queue[0].Value) != string(reported.Value) {
		return Violated("lock-service", "an observer has reported the leader %+v of the queue %+v", reported, queue)
	}
	return nil
}

// Lost checks the client's latest call, whose key was deleted although its lease has not ended.
// overtaken is true if an earlier call wrote the key after this one.
func (r *LockRound) Lost(overtaken bool) *Violation {
	if overtaken || r.Unsettled {
		return nil
	}
	return Violated("lock-service", "the key %q was deleted while the client's latest call was waiting", r.Key)
}

// Abandoned checks a client that has given up, once all of its calls have ended. A repeated call may
// leave a key that is first in the queue, because an earlier call may have reported it as won.
func (r *LockRound) Abandoned(queue []mvcc.Entry) *Violation {
	position := slices.IndexFunc(queue, func(e mvcc.Entry) bool { return e.Key == r.Key })
	if position < 0 || r.Unsettled || position == 0 && r.Calls > 1 {
		return nil
	}
	return Violated("lock-service", "the key %q is still in the queue after all of its calls have left", r.Key)
}
