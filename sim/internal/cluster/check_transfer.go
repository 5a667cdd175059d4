package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
)

// Check liveness, the part about snapshots: a node that needs one takes what it is offered, asks again
// soon where nobody answers, and leaves a peer that has none it can read.

// deliver hands a message to the process.
func (n *Node) deliver(now core.Time, env core.Envelope) {
	if _, news := env.Msg.(*core.ReportReply); news || env.Epoch > n.W.Truth.Commits.Of(n.Seat)+1 {
		n.Source.Failed = n.Source.Failed && env.From != n.Source.From // a node that tells of more may be asked out of turn
	}
	switch m := env.Msg.(type) {
	case *core.SnapshotOffer:
		if n.closing || slices.ContainsFunc(n.Waiting, func(r *Request) bool { return r.stops }) {
			n.Replica.Deliver(now, env)
			return // an operator wants it to end
		}
		before := n.Replica.Status(now)
		n.Replica.Deliver(now, env)
		after := n.Replica.Status(now)
		if v := before.Members.Voter(config.NodeName(env.From)); v != nil && v.Incarnation == env.FromInc { // a stranger's counts only as an answer
			n.W.Report(rules.CheckOfferAccepted(n.Seat, m, &before, &after))
		}
	case *core.SnapshotChunk:
		if m.Gone {
			n.transfer.Unavailable |= n.transfer.AskedNewest & core.SeatSet(0).With(env.From)
			if in := n.Replica.Status(now).Install; in.Running && in.From == config.NodeName(env.From) {
				n.Chunk.FirstRequest = 0 // a source that has something else isn't silent
			}
		}
		n.Replica.Deliver(now, env)
	case *core.Identity:
		n.W.Report(n.checkReminder(now, &env, m))
		n.Replica.Deliver(now, env)
	default:
		n.Replica.Deliver(now, env)
	}
}

// reminded judges what a node is told that its disk has acknowledged. It must believe its voters, and nodes
// of a later configuration; what it did under an earlier member id is over.
func (n *Node) checkReminder(now core.Time, env *core.Envelope, m *core.Identity) *oracle.Violation {
	if m.Acked == (core.Acknowledged{}) || env.ToInc != n.Ledger.Incarnation {
		return nil
	}
	s := n.Replica.Status(now)
	c := n.W.Truth.Ghost.Configuration(s.Commit + 1)
	own := n.Ledger.MemberAt(s.Commit + 1)
	id := cmp.Or(m.AckedBy, own)
	if id == 0 || id < own || c.Voter(env.From).Incarnation != env.FromInc && env.Epoch <= c.From {
		return nil
	}
	held := core.Acknowledged{B: s.Promised, Through: s.Last}
	if n.Ledger.RolledBack && s.Vote == core.VoteDamaged { // what damage took from this very image isn't forgotten
		held.Through = max(held.Through, n.Ledger.Last)
	}
	return n.W.Truth.Sends.CheckAcknowledged(n.Seat, id, m.Acked, held)
}

// Asks judges the questions for snapshots that leave with a turn.
func (n *Node) CheckSnapshotRequests(now core.Time, out *replica.Output) *oracle.Violation {
	found := n.CheckFetchTarget(now, out)
	takes := slices.ContainsFunc(out.Jobs, func(j *replica.Job) bool { return j.Kind == replica.JobImport })
	if takes {
		n.Chunk.Received(now.Add(time.Duration(n.iterationDelay()))) // the first turn of a start takes that long, and counts to the process
	}
	for i := range out.Send {
		m, ok := out.Send[i].Msg.(*core.SnapshotFetch)
		if !ok {
			continue
		}
		install := n.Replica.Status(now).Install
		if out.Send[i].To != n.Source.From { // the last one was given up in this very turn, if at all
			n.Chunk = rules.PendingChunk{LastLatency: n.Chunk.LastLatency}
		}
		n.Source.Requested(out.Send[i].To, install.Done)
		found = oracle.Earlier(found, n.transfer.CheckRequest(n.Seat, out.Send[i].To, m))
		if takes { // it was asked for what has come by now
			continue
		}
		found = oracle.Earlier(found, n.checkSourceTimeout(now))
		most := n.Chunk.NextTimeout(m.Instance, now, n.Period(), n.W.Opts.Lease/100)
		if install.Running {
			found = oracle.Earlier(found, rules.CheckRetryTimer(n.Seat, out.Wake.Sub(now), most))
		}
	}
	if n.transfer == (rules.Transfer{}) && n.Chunk.Since == 0 {
		return found
	}
	if s := n.Replica.Status(now); !s.Install.Running {
		n.transfer = rules.Transfer{}
		n.Chunk = rules.PendingChunk{LastLatency: n.Chunk.LastLatency}
		n.Source.TransferEnded(now, &s)
	}
	return found
}

// checkSourceTimeout judges that a process asks its source again for a piece. Once that has been silent for three lease
// periods another peer has its turn, or for six if all have fallen silent before.
func (n *Node) checkSourceTimeout(now core.Time) *oracle.Violation {
	a := &n.Chunk
	if a.FirstRequest == 0 {
		a.FirstRequest = now
		a.FirstRequestTrue = n.W.Now
		return nil
	}
	turns := 15
	if n.Source.Failures >= n.Voters().Len()-1 {
		turns = 31
	}
	stopped := n.ResumedAt >= a.FirstRequestTrue // it could not know that time went by
	return rules.CheckSourceTimeout(n.Seat, now.Sub(a.FirstRequest), n.Period()/5*time.Duration(turns), stopped)
}

// Check liveness, the part about whom a node asks that is behind: a peer whose snapshot came to
// nothing isn't asked next. It may be out of reach for good, and the others have their turn.

// Fetches judges whom a process asks for entries in a turn.
func (n *Node) CheckFetchTarget(now core.Time, out *replica.Output) (found *oracle.Violation) {
	if !n.Source.Failed || n.Ledger.Genesis == nil {
		return nil
	}
	if now >= n.Source.Deadline.Add(rules.NextPeerDelay) { // it stood still when another peer's turn was
		n.Source.Failed = false
		return nil
	}
	st := n.Replica.Status(now)
	for i := range out.Send {
		if _, ok := out.Send[i].Msg.(*core.Fetch); ok {
			found = oracle.Earlier(found, n.Source.CheckFetch(n.Seat, out.Send[i].To, &st, n.Voters().Len()))
		}
	}
	n.Source.Failed = n.Source.Failed && now < n.Source.Deadline
	return found
}
