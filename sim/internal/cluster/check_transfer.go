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

// This file implements the part of the liveness check that covers snapshot transfers. A node that
// needs a snapshot must accept an offer, retry promptly if the source does not respond, and move on
// from a peer that has no readable snapshot.

// deliver passes a message to the replica and checks how it reacts to snapshot and identity
// messages.
func (n *Node) deliver(now core.Time, env core.Envelope) {
	// A node without a vote learns the master's commit index from these two kinds of message.
	news := env.Msg.Kind() == core.KindReportReply || env.Msg.Kind() == core.KindReadIndexReply && n.Replica.Status(now).Vote != core.VoteCounts
	if news || env.Epoch > n.Truth.Commits.Of(n.Seat)+1 {
		// A peer that reports newer state may be contacted again, even if its last snapshot
		// transfer failed.
		n.Source.Failed = n.Source.Failed && env.From != n.Source.From
	}
	n.noteFencing(&env)
	switch m := env.Msg.(type) {
	case *core.SnapshotOffer:
		if n.Fenced() || n.closing || slices.ContainsFunc(n.Waiting, func(r *Request) bool { return r.stops }) {
			n.Replica.Deliver(now, env)
			return // a process that is fenced or shutting down may ignore the offer
		}
		before := n.Replica.Status(now)
		n.Replica.Deliver(now, env)
		after := n.Replica.Status(now)
		// The node is only required to accept an offer from a voter that it knows. An offer from
		// any other node is treated merely as the response to a request.
		if v := before.Members.Voter(config.NodeName(env.From)); v != nil && v.Incarnation == env.FromInc && n.W.Nodes[env.From].Truth == n.Truth {
			n.W.Report(rules.CheckOfferAccepted(n.Seat, m, &before, &after))
		}
	case *core.SnapshotChunk:
		if m.Gone {
			if m.Number == 0 || m.Number == n.transfer.Number { // otherwise it responds to another request
				n.transfer.Unavailable |= n.transfer.AskedNewest & core.SeatSet(0).With(env.From)
			}
			if in := n.Replica.Status(now).Install; in.Running && in.From == config.NodeName(env.From) {
				n.Chunk.FirstRequest = 0 // the source responded, so restart its timeout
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

// checkReminder checks how the node reacts to a peer's Identity message. The message contains the
// ballot and entries that this node has acknowledged, so that the node can detect a rollback of its
// disk. The node must trust reports from its own voters and from nodes with a newer configuration.
// Acknowledgements made under an earlier member ID are ignored.
func (n *Node) checkReminder(now core.Time, env *core.Envelope, m *core.Identity) *oracle.Violation {
	if m.Acked == (core.Acknowledged{}) || env.ToInc != n.Ledger.Incarnation || n.W.Nodes[env.From].Truth != n.Truth || n.Fenced() {
		return nil
	}
	s := n.Replica.Status(now)
	c := n.Truth.Ghost.Configuration(s.Commit + 1)
	own := n.Ledger.MemberAt(s.Commit + 1)
	id := cmp.Or(m.AckedBy, own)
	if id == 0 || id < own || c.Voter(env.From).Incarnation != env.FromInc && env.Epoch <= c.From {
		return nil
	}
	held := core.Acknowledged{B: s.Promised, Through: s.Last}
	// Entries that corruption removed from this disk image are not evidence of a rollback.
	if n.Ledger.RolledBack && s.Vote == core.VoteDamaged {
		held.Through = max(held.Through, n.Ledger.Last)
	}
	return n.Truth.Sends.CheckAcknowledged(n.Seat, id, m.Acked, held)
}

// CheckSnapshotRequests checks the snapshot requests that the process sends in one event loop
// iteration.
func (n *Node) CheckSnapshotRequests(now core.Time, out *replica.Output) *oracle.Violation {
	found := n.CheckFetchTarget(now, out)
	takes := slices.ContainsFunc(out.Jobs, func(j *replica.Job) bool { return j.Kind == replica.JobImport })
	if takes {
		// A slow process measures the latency of a chunk from the start of its event loop
		// iteration, so add the delay of the iteration.
		n.Chunk.Received(now.Add(time.Duration(n.iterationDelay())))
	}
	for i := range out.Send {
		m, ok := out.Send[i].Msg.(*core.SnapshotFetch)
		if !ok {
			continue
		}
		install := n.Replica.Status(now).Install
		// The source has changed, so any previous transfer was abandoned in this iteration.
		if out.Send[i].To != n.Source.From {
			n.Chunk = rules.PendingChunk{LastLatency: n.Chunk.LastLatency}
		}
		n.Source.Requested(out.Send[i].To, install.Done)
		found = oracle.Earlier(found, n.transfer.CheckRequest(n.Seat, out.Send[i].To, m))
		if takes { // the requested chunk has already arrived
			continue
		}
		found = oracle.Earlier(found, n.checkSourceTimeout(now))
		most := n.Chunk.NextTimeout(m.Instance, now, n.DiskTimeout(), n.W.Opts.Lease/100)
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

// checkSourceTimeout checks, on each chunk request, that the process does not keep waiting for an
// unresponsive snapshot source. The process must switch to another peer after three disk timeouts.
// The limit is about six timeouts if transfers from all peers have already failed.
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
	stopped := n.ResumedAt >= a.FirstRequestTrue // a paused process cannot act on the timeout
	return rules.CheckSourceTimeout(n.Seat, now.Sub(a.FirstRequest), n.DiskTimeout()/5*time.Duration(turns), stopped)
}

// After a failed snapshot transfer, a lagging node must contact a different peer next, because the
// failed source may be permanently unreachable.

// CheckFetchTarget checks that the process does not send its next Fetch to the peer whose snapshot
// transfer has just failed.
func (n *Node) CheckFetchTarget(now core.Time, out *replica.Output) (found *oracle.Violation) {
	if !n.Source.Failed || n.Ledger.Genesis == nil {
		return nil
	}
	// The process was paused or delayed during the time in which it should have contacted another
	// peer.
	if now >= n.Source.Deadline.Add(rules.NextPeerDelay) {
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
