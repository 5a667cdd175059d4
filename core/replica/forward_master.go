package replica

import (
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// This file implements the master's side of forwarded updates. See forward.go for the protocol.

// forwardStatus is the state of one forwarded update on the master. Its values are part of the wire
// format. Every status after statusAccepted is a final refusal.
type forwardStatus byte

const (
	statusMissing  forwardStatus = iota // not received, or dropped without having been proposed
	statusAccepted                      // queued or proposed
	statusBusy
	statusDiskFull
	statusReadOnly
	statusInvalid
	statusHistoryKept
	statusReturned // the origin sends the update again under a new sequence number (see returnWaiting)
)

var errReturned = errors.New("the update was returned to its origin")

func statusOf(err error) forwardStatus {
	switch {
	case err == nil:
		return statusAccepted
	case errors.Is(err, ErrNotMaster): // the origin sends the update again
		return statusMissing
	case errors.Is(err, errReturned):
		return statusReturned
	case errors.Is(err, ErrBusy):
		return statusBusy
	case errors.Is(err, ErrHistoryKept):
		return statusHistoryKept
	case errors.Is(err, ErrDiskFull):
		return statusDiskFull
	case errors.Is(err, ErrReadOnly):
		return statusReadOnly
	default:
		return statusInvalid
	}
}

func (s forwardStatus) err() error {
	switch s {
	case statusBusy:
		return ErrBusy
	case statusDiskFull:
		return ErrDiskFull
	case statusHistoryKept:
		return ErrHistoryKept
	case statusReadOnly:
		return ErrReadOnly
	default:
		return ErrRejected
	}
}

// maxSessions limits the number of processes that may forward updates during one ballot. A session
// cannot be evicted, because a delayed copy of one of its updates would then be proposed again. A
// master that reaches the limit steps down instead, which fences all sessions.
const maxSessions = 1024

// sessions holds the master's knowledge of the updates that were forwarded for its ballot. It is
// kept only in memory, because a ballot ends with the process that owns it.
type sessions struct {
	activityBase
	ballot   core.Ballot // zero unless this node is the master
	byOrigin map[uint64]*session
	refusing []*session // sessions with a refusal that has not been reported yet
	// nonVoters lists the sessions of nodes that receive no Accept messages and may be waiting for
	// a batch to be chosen.
	nonVoters []*session
	announced core.Instance // commit index that was last announced to nonVoters
	// lastBatch is the instance of the newest KindForwarded batch that this node has proposed.
	lastBatch core.Instance
}

// session records which updates of one origin the master has seen.
type session struct {
	origin   origin
	ballot   core.Ballot
	floor    uint64 // the origin has finished all lower sequence numbers
	proposed uint64 // highest sequence number that has been proposed
	capacity uint64 // maximum length of statuses
	statuses []byte // statuses[k] is the forwardStatus of sequence number floor+k
}

// origin is the address of a process that has forwarded a request.
type origin struct {
	seat    core.Seat
	disk    core.Incarnation
	process uint64
}

func originOf(env *core.Envelope, process uint64) origin {
	return origin{seat: env.From, disk: env.FromInc, process: process}
}

// sendResponse sends a message to an origin, which may be this node.
func (r *Replica) sendResponse(now core.Time, to origin, m core.Message) {
	env := r.node.Address(to.seat, m)
	env.ToInc = to.disk
	r.sendOrLoopBack(now, env)
}

// endOld discards the sessions of a ballot that this node has left, together with their
// queued updates. The origins forward those updates again once the ballot is fenced.
func (t *sessions) endOld(core.Time) {
	var ballot core.Ballot
	if t.r.Leads() {
		ballot = t.r.node.Ballot()
	}
	if ballot == t.ballot {
		return
	}
	*t = sessions{activityBase: t.activityBase, ballot: ballot, byOrigin: map[uint64]*session{}}
	t.r.proposer.queue.removeFunc(func(req Request) bool { return req.session != nil })
}

// onForward queues the updates that the master has not seen yet, or responds to a poll.
func (t *sessions) onForward(now core.Time, from origin, m *core.Forward) {
	t.endOld(now)
	if !t.r.Leads() {
		return
	}
	if m.B != t.ballot {
		t.r.sendResponse(now, from, &core.ForwardReply{B: t.ballot, Origin: from.process})
		return
	}
	s := t.find(from)
	if s == nil {
		t.r.step(now, core.DropMaster{})
		return
	}
	s.raiseFloor(m.Floor)
	for k, update := range m.Updates {
		// This check is the only protection against a retransmitted or duplicated message. The
		// fence does not apply, because both copies would have the current ballot.
		if sequence := m.First + uint64(k); s.extendTo(sequence) && s.status(sequence) == statusMissing {
			req := Request{Update: update, Demand: demandOf(m, k), session: s, sequence: sequence, receivedAt: now}
			t.setStatus(&req, t.enqueue(req))
		}
	}
	if m.Poll != 0 {
		s.extendTo(m.First - 1)
		t.returnWaiting(now, s)
		t.reportStatuses(now, s, m.Poll)
	}
	if !slices.Contains(t.nonVoters, s) && !t.r.node.IsVoter(from.seat, from.disk) {
		t.nonVoters = append(t.nonVoters, s)
	}
}

// returnWaiting hands the updates that have waited for too long without a turn back to their origin.
//
// An origin's oldest unfinished update limits the sequence numbers that it can use, so a costly update that
// waits here would stop all other clients of that node. The origin also gives up on an update after the
// request timeout, with an unknown outcome, even if the deadline is later.
func (t *sessions) returnWaiting(now core.Time, s *session) {
	t.r.proposer.queue.scheduler.RemoveFunc(func(req Request) bool {
		if req.session != s {
			return false
		}
		blocksOrigin := s.proposed > req.sequence+uint64(t.r.maxForwarded()/2)
		wouldTimeOut := req.Demand.Remaining > t.r.requestTimeout() && now.Sub(req.receivedAt) >= t.r.requestTimeout()/2
		if !blocksOrigin && !wouldTimeOut && !t.r.cfg.Rare.Takes(rare.ForwardReturn) {
			return false
		}
		t.setStatus(&req, errReturned)
		return true
	})
}

// demandOf returns the demand of a forwarded update. It makes the connection's number distinct from
// those of other nodes.
func demandOf(m *core.Forward, k int) core.Demand {
	demand := m.Demand(k)
	demand.Conn ^= m.Origin
	return demand
}

// enqueue validates an update from another node again, because that node's limits may
// differ, and queues the update.
func (t *sessions) enqueue(req Request) error {
	if req.session.origin.seat != t.r.cfg.Core.Self {
		req.Err = t.r.sm.Validate(req.Update)
	}
	return t.r.proposer.enqueue(req)
}

// find returns the session of an origin, creating it if necessary. It returns nil if there are too
// many sessions.
func (t *sessions) find(from origin) *session {
	s := t.byOrigin[from.process]
	if s == nil && !t.full() {
		s = &session{origin: from, ballot: t.ballot, capacity: uint64(t.r.maxForwarded())}
		t.byOrigin[from.process] = s
	}
	return s
}

// full reports whether the master has no capacity for another session. A simulation may fake this condition only after
// a forwarded batch has been chosen, because a new master starts without sessions.
func (t *sessions) full() bool {
	served := t.lastBatch != 0 && t.lastBatch <= t.r.node.Commit()
	return len(t.byOrigin) >= maxSessions || served && t.r.cfg.Rare.Takes(rare.SessionsFull)
}

func (s *session) raiseFloor(floor uint64) {
	if floor > s.floor {
		s.statuses = s.statuses[min(floor-s.floor, uint64(len(s.statuses))):]
		s.floor = floor
	}
}

// extendTo ensures that the session has a status for the given sequence number. It returns false if
// that number is finished or too far ahead.
func (s *session) extendTo(sequence uint64) bool {
	if sequence < s.floor || sequence-s.floor >= s.capacity {
		return false
	}
	for uint64(len(s.statuses)) <= sequence-s.floor {
		s.statuses = append(s.statuses, byte(statusMissing))
	}
	return true
}

func (s *session) status(sequence uint64) forwardStatus {
	return forwardStatus(s.statuses[sequence-s.floor])
}

// noteProposed records that the update with the given sequence number is about to be proposed.
func (s *session) noteProposed(sequence uint64) {
	// The origin reports a refusal as "not executed", and sends a missing update again.
	assert(sequence < s.floor || s.status(sequence) == statusAccepted, "only an accepted update is proposed")
	s.proposed = max(s.proposed, sequence)
}

// setStatus records that a forwarded update was queued, if err is nil, or else why it will not be
// proposed.
func (t *sessions) setStatus(req *Request, err error) {
	s := req.session
	if !s.extendTo(req.sequence) {
		return // the origin has given up on the update
	}
	assert(s.status(req.sequence) <= statusAccepted, "the refusal of a forwarded update is final")
	status := statusOf(err)
	s.statuses[req.sequence-s.floor] = byte(status)
	if status > statusAccepted && !slices.Contains(t.refusing, s) {
		t.refusing = append(t.refusing, s)
	}
}

func (t *sessions) reportStatuses(now core.Time, s *session, poll uint64) {
	t.r.sendResponse(now, s.origin, &core.ForwardReply{B: s.ballot, Origin: s.origin.process, Poll: poll,
		First: s.floor, Statuses: slices.Clone(s.statuses)})
}

// tick reports new refusals to the origins, and new commit indexes to the origins that have
// no vote.
func (t *sessions) tick(now core.Time) {
	for _, s := range t.refusing {
		t.reportStatuses(now, s, 0)
	}
	t.refusing = nil
	commit := t.r.node.Commit()
	if commit == t.announced {
		return
	}
	t.announced = commit
	for _, s := range t.nonVoters {
		t.r.sendResponse(now, s.origin, &core.ReadIndexReply{Origin: s.origin.process, Commit: commit})
	}
	if t.r.proposer.queue.len() == 0 && commit >= t.lastBatch {
		t.nonVoters = nil
	}
}

// noteBatch records that this node has proposed a batch with forwarded updates in instance i.
func (t *sessions) noteBatch(i core.Instance) { t.lastBatch = max(t.lastBatch, i) }

// acknowledgedElsewhere returns the last instance whose updates another node may have acknowledged
// to a client. A follower can apply a forwarded update before the master does. The master must
// apply this instance before it serves a read or a query, or it would miss that update.
func (t *sessions) acknowledgedElsewhere() core.Instance {
	return min(t.lastBatch, t.r.node.Commit())
}

// forwardedRuns describes the forwarded updates among the requests of a batch.
func forwardedRuns(batch []Request) (runs []core.ForwardedRun) {
	for k := range batch {
		req := &batch[k]
		switch {
		case req.session == nil:
		case k > 0 && batch[k-1].session == req.session && batch[k-1].sequence+1 == req.sequence:
			runs[len(runs)-1].Count++
		default:
			runs = append(runs, core.ForwardedRun{Origin: req.session.origin.process, First: req.sequence, Index: k, Count: 1})
		}
	}
	return runs
}
