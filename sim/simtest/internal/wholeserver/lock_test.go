package wholeserver

import (
	"context"
	"fmt"

	electionpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// lockName is the name under which both the Lock and the Election service queue their keys.
const lockName = appPrefix + "lock"

// The messages of errors of the Lock and Election services.
const (
	sessionExpired = "mutex: session is expired"
	notLeader      = "election: not leader"
	noLeader       = "election: no leader"
)

func lockKey(lease int64) string { return fmt.Sprintf("%s/%x", lockName, lease) }

// holder returns the oldest key in the queue, whose Version is 0 if the queue is empty.
func (s state) holder() (oldest mvcc.Entry) {
	for i, e := range s.query(mvcc.Range{Span: prefixSpan(lockName + "/")}).Entries {
		if i == 0 || e.CreateRevision < oldest.CreateRevision {
			oldest = e
		}
	}
	return oldest
}

// contender is an actor that takes a lock or wins an election, and gives it up again.
type contender struct {
	*leaseHolder
	locks     lockpb.LockClient
	elections electionpb.ElectionClient
}

func (w *world) startLocks() {
	for i := range 3 {
		c := &contender{leaseHolder: w.newLeaseHolder(fmt.Sprint("contender ", i), app)}
		c.locks = lockpb.NewLockClient(c.cli.ActiveConnection())
		c.elections = electionpb.NewElectionClient(c.cli.ActiveConnection())
		c.repeat(leasePeriod, c.contend)
	}
	a := w.newActor("observer")
	elections := electionpb.NewElectionClient(a.etcd(app).ActiveConnection())
	request := &electionpb.LeaderRequest{Name: []byte(lockName)}
	a.repeat(leasePeriod/4, func() {
		_ = a.call(func(ctx context.Context) error {
			_, err := elections.Leader(ctx, request)
			return err
		})
		if w.recovering.Load() {
			return
		}
		ctx, cancel := context.WithTimeout(w.working, a.upTo(3*leasePeriod))
		defer cancel()
		if stream, err := elections.Observe(ctx, request); err == nil {
			_ = drain(stream, func() {})
		}
	})
}

func (c *contender) contend() {
	grant := func(ctx context.Context) error {
		granted, err := c.cli.Grant(ctx, pick[int64](c.actor, 2, 4))
		if err == nil {
			c.lease = int64(granted.ID)
		}
		return err
	}
	if c.call(grant) != nil {
		return
	}
	pick(c.actor, c.lock, c.lead)()
	if c.IntN(4) == 0 {
		// The node must delete the key of a call that was cancelled, although its lease lasts.
		sleep(c.w.working, notificationTime+c.upTo(notificationTime))
	}
	_ = c.call(c.revoke)
}

// await makes a call that waits for its turn, and reports whether the turn has come. The call is often
// cancelled, and is often repeated, which takes it to another node.
func (c *contender) await(call func(context.Context) error) (won bool) {
	for range 1 + c.IntN(3) {
		ctx, cancel := context.WithTimeout(c.w.t.Context(),
			c.upTo(pick(c.actor, leasePeriod/50, leasePeriod, 4*leasePeriod)))
		won = call(ctx) == nil || won
		cancel()
	}
	return won
}

// hold keeps the lock for a while, and requires that only the end of the lease takes it away.
func (c *contender) hold() {
	sleep(c.w.working, c.upTo(leasePeriod/3))
	lease := c.lease
	at := c.w.host.Now()
	c.w.addCheck(func(v *verifier) {
		if s := v.stateAt(at); s.lease(lease).ID != 0 && s.holder().Lease != lease {
			v.errorf("mutual exclusion: %s had lost the lock by %s, although its lease %x existed", c.name,
				history.FormatTime(at), lease)
		}
	})
}

func (c *contender) lock() {
	won := c.await(func(ctx context.Context) error {
		_, err := c.locks.Lock(ctx, &lockpb.LockRequest{Name: []byte(lockName), Lease: c.lease})
		return err
	})
	if !won {
		return
	}
	c.hold()
	_ = c.call(func(ctx context.Context) error {
		_, err := c.locks.Unlock(ctx, &lockpb.UnlockRequest{Key: []byte(lockKey(c.lease))})
		return err
	})
}

func (c *contender) lead() {
	var leader *electionpb.LeaderKey
	request := &electionpb.CampaignRequest{Name: []byte(lockName), Lease: c.lease, Value: []byte(c.value())}
	won := c.await(func(ctx context.Context) error {
		response, err := c.elections.Campaign(ctx, request)
		if err == nil {
			leader = response.Leader
		}
		return err
	})
	if !won {
		return
	}
	proclaim := func(key *electionpb.LeaderKey) {
		_ = c.call(func(ctx context.Context) error {
			_, err := c.elections.Proclaim(ctx, &electionpb.ProclaimRequest{Leader: key, Value: []byte(c.value())})
			return err
		})
	}
	resign := func(key *electionpb.LeaderKey) {
		_ = c.call(func(ctx context.Context) error {
			_, err := c.elections.Resign(ctx, &electionpb.ResignRequest{Leader: key})
			return err
		})
	}
	if c.IntN(3) == 0 {
		// The fencing token of an earlier term must have no effect.
		former := &electionpb.LeaderKey{Name: leader.Name, Key: leader.Key, Lease: leader.Lease, Rev: leader.Rev - 1}
		pick(c.actor, proclaim, resign)(former)
	}
	proclaim(leader)
	c.hold()
	resign(leader)
}

// leaseOfWaiter returns the lease in the request of a Lock or Campaign call.
func leaseOfWaiter(x *exchange) int64 {
	return x.sent[0].Message.(interface{ GetLease() int64 }).GetLease()
}

// checkLockResponse verifies the response number i of x, and returns false if it belongs to neither the Lock
// nor the Election service.
func (v *verifier) checkLockResponse(x *exchange, i int) bool {
	m := x.received[i]
	switch r := m.Message.(type) {
	case *lockpb.LockResponse:
		v.explain(x, m, linearizable, func(s state) bool {
			e := s.holder()
			return e.Key == string(r.Key) && e.Key == lockKey(e.Lease) && e.Lease == leaseOfWaiter(x) &&
				s.revision() == r.Header.Revision
		})
	case *electionpb.CampaignResponse:
		request := x.sent[0].Message.(*electionpb.CampaignRequest)
		v.require(x, m, "it has another name or lease",
			string(r.Leader.Name) == lockName && r.Leader.Lease == request.Lease)
		v.explain(x, m, linearizable, func(s state) bool {
			e := s.holder()
			return e.Key == string(r.Leader.Key) && e.Key == lockKey(request.Lease) && e.Lease == request.Lease &&
				e.CreateRevision == r.Leader.Rev && string(e.Value) == string(request.Value)
		})
	case *lockpb.UnlockResponse:
		v.checkRelease(x, m, string(x.sent[0].Message.(*lockpb.UnlockRequest).Key), 0)
	case *electionpb.ResignResponse:
		leader := x.sent[0].Message.(*electionpb.ResignRequest).Leader
		v.checkRelease(x, m, string(leader.Key), leader.Rev)
	case *electionpb.ProclaimResponse:
		request := x.sent[0].Message.(*electionpb.ProclaimRequest)
		e := first(v.model.Events(min(r.Header.Revision, v.model.Revision()))).Entry
		v.require(x, m, "that revision has another change", e.Key == string(request.Leader.Key) &&
			e.CreateRevision == request.Leader.Rev && e.Lease == request.Leader.Lease &&
			string(e.Value) == string(request.Value))
	case *electionpb.LeaderResponse:
		v.checkLeader(x, i, r)
	default:
		return false
	}
	return true
}

// checkRelease requires that a call has deleted a key, if the key had the given create revision or if that is 0.
func (v *verifier) checkRelease(x *exchange, m message, key string, created int64) {
	revision := headerOf(m.Message).Revision
	e := first(v.model.Entries(mvcc.Span{Key: key}, min(revision, v.model.Revision())))
	v.require(x, m, "the key existed at that revision", e.Version == 0 || created != 0 && e.CreateRevision != created)
}

// checkLeader verifies a response of Leader or Observe.
func (v *verifier) checkLeader(x *exchange, i int, r *electionpb.LeaderResponse) {
	m := x.received[i]
	if x.method == electionpb.Election_Leader_FullMethodName {
		v.explain(x, m, linearizable, func(s state) bool {
			return s.revision() == r.Header.Revision && sameEntries([]mvcc.Entry{s.holder()}, entryOf(r.Kv))
		})
		return
	}
	// An observer reports revisions, of which one instance can hold several.
	queue := v.model.Entries(prefixSpan(lockName+"/"), min(r.Header.Revision, v.model.Revision()))
	reported := false
	for _, e := range queue {
		v.require(x, m, "the key "+e.Key+" was older", e.CreateRevision >= r.Kv.CreateRevision)
		reported = reported || sameEntries([]mvcc.Entry{e}, entryOf(r.Kv))
	}
	v.require(x, m, "the queue had no such entry at that revision", reported)
	if i == 0 {
		v.explain(x, m, linearizable, func(s state) bool { return s.revision() <= r.Header.Revision })
		return
	}
	previous := x.received[i-1].Message.(*electionpb.LeaderResponse).Kv
	v.require(x, m, "that is not newer than the previous response", r.Kv.CreateRevision > previous.CreateRevision ||
		r.Kv.CreateRevision == previous.CreateRevision && r.Kv.ModRevision > previous.ModRevision)
}

// checkObserver requires that an Observe call reports each leader in time that lasts long enough.
func (v *verifier) checkObserver(x *exchange) {
	var reported int64 // modification revision of the last leader
	check := func(at int64) {
		due, overdue := v.overdue(at, x.begin)
		e := v.stateAt(due).holder()
		if overdue && v.isCalm(x) && e.Version != 0 && e.ModRevision != reported &&
			v.stateAt(at).holder().ModRevision == e.ModRevision {
			v.errorf("progress: by %s, %v had not reported the leader %q", history.FormatTime(at), x, e.Key)
		}
	}
	for _, m := range x.received {
		check(m.at)
		reported = m.Message.(*electionpb.LeaderResponse).Kv.ModRevision
	}
	check(x.end)
}

// checkWait requires that a Lock or Campaign call waits only while its key has a predecessor, and that the node
// deletes the key if the client gives up.
func (v *verifier) checkWait(x *exchange) {
	lease := leaseOfWaiter(x)
	key := lockKey(lease)
	if !v.isCalm(x) {
		return
	}
	if due, overdue := v.overdue(x.end, x.begin+int64(notificationTime)); overdue {
		if s := v.stateAt(due); s.entry(key).Version == 0 || s.holder().Key == key {
			v.errorf("progress: %v waited until %s, but had no predecessor at %s", x, history.FormatTime(x.end),
				history.FormatTime(due))
		}
	}
	repeated := false
	for _, other := range v.exchanges {
		repeated = repeated || other.method == x.method && other != x && leaseOfWaiter(other) == lease
	}
	// A repeated call may have taken the key over, and the first key may belong to a call that has won.
	s := v.stateAt(x.end + int64(notificationTime))
	if x.abandoned && !repeated && s.entry(key).Version != 0 && s.holder().Key != key {
		v.errorf("lock: %v was cancelled at %s, but its key has stayed in the queue", x, history.FormatTime(x.end))
	}
}

// checkElectionError verifies an error which states that a key was missing from the queue.
func (v *verifier) checkElectionError(x *exchange) {
	v.explainError(x, linearizable, func(s state) bool {
		switch request := x.sent[0].Message.(type) {
		case *electionpb.LeaderRequest:
			return s.holder().Version == 0
		case *electionpb.ProclaimRequest:
			return s.entry(string(request.Leader.Key)).CreateRevision != request.Leader.Rev
		default:
			return s.entry(lockKey(leaseOfWaiter(x))).Version == 0
		}
	})
}
