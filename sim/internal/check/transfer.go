package check

import (
	"cmp"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the part of the liveness check that covers snapshot transfers. A node that
// needs a snapshot must accept an offer, retry promptly if the source does not respond, and move on
// from a peer that has no readable snapshot.

// snapshotState is the state of the checks on the snapshot transfers of one process.
type snapshotState struct {
	transfer snapshotTransfer
	chunk    pendingChunk
	source   snapshotSource
	// beforeOffer is the node's status before the offer that it is handling, or nil.
	beforeOffer *replica.Status
	// logMustRestart is true if a snapshot was installed since the last log sync.
	logMustRestart bool
	// wasMaster is true once the process has been master.
	wasMaster bool
	// ignored is the first offer that the process has ignored, or nil.
	ignored *ignoredOffer
}

// ignoredOffer is a violation that is reported only if the process does not exit soon.
type ignoredOffer struct {
	violation *oracle.Violation
	since     core.Time // time of the offer or of the end of a later pause, on the node's clock
	resumedAt int64     // the node's ResumedAt at that time
}

// beforeMessage records a message that the replica is about to handle.
func (n *node) beforeMessage(now core.Time, env *core.Envelope) {
	// A node without a vote learns the master's commit index from these two kinds of message.
	news := env.Msg.Kind() == core.KindReportReply || env.Msg.Kind() == core.KindReadIndexReply && n.Replica.Status(now).Vote != core.VoteCounts
	if news || env.Epoch > n.Truth.Commits.Of(n.Seat)+1 {
		// A peer that reports newer state may be contacted again, even if its last snapshot
		// transfer failed.
		n.snapshots.source.Failed = n.snapshots.source.Failed && env.From != n.snapshots.source.From
	}
	switch m := env.Msg.(type) {
	case *core.SnapshotOffer:
		// A process that is obsolete or shutting down may ignore the offer.
		stopping := n.Closing || slices.ContainsFunc(n.Waiting, func(r *cluster.Request) bool { return r.Stops })
		if !n.Replaced() && !stopping {
			before := n.Replica.Status(now)
			n.snapshots.beforeOffer = &before
		}
	case *core.SnapshotChunk:
		if m.Gone && env.ToInc == n.Ledger.Incarnation { // a replayed chunk may be addressed to an earlier disk
			t := &n.snapshots.transfer
			if m.Number == 0 || m.Number == t.Number { // otherwise it responds to another request
				t.Unavailable |= t.AskedNewest & core.SeatSet(0).With(env.From)
			}
			if in := n.Replica.Status(now).Install; in.Running && in.From == config.NodeName(env.From) {
				n.snapshots.chunk.FirstRequest = 0 // the source responded, so restart its timeout
			}
		}
	case *core.Identity:
		n.W.Report(n.checkReminder(now, env, m))
	default: // other messages do not concern snapshots
	}
}

// afterMessage checks how the node has reacted to a snapshot offer.
func (n *node) afterMessage(now core.Time, env *core.Envelope) {
	before := n.snapshots.beforeOffer
	if before == nil {
		return
	}
	n.snapshots.beforeOffer = nil
	after := n.Replica.Status(now)
	// The node is only required to accept an offer from a voter that it knows. An offer from any
	// other node is treated merely as the response to a request.
	v := before.Members.Voter(config.NodeName(env.From))
	if v != nil && v.Incarnation == env.FromInc && n.W.Nodes[env.From].Truth == n.Truth {
		n.noteOffer(now, checkOfferAccepted(n.Seat, env.Msg.(*core.SnapshotOffer), before, &after))
	}
}

// noteOffer defers the result of checkOfferAccepted.
//
// A process that must exit fetches no snapshot. Its status does not show this, so the check waits for the exit, which
// checkFatalError then checks. A master first waits for its successor, and any other node exits in the same iteration.
func (n *node) noteOffer(now core.Time, ignored *oracle.Violation) {
	if ignored != nil && n.snapshots.ignored == nil {
		n.snapshots.ignored = &ignoredOffer{violation: ignored, since: now, resumedAt: n.ResumedAt}
	}
}

// checkIgnoredOffer returns the violation that noteOffer has deferred, once the process should have exited. It is
// called after each event loop iteration that has no fatal error.
func (n *node) checkIgnoredOffer(now core.Time) *oracle.Violation {
	offer := n.snapshots.ignored
	if offer == nil {
		return nil
	}
	if offer.resumedAt != n.ResumedAt { // a paused process cannot exit
		offer.since = now
		offer.resumedAt = n.ResumedAt
	}
	// The limit is at least twice the time for which a former master waits for its successor.
	limit := max(n.Period(), n.DiskTimeout()) + time.Duration(n.IterationDelay())
	if n.snapshots.wasMaster && now.Sub(offer.since) <= limit {
		return nil
	}
	return offer.violation
}

// checkReminder checks how the node reacts to a peer's Identity message. The message contains the
// ballot and entries that this node has acknowledged, so that the node can detect a rollback of its
// disk. The node must trust reports from its own voters and from nodes with a newer configuration.
// Acknowledgements made under an earlier member ID are ignored.
func (n *node) checkReminder(now core.Time, env *core.Envelope, m *core.Identity) *oracle.Violation {
	if m.Acked == (core.Acknowledged{}) || env.ToInc != n.Ledger.Incarnation || n.W.Nodes[env.From].Truth != n.Truth ||
		n.Replaced() {
		return nil
	}
	s := n.Replica.Status(now)
	c := n.Truth.Log.Configuration(s.Commit + 1)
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

// checkSnapshotRequests checks the snapshot requests that the process sends in one event loop
// iteration.
func (n *node) checkSnapshotRequests(now core.Time, out *replica.Output) *oracle.Violation {
	found := n.checkFetchTarget(now, out)
	takes := slices.ContainsFunc(out.Jobs, func(j *replica.Job) bool { return j.Kind == replica.JobImport })
	if takes {
		// A slow process measures the latency of a chunk from the start of its event loop
		// iteration, so add the delay of the iteration.
		n.snapshots.chunk.Received(now.Add(time.Duration(n.IterationDelay())))
	}
	for i := range out.Send {
		m, ok := out.Send[i].Msg.(*core.SnapshotFetch)
		if !ok {
			continue
		}
		install := n.Replica.Status(now).Install
		// The source has changed, so any previous transfer was abandoned in this iteration.
		if out.Send[i].To != n.snapshots.source.From {
			n.snapshots.chunk = pendingChunk{LastLatency: n.snapshots.chunk.LastLatency}
		}
		n.snapshots.source.Requested(out.Send[i].To, install.Done)
		found = oracle.Earlier(found, n.snapshots.transfer.CheckRequest(n.Seat, out.Send[i].To, m))
		if takes { // the requested chunk has already arrived
			continue
		}
		found = oracle.Earlier(found, n.checkSourceTimeout(now))
		n.snapshots.chunk.NoteFailures(install)
		most := n.snapshots.chunk.NextTimeout(m.Instance, now, n.DiskTimeout(), n.W.Opts.Lease/100)
		if install.Running {
			found = oracle.Earlier(found, checkRetryTimer(n.Seat, out.Wake.Sub(now), most))
		}
	}
	if n.snapshots.transfer == (snapshotTransfer{}) && n.snapshots.chunk.Since == 0 {
		return found
	}
	if s := n.Replica.Status(now); !s.Install.Running {
		n.snapshots.transfer = snapshotTransfer{}
		n.snapshots.chunk = pendingChunk{LastLatency: n.snapshots.chunk.LastLatency}
		n.snapshots.source.TransferEnded(now, &s)
	}
	return found
}

// checkSourceTimeout checks, on each chunk request, that the process does not keep waiting for an
// unresponsive snapshot source. The process must switch to another peer after three disk timeouts.
// The limit is about six timeouts if transfers from all peers have already failed.
func (n *node) checkSourceTimeout(now core.Time) *oracle.Violation {
	a := &n.snapshots.chunk
	if a.FirstRequest == 0 {
		a.FirstRequest = now
		a.FirstRequestTrue = n.W.Now
		return nil
	}
	turns := 15
	if n.snapshots.source.Failures >= n.Voters().Len()-1 {
		turns = 31
	}
	stopped := n.ResumedAt >= a.FirstRequestTrue // a paused process cannot act on the timeout
	return checkSourceWait(n.Seat, now.Sub(a.FirstRequest), n.DiskTimeout()/5*time.Duration(turns), stopped)
}

// After a failed snapshot transfer, a lagging node must contact a different peer next, because the
// failed source may be permanently unreachable.

// checkFetchTarget checks that the process does not send its next Fetch to the peer whose snapshot
// transfer has just failed.
func (n *node) checkFetchTarget(now core.Time, out *replica.Output) (found *oracle.Violation) {
	if !n.snapshots.source.Failed || n.Ledger.Genesis == nil {
		return nil
	}
	// The process was paused or delayed during the time in which it should have contacted another
	// peer, or it had no reason to contact one.
	if s := &n.snapshots.source; now >= s.Deadline.Add(nextPeerDelay) || now >= s.Deadline && !s.lagged {
		n.snapshots.source.Failed = false
		return nil
	}
	st := n.Replica.Status(now)
	for i := range out.Send {
		if _, ok := out.Send[i].Msg.(*core.Fetch); ok {
			found = oracle.Earlier(found, n.checkFetch(out.Send[i].To, &st))
		}
	}
	n.snapshots.source.Failed = n.snapshots.source.Failed && now < n.snapshots.source.Deadline
	return found
}

func (n *node) checkFetch(to core.Seat, st *replica.Status) *oracle.Violation {
	again := n.snapshots.source.CheckFetch(n.Seat, to, st, n.Voters().Len())
	return n.W.Unless(again, exception.RepairTransfer, st.Repair.Damaged() || n.Damaged)
}

// dropUnsyncedReminder stops the checks from expecting the node to remember a detected disk
// rollback. It is called when a process exits, and applies only if the log still has queued writes,
// because the record of the rollback may be among them.
func (n *node) dropUnsyncedReminder() {
	if n.Ledger.HeldAtRollback != nil && n.Replica != nil && n.Replica.Status(n.Clk.At(n.W.Now)).Log.Queued > 0 {
		n.Ledger.HeldAtRollback = nil
	}
}
