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
	// reach: entries through this instance were accepted here.
	reach Instance
	// vague: and maybe later ones, in a batch of which nobody knows what it held. That stays
	// until this process ends: what it acknowledged may be more than it ever holds again.
	vague bool
	// unsure: no barrier in a ballot above ballot has shown yet that they don't matter.
	unsure bool
	ballot Ballot // the promise when the node started
	// above is the commit index then: everything above it is learned again.
	above Instance
	// since is when this node last learned something, or asked for a barrier, or started.
	since Instant
}

func (d *damage) any() bool { return len(d.unknown) > 0 }

func (n *Node) restoreDamage(r Restored) {
	if len(r.Unknown) == 0 {
		return
	}
	a := &n.acc
	a.damage = damage{unknown: r.Unknown, reach: max(r.Reach, a.last()), ballot: a.promised, above: r.Commit, since: n.now}
	for _, u := range r.Unknown {
		a.damage.reach = max(a.damage.reach, u.Instance)
		a.damage.vague = a.damage.vague || (n.id.member != 0 || !r.Promised.IsZero()) && a.promised.Less(u.Ballot)
	}
	a.damage.unsure = a.damage.vague
}

// passed takes in that a barrier is chosen.
func (d *damage) passed(barrier Ballot) { d.unsure = d.unsure && !d.ballot.Less(barrier) }

// heal ends the damage once everything that may have been accepted here is known to be
// chosen. The log is told, or the next start would find the old damage.
func (n *Node) heal() {
	d := &n.acc.damage
	if !d.any() {
		return
	}
	if d.since = n.now; n.lrn.commit < d.reach || d.unsure {
		return
	}
	n.append(Record{Kind: RecordHealed, Instance: d.above})
	*d = damage{vague: d.vague}
	for _, seat := range n.id.others {
		n.tellVote(seat)
	}
	n.standAfter(n.now, n.jitter())
}

// seekBarrier is for a damaged voter that has learned all there is, and it isn't enough: the
// cluster is quiet. Each lease period it promises a ballot that nobody has used. A master
// raises its own over that, and so proposes a barrier, one instance further.
func (n *Node) seekBarrier() {
	if d := &n.acc.damage; d.any() && n.now >= d.since.Add(n.cfg.LeasePeriod) {
		d.since = n.now
		b := n.nextBallot()
		n.promise(b)
		n.pro.role, n.pro.ballot = RoleCandidate, b
		n.trace(Event{Action: ActStart, Ballot: b, Instance: n.lrn.commit + 1})
		n.leaveBallot() // it is nobody's: this node asks for no votes
	}
}
