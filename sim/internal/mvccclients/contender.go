package mvccclients

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/locks"
	"github.com/openvstorage/arakoon-go/model/revisions"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

const (
	// serviceLock is the name of the contenders' lock. It sorts after all keys that writers modify.
	serviceLock = "service lock"
	// leasesPerContender is the size of each contender's range of lease IDs. The ranges lie between
	// those of the lockers and the holders.
	leasesPerContender = 1 << 40
	// contenderTTL, in seconds, is longer than any run, so only a contender ends its lease.
	contenderTTL = 1 << 20
	// callsPerContender is the number of calls that a contender can have in flight.
	callsPerContender = 3
)

// contenderState is the state of a contender, which uses one lease per round.
//
//	starting -> calling -+-> holding -> unlocking -+-> revoking -> resting -> starting
//	                     +-> leaving --------------+
//
// A contender that is calling may also revoke its lease at once. One that has unlocked may call again
// with the same lease.
type contenderState uint8

const (
	starting contenderState = iota
	calling
	holding
	unlocking
	leaving  // waits for its calls to end, and then checks that its key is gone
	revoking // revokes its lease
	resting  // waits for its calls to end
)

// contender is a client of the Lock service. Like a client whose connections break, it abandons
// calls and repeats them on other nodes. The node of an abandoned call notices that only later.
type contender struct {
	*client
	state   contenderState
	lease   int64
	stale   int64 // token of the previous call that won, or 0
	round   oracle.LockRound
	calls   []*lockCall
	current *lockCall // the call whose response the contender waits for, or nil
	written int64     // latest revision at which one of the calls wrote the key
}

// lockCall is the server side of a Lock call. It runs a locks.Waiter like the etcd port.
type lockCall struct {
	*client
	owner    *contender
	process  process
	waiter   *locks.Waiter // nil if there is no call
	noticeAt int64         // time at which the node notices that the call is abandoned
	request  *cluster.Request
	ended    bool // whether the end of the lease was acknowledged before the last step began
}

// settledWrite is a write of a call that has won in a process.
type settledWrite struct {
	process  process
	revision int64
}

func (c *Group) addContender(k int, firstLease int64) {
	one := &contender{client: c.add("contender", k), lease: firstLease + int64(k+1)*leasesPerContender}
	one.act = one.step
	observer := &observer{client: c.add("observer", k)}
	observer.act = observer.step
	for i := range callsPerContender {
		call := &lockCall{client: c.add("lock call", k*callsPerContender+i), owner: one}
		call.act = call.step
		one.calls = append(one.calls, call)
	}
}

func (c *contender) step() {
	idle := !slices.ContainsFunc(c.calls, func(call *lockCall) bool { return call.waiter != nil })
	switch c.state {
	case starting:
		c.lease++
		c.round = oracle.LockRound{Key: locks.Key(serviceLock, c.lease)}
		c.update(mvcc.Grant{ID: c.lease, TTL: contenderTTL}, func(mvcc.Result) { c.state = calling })
	case calling:
		c.call()
	case holding:
		c.hold()
	case unlocking:
		next := [...]contenderState{revoking, calling}[c.Below(2)]
		c.update(locks.Resign(c.round.Key, c.round.Token), func(mvcc.Result) {
			c.stale = c.round.Token
			c.state = next
		})
	case leaving:
		if idle {
			c.Counts.LocksAbandoned++
			c.w.Report(c.round.Abandoned(c.queue()))
			c.state = revoking
		}
	case revoking:
		c.update(mvcc.Revoke{ID: c.lease}, func(mvcc.Result) { c.state = resting })
	case resting:
		if idle {
			c.state = starting
		}
	}
}

// hold checks the lock that the contender holds, and sometimes acts like the leader of an election.
func (c *contender) hold() {
	c.w.Report(c.round.Holds(c.queue()))
	ignore := func(mvcc.Result) {}
	switch c.Below(16) {
	case 0, 1:
		c.state = unlocking
	case 2:
		c.update(locks.Proclaim(c.round.Key, c.round.Token, c.lease, []byte(c.round.Key)), ignore)
	case 3: // the requests of an earlier term must have no effect
		if c.stale != 0 {
			c.update(locks.Resign(c.round.Key, c.stale), ignore)
		}
	case 4:
		if c.stale != 0 {
			c.update(locks.Proclaim(c.round.Key, c.stale, c.lease, nil), ignore)
		}
	}
}

func (c *contender) queue() []mvcc.Entry { return queueAt(c.checker.Newest(), 0).Entries }

// queueAt reads the keys of the lock in the order of their creation. Revision 0 is the latest.
func queueAt(m *revisions.Model, revision int64) mvcc.Result {
	return m.Snapshot().Apply(mvcc.Range{Span: locks.Queue(serviceLock), SortBy: mvcc.FieldCreateRevision, Revision: revision})
}

func (c *contender) call() {
	if c.current == nil {
		c.startCall()
		return
	}
	switch c.Below(24) {
	case 0:
		c.state = revoking
	case 1, 2:
		c.abandon()
		c.state = leaving
	case 3, 4, 5:
		c.abandon()
		c.startCall()
	}
}

func (c *contender) startCall() {
	free := slices.IndexFunc(c.calls, func(call *lockCall) bool { return call.waiter == nil })
	p := c.anyProcess()
	if free < 0 || !c.available(p) {
		return
	}
	c.round.Calls++
	c.current = c.calls[free]
	c.current.process = p
	settled := func(revision int64) bool { return c.settled[settledWrite{p, revision}] }
	c.current.waiter = locks.NewWaiter(serviceLock, c.lease, []byte(c.round.Key), settled)
}

func (c *contender) abandon() {
	c.current.noticeAt = c.w.Now + int64(c.w.Opts.Lease)*[...]int64{0, 0, 1, 2, 4}[c.Below(5)]/8
	c.current = nil
}

func (call *lockCall) step() {
	owner := call.owner
	if call.waiter == nil {
		return
	}
	if r := call.request; r != nil && r.Op.Update != nil && r.Outcome != cluster.NothingHappened {
		call.waiter.OutcomeUnknown()
		owner.round.Unsettled = true
	}
	call.request = nil
	if n := call.process.node; !n.Up || n.Life != call.process.life {
		owner.round.Unsettled = true
		call.end()
		return
	}
	if owner.current != call && call.w.Now >= call.noticeAt {
		call.waiter.Leave()
	}
	switch step := call.waiter.Next(); step.Action {
	case locks.Update, locks.Read, locks.Wait:
		call.ended = owner.state == resting
		call.execute(step)
	case locks.Won:
		call.won()
	case locks.Lost:
		if owner.current == call && owner.state == calling {
			call.w.Report(owner.round.Lost(owner.written > call.waiter.Written()))
		}
		call.end()
	case locks.Left:
		call.end()
	}
}

func (call *lockCall) execute(step locks.Step) {
	var result *mvcc.Result
	query := func(space mvcc.Reader, _ core.Instance) {
		result = new(mvcc.Query(space, step.Request, maxResponseBytes))
	}
	switch n := call.process.node; step.Action {
	case locks.Update:
		update := oracle.WrapMVCC(step.Request)
		call.sendTo(n, &cluster.Request{Op: workload.Operation{Update: update}, Encoded: command.Encode(update)}, func(r *cluster.Request) {
			if applied, err := kvstore.MVCCResultOf(r.Applied); err == nil {
				call.apply(&applied)
			}
		})
	case locks.Read:
		r := &cluster.Request{Op: workload.Operation{Query: command.KeyCount{}}}
		r.Inspect = func(view *kvstore.View, at core.Instance) {
			if space := view.MVCC(); space != nil && call.available(call.process) {
				query(space, at)
			}
		}
		call.sendTo(n, r, func(*cluster.Request) { call.apply(result) })
	default:
		call.read(call.process, func(space mvcc.Reader, at core.Instance) {
			query(space, at)
			if result.Succeeded {
				call.w.Report(call.owner.round.Waits(queueAt(call.checker.After(at), 0).Entries, step.Keys[:]))
			}
		})
		call.apply(result)
	}
	call.request = call.pending
}

// apply passes the result of a step to the Waiter. It is nil if the node could not read its state.
func (call *lockCall) apply(result *mvcc.Result) {
	call.request = nil
	switch {
	case result == nil:
	case result.Refusal == mvcc.ErrLeaseNotFound:
		call.waiter.Leave()
	case result.Refusal == 0:
		call.waiter.Apply(*result)
		call.owner.written = max(call.owner.written, call.waiter.Written())
	}
}

func (call *lockCall) won() {
	owner := call.owner
	call.w.Report(owner.round.Won(call.ended))
	call.settled[settledWrite{call.process, call.waiter.Written()}] = true
	if owner.current == call && owner.state == calling {
		call.Counts.LocksWon++
		owner.state = holding
		owner.round.Token = call.waiter.Created()
	} else {
		owner.round.Unsettled = true
	}
	call.end()
}

func (call *lockCall) end() {
	call.waiter = nil
	if call.owner.current == call {
		call.owner.current = nil
	}
}
