package core

// Damage may take entries out of a log, but never the promise: every later batch repeats it.
// So a voter with a damaged log is no stranger, it has only to learn what was chosen. Until
// then it votes for nothing: at an instance that it can't read it may have voted for a value
// that is chosen, and would report "nothing" to the next master, which would propose another.
//
// It holds enough when all is chosen here through the highest instance that its log ever
// reached, what stands behind the damage included. Where nobody knows what a batch held, there
// must also be a barrier in a ballot above all that the node ever promised: the node elected
// in that ballot heard of every chosen value from others, and proposed the barrier above them.

// damage is what a log once held and can't tell any more.
type damage struct {
	// unknown are the entries known to be gone. Not empty: this node votes for nothing.
	unknown []Unknown
	// lastAccepted is the highest instance that is known to have been accepted here.
	lastAccepted Instance
	// extentUnknown says that an unreadable batch may have held later instances. It stays set until
	// this process ends: the node may have acknowledged more than it will ever hold again.
	extentUnknown bool
	// needsBarrier is set with extentUnknown, until a barrier in a ballot above promisedAtStart is
	// chosen.
	needsBarrier    bool
	promisedAtStart Ballot // the promise when the node started
	// commitAtStart is the commit index when the node started: everything above it is learned again.
	commitAtStart Instance
	// progressAt is when this node last learned something, or asked for a barrier, or started.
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

// onBarrier notes that a barrier is chosen.
func (d *damage) onBarrier(barrier Ballot) {
	d.needsBarrier = d.needsBarrier && !d.promisedAtStart.Less(barrier)
}

// heal ends the damage once everything that may have been accepted here is known to be
// chosen. The log is told, or the next start would find the old damage.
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
		n.tellVote(seat)
	}
	n.campaignAfter(n.now, n.jitter())
}

// seekBarrier helps a damaged voter that has caught up, and can't heal because the cluster is idle.
// Each lease period it promises an unused ballot. The master then bumps its own ballot, and so
// proposes a new barrier, one instance further.
func (n *Node) seekBarrier() {
	if d := &n.acceptor.damage; d.any() && n.now >= d.progressAt.Add(n.cfg.LeasePeriod) {
		d.progressAt = n.now
		b := n.nextBallot()
		n.promise(b)
		n.proposer.role = RoleCandidate
		n.proposer.ballot = b
		n.trace(Event{Action: ActStart, Ballot: b, Instance: n.learner.commit + 1})
		n.leaveBallot() // this node asks for no promises, so the ballot stays unused
	}
}
