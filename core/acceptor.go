package core

import "slices"

// acceptor is the memory of the cluster: what this node promised and accepted
// (Paxos Made Simple, 2.2, P1a and P2a). It doesn't care about roles.
type acceptor struct {
	promised Ballot
	// commit is the commit index; accepted[k] is the entry of instance commit+1+k. There are no
	// holes, here or in the log's files.
	commit   Instance
	accepted []acceptedEntry
	// parked are entries that arrived beyond a gap, ascending. They are in memory only, and get no
	// vote.
	parked []Entry
	// While there is damage, the acceptor votes for nothing.
	damage damage
	// voidID is the highest member id whose promises this disk has forgotten: it votes only
	// under a higher one.
	voidID MemberID
}

// acceptedEntry is an accepted entry and the position of the append that writes it.
type acceptedEntry struct {
	ballot   Ballot
	value    Value
	position Position
}

func (a *acceptor) restore(r Restored) {
	a.promised = r.Promised
	a.commit = r.Commit
	for _, e := range r.Entries {
		if e.Instance != a.commit+Instance(len(a.accepted))+1 {
			assertf("restored instance %d behind %d entries above %d", e.Instance, len(a.accepted), a.commit)
		}
		a.accepted = append(a.accepted, acceptedEntry{ballot: e.Ballot, value: e.Value})
		if a.promised.Less(e.Ballot) { // caught up in a ballot never promised here
			a.promised = e.Ballot
		}
	}
}

// last is the highest instance that this node holds or knows chosen.
func (a *acceptor) last() Instance { return a.commit + Instance(len(a.accepted)) }

// entry returns the entry accepted for instance i; nil if there is none, or i is committed.
func (a *acceptor) entry(i Instance) *acceptedEntry {
	if i <= a.commit || i > a.last() {
		return nil
	}
	return &a.accepted[i-a.commit-1]
}

// contiguous returns the end of the run of entries in ballot b that starts at
// from; from-1 if there is none.
func (a *acceptor) contiguous(b Ballot, from Instance) Instance {
	i := from
	for e := a.entry(i); e != nil && e.ballot == b; e = a.entry(i) {
		i++
	}
	return i - 1
}

// advance moves the commit index: entries up to i leave the acceptor's memory.
func (a *acceptor) advance(i Instance) {
	k := min(int(i-a.commit), len(a.accepted))
	left := copy(a.accepted, a.accepted[k:])
	clear(a.accepted[left:])
	a.accepted = a.accepted[:left]
	a.commit = i
}

func (a *acceptor) check(commit Instance) {
	if a.commit != commit {
		assertf("acceptor at %d, commit index %d", a.commit, commit)
	}
}

// fits reports whether the undecided values stay within limit if instance i gets one of so many
// bytes. The first undecided value may have any length, since all others wait for it.
func (a *acceptor) fits(i Instance, bytes, limit int) bool {
	for k := range a.accepted {
		if a.commit+Instance(k)+1 != i {
			bytes += len(a.accepted[k].value)
		}
	}
	return i == a.commit+1 || bytes <= limit
}

// suffix copies out what is held from instance from on.
func (a *acceptor) suffix(from Instance) []Entry {
	var entries []Entry
	for i := from; i <= a.last(); i++ {
		if e := a.entry(i); e != nil {
			entries = append(entries, Entry{Instance: i, Ballot: e.ballot, Value: e.value})
		}
	}
	return entries
}

// accept accepts value v for instance i in ballot b: it replaces one entry and
// leaves later ones alone, for they may be chosen.
func (n *Node) accept(i Instance, b Ballot, v Value) {
	if n.acceptor.promised.Less(b) {
		assertf("accepting in %v, promised %v", b, n.acceptor.promised)
	}
	e := acceptedEntry{ballot: b, value: v, position: n.log.lastPosition + 1}
	switch old := n.acceptor.entry(i); {
	case old != nil && b.Less(old.ballot):
		assertf("instance %d: ballot %v over %v", i, b, old.ballot)
	case old != nil:
		*old = e
	case i == n.acceptor.last()+1:
		n.acceptor.accepted = append(n.acceptor.accepted, e)
	default:
		assertf("instance %d would leave a hole behind %d", i, n.acceptor.last())
	}
	n.append(Record{Kind: RecordAccepted, Instance: i, Ballot: b, Bytes: v})
}

// promise raises the promised ballot. A node that takes up another's
// ballot is no longer master (spec: StepDown).
func (n *Node) promise(b Ballot) {
	if !n.acceptor.promised.Less(b) {
		assertf("promising %v after %v", b, n.acceptor.promised)
	}
	if n.proposer.role >= RoleAsking && b.Member != n.identity.member {
		n.stepDown()
	}
	n.acceptor.promised = b
	n.saveHardState()
	clear(n.acceptor.parked)
	n.acceptor.parked = n.acceptor.parked[:0]
}

// refusal says why the acceptor would not promise ballot b now; 0 if it would.
func (n *Node) refusal(b Ballot) Refusal {
	switch {
	case n.identity.member == 0:
		return RefusedNotVoter
	case n.forgotten():
		return RefusedForgotten
	case n.acceptor.damage.any():
		return RefusedDamaged
	case b.Less(n.acceptor.promised):
		return RefusedPromised
	case n.lease.quarantined(n.now, b.Member):
		return RefusedQuarantine
	case n.lease.grantedToOther(n.now, b.Member):
		return RefusedGrant
	default:
		return 0
	}
}

// onPreVote says whether this node would promise a ballot. It changes nothing on disk.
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

// onPrepare is phase 1b (spec: Promise). The answer to a repeated Prepare waits
// for the same sync as the first.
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
	n.sendAfterSync(from, &Promise{B: m.B, From: m.From, Commit: n.learner.commit, Entries: entries})
}

// tooLongToRepeat reports whether a Promise with these entries (above 72 KiB) is sent only once in a
// ballot. On a slow link the first is still on its way, and copies would delay all that follows. If
// it is lost, the next ballot gets the entries.
func (n *Node) tooLongToRepeat(entries []Entry) bool {
	bytes := 0
	for _, e := range entries {
		bytes += len(e.Value)
	}
	return bytes > n.cfg.FlightBytes/128
}

// onAccept is phase 2b (spec: Accept, LearnCommit).
func (n *Node) onAccept(from Seat, m *Accept) {
	if !n.followBallot(from, m.B, m.Commit) {
		return
	}
	n.noteAllAdopted()
	n.learnCommit(from, m.B, m.Commit) // first, so that chosen entries no longer count against the limits
	if len(m.Values) > 0 {
		n.acceptValues(m)
		n.unpark(m.B)
	}
	n.answerAccept(from, m)
}

// followBallot promises the ballot of a master's Accept or Heartbeat, or refuses it and returns
// false. A node without a vote refuses, but notes the master and its commit index.
func (n *Node) followBallot(from Seat, b Ballot, commit Instance) bool {
	votes := n.votes()
	if !votes {
		n.lease.heardMaster, n.lease.heardMasterUntil = from, n.now.Add(n.cfg.LeasePeriod)
		n.heardCommit(from, commit)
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
	if n.proposer.role == RoleAsking { // somebody leads already
		n.stepDown()
	}
	n.proposer.master = from
	return true
}

func (n *Node) acceptValues(m *Accept) {
	waives := slices.ContainsFunc(m.Values, func(v Value) bool { return v.Kind() == KindLocality })
	for k, v := range m.Values {
		i := m.From + Instance(k)
		switch e := n.acceptor.entry(i); {
		case i <= n.learner.commit || i > n.learner.commit+n.acceptWindow(v.Kind()):
		case e != nil && e.ballot == m.B: // repeated
		case v.Kind() == KindNoop && !n.acceptsNoops(m.Commit): // the master will resend it
		case e == nil && i > n.acceptor.last()+1:
			n.park(Entry{Instance: i, Ballot: m.B, Value: v})
		case !waives && !n.withinByteLimit(i, v): // the master will resend it
		default:
			n.accept(i, m.B, v)
			n.trace(Event{Action: ActAccept, Ballot: m.B, Instance: i, ValueHash: v.Hash()})
		}
	}
}

// withinByteLimit reports whether an acceptor may accept a value now. Its limit is one and a half
// times a master's, since it may still hold values of older ballots. An Accept with a waiver is
// exempt: while a datacentre is lost, nothing is chosen until the waiver is accepted.
func (n *Node) withinByteLimit(i Instance, v Value) bool {
	return n.acceptor.fits(i, len(v), n.maxUndecidedBytes())
}

func (n *Node) maxUndecidedBytes() int { return n.cfg.FlightBytes + n.cfg.FlightBytes/2 }

// park keeps an accept beyond a gap: at most a window of them, and no more bytes than
// could be accepted.
func (n *Node) park(e Entry) {
	index, bytes := len(n.acceptor.parked), len(e.Value)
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
	n.acceptor.parked = append(n.acceptor.parked, Entry{})
	copy(n.acceptor.parked[index+1:], n.acceptor.parked[index:])
	n.acceptor.parked[index] = e
}

// unpark accepts what was parked and has no gap before it any more.
func (n *Node) unpark(b Ballot) {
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
	left := copy(n.acceptor.parked, n.acceptor.parked[k:])
	clear(n.acceptor.parked[left:])
	n.acceptor.parked = n.acceptor.parked[:left]
}

// answerAccept votes for what is held without a gap in ballot m.B; an Accept at
// or below the commit index is answered too, or a new master could wait for
// ever (LVMUT_ignorebehind).
func (n *Node) answerAccept(from Seat, m *Accept) {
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

// alpha is the cluster's window: how far above its commit index a master may propose updates.
func (n *Node) alpha() Instance {
	if n.identity.genesis == nil {
		return DefaultAlpha
	}
	return Instance(n.identity.genesis.Alpha)
}
