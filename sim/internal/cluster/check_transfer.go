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
		n.Source.Vain = n.Source.Vain && env.From != n.Source.From // a node that tells of more may be asked out of turn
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
			n.W.Report(rules.TakesOffer(n.Seat, m, &before, &after))
		}
	case *core.SnapshotChunk:
		if m.Gone {
			n.transfer.Broken |= n.transfer.Newest & core.SeatSet(0).With(env.From)
			if in := n.Replica.Status(now).Install; in.Running && in.From == config.NodeName(env.From) {
				n.Awaits.First = 0 // a source that has something else isn't silent
			}
		}
		n.Replica.Deliver(now, env)
	case *core.Identity:
		n.W.Report(n.reminded(now, &env, m))
		n.Replica.Deliver(now, env)
	default:
		n.Replica.Deliver(now, env)
	}
}

// reminded judges what a node is told that its disk has acknowledged. It must believe its voters, and nodes
// of a later configuration; what it did under an earlier member id is over.
func (n *Node) reminded(now core.Time, env *core.Envelope, m *core.Identity) *oracle.Violation {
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
	if n.Ledger.Older && s.Vote == core.VoteDamaged { // what damage took from this very image isn't forgotten
		held.Through = max(held.Through, n.Ledger.Last)
	}
	return n.W.Truth.Sends.Reminded(n.Seat, id, m.Acked, held)
}

// Asks judges the questions for snapshots that leave with a turn.
func (n *Node) Asks(now core.Time, out *replica.Output) *oracle.Violation {
	found := n.Fetches(now, out)
	takes := slices.ContainsFunc(out.Jobs, func(j *replica.Job) bool { return j.Kind == replica.JobImport })
	if takes {
		n.Awaits.Came(now.Add(time.Duration(n.slowTurn()))) // the first turn of a start takes that long, and counts to the process
	}
	for i := range out.Send {
		m, ok := out.Send[i].Msg.(*core.SnapshotFetch)
		if !ok {
			continue
		}
		install := n.Replica.Status(now).Install
		if out.Send[i].To != n.Source.From { // the last one was given up in this very turn, if at all
			n.Awaits = rules.Awaited{Took: n.Awaits.Took}
		}
		n.Source.Asked(out.Send[i].To, install.Done)
		found = oracle.Earlier(found, n.transfer.Asks(n.Seat, out.Send[i].To, m))
		if takes { // it was asked for what has come by now
			continue
		}
		found = oracle.Earlier(found, n.silentFor(now))
		most := n.Awaits.Most(m.Instance, now, n.Period(), n.W.Opts.Lease/100)
		if install.Running {
			found = oracle.Earlier(found, rules.AsksAgain(n.Seat, out.Wake.Sub(now), most))
		}
	}
	if n.transfer == (rules.Transfer{}) && n.Awaits.Since == 0 {
		return found
	}
	if s := n.Replica.Status(now); !s.Install.Running {
		n.transfer = rules.Transfer{}
		n.Awaits = rules.Awaited{Took: n.Awaits.Took}
		n.Source.Ends(now, &s)
	}
	return found
}

// silentFor judges that a process asks its source again for a piece. Once that has been silent for three lease
// periods another peer has its turn, or for six if all have fallen silent before.
func (n *Node) silentFor(now core.Time) *oracle.Violation {
	a := &n.Awaits
	if a.First == 0 {
		a.First = now
		a.Began = n.W.Now
		return nil
	}
	turns := 15
	if n.Source.Silent >= n.Voters().Len()-1 {
		turns = 31
	}
	stopped := n.ResumedAt >= a.Began // it could not know that time went by
	return rules.KeepsAsking(n.Seat, now.Sub(a.First), n.Period()/5*time.Duration(turns), stopped)
}

// Check liveness, the part about whom a node asks that is behind: a peer whose snapshot came to
// nothing isn't asked next. It may be out of reach for good, and the others have their turn.

// Fetches judges whom a process asks for entries in a turn.
func (n *Node) Fetches(now core.Time, out *replica.Output) (found *oracle.Violation) {
	if !n.Source.Vain || n.Ledger.Genesis == nil {
		return nil
	}
	if now >= n.Source.Until.Add(rules.NextAsked) { // it stood still when another peer's turn was
		n.Source.Vain = false
		return nil
	}
	st := n.Replica.Status(now)
	for i := range out.Send {
		if _, ok := out.Send[i].Msg.(*core.Fetch); ok {
			found = oracle.Earlier(found, n.Source.Asks(n.Seat, out.Send[i].To, &st, n.Voters().Len()))
		}
	}
	n.Source.Vain = n.Source.Vain && now < n.Source.Until
	return found
}
