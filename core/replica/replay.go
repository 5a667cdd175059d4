package replica

import "github.com/openvstorage/arakoon-go/core"

// replay tracks a node's return to the state that it had before it was restarted. The state machine
// opens at its last checkpoint, so a read in the meantime would go back in time.
type replay struct {
	activityBase
	from    core.Instance // last instance in the checkpoint
	through core.Instance // recovered commit index
	// last is the last recovered entry. The node may have applied it, because the commit index
	// reaches the disk only with a later write.
	last core.Instance
	// blank is true if the node started without a log, for example because its disk was replaced.
	blank bool
	// graceUntil is the time until which the node waits for a master to report further chosen
	// entries. A node that reaches no master serves possibly stale reads after that time.
	graceUntil core.Time
	done       bool
}

func (p *replay) init(now core.Time) {
	p.from = p.r.sm.Applied()
	p.through = p.r.node.Commit()
	p.last = p.r.node.Last()
	p.blank = p.r.node.Cluster().IsZero()
	p.graceUntil = now.Add(p.r.electionGrace())
}

func (p *replay) describe(_ core.Time, s *Status) {
	s.ReplayFrom = p.from
	s.ReplayThrough = p.through
}

// Replaying reports whether the node has yet to return to the state that it had before its restart.
// It publishes no views until then, so reads wait.
func (r *Replica) Replaying() bool { return !r.replay.done }

// tick ends the replay once the node has applied everything that it may have shown to a
// reader before.
func (p *replay) tick(now core.Time) {
	if p.done {
		return
	}
	if now >= p.graceUntil {
		p.graceUntil = core.Never
	}
	applied := p.r.applier.applied
	graceOver := p.graceUntil == core.Never
	switch {
	case applied < p.through:
	case p.r.freshness.until > 0, p.r.node.LeaseEnd() > 0:
		p.done = true
	case p.blank:
		p.done = graceOver && applied >= p.r.node.HighestKnownCommit()
	default:
		p.done = graceOver || applied >= p.last
	}
}

// due returns the time at which the node stops waiting for a master, or core.Never.
func (p *replay) due(core.Time) core.Time {
	if p.done {
		return core.Never
	}
	return p.graceUntil
}
