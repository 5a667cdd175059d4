package oracle

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// Externalize is check durable-before-send: at the moment a message leaves, what it claims must
// survive a power loss of its sender now. It is judged against the ledgers, so a
// bug in the order of sync and send shows at its first message, no crash needed.
type DurableBeforeSend struct {
	ledgers []*Ledger
	ghost   *Ghost
	// asked is the period that each lease round on the wire asked for, first the
	// first instance that each ballot on the wire proposed.
	asked map[round]time.Duration
	First map[core.Ballot]core.Instance
}

type round struct {
	ballot core.Ballot
	number uint64
}

// NewDurableBeforeSend judges by these disks.
func NewDurableBeforeSend(ledgers []*Ledger, g *Ghost) *DurableBeforeSend {
	return &DurableBeforeSend{ledgers: ledgers, ghost: g, asked: map[round]time.Duration{}, First: map[core.Ballot]core.Instance{}}
}

// Sent judges one message that leaves.
func (x *DurableBeforeSend) Sent(env *core.Envelope) *Violation {
	l := x.ledgers[env.From]
	if l.lostPromise && votes(env.Msg) {
		return Violated("durable-before-send", "n%d sent %s, though damage of its disk made it forget what it promised: it must not vote", l.seat, Describe(env.Msg))
	}
	if l.HeldAtRollback != nil && l.MemberAt(env.Epoch) <= l.lostID && beyond(l.HeldAtRollback, env.Msg) {
		return Violated("durable-before-send", "n%d sent %s, though others told it that its disk has lost what it acknowledged: it must not vote", l.seat, Describe(env.Msg))
	}
	switch m := env.Msg.(type) {
	case *core.Prepare:
		return x.promised(l, m.B, env)
	case *core.Promise:
		return x.promise(l, m, env)
	case *core.Accept:
		return Earlier(x.promised(l, m.B, env), x.begins(l, m.B, m.First, m.From, env))
	case *core.Accepted:
		return x.accepted(l, m, env)
	case *core.Heartbeat:
		x.asked[round{m.B, m.Round}] = m.Period
		return Earlier(x.promised(l, m.B, env), x.begins(l, m.B, m.First, m.First, env))
	case *core.HeartbeatReply:
		return x.granted(l, m, env)
	case *core.Identity:
		return x.identity(l, m, env)
	case *core.Release, *core.TimeoutNow, *core.SnapshotOffer, *core.SnapshotFetch, *core.SnapshotChunk:
		return nil
	case *core.Probe, *core.PreVote, *core.PreVoteGranted, *core.Behind, *core.Nack, *core.Chosen, *core.Fetch, *core.Entries, *core.Report, *core.ReportReply:
		return nil // they claim nothing about the sender's disk; commit-is-chosen looks at what they say is chosen
	default:
		panic("sim: a message that durable-before-send does not know")
	}
}

// votes reports whether a message is what only a node may send that knows its promises.
func votes(msg core.Message) bool {
	switch m := msg.(type) {
	case *core.PreVoteGranted, *core.Prepare, *core.Promise, *core.Accept, *core.Accepted, *core.Heartbeat:
		return true
	case *core.HeartbeatReply:
		return m.Granted
	default:
		return false
	}
}

// promised wants the durable promise to cover ballot b.
func (x *DurableBeforeSend) promised(l *Ledger, b core.Ballot, env *core.Envelope) *Violation {
	if l.Hard.Promised.Less(b) {
		held := "no promise"
		if !l.Hard.Promised.IsZero() {
			held = "only its promise of ballot " + l.Hard.Promised.String()
		}
		return Violated("durable-before-send", "n%d sent %s before its disk held a promise of ballot %v; it holds %s", l.seat, Describe(env.Msg), b, held)
	}
	return nil
}

// begins wants a ballot to name one first instance for good, and none behind what it
// proposes: votes are cumulative from there on, and what is left out is not judged.
func (x *DurableBeforeSend) begins(l *Ledger, b core.Ballot, first, from core.Instance, env *core.Envelope) *Violation {
	before, known := x.First[b]
	if !known {
		x.First[b] = first
		before = first
	}
	if first != before || from < first {
		return Violated("durable-before-send", "n%d sent %s, and that ballot began at instance %d", l.seat, Describe(env.Msg), before)
	}
	return nil
}

// promise wants, besides, that no vote in a lower ballot is kept back. (Later ones
// may exist: the message has waited for its sync.)
func (x *DurableBeforeSend) promise(l *Ledger, m *core.Promise, env *core.Envelope) *Violation {
	if v := x.promised(l, m.B, env); v != nil {
		return v
	}
	k := 0
	for i := m.From; i <= l.Last; i++ {
		top, ok := l.voted(i, m.B)
		if !ok {
			continue
		}
		for k < len(m.Entries) && m.Entries[k].Instance < i {
			k++
		}
		if k == len(m.Entries) || m.Entries[k].Instance != i || m.Entries[k].Ballot.Less(top.Ballot) {
			return Violated("durable-before-send", "n%d sent %s. That leaves out instance %d, of which its disk holds an entry of ballot %v", l.seat, Describe(m), i, top.Ballot)
		}
	}
	return nil
}

// accepted wants every instance of the claim to be durable in the ballot: above
// the sender's commit index, from the ballot's first proposal on.
func (x *DurableBeforeSend) accepted(l *Ledger, m *core.Accepted, env *core.Envelope) *Violation {
	if !l.VotesAt(x.First[m.B]) {
		return Violated("durable-before-send", "n%d sent %s, and it is no voter", l.seat, Describe(m))
	}
	for i := max(m.Commit+1, x.First[m.B]); i <= m.Through; i++ {
		if !l.Holds(i, m.B) {
			return Violated("durable-before-send", "n%d sent %s, and its disk does not hold instance %d in that ballot yet", l.seat, Describe(m), i)
		}
	}
	return nil
}

// granted wants the promise and the length of the grant to be durable: after a
// restart the node must know whom to honour, and for how long.
func (x *DurableBeforeSend) granted(l *Ledger, m *core.HeartbeatReply, env *core.Envelope) *Violation {
	if !m.Granted {
		return nil
	}
	if v := x.promised(l, m.B, env); v != nil {
		return v
	}
	period, ok := x.asked[round{m.B, m.Round}]
	if !ok {
		return Violated("durable-before-send", "n%d granted a lease that nobody asked for: %s", l.seat, Describe(m))
	}
	if l.Hard.LongestLease < period {
		return Violated("durable-before-send", "n%d granted a lease of %v in %s, and the longest lease that is durable on its disk is %v: a restart would forget the rest", l.seat, period, Describe(m), l.Hard.LongestLease)
	}
	return nil
}

// identity wants the genesis and every adoption that is told to be durable, and
// true: the seat's own disk must hold the genesis.
func (x *DurableBeforeSend) identity(l *Ledger, m *core.Identity, env *core.Envelope) *Violation {
	if env.FromInc != l.Incarnation {
		return Violated("durable-before-send", "n%d says that its log directory is %v; that on its disk is %v", l.seat, env.FromInc, l.Incarnation)
	}
	if m.Blank {
		if l.Genesis != nil && !l.JustBootstrapped {
			return Violated("durable-before-send", "n%d says that it knows of no cluster yet, and its disk holds a genesis", l.seat)
		}
		return nil
	}
	if m.Genesis == nil {
		return nil // between the two: it is about to write one down
	}
	if l.Genesis == nil {
		return Violated("durable-before-send", "n%d sent a genesis that is not durable on its disk", l.seat)
	}
	for s := range core.Seat(len(x.ledgers)) {
		if m.Adopted.Has(s) && x.ledgers[s].Genesis == nil && x.ledgers[s].MemberOf(l.Genesis) {
			return Violated("durable-before-send", "n%d says that n%d adopted the genesis, and the disk of that node has none", l.seat, s)
		}
		if m.Adopted.Has(s) && s != l.seat && !l.adopted.Has(s) {
			return Violated("durable-before-send", "n%d says that n%d adopted the genesis, and that is not durable in its own log", l.seat, s)
		}
	}
	return nil
}

// CheckResponseChosen wants what a client is told to rest on what is chosen.
func CheckResponseChosen(g *Ghost, seat core.Seat, i core.Instance) *Violation {
	if i > g.Prefix {
		return Violated("durable-before-send", "n%d answered a client with the outcome of instance %d, and only instances through %d are chosen", seat, i, g.Prefix)
	}
	return nil
}

// CheckChosenInOwnBallot wants an update that a node calls done to be chosen in one of its own ballots:
// what another master had chosen there may be another client's, in the same bytes.
func CheckChosenInOwnBallot(g *Ghost, seat core.Seat, member core.MemberID, i core.Instance) *Violation {
	s := g.slot(i)
	for _, v := range s.Votes {
		if v.Ballot.Member == member && g.Configuration(i).Majority(v.Seats) {
			return nil
		}
	}
	return Violated("durable-before-send", "n%d told a client that its update was done by it, and instance %d was chosen in ballot %v, which is another node's", seat, i, s.Ballot)
}
