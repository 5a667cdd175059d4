package replica

import "github.com/openvstorage/arakoon-go/core"

// replay tracks a node's return to the state that it had before it was restarted. The state machine
// opens at its last checkpoint, so a read in the meantime would go back in time.
//
// The node's files do not show how far it had applied. The commit index reaches the disk only with a
// later write, and a node can apply a chosen entry before it has written that entry. A commit index in a
// master's message is no bound either, because a new master starts with the one from its own disk. The node
// therefore waits as a linearizable read does: it requests a read index and applies that instance.
type replay struct {
	activityBase
	from    core.Instance // last instance in the checkpoint
	through core.Instance // recovered commit index
	index   core.Instance // latest read index that this process has received, or 0
	// blank is true if the node started without a log, for example because its disk was replaced. It
	// needs no read index, because it only has to catch up with the cluster.
	blank bool
	// graceUntil is the time at which the node stops waiting and serves possibly stale reads, or
	// core.Never if that time has passed.
	graceUntil core.Time
	// stalledAt is the time from which a master that delivers no entries no longer extends the grace period.
	stalledAt core.Time
	done      bool
}

func (p *replay) init(now core.Time) {
	p.from = p.r.sm.Applied()
	p.through = p.r.node.Commit()
	p.blank = p.r.node.Cluster().IsZero()
	p.graceUntil = now.Add(p.r.electionGrace())
	p.stalledAt = now.Add(p.r.requestTimeout())
}

func (p *replay) describe(_ core.Time, s *Status) {
	s.ReplayFrom = p.from
	s.ReplayThrough = p.through
}

// Replaying reports whether the node has yet to return to the state that it had before its restart.
// It publishes no views and no current Freshness until then, so reads wait and watches are refused.
func (r *Replica) Replaying() bool { return !r.replay.done }

// needsIndex reports whether the node must request a read index. A master needs none, because its barrier
// follows every instance that was chosen before its election.
func (p *replay) needsIndex() bool { return !p.done && !p.blank && p.index == 0 && !p.r.Leads() }

// noteIndex records the response to a read index request of this process.
func (p *replay) noteIndex(index core.Instance) { p.index = index }

// tick ends the replay once the node has applied everything that it may have shown to a reader before, or
// when its grace period is over.
func (p *replay) tick(now core.Time) {
	if p.done {
		return
	}
	if p.awaitsMaster(now) {
		p.graceUntil = now.Add(p.r.electionGrace())
	}
	if now >= p.graceUntil {
		p.graceUntil = core.Never
	}
	applied := p.r.applier.applied
	graceOver := p.graceUntil == core.Never
	switch {
	case applied < p.through:
	case p.r.node.LeaseEnd() > 0, p.index > 0 && applied >= p.index:
		p.done = true
	case p.blank:
		p.done = p.r.freshness.until > 0 || graceOver && applied >= p.r.node.HighestKnownCommit()
	default:
		p.done = graceOver
	}
	if p.done {
		p.r.freshness.tick(now) // admits watchers
	}
}

// awaitsMaster reports whether the grace period must start again, because the node knows a master or is
// about to become one.
//
// A master that cannot commit counts only for a limited time. It may need a waiver from an operator, who
// cannot be authenticated until the replay has ended. The same applies at once to a forming cluster. A node with
// unapplied entries cannot know whether its cluster is still forming, because a restart can lose the commit index.
func (p *replay) awaitsMaster(now core.Time) bool {
	node := p.r.node
	reached := node.Master() != core.NoSeat || node.Role() >= core.RoleCandidate
	applied := p.r.applier.applied
	forming := node.Forming() && applied >= node.Last()
	stalled := (now >= p.stalledAt || forming) && applied >= node.HighestKnownCommit()
	return reached && !p.blank && !stalled
}

// due returns the time at which the node stops waiting for a master, or core.Never.
func (p *replay) due(core.Time) core.Time {
	if p.done {
		return core.Never
	}
	return p.graceUntil
}
