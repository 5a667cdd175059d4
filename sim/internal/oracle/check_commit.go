package oracle

import "github.com/openvstorage/arakoon-go/core"

// Commits implements the commit-is-chosen check. Every instance and value that a node reports as
// chosen must actually be chosen, and a node's commit index must not decrease without a restart.
type Commits struct {
	log  *ChosenLog
	last []core.Instance // last commit index reported by the current process of each node
}

// NewCommits returns a Commits for the given number of nodes.
func NewCommits(nodes int, g *ChosenLog) *Commits {
	return &Commits{log: g, last: make([]core.Instance, nodes)}
}

// Restarted resets the recorded commit index of a node after a restart.
func (c *Commits) Restarted(seat core.Seat) { c.last[seat] = 0 }

// Sent checks the commit index in an outgoing message.
func (c *Commits) Sent(env *core.Envelope) *Violation {
	switch m := env.Msg.(type) {
	case *core.Promise:
		return c.claim(env.From, m.Commit, "Promise")
	case *core.Behind:
		return c.claim(env.From, m.Commit, "Behind")
	case *core.Nack:
		return c.claim(env.From, m.Commit, "Nack")
	case *core.Accept:
		return c.claim(env.From, m.Commit, "Accept")
	case *core.Accepted:
		return c.claim(env.From, m.Commit, "Accepted")
	case *core.Chosen:
		return c.claim(env.From, m.Commit, "Chosen")
	case *core.Heartbeat:
		return c.claim(env.From, m.Commit, "Heartbeat")
	case *core.HeartbeatReply:
		return c.claim(env.From, m.Commit, "HeartbeatReply")
	case *core.Renew:
		return c.claim(env.From, m.Commit, "Renew")
	case *core.ReadIndexReply:
		return c.claim(env.From, m.Commit, "ReadIndexReply")
	case *core.Entries:
		return c.entries(env.From, m)
	case *core.LogReadReply:
		return c.entries(env.From, &core.Entries{Entries: m.Entries})
	case *core.TimeoutNow:
		return c.claim(env.From, m.Commit, "TimeoutNow")
	case *core.Report:
		return c.claim(env.From, m.Applied, "Report")
	case *core.ReportReply:
		return c.claim(env.From, m.Commit, "ReportReply")
	case *core.Loss:
		return c.claim(env.From, m.Instance, "Loss")
	case *core.Removal:
		return c.claim(env.From, m.Commit, "Removal")
	case *core.SnapshotOffer:
		return c.claim(env.From, max(m.Commit, m.Instance), "SnapshotOffer")
	case *core.Probe, *core.Identity, *core.Obsolete, *core.PreVote, *core.PreVoteGranted, *core.Prepare, *core.Fetch, *core.Release, *core.SnapshotFetch, *core.SnapshotChunk:
		return nil
	case *core.DiscardRequest:
		return c.claim(env.From, m.Commit, "DiscardRequest")
	case *core.Renewed, *core.Forward, *core.ForwardReply, *core.ReadIndex, *core.Query, *core.QueryReply,
		*core.SpaceReport, *core.IntactQuery, *core.IntactReply, *core.DiscardPermit, *core.LogHold, *core.LogRead,
		*core.Confirm, *core.Confirmed, *core.MemberCall, *core.MemberReply:
		return nil
	default:
		panic("sim: unknown message type in the commit-is-chosen check")
	}
}

// claim checks that a reported commit index is within the chosen prefix. It does not require
// monotonicity, because a message that waited for a sync can carry an older index than a message
// sent before it. Observed checks monotonicity.
func (c *Commits) claim(seat core.Seat, commit core.Instance, where string) *Violation {
	if commit > c.log.Prefix {
		return Violated("commit-is-chosen", "n%d reported commit index %d in %s, but only instances through %d are chosen",
			seat, commit, where, c.log.Prefix)
	}
	return nil
}

// Observed checks the commit index in a node's status, which must be chosen and must not decrease.
func (c *Commits) Observed(seat core.Seat, commit core.Instance) *Violation {
	if commit < c.last[seat] {
		return Violated("commit-is-chosen", "n%d's commit index decreased from %d to %d without a restart", seat, c.last[seat], commit)
	}
	c.last[seat] = commit
	return c.claim(seat, commit, "its status")
}

// Of returns the commit index that the current process of a node last reported.
func (c *Commits) Of(seat core.Seat) core.Instance { return c.last[seat] }

// entries checks that a catch-up message contains only chosen entries.
func (c *Commits) entries(seat core.Seat, m *core.Entries) *Violation {
	if v := c.claim(seat, m.Commit, "Entries"); v != nil {
		return v
	}
	for i := range m.Entries {
		e := &m.Entries[i]
		if d, ok := c.log.Chosen(e.Instance); !ok || d != DigestOf(e.Value) {
			return Violated("commit-is-chosen", "n%d sent the entry for instance %d in ballot %v as chosen, but that value is not chosen\n"+
				"Sent: %s\nChosen: %s", seat, e.Instance, e.Ballot, nameValue(e.Value), c.log.nameChosen(e.Instance))
		}
	}
	return nil
}
