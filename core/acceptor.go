package core

import "slices"

// acceptor holds the promised ballot and the accepted entries of this node (Paxos Made Simple,
// section 2.2, P1a and P2a). Its rules are the same whether the node is a follower, a candidate or
// the master.
type acceptor struct {
	promised Ballot
	// commit is the commit index. The entries in accepted follow it without gaps, as they do in the
	// log on disk, so accepted[k] belongs to instance commit+1+k.
	commit   Instance
	accepted []acceptedEntry
	// parked buffers, in ascending order, entries that arrived before their predecessors. They are
	// kept only in memory and are not acknowledged until the gap is filled.
	parked []Entry
	// damage describes entries lost to log corruption.
	damage damage
	// voidID is the highest member ID whose promises were lost because this node's disk was
	// restored from an older copy. The node may vote only under a higher ID.
	voidID MemberID
}

// acceptedEntry is an accepted value, its ballot, and the position of the log append that persists
// it.
type acceptedEntry struct {
	ballot   Ballot
	value    Value
	position Position
}

// lost reports whether e stands for an entry that was lost to log corruption. It has no ballot and
// no value.
func (e *acceptedEntry) lost() bool { return e.value == nil }

func (a *acceptor) restore(r Restored) {
	a.promised = r.Promised
	a.commit = r.Commit
	for _, e := range r.Entries {
		if e.Instance != a.commit+Instance(len(a.accepted))+1 {
			assertf("restored instance %d does not follow the %d entries above commit index %d", e.Instance, len(a.accepted), a.commit)
		}
		a.accepted = append(a.accepted, acceptedEntry{ballot: e.Ballot, value: e.Value})
		// An entry fetched during catch-up can have a ballot that this node never promised. Raise
		// the promise so that no accepted ballot exceeds it.
		if a.promised.Less(e.Ballot) {
			a.promised = e.Ballot
		}
	}
}

// last returns the highest accepted instance, or the commit index if there are no accepted entries
// above it.
func (a *acceptor) last() Instance { return a.commit + Instance(len(a.accepted)) }

// entry returns the accepted entry for instance i, or nil if there is none or i is already
// committed.
func (a *acceptor) entry(i Instance) *acceptedEntry {
	if i <= a.commit || i > a.last() {
		return nil
	}
	return &a.accepted[i-a.commit-1]
}

// contiguous returns the last instance in the unbroken run of entries that were accepted in ballot
// b, starting at from. It returns from-1 if the run is empty.
func (a *acceptor) contiguous(b Ballot, from Instance) Instance {
	i := from
	for e := a.entry(i); e != nil && e.ballot == b; e = a.entry(i) {
		i++
	}
	return i - 1
}

// advance moves the commit index to i and removes the committed entries from memory.
func (a *acceptor) advance(i Instance) {
	k := min(int(i-a.commit), len(a.accepted))
	a.accepted = slices.Delete(a.accepted, 0, k)
	a.commit = i
}

func (a *acceptor) check(commit Instance) {
	if a.commit != commit {
		assertf("acceptor's commit index %d differs from learner's commit index %d", a.commit, commit)
	}
	d := &a.damage
	assert(!d.voting || a.commit >= d.chosen, "a damaged voter votes only after it has regained its commit index")
	assert(!d.voting || a.last() >= d.lastAccepted,
		"a damaged voter that votes has an entry for every instance that it had accepted")
}

// fits reports whether the total size of the undecided values would stay within limit if instance i
// had a value of the given size. The first undecided instance is exempt from the limit, because no
// later instance can commit before it.
func (a *acceptor) fits(i Instance, bytes, limit int) bool {
	for k := range a.accepted {
		if a.commit+Instance(k)+1 != i {
			bytes += len(a.accepted[k].value)
		}
	}
	return i == a.commit+1 || bytes <= limit
}

// suffix returns the intact uncommitted entries starting at instance from, in a new slice.
func (a *acceptor) suffix(from Instance) []Entry {
	var entries []Entry
	for i := from; i <= a.last(); i++ {
		if e := a.entry(i); e != nil && !e.lost() {
			entries = append(entries, Entry{Instance: i, Ballot: e.ballot, Value: e.value})
		}
	}
	return entries
}

// accept records value v for instance i in ballot b and appends it to the log.
//
// Unlike Raft, accept replaces a single entry and never truncates the entries after it. A later
// entry may already be chosen with this node's vote, and discarding it could let a future master
// choose a different value for that instance.
func (n *Node) accept(i Instance, b Ballot, v Value) {
	if n.acceptor.promised.Less(b) {
		assertf("accepting in ballot %v, which is above the promised ballot %v", b, n.acceptor.promised)
	}
	assert(!b.Less(n.acceptor.promised), "no value is accepted in a ballot below the promise")
	assert(!n.Obsolete(), "an obsolete node accepts no value")
	assert(!n.acceptor.damage.silent(), "a voter in the first stage of a repair accepts no value")
	e := acceptedEntry{ballot: b, value: v, position: n.log.lastPosition + 1}
	switch old := n.acceptor.entry(i); {
	case old != nil && b.Less(old.ballot):
		assertf("instance %d: ballot %v would overwrite an entry of the higher ballot %v", i, b, old.ballot)
	case old != nil:
		*old = e
	case i == n.acceptor.last()+1:
		n.acceptor.accepted = append(n.acceptor.accepted, e)
	default:
		assertf("instance %d would leave a gap after instance %d", i, n.acceptor.last())
	}
	n.append(Record{Kind: RecordAccepted, Instance: i, Ballot: b, Bytes: v})
}

// promise raises the promised ballot to b and schedules the hard state to be persisted. If b
// belongs to another node, this node stops leading or campaigning (spec: StepDown).
func (n *Node) promise(b Ballot) {
	if !n.acceptor.promised.Less(b) {
		assertf("new promise %v is not above the current promise %v", b, n.acceptor.promised)
	}
	if n.proposer.role >= RolePreCandidate && b.Member != n.identity.member {
		n.stepDown()
	}
	n.acceptor.promised = b
	n.saveHardState()
	clear(n.acceptor.parked)
	n.acceptor.parked = n.acceptor.parked[:0]
}

// refusal returns the reason why the acceptor cannot currently promise ballot b, or 0 if it can.
//
// While a lease that the acceptor granted may still be valid, the acceptor promises ballots only to
// the holder of that lease. Otherwise a new master could commit updates while the old master still
// serves reads, and those reads would be stale.
func (n *Node) refusal(b Ballot) Refusal {
	switch {
	case n.identity.member == 0:
		return RefusedNotVoter
	case n.forgotten():
		return RefusedForgotten
	case n.acceptor.damage.any() && !n.acceptor.damage.voting:
		return RefusedDamaged
	case b.Less(n.acceptor.promised):
		return RefusedPromised
	case n.lease.quarantined(n.now, b.Member), n.Starting():
		return RefusedQuarantine
	case n.lease.grantedToOther(n.now, b.Member):
		return RefusedGrant
	default:
		return 0
	}
}

// onPreVote responds to a PreVote with whether this node would promise the ballot. It does not
// change any durable state.
func (n *Node) onPreVote(from Seat, m *PreVote) {
	reason := n.refusal(m.B)
	switch {
	case reason != 0 || m.B == n.acceptor.promised:
		n.nack(from, m.B, max(reason, RefusedPromised))
	case n.learner.commit >= m.From:
		n.sendAfterSync(from, &Behind{B: m.B, Commit: n.learner.commit})
	default:
		n.send(from, &PreVoteGranted{B: m.B})
	}
}

// onPrepare implements Paxos phase 1b (spec: Promise).
//
// The promise must be on disk before it is sent. Otherwise this node could crash, lose the promise,
// and accept a value from an older ballot that the new master has already ruled out. The response
// to a repeated Prepare also waits for the fsync, because the original write may still be in
// progress.
func (n *Node) onPrepare(from Seat, m *Prepare) {
	if reason := n.refusal(m.B); reason != 0 {
		n.nack(from, m.B, reason)
		return
	}
	if n.learner.commit >= m.From {
		n.sendAfterSync(from, &Behind{B: m.B, Commit: n.learner.commit})
		return
	}
	n.campaignAfter(n.now, n.cfg.LeasePeriod/2+n.jitter())
	repeated := !n.acceptor.promised.Less(m.B)
	if !repeated {
		n.promise(m.B)
		n.trace(Event{Action: ActPromise, Ballot: m.B, From: from})
	}
	entries := n.acceptor.suffix(m.From)
	if repeated && n.tooLongToRepeat(entries) {
		return
	}
	n.sendAfterSync(from, &Promise{B: m.B, From: m.From, Commit: n.learner.commit, Entries: entries, Unknown: n.lostEntries(m.From)})
}

// tooLongToRepeat reports whether a Promise with these entries is too large to be sent more than
// once per ballot. The default threshold is 72 KiB. On a slow link the first copy is probably still
// in transit, and duplicates would delay all later messages. If the Promise was lost, the entries
// are sent again in the next ballot.
func (n *Node) tooLongToRepeat(entries []Entry) bool {
	bytes := 0
	for _, e := range entries {
		bytes += len(e.Value)
	}
	return bytes > n.cfg.FlightBytes/128
}

// onAccept implements Paxos phase 2b (spec: Accept, LearnCommit).
func (n *Node) onAccept(from Seat, m *Accept) {
	if !n.followBallot(from, m.B, m.Commit) {
		return
	}
	n.noteAllAdopted()
	// Advance the commit index first, so that chosen entries no longer count against the limits on
	// undecided entries.
	n.learnCommit(from, m.B, m.Commit)
	if len(m.Values) > 0 {
		n.dropParkedAtBarrier(m.Values)
		n.acceptValues(m)
		n.unpark(m.B)
	}
	n.replyToAccept(from, m)
}

// followBallot checks the ballot of an Accept or Heartbeat and raises this node's promise to it if
// necessary. It sends a Nack and returns false if the node has promised a higher ballot or cannot
// vote. A node that cannot vote still records the master and its commit index.
func (n *Node) followBallot(from Seat, b Ballot, commit Instance) bool {
	n.election.undecided = undecided{}
	n.seekBarrier(from, b, commit)
	votes := n.votes() && !n.Starting()
	if !votes {
		n.lease.seenMaster = from
		n.lease.seenMasterUntil = n.now.Add(n.cfg.LeasePeriod)
		n.notePeerCommit(from, commit)
	}
	if b.Less(n.acceptor.promised) {
		n.nack(from, b, RefusedPromised)
		return false
	}
	if !votes {
		n.nack(from, b, n.refusal(b))
		return false
	}
	if n.acceptor.promised.Less(b) {
		n.promise(b)
		n.trace(Event{Action: ActFollow, Ballot: b, From: from})
	}
	if n.proposer.role == RolePreCandidate { // a master exists, so abandon the pre-vote
		n.stepDown()
	}
	n.proposer.master = from
	return true
}

func (n *Node) acceptValues(m *Accept) {
	waives := n.learner.commit >= m.Commit &&
		slices.ContainsFunc(m.Values, func(v Value) bool { return v.Kind() == KindLocality })
	for k, v := range m.Values {
		i := m.From + Instance(k)
		switch e := n.acceptor.entry(i); {
		case i <= n.learner.commit || i > n.learner.commit+n.acceptWindow(v.Kind()):
		case e != nil && e.ballot == m.B: // already accepted in this ballot
		case v.Kind() == KindNoop && !n.acceptsNoops(m.Commit):
			// Ignore the no-op until this node has caught up. The master will resend it.
		case e == nil && i > n.acceptor.last()+1:
			n.park(Entry{Instance: i, Ballot: m.B, Value: v})
		case !waives && !n.withinByteLimit(i, v): // too many undecided bytes, so wait for a retransmission
		default:
			n.accept(i, m.B, v)
			n.trace(Event{Action: ActAccept, Ballot: m.B, Instance: i, ValueHash: v.Hash()})
		}
	}
}

// withinByteLimit reports whether accepting v for instance i keeps the total size of the undecided
// values within the acceptor's limit. That limit is 1.5 times the master's, because the acceptor
// may still hold values from older ballots. The first undecided instance is exempt.
//
// The caller skips this check if the Accept contains a waiver, which exempts a failed datacentre
// from the quorum. Nothing can be chosen until that waiver is accepted. A node that is behind the
// master must catch up first. It could otherwise hold two large values above its commit index, and its
// promises would exceed the maximum message size.
func (n *Node) withinByteLimit(i Instance, v Value) bool {
	return n.acceptor.fits(i, len(v), n.maxUndecidedBytes())
}

func (n *Node) maxUndecidedBytes() int { return n.cfg.FlightBytes + n.cfg.FlightBytes/2 }

// dropParkedAtBarrier discards the parked entries if values contains a barrier.
//
// A master whose disk was rolled back can use a ballot again (see branch.go). Its new barrier could fill the
// gap before entries of the first use. This node would then acknowledge and commit those entries in place of
// the master's new proposals.
func (n *Node) dropParkedAtBarrier(values []Value) {
	if slices.ContainsFunc(values, func(v Value) bool { return v.Kind() == KindBarrier }) {
		n.acceptor.parked = slices.Delete(n.acceptor.parked, 0, len(n.acceptor.parked))
	}
}

// park buffers an entry that arrived before its predecessors, replacing any buffered entry for the
// same instance. A new entry is dropped if the buffer already holds 2*alpha entries, or if the
// buffer is not empty and would exceed the size limit for undecided values.
func (n *Node) park(e Entry) {
	index := len(n.acceptor.parked)
	bytes := len(e.Value)
	for k, p := range n.acceptor.parked {
		if p.Instance == e.Instance {
			n.acceptor.parked[k] = e
			return
		}
		if p.Instance > e.Instance {
			index = min(index, k)
		}
		bytes += len(p.Value)
	}
	if len(n.acceptor.parked) >= int(2*n.alpha()) || len(n.acceptor.parked) > 0 && bytes > n.maxUndecidedBytes() {
		return
	}
	n.acceptor.parked = slices.Insert(n.acceptor.parked, index, e)
}

// unpark removes the buffered out-of-order entries whose predecessors have now arrived. It accepts
// those of ballot b that are still needed and fit within the size limit, and discards the others.
//
// The node may have lost its vote since the entries arrived, for example because it has learned that
// its disk was rolled back.
func (n *Node) unpark(b Ballot) {
	if len(n.acceptor.parked) > 0 && !n.votes() {
		n.acceptor.parked = nil
	}
	k := 0
	for ; k < len(n.acceptor.parked); k++ {
		p := n.acceptor.parked[k]
		if p.Instance > n.acceptor.last()+1 {
			break
		}
		if e := n.acceptor.entry(p.Instance); p.Ballot == b && p.Instance > n.learner.commit && (e == nil || e.ballot != b) && n.withinByteLimit(p.Instance, p.Value) {
			n.accept(p.Instance, b, p.Value)
			n.trace(Event{Action: ActAccept, Ballot: b, Instance: p.Instance, ValueHash: p.Value.Hash()})
		}
	}
	n.acceptor.parked = slices.Delete(n.acceptor.parked, 0, k)
}

// replyToAccept acknowledges the contiguous run of entries that this node holds in ballot m.B.
//
// The acknowledgement waits for the fsync. Otherwise the master could report an update as
// committed, and a crash could then erase it from part of the quorum.
//
// An Accept for an instance that is already committed here gets a Chosen response. Without that
// response, a new master could wait forever for the vote (TLA+ model
// TLogLive/bug-old-accept-ignored).
func (n *Node) replyToAccept(from Seat, m *Accept) {
	if m.From <= n.learner.commit {
		n.send(from, &Chosen{B: m.B, Commit: n.learner.commit})
	}
	start := max(m.First, n.learner.commit+1)
	if through := n.acceptor.contiguous(m.B, start); through >= start {
		n.sendAfterSync(from, &Accepted{B: m.B, Through: through, Commit: n.learner.commit})
	}
}

func (n *Node) nack(to Seat, b Ballot, reason Refusal) {
	n.sendAfterSync(to, &Nack{B: b, Reason: reason, Promised: n.acceptor.promised, Commit: n.learner.commit})
}

// alpha returns the maximum number of instances beyond its commit index in which a master may
// propose updates.
func (n *Node) alpha() Instance {
	if n.identity.genesis == nil {
		return DefaultAlpha
	}
	return Instance(n.identity.genesis.Alpha)
}
