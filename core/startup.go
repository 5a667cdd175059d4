package core

import "time"

// This file delays a voter that has just started. While it was down, its cluster may have been replaced, or
// its disk may have been rolled back. It can learn of either only from its peers.

// maxStartProbeInterval limits the time between the probes of a starting voter. The first probes
// are usually lost, because the host has no connections yet.
const maxStartProbeInterval = 50 * time.Millisecond

// startWait is the period in which a starting voter neither promises, accepts, grants nor
// campaigns. It ends when every other voter has responded to a probe, or after one lease period.
//
// The cluster may have been recovered while this node was down. Without the wait, a majority of old
// voters that start together could acknowledge updates before the successor's first message
// arrives, and those updates would be lost.
type startWait struct {
	until   Time    // end of the wait, or 0 if it is over
	replies SeatSet // peers that have responded to this process, with any disk
}

// startCatchUp delays the campaigns of a voter that has just started (spec: TLogStartup). The responses to its
// probes report which entries are chosen, and the voter waits until it has those entries. Meanwhile it also
// ignores any candidate that lacks them.
//
// A majority that was rolled back would otherwise race with the voter that still has the lost updates. If that
// voter is far away, the others could elect a master before its Behind message arrives, and choose other values
// for those instances. A single rolled-back voter could do the same together with a voter that lags.
//
// The delay ends after one lease period without a new entry, because the peer may have failed since. It never
// applies to a leadership transfer, for which the master has already checked that this node is up to date.
type startCatchUp struct {
	through Instance // highest commit index in the responses, or 0 once this node has reached it
	from    Seat     // sender of that response
	until   Time     // end of the delay, or 0 if it has not begun
}

// noteStartCommit records the commit index in a response to a starting voter.
func (n *Node) noteStartCommit(env *Envelope) {
	if commit := env.Branch.Commit; n.Starting() && commit > max(n.learner.commit, n.catchUp.through) {
		n.catchUp = startCatchUp{through: commit, from: env.From}
	}
}

// delaysCampaign reports whether startCatchUp delays a campaign that begins at instance first. The node does not
// request the entries earlier, because a master, if there were one, would send them or select the best source
// for a snapshot.
func (n *Node) delaysCampaign(first Instance) bool {
	c := &n.catchUp
	if c.through == 0 || first > c.through {
		return false
	}
	if c.until == 0 {
		c.until = n.now.Add(n.cfg.LeasePeriod)
		n.notePeerCommit(c.from, c.through)
	}
	return n.now < c.until
}

// extendCatchUp ends or extends the delay after the commit index has advanced. It does not renew an expired delay.
func (n *Node) extendCatchUp() {
	if n.learner.commit >= n.catchUp.through {
		n.catchUp = startCatchUp{}
	} else if n.now < n.catchUp.until {
		n.catchUp.until = n.now.Add(n.cfg.LeasePeriod)
	}
}

// Starting reports whether this node is a voter that does not vote yet, because it is waiting for
// responses from the other voters.
func (n *Node) Starting() bool { return n.start.until != 0 }

func (n *Node) beginStartWait() {
	if n.cfg.AwaitVoters && n.identity.member != 0 && len(n.identity.otherVoters) > 0 && !n.Obsolete() {
		n.start.until = n.now.Add(n.cfg.LeasePeriod)
	}
}

func (n *Node) noteStartReply(env *Envelope) {
	if m, ok := env.Msg.(*Identity); ok && n.Starting() && m.ProcessID == n.cfg.ProcessID && env.ToInc == n.cfg.Incarnation {
		n.start.replies = n.start.replies.With(env.From)
	}
}

// Unanswered returns the names of the voters for which a starting voter is waiting.
func (n *Node) Unanswered() (names []string) {
	for _, seat := range n.identity.otherVoters {
		if n.Starting() && !n.start.replies.Has(seat) {
			names = append(names, n.NameOf(seat))
		}
	}
	return names
}

// tickStartWait ends the wait of a starting voter, or repeats its probes.
func (n *Node) tickStartWait() {
	if !n.Starting() {
		return
	}
	if n.now >= n.start.until || len(n.Unanswered()) == 0 {
		n.start = startWait{}
		return
	}
	if n.now < n.identity.probeAt {
		return
	}
	n.identity.probeAt = min(n.start.until, n.now.Add(min(n.cfg.LeasePeriod/20, maxStartProbeInterval)))
	for _, name := range n.Unanswered() {
		n.send(n.SeatOf(name), &Probe{ProcessID: n.cfg.ProcessID})
	}
}
