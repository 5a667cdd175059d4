package replica

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// This file implements the origin's side of forwarding. The origin is the process to which the
// client is connected. forward_master.go implements the master's side. An origin that is itself the
// master takes the same path without the network, so its clients also survive a change of master.
//
//	           send to the master of ballot b           the origin applies the batch
//	waiting ------------------------------------> sent ------------------------------> result
//	   ^                                           |  \
//	   +------- the origin's fence passes b -------+   +-- the master refuses ---> not executed
//
// Three rules make an update run at most once:
//
//   - An update is forwarded for one ballot at a time, under a new sequence number. It may be
//     retransmitted, but the master of that ballot proposes each sequence number at most once.
//   - The batch records that ballot. Every node skips the batch if the barrier of a higher ballot
//     precedes it in the log (see core.LogState.Next).
//   - The origin forwards the update for another ballot only after it has applied such a barrier
//     without having seen the update. The first copy can then never be executed.
//
// The master may also return an update that it has not admitted. That is a refusal after which the origin,
// instead of the client, sends the update again.
//
// No result travels over the network. The origin executes the batch like every other node and keeps
// the results of its own updates. A response therefore cannot be lost with the master, and a read
// on the same node observes every update that the node has acknowledged.

// maxForwardedBytes is the total cost of the updates that an origin has sent and not yet applied, at
// which further updates wait. The origin sends them in fair order, so that one client cannot keep
// the others from reaching the master's queue.
const maxForwardedBytes = 16 << 20

// maxForwardMessageBytes is the approximate size limit of one Forward message.
const maxForwardMessageBytes = 1 << 20

// maxForwarded returns the number of sequence numbers that an origin may have in flight.
func (r *Replica) maxForwarded() int { return r.limit(rare.ForwardedUpdates, core.MaxForwarded) }

// forwarder holds the updates that this node has received through Forward.
type forwarder struct {
	activityBase
	waiting admission.Scheduler[*Forwarded] // updates that no master can execute yet
	arrived []*Forwarded                    // updates that were received since the last Flush
	// sent[k] is the update with sequence number floor+k, or nil if that update is finished.
	// sent[0] is never nil. The ballots of the updates never decrease.
	sent  []*Forwarded
	floor uint64

	count, bytes int // number and total size of all unfinished updates
	// oldest is a lower bound on the timeoutStart of the unfinished updates. It is valid only
	// while count is positive.
	oldest core.Time
	// advancedAt is the time at which a waiting update has last had its turn.
	advancedAt core.Time
	behindAt   core.Time // last time at which this node was too far behind to accept updates

	// hasCancelled is true if waiting may contain a cancelled update.
	hasCancelled bool

	// ballot is the highest ballot in which a master has responded, and master is its owner.
	ballot core.Ballot
	master core.Seat

	polls  uint64    // number of the most recent poll
	polled core.Seat // recipient of the most recent poll
	pollAt core.Time // earliest time of the next poll to the same recipient
	health forwardHealth

	resent uint64 // number of updates that were forwarded again after a change of master
}

func (f *forwarder) init(core.Time) {
	f.waiting.Window = int64(f.r.limit(rare.ForwardedBytes, maxForwardedBytes))
	f.waiting.Forwards = true
	f.polled = core.NoSeat
}

func (f *forwarder) describe(_ core.Time, s *Status) {
	s.Forwarding = f.count
	s.ForwardingBytes = f.bytes
	s.Resent = f.resent
}

// Forwarded is an update on its origin. The host may pass it to Replica.Cancel.
type Forwarded struct {
	update    []byte
	demand    core.Demand
	ticket    admission.Ticket // set while the update is in forwarder.sent
	tag       any
	since     core.Time   // arrival time, or 0 until the next Flush sets it
	ballot    core.Ballot // ballot for which the update was sent, or zero if it was not sent or was returned
	turnAt    core.Time   // time at which the update entered forwarder.sent, or 0 while it waits
	sentAt    core.Time
	polls     uint64 // number of polls that preceded the most recent transmission
	turnPolls uint64 // number of polls that preceded turnAt
	cancelled bool
}

// Forward executes a client update on behalf of any node, whether or not that node is the master. A
// later Flush returns the Response. If the master changes, the update is delayed but still runs
// exactly once. Concurrent updates may be executed in any order.
//
// ErrOutcomeUnknown is returned only if the update was sent to a master and then RequestTimeout
// passed, this node installed a snapshot, or its state was found to differ from that of its peers.
// Every other error means that the update was not executed. That includes ErrBusy for an update that
// gets no turn in time for its deadline (see core.Demand.Remaining), and ErrBehind.
//
// Forward is the same as Submit if the update calls user functions. It returns nil in that case, and
// if it refuses the update.
func (r *Replica) Forward(req Request) *Forwarded {
	if len(req.Functions) > 0 {
		r.Submit(req)
		return nil
	}
	if err := r.forwarder.checkRequest(&req); err != nil {
		r.respond(Response{Tag: req.Tag, Err: err})
		return nil
	}
	f := &r.forwarder
	if f.count == 0 {
		f.oldest = core.Never
	}
	u := &Forwarded{update: req.Update, demand: req.Demand, tag: req.Tag}
	f.wait(u)
	f.arrived = append(f.arrived, u)
	f.count++
	f.bytes += len(req.Update)
	return u
}

func (f *forwarder) wait(u *Forwarded) {
	assert(u.ballot.IsZero() || u.ballot.Less(f.r.applier.fence),
		"an update waits again only if the master has returned it or its ballot is fenced")
	u.turnAt = 0
	f.waiting.Push(admission.Update{Demand: u.demand, Bytes: len(u.update)}, u)
}

// Cancel reports that the client of an update has left. The update then fails with ErrCancelled
// instead of being sent to a master, or to another master if it has already been sent. Abandoned
// updates would otherwise pile up during an outage and delay those of the remaining clients. Cancel
// does nothing if u is nil or finished.
func (r *Replica) Cancel(u *Forwarded) {
	if u != nil {
		u.cancelled = true
		r.forwarder.hasCancelled = true
	}
}

func (f *forwarder) checkRequest(req *Request) error {
	version, _ := f.r.node.Version()
	switch {
	case f.r.cfg.ReadOnly:
		return ErrReadOnly
	case req.Err != nil:
		return req.Err
	case version < req.NeedsVersion:
		return ErrOldVersion
	case f.count >= f.r.cfg.Limits.Updates || f.bytes+len(req.Update) > f.r.cfg.Limits.Bytes:
		return ErrBusy
	case f.waiting.OverShare(req.Demand.Client, f.r.cfg.Limits.backlog()):
		return ErrBusy
	default:
		return nil
	}
}

// RequestTimeout returns how long a request may wait in a Replica that has the given disk timeout.
// This covers an election even if the disks are slow.
func RequestTimeout(diskTimeout time.Duration) time.Duration { return 2 * diskTimeout }

func (r *Replica) requestTimeout() time.Duration { return RequestTimeout(r.node.DiskTimeout()) }

// retryInterval returns how long an origin waits for the master before it assumes that a message
// was lost.
func (r *Replica) retryInterval() time.Duration { return r.cfg.Core.LeasePeriod / 5 }

// destination returns the node to which requests should be forwarded, or core.NoSeat if there is none. A new
// master queues requests even before it holds the lease, but the master of a forming cluster accepts no
// requests.
func (r *Replica) destination() core.Seat {
	if r.node.Forming() {
		return core.NoSeat
	}
	if r.Leads() {
		return r.cfg.Core.Self
	}
	return r.node.Master()
}

// sendRequest sends a forwarded request to the master, which may be this node.
func (r *Replica) sendRequest(now core.Time, master core.Seat, m core.Message) {
	r.sendOrLoopBack(now, r.node.Address(master, m))
}

func (r *Replica) sendOrLoopBack(now core.Time, env core.Envelope) {
	if env.To == r.cfg.Core.Self {
		r.onRelayed(now, env)
		return
	}
	r.output.Send = append(r.output.Send, env)
}

// tick fails the updates that cannot finish and sends the others to the master.
func (f *forwarder) tick(now core.Time) {
	if f.count == 0 {
		return
	}
	for _, u := range f.arrived {
		u.since = now
		f.oldest = min(f.oldest, now)
	}
	clear(f.arrived)
	f.arrived = f.arrived[:0]
	if f.r.lag.refuses {
		f.behindAt = now
	}
	if now >= f.oldest.Add(f.r.requestTimeout()) {
		f.failLate(now)
	}
	if f.hasCancelled {
		f.hasCancelled = false
		f.failWaiting(ErrCancelled, func(u *Forwarded) bool { return u.cancelled })
	}
	if err := f.whyNoUpdates(); err != nil {
		f.failWaiting(err, func(*Forwarded) bool { return true })
	}
	if f.r.Leads() {
		f.noteMaster(f.r.cfg.Core.Self, f.r.node.Ballot())
	}
	for f.maySend(now) {
		f.sendWaiting(now)
	}
	if now >= f.shedDue() {
		f.waiting.Shed(now, func(u *Forwarded) core.Time { return u.since },
			func(u *Forwarded) { f.finish(u, Response{Err: ErrBusy}) })
	}
	if now >= f.pollDue() {
		f.poll(now)
	}
}

// shedDue returns the time at which to refuse the waiting updates that cannot meet their deadlines, or
// core.Never during an election.
//
// An update that has been sent is never refused here. The master may have proposed it, and a client that
// repeated it would then have it executed twice.
func (f *forwarder) shedDue() core.Time {
	if !f.knowsBallot() {
		return core.Never
	}
	return f.waiting.ShedDue()
}

// whyNoUpdates returns an error if updates that have not been sent should fail instead of waiting.
func (f *forwarder) whyNoUpdates() error {
	switch {
	case f.r.node.Removed():
		return ErrRemoved
	case !f.r.readable():
		return ErrNoView
	case f.r.lag.refuses:
		return ErrBehind
	default:
		return nil
	}
}

// due returns the time at which tick must run next, or core.Never.
func (f *forwarder) due(now core.Time) core.Time {
	switch {
	case f.count == 0:
		return core.Never
	case f.waiting.Waiting().Updates > 0 && (f.hasCancelled || f.whyNoUpdates() != nil || f.leadsNewerBallot()), f.maySend(now):
		return now
	default:
		return max(now, min(f.oldest.Add(f.r.requestTimeout()), f.pollDue(), f.shedDue()))
	}
}

// leadsNewerBallot reports whether this node has become the master of a ballot that tick has not noted yet.
func (f *forwarder) leadsNewerBallot() bool { return f.r.Leads() && f.ballot.Less(f.r.node.Ballot()) }

func (f *forwarder) noteMaster(seat core.Seat, b core.Ballot) {
	if f.ballot.Less(b) {
		f.ballot = b
		f.master = seat
		f.resetHealth()
	}
}

// knowsBallot reports whether the origin knows a ballot of the current master that is not fenced.
func (f *forwarder) knowsBallot() bool {
	return !f.ballot.IsZero() && f.master == f.r.destination() && !f.ballot.Less(f.r.applier.fence)
}

// maySend reports whether a waiting update can be sent now.
//
// A follower holds its updates while it is far behind. It would not learn their results for a long
// time, and would never learn them if it caught up from a snapshot.
func (f *forwarder) maySend(now core.Time) bool {
	if len(f.sent) >= f.r.maxForwarded() || !f.knowsBallot() || !f.waiting.Ready() {
		return false
	}
	return f.r.Leads() || f.r.installer.phase == installIdle && now < f.r.freshness.freshUntil()
}

// sendWaiting numbers as many waiting updates as the limits allow, and sends them.
func (f *forwarder) sendWaiting(now core.Time) {
	f.advancedAt = now
	first := len(f.sent)
	assert(first == 0 || !f.ballot.Less(f.sent[0].ballot), "the ballots of the sent updates never decrease")
	for len(f.sent) < f.r.maxForwarded() {
		u, ticket, ok := f.waiting.Next()
		if !ok {
			break
		}
		assert(!u.cancelled, "a cancelled update gets no new sequence number")
		u.ballot = f.ballot
		u.ticket = ticket
		u.turnAt = now
		u.turnPolls = f.polls
		f.sent = append(f.sent, u)
	}
	f.transmit(now, f.floor+uint64(first), f.sent[first:])
}

// transmit sends updates that have the same ballot and consecutive sequence numbers, starting at
// first.
func (f *forwarder) transmit(now core.Time, first uint64, updates []*Forwarded) {
	for len(updates) > 0 {
		m := &core.Forward{B: updates[0].ballot, Origin: f.r.cfg.Core.ProcessID, Floor: f.floor, First: first}
		for bytes := 0; len(updates) > 0 && bytes < f.r.limit(rare.ForwardedBytes, maxForwardMessageBytes); updates = updates[1:] {
			u := updates[0]
			assert(f.find(first+uint64(len(m.Updates))) == u && u.ballot == m.B,
				"an update is transmitted with its own sequence number and ballot")
			u.sentAt = now
			u.polls = f.polls
			m.Updates = append(m.Updates, u.update)
			m.Demands = append(m.Demands, f.demandAt(now, u))
			bytes += len(u.update) + len(u.demand.Client)
		}
		first += uint64(len(m.Updates))
		f.r.sendRequest(now, f.master, m)
	}
}

// demandAt returns the Demand with which an update is sent to the master.
func (f *forwarder) demandAt(now core.Time, u *Forwarded) core.Demand {
	demand := u.demand.After(now.Sub(u.since))
	demand.Work = max(demand.Work, uint32(min(u.ticket.Work, math.MaxUint32))) // the estimate has aged here
	return demand
}

// timeoutStart returns the time from which the request timeout of an update counts. If its client is willing
// to wait for longer, the time in a queue that advances does not count. Neither does the time that this node
// needs to catch up, after which it will know the result.
func (f *forwarder) timeoutStart(u *Forwarded) core.Time {
	if u.demand.Remaining <= f.r.requestTimeout() || u.cancelled {
		return u.since
	}
	return max(u.since, f.behindAt, cmp.Or(u.turnAt, f.advancedAt))
}

// pollDue returns the time at which to poll the master, or core.Never. A poll discovers the
// master's ballot, and the updates and refusals that the network has lost. The updates themselves
// are not repeated on a timer, because they may be large and still in transit.
func (f *forwarder) pollDue() core.Time {
	master := f.r.destination()
	switch {
	case f.count == 0 || master == core.NoSeat:
		return core.Never
	case !f.knowsBallot() && master != f.polled:
		return 0
	case !f.knowsBallot():
		return f.pollAt
	case len(f.sent) > 0:
		return max(f.pollAt, f.sent[0].sentAt.Add(f.r.retryInterval()))
	default:
		return core.Never
	}
}

func (f *forwarder) poll(now core.Time) {
	if f.polled != f.r.destination() {
		f.resetHealth()
	}
	f.polls++
	f.noteUndelivered(now, f.health.respondedAtPoll)
	f.polled = f.r.destination()
	f.pollAt = now.Add(f.r.retryInterval())
	next := f.floor + uint64(len(f.sent))
	f.r.sendRequest(now, f.polled, &core.Forward{B: f.ballot, Origin: f.r.cfg.Core.ProcessID, Floor: f.floor,
		First: next, Poll: f.polls})
}

// onForwardReply fails the updates that the master has refused, and repeats those that had not
// arrived before the poll.
func (f *forwarder) onForwardReply(now core.Time, from core.Seat, m *core.ForwardReply) {
	if m.Origin != f.r.cfg.Core.ProcessID {
		return
	}
	f.noteMaster(from, m.B)
	f.health.respondedAtPoll = f.polls
	for k, status := range m.Statuses {
		sequence := m.First + uint64(k)
		u := f.find(sequence)
		switch status := forwardStatus(status); {
		case u == nil || u.ballot != m.B || status == statusAccepted:
		case status == statusReturned:
			f.requeueReturned(sequence)
		case status != statusMissing:
			f.finishSent(sequence, Response{Err: status.err()})
		case u.polls < m.Poll && u.ballot == f.ballot:
			f.noteUndelivered(now, u.turnPolls)
			f.transmit(now, sequence, []*Forwarded{u})
		}
	}
}

// requeueReturned makes an update wait again that the master will never propose under this sequence number.
func (f *forwarder) requeueReturned(sequence uint64) {
	u := f.takeSent(sequence)
	u.ballot = core.Ballot{}
	if u.demand.VariableSteps > 0 {
		// The estimate is old, and the schedulers would take it for a new one.
		u.demand.Work = max(u.demand.Work, admission.CostlyWork/8)
	}
	f.wait(u)
	f.hasCancelled = true
}

// find returns the unfinished update with the given sequence number, or nil.
func (f *forwarder) find(sequence uint64) *Forwarded {
	if sequence < f.floor || sequence-f.floor >= uint64(len(f.sent)) {
		return nil
	}
	return f.sent[sequence-f.floor]
}

// takeSent removes and returns the update with the given sequence number, which must exist.
func (f *forwarder) takeSent(sequence uint64) *Forwarded {
	u := f.sent[sequence-f.floor]
	f.sent[sequence-f.floor] = nil
	f.waiting.Done(u.ticket)
	for len(f.sent) > 0 && f.sent[0] == nil {
		f.sent = f.sent[1:]
		f.floor++
	}
	return u
}

func (f *forwarder) finishSent(sequence uint64, a Response) {
	f.finish(f.takeSent(sequence), a)
}

func (f *forwarder) finish(u *Forwarded, a Response) {
	f.count--
	f.bytes -= len(u.update)
	a.Tag = u.tag
	f.r.respond(a)
}

// ownRuns returns the updates in v that this process has forwarded.
func (f *forwarder) ownRuns(v core.Value) []core.ForwardedRun {
	if len(f.sent) == 0 {
		return nil
	}
	return slices.DeleteFunc(v.Runs(), func(run core.ForwardedRun) bool { return run.Origin != f.r.cfg.Core.ProcessID })
}

// respondToApplied responds to this node's clients whose updates the instance has executed, and
// removes their results from e. A fenced batch has no results.
func (f *forwarder) respondToApplied(e *appliedInstance, runs []core.ForwardedRun) {
	for _, run := range runs {
		f.health.respondedAtPoll = f.polls
		for k := range min(run.Count, len(e.results)-run.Index) {
			sequence := run.First + uint64(k)
			switch {
			case f.find(sequence) == nil: // the update has timed out
			case f.r.divergence.verdict != core.VerdictNone:
				f.finishSent(sequence, Response{Err: ErrOutcomeUnknown})
			default:
				f.waiting.Measured(f.find(sequence).ticket, workOf(e.work, run.Index+k))
				f.finishSent(sequence, e.response(run.Index+k))
				e.results[run.Index+k] = nil
			}
		}
	}
}

// requeueFenced makes the updates wait again that were sent for a ballot below the fence. It must
// be called only after respondToApplied has seen every applied instance. An update that is still
// unfinished has then not been executed, and the fence ensures that this copy never will be.
func (f *forwarder) requeueFenced() {
	for len(f.sent) > 0 && f.sent[0].ballot.Less(f.r.applier.fence) {
		f.wait(f.takeSent(f.floor))
		f.hasCancelled = true
		f.pollAt = 0
		f.resent++
	}
}

// failSent fails all updates that have been sent. It is called when a snapshot is installed,
// because this node cannot determine whether the skipped instances have executed them.
func (f *forwarder) failSent() {
	for len(f.sent) > 0 {
		f.finishSent(f.floor, Response{Err: ErrOutcomeUnknown})
	}
}

// failAll fails all updates, because the Replica is about to be reopened.
func (f *forwarder) failAll() {
	f.failSent()
	f.failWaiting(ErrNoView, func(*Forwarded) bool { return true })
	f.arrived = nil
}

// failLate fails the updates that have timed out, and finds the oldest of the others.
func (f *forwarder) failLate(now core.Time) {
	f.oldest = core.Never
	late := func(u *Forwarded) bool {
		if now >= f.timeoutStart(u).Add(f.r.requestTimeout()) {
			return true
		}
		f.oldest = min(f.oldest, f.timeoutStart(u))
		return false
	}
	end := f.floor + uint64(len(f.sent))
	for sequence := f.floor; sequence < end; sequence++ {
		if u := f.find(sequence); u != nil && late(u) {
			f.finishSent(sequence, Response{Err: ErrOutcomeUnknown})
		}
	}
	f.failWaiting(f.r.timeoutError(now), late)
}

// timeoutError returns the error for a request that has timed out without having been executed.
func (r *Replica) timeoutError(now core.Time) error {
	switch {
	case r.destination() == core.NoSeat:
		return ErrNoMaster
	case now >= r.freshness.freshUntil():
		return ErrNoView
	default:
		return ErrBusy
	}
}

func (f *forwarder) failWaiting(err error, fails func(*Forwarded) bool) {
	f.waiting.RemoveFunc(func(u *Forwarded) bool {
		if !fails(u) {
			return false
		}
		f.finish(u, Response{Err: err})
		return true
	})
}

func (f *forwarder) check() {
	waiting := f.waiting.Waiting().Updates
	if f.count < waiting || f.count > waiting+len(f.sent) {
		assertf("inconsistent forwarder: %d updates of %d bytes, %d waiting, %d sent", f.count, f.bytes, waiting, len(f.sent))
	}
	assert(f.count > 0 || f.bytes == 0 && f.waiting.Idle(), "a forwarder without updates uses none of its limits")
	assert(len(f.sent) == 0 || f.sent[0] != nil, "the floor is the sequence number of an unfinished update")
	if len(f.sent) > f.r.maxForwarded() {
		assertf("%d sequence numbers are in flight", len(f.sent))
	}
}
