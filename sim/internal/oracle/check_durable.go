package oracle

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// DurableBeforeSend implements the durable-before-send check. When a message is sent, the state
// that it claims must already be durable on the sender's disk. Each message is compared with the
// durable contents of the sender's log, so sending before an fsync is detected even without a
// crash.
type DurableBeforeSend struct {
	ledgers []*Ledger
	log     *ChosenLog
	// asked holds the lease period that the master requested in each heartbeat round.
	asked map[round]time.Duration
	// First holds the first instance that was proposed in each ballot.
	First map[core.Ballot]core.Instance
}

type round struct {
	ballot core.Ballot
	number uint64
}

// NewDurableBeforeSend returns a check that uses the given ledgers, which are indexed by node.
func NewDurableBeforeSend(ledgers []*Ledger, g *ChosenLog) *DurableBeforeSend {
	return &DurableBeforeSend{ledgers: ledgers, log: g, asked: map[round]time.Duration{},
		First: map[core.Ballot]core.Instance{}}
}

// A Disk reports the effect of corruption on a log, which its Ledger does not record.
type Disk interface {
	// HasIntactEntry reports whether the most recent durable entry for instance i in a ballot below the given one can
	// still be read.
	HasIntactEntry(i core.Instance, below core.Ballot) bool
}

// Sent checks an outgoing message against the durable contents of the sender's log, which is on disk d.
func (x *DurableBeforeSend) Sent(env *core.Envelope, d Disk) *Violation {
	l := x.ledgers[env.From]
	if l.HeldAtRollback != nil && l.MemberAt(env.Epoch) <= l.lostID && beyond(l.HeldAtRollback, env.Msg) {
		return Violated("durable-before-send", "n%d sent %s, but must not vote because a peer revealed that its disk lost acknowledged state", l.seat, Describe(env.Msg))
	}
	switch m := env.Msg.(type) {
	case *core.Prepare:
		return x.promised(l, m.B, env)
	case *core.Promise:
		return x.promise(l, d, m, env)
	case *core.Accept:
		return Earlier(x.promised(l, m.B, env), x.begins(l, m.B, m.First, m.From, env))
	case *core.Accepted:
		return x.accepted(l, m, env)
	case *core.Heartbeat:
		x.asked[round{m.B, m.Round}] = m.Period
		return Earlier(x.promised(l, m.B, env), x.begins(l, m.B, m.First, m.First, env))
	case *core.HeartbeatReply:
		if !m.Granted {
			return nil
		}
		return x.granted(l, round{m.B, m.Round}, env)
	case *core.Renew:
		x.asked[round{m.B, m.Round}] = m.Period
		return x.promised(l, m.B, env)
	case *core.Renewed:
		return x.granted(l, round{m.B, m.Round}, env)
	case *core.Forward, *core.ForwardReply, *core.ReadIndex, *core.ReadIndexReply, *core.Query, *core.QueryReply:
		return nil
	case *core.Confirm, *core.Confirmed:
		return nil // a confirmation states the absence of a promise, which no crash can change
	case *core.Identity:
		return x.identity(l, m, env)
	case *core.Release, *core.TimeoutNow, *core.SnapshotOffer, *core.SnapshotFetch, *core.SnapshotChunk:
		return nil
	case *core.Probe, *core.PreVote, *core.PreVoteGranted, *core.Behind, *core.Nack, *core.Chosen, *core.Fetch, *core.Entries, *core.Report, *core.ReportReply, *core.Removal,
		*core.Obsolete, *core.Loss, *core.LogHold, *core.LogRead, *core.LogReadReply:
		// These messages make no claims about the sender's disk. Their commit indexes are covered
		// by the commit-is-chosen check.
		return nil
	case *core.SpaceReport, *core.DiscardRequest, *core.IntactQuery, *core.IntactReply, *core.DiscardPermit:
		return nil // the check discard-confirmed covers these messages
	case *core.MemberCall, *core.MemberReply:
		return nil // the check refusal-is-final covers these messages
	default:
		panic("sim: unknown message type in the durable-before-send check")
	}
}

// promised checks that the sender's durable promise is at least ballot b.
func (x *DurableBeforeSend) promised(l *Ledger, b core.Ballot, env *core.Envelope) *Violation {
	if l.Hard.Promised.Less(b) {
		held := "no promise"
		if !l.Hard.Promised.IsZero() {
			held = "only a promise for ballot " + l.Hard.Promised.String()
		}
		return Violated("durable-before-send", "n%d sent %s before its promise for ballot %v was durable (its disk has %s)", l.seat, Describe(env.Msg), b, held)
	}
	return nil
}

// begins checks that all messages of a ballot agree on the ballot's first instance, and that no
// earlier instance is proposed. An Accepted message is only checked from the first instance on, so
// a vote for an earlier one would go unchecked.
func (x *DurableBeforeSend) begins(l *Ledger, b core.Ballot, first, from core.Instance, env *core.Envelope) *Violation {
	before, known := x.First[b]
	if !known {
		x.First[b] = first
		before = first
	}
	if first != before || from < first {
		return Violated("durable-before-send", "n%d sent %s, but that ballot began at instance %d", l.seat, Describe(env.Msg), before)
	}
	return nil
}

// promise checks that the promise is durable and that it reports the sender's votes in lower
// ballots, as intact or as lost. Votes in higher ballots may be missing, because they can be cast while the message waits
// for its sync.
func (x *DurableBeforeSend) promise(l *Ledger, d Disk, m *core.Promise, env *core.Envelope) *Violation {
	if v := x.promised(l, m.B, env); v != nil {
		return v
	}
	k := 0
	for i := m.From; i <= l.Last; i++ {
		top, ok := l.voted(i, m.B)
		if !ok || reportsLost(m, i, top.Ballot) {
			continue
		}
		for k < len(m.Entries) && m.Entries[k].Instance < i {
			k++
		}
		if k < len(m.Entries) && m.Entries[k].Instance == i && !m.Entries[k].Ballot.Less(top.Ballot) {
			continue
		}
		lost := l.EverDamaged && !d.HasIntactEntry(i, m.B)
		if !x.log.Exceptions.Waive(exception.SupersededVote, lost && x.log.supersedes(m.Commit, i, top.Ballot)) {
			return Violated("durable-before-send", "n%d sent %s, which omits its durable vote for instance %d in ballot %v", l.seat, Describe(m), i, top.Ballot)
		}
	}
	return nil
}

// supersedes reports whether the instances through commit include a barrier that rules out a vote for the later
// instance i in ballot b. See core.Node.onBarrier.
func (g *ChosenLog) supersedes(commit, i core.Instance, b core.Ballot) bool {
	for j := max(g.Configuration(i).From, 1); j <= min(commit, g.Prefix); j++ {
		if barrier, ok := g.Value(j).Barrier(); ok && b.Less(barrier) {
			return true
		}
	}
	return false
}

// reportsLost reports whether the promise admits that a vote for instance i in ballot b may be lost.
func reportsLost(m *core.Promise, i core.Instance, b core.Ballot) bool {
	return slices.ContainsFunc(m.Unknown, func(u core.Unknown) bool {
		return u.Instance == i && !u.Ballot.Less(b) || u.Instance < i && u.Ballot == core.MaxBallot
	})
}

// accepted checks that every acknowledged instance is durable in the message's ballot. It skips
// instances up to the sender's commit index and before the ballot's first proposal.
func (x *DurableBeforeSend) accepted(l *Ledger, m *core.Accepted, env *core.Envelope) *Violation {
	if !l.VotesAt(x.First[m.B]) {
		return Violated("durable-before-send", "n%d sent %s, but is not a voter", l.seat, Describe(m))
	}
	for i := max(m.Commit+1, x.First[m.B]); i <= m.Through; i++ {
		if !l.Holds(i, m.B) && !x.log.Exceptions.Waive(exception.RewrittenLog, i <= l.RewrittenThrough) {
			return Violated("durable-before-send", "n%d sent %s before instance %d was durable in that ballot (its disk has %s)",
				l.seat, Describe(m), i, l.describeDurable(i))
		}
	}
	return nil
}

// granted checks a message that grants the lease of round r. The sender's promise and the lease
// period must be durable, because the sender needs both to honour the lease after a restart.
func (x *DurableBeforeSend) granted(l *Ledger, r round, env *core.Envelope) *Violation {
	if v := x.promised(l, r.ballot, env); v != nil {
		return v
	}
	period, ok := x.asked[r]
	if !ok {
		return Violated("durable-before-send", "n%d granted a lease that was never requested: %s", l.seat, Describe(env.Msg))
	}
	l.noteGrant(r.ballot, period)
	if l.forgetsGrant(l.Hard.LongestLease) {
		return Violated("durable-before-send", "n%d granted a lease of %v in %s, but its durable longest lease is only %v, so a restart would end the grant early", l.seat, period, Describe(env.Msg), l.Hard.LongestLease)
	}
	return nil
}

// identity checks the claims in an Identity message. The sender's disk incarnation, its bootstrap
// record (genesis), and its list of the nodes that have adopted that record must all be durable.
// Each initial voter in that list must really have stored a genesis.
func (x *DurableBeforeSend) identity(l *Ledger, m *core.Identity, env *core.Envelope) *Violation {
	if env.FromInc != l.Incarnation {
		return Violated("durable-before-send", "n%d reported incarnation %v, but its log directory has incarnation %v", l.seat, env.FromInc, l.Incarnation)
	}
	if m.Blank {
		if l.Genesis != nil && !l.JustBootstrapped {
			return Violated("durable-before-send", "n%d reported that it has no genesis, but its disk contains one", l.seat)
		}
		return nil
	}
	if m.Genesis == nil {
		return nil // the node is about to write a genesis
	}
	if l.Genesis == nil {
		return Violated("durable-before-send", "n%d sent a genesis that is not durable on its disk", l.seat)
	}
	if l.Genesis.Start != 0 {
		return nil // the only initial voter of a recovered cluster has written the genesis itself
	}
	for s := range core.Seat(len(x.ledgers)) {
		if m.Adopted.Has(s) && x.ledgers[s].Genesis == nil && x.ledgers[s].MemberOf(l.Genesis) {
			return Violated("durable-before-send", "n%d reported that n%d adopted the genesis, but that node's disk has no genesis", l.seat, s)
		}
		if m.Adopted.Has(s) && s != l.seat && !l.adopted.Has(s) {
			return Violated("durable-before-send", "n%d reported that n%d adopted the genesis before the adoption was durable in its own log", l.seat, s)
		}
	}
	return nil
}

// CheckResponseChosen verifies that a response to a client depends only on chosen instances.
func CheckResponseChosen(g *ChosenLog, seat core.Seat, i core.Instance) *Violation {
	if i > g.Prefix {
		return Violated("durable-before-send", "n%d sent a client the result of instance %d, but only instances through %d are chosen", seat, i, g.Prefix)
	}
	return nil
}

// CheckChosenInOwnBallot verifies that a node reports an update as successful only if it was chosen
// in one of the node's own ballots. An identical update chosen in another master's ballot could
// belong to a different client.
func CheckChosenInOwnBallot(g *ChosenLog, seat core.Seat, member core.MemberID, i core.Instance) *Violation {
	s := g.slot(i)
	for _, v := range s.Votes {
		if v.Ballot.Member == member && g.Configuration(i).Majority(v.Seats) {
			return nil
		}
	}
	return Violated("durable-before-send", "n%d reported a client's update as successful, but instance %d was chosen in ballot %v of another node", seat, i, s.Ballot)
}
