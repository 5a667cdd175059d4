package core

// This file implements recovery from log corruption. Corruption can destroy accepted entries but
// not the promise, which is repeated in every batch header. A voter with a corrupt log therefore
// keeps its member ID and only needs to fetch the chosen entries.
//
// The node must not vote until it has done so. It may have voted for a chosen value in an instance
// that it can no longer read. If it reported that instance as empty in a promise, the next master
// could propose a different value.
//
// Recovery is complete when the node has committed every instance that its log ever contained,
// including those after the corrupt region. If the contents of a lost batch are unknown, the node
// must also commit a barrier from a ballot above the promise that it had at startup. The master of
// that ballot recovered all chosen values from other voters and placed its barrier after them.

// damage describes the entries that were lost to log corruption, and tracks their recovery.
type damage struct {
	// unknown lists the entries that may have been lost. The node does not vote while the list is
	// not empty.
	unknown []Unknown
	// lastAccepted is the highest instance that this node is known to have accepted.
	lastAccepted Instance
	// extentUnknown is set if an unreadable part of the log may have contained instances above
	// lastAccepted. It stays set for the lifetime of the process. Otherwise a lost entry that was
	// acknowledged but never chosen could be mistaken for evidence of a disk rollback.
	extentUnknown bool
	// needsBarrier is set if the extent of the corruption is unknown and recovery is still waiting
	// for a new master's first entry (its barrier). It is cleared when a barrier from a ballot
	// above promisedAtStart is chosen.
	needsBarrier    bool
	promisedAtStart Ballot // promised ballot at startup
	// commitAtStart is the commit index at startup. Recovery covers the instances above it.
	commitAtStart Instance
	// progressAt is the last time at which recovery started, advanced the commit index, or raised
	// the promise to force a new election.
	progressAt Time
}

func (d *damage) any() bool { return len(d.unknown) > 0 }

func (n *Node) restoreDamage(r Restored) {
	if len(r.Unknown) == 0 {
		return
	}
	a := &n.acceptor
	a.damage = damage{unknown: r.Unknown, lastAccepted: max(r.Reach, a.last()), promisedAtStart: a.promised, commitAtStart: r.Commit, progressAt: n.now}
	for _, u := range r.Unknown {
		a.damage.lastAccepted = max(a.damage.lastAccepted, u.Instance)
		a.damage.extentUnknown = a.damage.extentUnknown || (n.identity.member != 0 || !r.Promised.IsZero()) && a.promised.Less(u.Ballot)
	}
	a.damage.needsBarrier = a.damage.extentUnknown
}

// onBarrier records that the barrier of the given ballot has been chosen.
func (d *damage) onBarrier(barrier Ballot) {
	d.needsBarrier = d.needsBarrier && !d.promisedAtStart.Less(barrier)
}

// heal completes the recovery from log corruption once every instance that this node may have
// accepted is committed. If the extent of the loss is unknown, a new master's first entry (its
// barrier) must be committed too. heal appends a RecordHealed, so that the same corruption is not
// reported again at the next start.
func (n *Node) heal() {
	d := &n.acceptor.damage
	if !d.any() {
		return
	}
	d.progressAt = n.now
	if n.learner.commit < d.lastAccepted || d.needsBarrier {
		return
	}
	n.append(Record{Kind: RecordHealed, Instance: d.commitAtStart})
	*d = damage{extentUnknown: d.extentUnknown}
	for _, seat := range n.identity.otherVoters {
		n.sendVoteStatus(seat)
	}
	n.campaignAfter(n.now, n.jitter())
}

// seekBarrier unblocks the recovery of a corrupt log when the cluster is idle and produces no new
// entries. After each lease period without progress, the node promises a new ballot of its own.
// This forces the master into a higher ballot, in which it commits a new barrier and so extends the
// log by one instance.
func (n *Node) seekBarrier() {
	if d := &n.acceptor.damage; d.any() && n.now >= d.progressAt.Add(n.cfg.LeasePeriod) {
		d.progressAt = n.now
		b := n.nextBallot()
		n.promise(b)
		n.proposer.role = RoleCandidate
		n.proposer.ballot = b
		n.trace(Event{Action: ActStart, Ballot: b, Instance: n.learner.commit + 1})
		n.leaveBallot() // no Prepare is sent, so the ballot is never used
	}
}
