package oracle

import "github.com/openvstorage/arakoon-go/core"

// Commits is check commit-is-chosen: what a node says is chosen, is chosen, with those values,
// and its commit index never decreases without a restart.
type Commits struct {
	ghost *Ghost
	last  []core.Instance // by seat, of its present process
}

// NewCommits begins with a run of so many nodes.
func NewCommits(nodes int, g *Ghost) *Commits {
	return &Commits{ghost: g, last: make([]core.Instance, nodes)}
}

// Restarted begins a new process of a seat.
func (c *Commits) Restarted(seat core.Seat) { c.last[seat] = 0 }

// Sent judges the commit index in a message that leaves.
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
	case *core.Entries:
		return c.entries(env.From, m)
	case *core.TimeoutNow:
		return c.claim(env.From, m.Commit, "TimeoutNow")
	case *core.Report:
		return c.claim(env.From, m.Applied, "Report")
	case *core.ReportReply:
		return c.claim(env.From, m.Commit, "ReportReply")
	case *core.SnapshotOffer:
		return c.claim(env.From, max(m.Commit, m.Instance), "SnapshotOffer")
	case *core.Probe, *core.Identity, *core.PreVote, *core.PreVoteGranted, *core.Prepare, *core.Fetch, *core.Release, *core.SnapshotFetch, *core.SnapshotChunk:
		return nil
	default:
		panic("sim: a message that commit-is-chosen does not know")
	}
}

// claim judges one commit index. A message that waited for a sync may carry an
// older one than a message that left before it, so only status and applied
// instances are held to "never regresses" (see observed).
func (c *Commits) claim(seat core.Seat, commit core.Instance, where string) *Violation {
	if commit > c.ghost.Prefix {
		return Violated("commit-is-chosen", "n%d reported in %s commit index %d, and only instances through %d are chosen", seat, where, commit, c.ghost.Prefix)
	}
	return nil
}

// Observed judges the commit index that a node reports about itself.
func (c *Commits) Observed(seat core.Seat, commit core.Instance) *Violation {
	if commit < c.last[seat] {
		return Violated("commit-is-chosen", "n%d's commit index went from %d back to %d without a restart", seat, c.last[seat], commit)
	}
	c.last[seat] = commit
	return c.claim(seat, commit, "its status")
}

// Of returns the commit index that the present process of a seat reported last.
func (c *Commits) Of(seat core.Seat) core.Instance { return c.last[seat] }

// entries judges what a node hands out as chosen.
func (c *Commits) entries(seat core.Seat, m *core.Entries) *Violation {
	if v := c.claim(seat, m.Commit, "Entries"); v != nil {
		return v
	}
	for i := range m.Entries {
		e := &m.Entries[i]
		if d, ok := c.ghost.Chosen(e.Instance); !ok || d != DigestOf(e.Value) {
			return Violated("commit-is-chosen", "n%d sent an entry of instance %d in ballot %v as chosen, and that one is not chosen", seat, e.Instance, e.Ballot)
		}
	}
	return nil
}
