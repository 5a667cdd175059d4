package replica

import "github.com/openvstorage/arakoon-go/core"

// replay tracks a node's return to the state that it had before it was restarted. The state machine
// opens at its last checkpoint, so a read in the meantime would go back in time.
type replay struct {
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

// Replaying reports whether the node has yet to return to the state that it had before its restart.
// It publishes no views until then, so reads wait.
func (r *Replica) Replaying() bool { return !r.replay.done }

// tickReplay ends the replay once the node has applied everything that it may have shown to a
// reader before.
func (r *Replica) tickReplay(now core.Time) {
	p := &r.replay
	if p.done {
		return
	}
	if now >= p.graceUntil {
		p.graceUntil = core.Never
	}
	applied := r.applier.applied
	graceOver := p.graceUntil == core.Never
	switch {
	case applied < p.through:
	case r.freshness.until > 0, r.node.LeaseEnd() > 0:
		p.done = true
	case p.blank:
		p.done = graceOver && applied >= r.node.HighestKnownCommit()
	default:
		p.done = graceOver || applied >= p.last
	}
}

// replayDue returns the time at which the node stops waiting for a master, or core.Never.
func (r *Replica) replayDue() core.Time {
	if r.replay.done {
		return core.Never
	}
	return r.replay.graceUntil
}
