package core

import (
	"bytes"
	"time"
)

// learner knows what is chosen: the commit index, and which peer to ask for what this node lacks. A
// peer's higher commit index is only a hint what to fetch. Every node has this part, as in Paxos;
// RoleLearner is a node without a vote, as in Raft.
type learner struct {
	commit  Instance
	applied Instance
	peers   []peer

	source         Seat          // the peer that was asked last; peers are asked in turn
	fetchDeadline  Time          // when the next peer is asked; Never: no Fetch is out
	fetchStartedAt Time          // when the next entries were first asked for; 0: they weren't
	fetchTimeout   time.Duration // follows from how long the last answer took
	fetchThrough   Instance      // the last instance to fetch

	installing bool // the host installs a snapshot
	rebuilding bool // the state machine is lost: a snapshot must come
	lag        lag
}

// peer is what this node knows of another seat.
type peer struct {
	incarnation     Incarnation // as it last said itself; zero: unknown
	commit          Instance    // the highest commit index that it reported
	unansweredSince Time        // since when it is asked for entries that it has, and sends none; 0: it isn't
	acked           Acknowledged
	file            heardFile
	spoken          spoken
	functions       heardFunctions
	vote            heardVote // for status only: no decision depends on it

	voter        *Member     // in this epoch; nil: none
	voterHeardAt Time        // when that disk last spoke to this one
	applicant    applicant   // a node without a vote under this name
	epoch        Instance    // its epoch, if that was later than this node's
	fetchedFrom  Incarnation // the disk that was last asked for entries
}

// minFetchTimeout is how long an answer to a Fetch is awaited at least. Where answers take
// longer, it waits longer: a node that asks again too soon gets everything several times over
// the same slow link, which makes the next answer later still.
const minFetchTimeout = 200 * time.Millisecond

// adaptFetchTimeout learns from an answer how long to wait for the next: at most a lease period, for
// it may have taken long because the first peers that were asked are dead.
func (n *Node) adaptFetchTimeout() {
	if l := &n.learner; l.fetchStartedAt != 0 {
		l.fetchTimeout = min(2*n.now.Sub(l.fetchStartedAt), 4*max(l.fetchTimeout, minFetchTimeout), n.cfg.LeasePeriod)
		l.fetchStartedAt = 0
	}
}

// commitThrough moves the commit index to i. The accepted entries up to there must hold the chosen
// values.
func (n *Node) commitThrough(i Instance) {
	for k := n.learner.commit + 1; k <= i; k++ {
		if e := n.acceptor.entry(k); e != nil {
			n.noteChosen(k, e.value)
		}
	}
	n.setCommit(i)
}

// setCommit moves the commit index without looking at the entries that it passes.
func (n *Node) setCommit(i Instance) {
	n.learner.commit = i
	n.election.failedElections = 0
	n.acceptor.advance(i)
	n.heal()
	for k := range n.learner.peers {
		if p := &n.learner.peers[k]; p.commit <= i {
			p.unansweredSince = 0
		}
	}
}

// withholdsEntries reports whether a peer says that more is chosen and has given none of
// it for half a lease period: its small messages pass and its large ones don't, or
// its disk is read no more. What such a peer says keeps nobody from leading; a
// quorum that promises without it knows all that is chosen.
func (n *Node) withholdsEntries(seat Seat) bool {
	since := n.learner.peers[seat].unansweredSince
	return since != 0 && n.now >= since.Add(n.cfg.LeasePeriod/2)
}

// learnCommit moves a follower over entries that it accepted in the very ballot
// of the master that reports the commit (spec: LearnCommit): an older entry may
// hold another value.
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
		n.election.lagBackoff = lagBackoff{} // another master does better
		n.trace(Event{Action: ActLearn, Ballot: b, Instance: n.learner.commit, From: from})
	}
	n.heardCommit(from, commit)
}

// heardCommit notes what a peer says it holds, and fetches if that is more.
func (n *Node) heardCommit(from Seat, commit Instance) {
	n.learner.peers[from].commit = max(n.learner.peers[from].commit, commit)
	n.learner.fetchThrough = max(n.learner.fetchThrough, commit)
	if commit > n.learner.commit && n.learner.fetchDeadline == Never && n.proposer.role != RoleMaster {
		n.learner.fetchStartedAt = 0 // what was asked for earlier came by another way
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
	if p := &n.learner.peers[from]; p.commit > n.learner.commit && p.unansweredSince == 0 {
		p.unansweredSince = n.now
	}
	m := &Fetch{From: n.learner.commit + 1, Through: n.learner.fetchThrough}
	n.learner.peers[from].fetchedFrom = n.addressee(from, m)
	n.send(from, m)
}

// fetchNow is heardCommit without waiting for the answer to an earlier question.
func (n *Node) fetchNow(from Seat, commit Instance) {
	n.learner.fetchDeadline = Never
	n.heardCommit(from, commit)
}

// tickLearner asks the next peer when a Fetch has timed out. It asks all in turn: the peer known to
// hold more may not receive this node's messages, and others may hold as much without having said
// so. A node in RoleLearner gets no heartbeats, so it never stops asking.
func (n *Node) tickLearner() {
	if n.learner.fetchDeadline == Never || n.now < n.learner.fetchDeadline {
		return
	}
	n.learner.fetchDeadline = Never
	if n.learner.installing {
		return
	}
	if n.learner.rebuilding {
		n.learner.source = n.nextSource() // any in turn: how much it has chosen says nothing of its checkpoint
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
			n.learner.fetchStartedAt = 0 // nobody owes an answer: there may be nothing
		}
		n.learner.fetchThrough = max(n.learner.fetchThrough, n.learner.commit+1)
		n.fetch(n.nextSource())
		n.learner.fetchDeadline = n.now.Add(wait)
		return
	}
	if n.learner.fetchThrough > n.learner.commit && n.proposer.role != RoleMaster {
		n.learner.fetchTimeout = min(2*max(n.learner.fetchTimeout, minFetchTimeout), n.cfg.LeasePeriod) // the answer may be long
		n.fetch(n.nextSource())
	}
}

// poll asks a peer, another one each time, whether more is chosen. Without a master, other voters
// find that out by their pre-votes; a voter that doesn't campaign has to ask.
func (n *Node) poll() {
	n.campaignAfter(n.now, n.cfg.LeasePeriod/5)
	if n.learner.installing || n.learner.rebuilding || n.learner.fetchDeadline != Never {
		return
	}
	n.learner.source = n.nextSource()
	if n.learner.source == NoSeat {
		return
	}
	n.send(n.learner.source, &Fetch{From: n.learner.commit + 1, Through: n.learner.commit + 1})
	if !n.votes() {
		n.tellVote(n.learner.source)
	}
}

// sources are the nodes to learn from: the voters, and any node in a later epoch.
func (n *Node) sources() SeatSet {
	sources := n.identity.voters
	for seat := range Seat(len(n.learner.peers)) {
		if n.ahead(seat) {
			sources = sources.With(seat)
		}
	}
	return sources
}

// nextSource is the source that follows the one asked last.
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

// onFetch lets the host send chosen entries; the bytes don't pass through core.
func (n *Node) onFetch(env *Envelope, m *Fetch) {
	through := min(m.Through, n.learner.commit)
	for _, u := range n.acceptor.damage.unknown {
		through = min(through, u.Instance-1)
	}
	if m.From == 0 || m.From > through {
		return
	}
	reply := n.envelope(env.From, nil)
	reply.ToInc = env.FromInc
	n.effects.Feed = append(n.effects.Feed, Feed{Envelope: reply, From: m.From, Through: through, Commit: n.learner.commit})
}

// onEntries appends chosen entries (spec: CatchUp). A master never does: what it reports as
// committed it must have counted in its own ballot. An accepted entry of a higher ballot stays,
// since it holds the same value.
func (n *Node) onEntries(from Seat, m *Entries) {
	if n.proposer.role == RoleMaster || !consecutiveEntries(m.Entries) {
		n.countRefusal("entries for a master or with a hole")
		return
	}
	before := n.learner.commit
	n.learner.peers[from].unansweredSince = 0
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
}

// fetchMore goes on with the next chunk, or ends the catch-up; a node that
// waits to campaign may do so now.
func (n *Node) fetchMore(from Seat) {
	switch {
	case n.learner.commit < n.learner.fetchThrough:
		n.fetch(from)
	case n.proposer.role != RoleLearner && !n.learner.rebuilding: // a node that rebuilds its store still needs a snapshot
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

// appendChosen logs and commits one chosen entry; false if it leaves a gap, or contradicts this log.
func (n *Node) appendChosen(e *Entry) bool {
	if e.Instance <= n.learner.commit {
		return true
	}
	if e.Instance != n.learner.commit+1 {
		return false
	}
	own := n.acceptor.entry(e.Instance)
	if own != nil && !own.ballot.Less(e.Ballot) {
		if !bytes.Equal(own.value, e.Value) {
			n.countRefusal("chosen entry differs from one of a higher ballot")
			return false
		}
	} else {
		if n.acceptor.promised.Less(e.Ballot) && n.keepsPromises() {
			n.promise(e.Ballot) // what is chosen there was promised by a quorum
			n.trace(Event{Action: ActFollow, Ballot: e.Ballot, From: NoSeat})
		}
		n.append(Record{Kind: RecordAccepted, Instance: e.Instance, Ballot: e.Ballot, Bytes: e.Value})
	}
	n.noteChosen(e.Instance, e.Value)
	n.setCommit(e.Instance)
	n.trace(Event{Action: ActTake, Instance: e.Instance, Ballot: e.Ballot, ValueHash: e.Value.Hash()})
	return true
}

// keepsPromises reports whether this node is a voter, was one, or is about to be: then its promise
// is at or above the ballots of its entries, which is how it tells what damage may have taken.
func (n *Node) keepsPromises() bool {
	return n.identity.member != 0 || !n.acceptor.promised.IsZero() || n.entering()
}
