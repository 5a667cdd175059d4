package core

import "time"

// learner tracks the commit index and fetches missing chosen entries from peers. A peer's higher
// commit index is only a hint about which entries to fetch, and never advances the local index by
// itself.
//
// Every node is a learner in the Paxos sense. This is distinct from RoleLearner, which denotes a
// non-voting node, as in Raft.
type learner struct {
	commit  Instance
	applied Instance
	peers   []peer

	source         Seat          // most recently queried peer, for round-robin selection
	fetchDeadline  Time          // when to try the next peer, or Never if no Fetch is pending
	fetchStartedAt Time          // when the missing entries were first requested, or 0
	fetchTimeout   time.Duration // how long to wait for a Fetch response, based on recent latency
	fetchThrough   Instance      // last instance to fetch

	installing bool // the host is installing a snapshot
	rebuilding bool // the state machine is lost and needs a snapshot
	lag        lag
}

// peer holds the information that this node has about another node.
type peer struct {
	incarnation Incarnation // the peer's last reported disk ID, or zero if unknown
	commit      Instance    // highest commit index that the peer has reported, and not retracted
	// waitingSince is the time of the oldest unanswered request for entries that the peer claims to
	// have, or 0 if there is none.
	waitingSince Time
	acked        Acknowledged
	config       peerConfig
	protocol     peerVersion
	functions    peerFunctions
	space        peerSpace
	vote         peerVote // the peer's ability to vote, used only for status reporting

	// voter is the peer's entry in the membership, or nil if the peer is not a current voter.
	voter *Member
	// voterSeenAt is the time of the last message from the disk that the membership lists for this
	// voter.
	voterSeenAt Time
	applicant   applicant // the peer's latest progress report while it has no vote
	// epoch identifies the peer's set of voters. It is recorded only if it is newer than this
	// node's.
	epoch       Instance
	fetchedFrom Incarnation // incarnation to which the last Fetch was addressed
	// removalDueAt is the earliest time at which the peer is sent another Removal, or 0 if the peer
	// has never been refused as a removed node.
	removalDueAt Time
	// calledFrom is the address from which the peer has called this node, or empty. It lets this node join or
	// catch up through a peer for which it knows no other usable address. See Called.
	calledFrom  string
	removedDisk Incarnation // the last removed disk that has called under the peer's name, or zero
	// successor is the recovered cluster whose genesis the peer has last sent while this node had a master, or zero.
	// successorSince is the time of the first such message.
	successor      Incarnation
	successorSince Time
}

// minFetchTimeout is the minimum time to wait for the response to a Fetch. The timeout grows when
// responses are slow, because retrying too early sends the same entries several times over a slow
// link and delays later responses even more.
const minFetchTimeout = 200 * time.Millisecond

// adaptFetchTimeout derives the next fetch timeout from the latency of the response that just
// arrived. The timeout is capped at the disk timeout, because the latency may include time spent
// waiting for failed peers.
func (n *Node) adaptFetchTimeout() {
	if l := &n.learner; l.fetchStartedAt != 0 {
		l.fetchTimeout = min(2*n.now.Sub(l.fetchStartedAt), 4*max(l.fetchTimeout, minFetchTimeout), n.cfg.diskTimeout())
		l.fetchStartedAt = 0
	}
}

// commitThrough advances the commit index to i and processes the control entries that it passes.
// The accepted entries up to i must contain the chosen values.
func (n *Node) commitThrough(i Instance) {
	assert(i <= n.acceptor.last(), "the log holds every entry that is committed in place")
	for k := n.learner.commit + 1; k <= i; k++ {
		if e := n.acceptor.entry(k); e != nil {
			n.noteChosen(k, e.value)
		}
	}
	n.setCommit(i)
}

// setCommit advances the commit index to i without processing the entries that it passes.
func (n *Node) setCommit(i Instance) {
	assert(i >= n.learner.commit, "the commit index never decreases")
	n.learner.commit = i
	n.election.failedElections = 0
	n.extendCatchUp()
	n.acceptor.advance(i)
	n.noteRepairProgress()
	for k := range n.learner.peers {
		if p := &n.learner.peers[k]; p.commit <= i {
			p.waitingSince = 0
		}
	}
}

// withholdsEntries reports whether a peer has claimed a higher commit index but has not delivered
// any of the requested entries for half the disk timeout. This happens if the network drops only
// large messages, or if the peer cannot read its log.
//
// Such a peer must not prevent other nodes from leading. Ignoring it is safe, because the promises
// of any election quorum cover all chosen values.
func (n *Node) withholdsEntries(seat Seat) bool {
	since := n.learner.peers[seat].waitingSince
	return since != 0 && n.now >= since.Add(n.cfg.diskTimeout()/2)
}

// noteRetraction lowers the recorded commit index of a peer that withholds entries and now reports a lower index,
// for example because its disk was rolled back.
//
// This node would otherwise count as behind until the cluster reached that index again, and refuse the very updates that
// could bring it there. Forgetting a report is safe, because a restart forgets all of them. A message with an empty
// Branch retracts nothing.
func (n *Node) noteRetraction(env *Envelope) {
	p := &n.learner.peers[env.From]
	if env.Branch.Commit == 0 || env.Branch.Commit >= p.commit || !n.withholdsEntries(env.From) {
		return
	}
	p.commit = env.Branch.Commit
	if p.commit <= n.learner.commit {
		p.waitingSince = 0
	}
}

// learnCommit advances a follower's commit index towards the index reported by the master of ballot
// b (spec: LearnCommit).
//
// It commits only entries that were accepted in ballot b. An entry from an older ballot may contain
// a value that was never chosen, and applying it would make this replica diverge. The remaining
// entries are fetched from a peer.
func (n *Node) learnCommit(from Seat, b Ballot, commit Instance) {
	moved := false
	for n.learner.commit < commit {
		e := n.acceptor.entry(n.learner.commit + 1)
		if e == nil || e.ballot != b {
			break
		}
		n.commitThrough(n.learner.commit + 1)
		moved = true
	}
	if moved {
		n.election.lagBackoff = lagBackoff{} // reset the back-off, because another master is making progress
		n.trace(Event{Action: ActLearn, Ballot: b, Instance: n.learner.commit, From: from})
	}
	n.notePeerCommit(from, commit)
}

// notePeerCommit records a peer's commit index. If that index is ahead of the local one and no
// Fetch is pending, a node other than the master starts fetching from the peer.
func (n *Node) notePeerCommit(from Seat, commit Instance) {
	n.learner.peers[from].commit = max(n.learner.peers[from].commit, commit)
	n.learner.fetchThrough = max(n.learner.fetchThrough, commit)
	if commit > n.learner.commit && n.learner.fetchDeadline == Never && n.proposer.role != RoleMaster {
		n.learner.fetchStartedAt = 0 // restart the latency measurement for the new Fetch
		n.fetch(from)
	}
}

func (n *Node) fetch(from Seat) {
	if from == NoSeat || n.learner.installing {
		return
	}
	n.learner.source = from
	n.learner.fetchDeadline = n.now.Add(max(minFetchTimeout, n.learner.fetchTimeout))
	if n.learner.fetchStartedAt == 0 {
		n.learner.fetchStartedAt = n.now
	}
	if p := &n.learner.peers[from]; p.commit > n.learner.commit && p.waitingSince == 0 {
		p.waitingSince = n.now
	}
	m := &Fetch{From: n.learner.commit + 1, Through: n.learner.fetchThrough}
	n.learner.peers[from].fetchedFrom = n.addressee(from, m)
	n.send(from, m)
}

// fetchNow is like notePeerCommit, but does not wait for a pending Fetch to complete.
func (n *Node) fetchNow(from Seat, commit Instance) {
	n.learner.fetchDeadline = Never
	n.notePeerCommit(from, commit)
}

// fetchAnnounced handles the commit index that the master has announced to a node without a vote.
// If the node is only polling, it fetches the new entries without waiting for its next poll.
func (n *Node) fetchAnnounced(from Seat, commit Instance) {
	idle := n.proposer.role == RoleLearner && n.learner.fetchThrough <= n.learner.commit+1 && !n.learner.rebuilding
	if idle && commit > max(n.learner.commit, n.learner.peers[from].commit) {
		n.fetchNow(from, commit)
	}
	n.notePeerCommit(from, commit)
}

// tickLearner retries with the next peer when a Fetch has timed out. It cycles through all voters
// and all nodes with a newer membership. The peer that is known to be ahead may be unreachable, and
// others may have the entries without having reported it.
//
// A non-voting node receives no heartbeats, so it polls continuously. A node that has lost its
// state machine requests a snapshot instead of entries.
func (n *Node) tickLearner() {
	if n.learner.fetchDeadline == Never || n.now < n.learner.fetchDeadline {
		return
	}
	n.learner.fetchDeadline = Never
	if n.learner.installing {
		return
	}
	if n.learner.rebuilding {
		// Try every peer in turn, because a peer's commit index does not indicate whether it has a
		// suitable checkpoint.
		n.learner.source = n.nextSource()
		n.learner.fetchDeadline = n.now.Add(n.cfg.LeasePeriod / 5)
		if n.learner.source != NoSeat {
			n.effects.Install = append(n.effects.Install, SnapshotSource{From: n.learner.source})
		}
		return
	}
	if n.proposer.role == RoleLearner {
		wait := n.cfg.LeasePeriod / 5
		if n.learner.fetchThrough > n.learner.commit+1 {
			wait = max(wait, n.learner.fetchTimeout)
		} else {
			// There may be no new entries and hence no response, so do not count the time spent
			// waiting as latency.
			n.learner.fetchStartedAt = 0
		}
		n.learner.fetchThrough = max(n.learner.fetchThrough, n.learner.commit+1)
		n.fetch(n.nextSource())
		n.learner.fetchDeadline = n.now.Add(wait)
		return
	}
	if n.learner.fetchThrough > n.learner.commit && n.proposer.role != RoleMaster {
		// Double the timeout, because the response may be large and slow to arrive.
		n.learner.fetchTimeout = min(2*max(n.learner.fetchTimeout, minFetchTimeout), n.cfg.diskTimeout())
		n.fetch(n.nextSource())
	}
}

// poll asks the next peer in round-robin order for newly chosen entries. When there is no master,
// other voters discover such entries through their pre-votes, but a voter that never campaigns has
// to poll.
func (n *Node) poll() {
	n.campaignAfter(n.now, n.cfg.LeasePeriod/5)
	if n.learner.installing || n.learner.rebuilding || n.learner.fetchDeadline != Never {
		return
	}
	if !n.seeksLostEntry() || n.election.undecided.instance <= n.learner.commit { // otherwise tickRepair polls
		n.pollNextSource()
	}
}

func (n *Node) pollNextSource() {
	n.learner.source = n.nextSource()
	if n.learner.source == NoSeat {
		return
	}
	next := n.learner.commit + 1
	m := &Fetch{From: next, Through: max(next, n.acceptor.damage.chosen)}
	if p := &n.learner.peers[n.learner.source]; p.voter == nil && n.seeksLostEntry() {
		p.fetchedFrom = p.incarnation
		n.send(n.learner.source, &Probe{ProcessID: n.cfg.ProcessID}) // the response identifies the learner's disk
	}
	n.send(n.learner.source, m)
	if !n.votes() {
		n.sendVoteStatus(n.learner.source)
	}
}

// sources returns the nodes from which entries may be fetched: the voters, and any node that has a
// newer set of voters than this node. A learner may hold the last copy of a lost entry, so a voter
// that seeks one asks the learners too.
func (n *Node) sources() SeatSet {
	sources := n.identity.voters
	for seat := range Seat(len(n.learner.peers)) {
		if n.ahead(seat) || n.seeksLostEntry() && !n.Excludes(seat) {
			sources = sources.With(seat)
		}
	}
	return sources
}

// nextSource returns the next peer to fetch from, in round-robin order, or NoSeat if there is none.
func (n *Node) nextSource() Seat {
	seats := Seat(len(n.learner.peers))
	sources := n.sources()
	for k := Seat(1); k <= seats; k++ {
		seat := (n.learner.source%seats + k) % seats
		if seat != n.cfg.Self && sources.Has(seat) {
			return seat
		}
	}
	return NoSeat
}

// onFetch asks the host to read the requested chosen entries from the log and send them to the
// peer. The range stops at the last instance that is known to be chosen. In a corrupt log, that can
// be above the commit index, and the read ends before any lost entry.
func (n *Node) onFetch(env *Envelope, m *Fetch) {
	assert(!n.Excludes(env.From), "a removed node receives no entries")
	through := min(m.Through, max(n.learner.commit, n.acceptor.damage.chosen))
	if m.From == 0 || m.From > through {
		return
	}
	reply := n.envelope(env.From, nil)
	reply.ToInc = env.FromInc
	feed := Feed{Envelope: reply, From: m.From, Through: through, Commit: n.learner.commit}
	feed.Distant = env.Branch.endsBefore(n.Branch().Lineage.first())
	if h := env.Branch; h.Commit == m.From-1 && (n.sumAt(h.Commit) == 0 || n.windowLike(env).Len < env.Window.Len) {
		feed.Previous = h.Sum
		feed.Window = env.Window
	}
	n.effects.Feed = append(n.effects.Feed, feed)
}

// onEntries appends the chosen entries received in response to a Fetch (spec: CatchUp).
//
// A master ignores them, because it may only commit instances for which it counted votes in its own
// ballot. Followers commit their entries of that ballot based on the master's commit index. If the
// master skipped over its own proposal by fetching a different chosen value, they would commit the
// wrong value.
func (n *Node) onEntries(from Seat, m *Entries) {
	if n.proposer.role == RoleMaster || !consecutiveEntries(m.Entries) {
		n.countRefusal("entries for a master or with a hole")
		return
	}
	before := n.learner.commit
	n.learner.peers[from].waitingSince = 0
	for k := range m.Entries {
		if !n.appendChosen(&m.Entries[k]) {
			break
		}
	}
	n.learner.peers[from].commit = max(n.learner.peers[from].commit, m.Commit)
	n.learner.fetchThrough = max(n.learner.fetchThrough, m.Commit)
	if n.learner.commit == before {
		return
	}
	n.adaptFetchTimeout()
	n.trace(Event{Action: ActCatchUp, Instance: n.learner.commit, From: from})
	n.unpark(n.acceptor.promised)
	n.fetchMore(from)
	if n.learner.commit > m.Commit && n.learner.commit >= n.learner.fetchThrough {
		// Only a corrupt log has chosen entries above its commit index, so the sender cannot announce how
		// many follow. This node therefore requests all of them, because each poll would otherwise fetch only
		// one.
		n.send(from, &Fetch{From: n.learner.commit + 1, Through: MaxInstance})
	}
}

// fetchMore requests the next range of entries, or ends the catch-up if there are none left. A
// campaign that was waiting for the catch-up is then started early.
func (n *Node) fetchMore(from Seat) {
	switch {
	case n.learner.commit < n.learner.fetchThrough:
		n.fetch(from)
	case n.proposer.role != RoleLearner && !n.learner.rebuilding:
		// The log has caught up. Learners keep polling, and a node that is rebuilding its state
		// machine keeps looking for a snapshot.
		n.learner.fetchDeadline = Never
		if n.election.campaignWhenCaughtUp {
			n.election.campaignWhenCaughtUp = false
			n.election.campaignAt = min(n.election.campaignAt, n.now.Add(n.jitter()/8))
		}
	}
}

func consecutiveEntries(entries []Entry) bool {
	return len(entries) > 0 && consecutive(entries, entries[0].Instance)
}

// appendChosen appends one chosen entry to the log and commits it. If the node has already accepted
// the instance in the same or a higher ballot, it keeps that entry, which has the same value
// (see conflictInEntries). appendChosen returns false if the entry would leave a gap.
func (n *Node) appendChosen(e *Entry) bool {
	if e.Instance <= n.learner.commit {
		return true
	}
	if e.Instance != n.learner.commit+1 {
		return false
	}
	own := n.acceptor.entry(e.Instance)
	if own == nil || own.ballot.Less(e.Ballot) {
		if n.acceptor.promised.Less(e.Ballot) && n.keepsPromises() {
			// Keep the promise at or above every ballot in the log. Raising a promise is always
			// safe, and a quorum has already promised this ballot. After a rollback, the ballot can be
			// this node's own, in which case promise would not end a campaign in a lower one.
			if n.proposer.role >= RolePreCandidate {
				n.stepDown()
			}
			n.promise(e.Ballot)
			n.trace(Event{Action: ActFollow, Ballot: e.Ballot, From: NoSeat})
		}
		n.append(Record{Kind: RecordAccepted, Instance: e.Instance, Ballot: n.acceptor.damage.mendedBallot(e), Bytes: e.Value})
	}
	n.take(e)
	if b := n.acceptor.damage.mendedBallot(e); b != e.Ballot {
		n.trace(Event{Action: ActMend, Instance: e.Instance, Ballot: b})
	}
	return true
}

// take commits the next instance, whose chosen entry e is in the log.
func (n *Node) take(e *Entry) {
	assert(!n.Obsolete(), "an obsolete node commits no entry")
	assert(e.Instance == n.learner.commit+1, "chosen entries are committed in order")
	assert(n.proposer.role != RoleMaster, "a master commits only instances whose votes it has counted")
	n.noteChosen(e.Instance, e.Value)
	n.setCommit(e.Instance)
	n.trace(Event{Action: ActTake, Instance: e.Instance, Ballot: e.Ballot, ValueHash: e.Value.Hash()})
}

// keepsPromises reports whether this node is, was, or is about to become a voter. Such a node keeps
// its promise at or above the ballot of every entry in its log, so that the promise bounds the
// ballots of any entries lost to corruption.
func (n *Node) keepsPromises() bool {
	return n.identity.member != 0 || !n.acceptor.promised.IsZero() || n.entering()
}
