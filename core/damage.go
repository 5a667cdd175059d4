package core

import (
	"cmp"
	"slices"
)

// This file implements recovery from log corruption (the action Restart and the repair actions of
// tla/TLogProof.tla). Corruption can destroy accepted entries but not the promise, which is repeated
// in every batch header. A voter with a corrupt log therefore keeps its member ID, and recovers in
// two stages.
//
// In the first stage, the node returns to the highest commit index that its log once recorded. It
// reads the intact entries from its own log, however many there are, and obtains the lost ones from
// its peers. It does not vote, because a promise could not hold that many entries.
//
// In the second stage, only the few entries that were undecided are left, and the node votes again.
// It may have voted for a chosen value in an instance that it can no longer read. If it reported
// that instance as empty in a promise, the next master could propose a different value. It reports
// the instance as lost instead, and the candidate applies the rule in decide.
//
// Recovery is complete when every lost entry has been replaced. If a lost batch may have extended
// the log, the node must also commit all instances that the batch may have contained, or a barrier
// from a ballot above the promise that it had at startup. The master of that ballot recovered all
// chosen values and placed its barrier after them.

// damage describes the entries that were lost to log corruption, and tracks their recovery.
type damage struct {
	// unknown lists the entries that may have been lost, as in Restored. It is empty if and only if
	// the recovery is complete.
	unknown []Unknown
	// chosen is the instance through which the intact entries in the log are known to be chosen.
	chosen Instance
	// tail holds the intact entries above chosen that follow a gap, until the second stage begins.
	tail []Entry
	// voting is set in the second stage. The acceptor then has an entry for every instance through
	// lastAccepted, and the lost ones have no value.
	voting bool
	// lastAccepted is the highest instance that this node is known to have accepted.
	lastAccepted Instance
	// extentUnknown is set if a batch with unknown contents was lost. It stays set for the lifetime
	// of the process. Otherwise a lost entry that was acknowledged but never chosen could be
	// mistaken for evidence of a disk rollback.
	extentUnknown bool
	// lostFrom and lostThrough delimit the instances that such batches may have contained.
	// lostThrough is lowered to lastAccepted when a barrier from a ballot above promisedAtStart is
	// chosen.
	lostFrom, lostThrough Instance
	promisedAtStart       Ballot // promised ballot at startup
	// commitAtStart is the commit index at startup. Recovery covers the instances above it.
	commitAtStart Instance

	reading    bool     // the host is reading entries from this node's log
	unreadable Instance // instance at which the last such read failed
	askAt      Time     // when to ask the peers for a lost entry again
	// progressAt is the last time at which recovery started, advanced, or requested a new ballot.
	progressAt Time
}

func (d *damage) any() bool { return len(d.unknown) > 0 }

// silent reports whether the damage prevents the node from voting.
func (d *damage) silent() bool { return d.any() && !d.voting }

func (n *Node) restoreDamage(r Restored) {
	if len(r.Unknown) == 0 {
		return
	}
	a := &n.acceptor
	d := &a.damage
	*d = damage{unknown: r.Unknown, chosen: r.Chosen, tail: r.Tail, lastAccepted: max(r.Reach, a.last()),
		promisedAtStart: a.promised, commitAtStart: r.Commit, askAt: n.now, progressAt: n.now}
	for _, u := range r.Unknown {
		if u.Ballot != MaxBallot {
			d.lastAccepted = max(d.lastAccepted, u.Instance)
		} else if n.keepsPromises() { // other nodes store only chosen entries, which they can fetch again
			d.extentUnknown = true
			d.lostFrom = u.Instance
			d.lostThrough = cmp.Or(r.LostThrough, MaxInstance)
		}
	}
}

// lostBallot returns the ballot of the lost entry for instance i, if the log identifies that entry.
func (d *damage) lostBallot(i Instance) (Ballot, bool) {
	k, _ := slices.BinarySearchFunc(d.unknown, i, func(u Unknown, i Instance) int { return cmp.Compare(u.Instance, i) })
	for ; k < len(d.unknown) && d.unknown[k].Instance == i; k++ {
		if b := d.unknown[k].Ballot; b != MaxBallot {
			return b, true
		}
	}
	return Ballot{}, false
}

// bound returns the highest ballot in which this node may have accepted the entry that it has lost
// at instance i.
func (d *damage) bound(i Instance) Ballot {
	b, identified := d.lostBallot(i)
	if !identified || d.lostFrom <= i && i <= d.lostThrough {
		return d.promisedAtStart
	}
	return b
}

// mendedBallot returns the ballot in which to store the chosen entry e. If e replaces a lost entry
// of a higher ballot, that ballot proposed the same value. The replacement takes that ballot,
// because the log would otherwise continue to prefer the unreadable entry.
func (d *damage) mendedBallot(e *Entry) Ballot {
	if b, identified := d.lostBallot(e.Instance); identified && e.Ballot.Less(b) {
		return b
	}
	return e.Ballot
}

// lostEntries returns the instances from the given one on in which this acceptor may have accepted
// a value that it cannot read, for use in a promise of the current ballot.
func (n *Node) lostEntries(from Instance) (lost []Unknown) {
	a := &n.acceptor
	d := &a.damage
	if !d.any() {
		return nil
	}
	assert(d.voting, "a damaged voter promises only once it has an entry for every lost instance")
	for i := from; i <= a.last(); i++ {
		if e := a.entry(i); e != nil && e.lost() {
			lost = append(lost, Unknown{Instance: i, Ballot: d.bound(i)})
		}
	}
	first := max(from, a.last()+1)
	for i := first; i <= d.lostThrough; i++ {
		if i == first+2*n.alpha() {
			return append(lost, Unknown{Instance: i, Ballot: MaxBallot})
		}
		lost = append(lost, Unknown{Instance: i, Ballot: d.promisedAtStart})
	}
	return lost
}

// onBarrier handles the barrier of ballot b, which has been chosen at instance i. It may show that no vote in a lost
// batch matters above that instance, so that the node can report those instances as empty again (spec: Heal).
//
// The ballot must be higher than all ballots in the batch. Only then does its election guarantee that those ballots
// cannot choose a value after the barrier. Otherwise the lost vote could be part of the quorum of an acknowledged
// update, and the next master could overwrite that update.
//
// An election rules out only the ballots of its own epoch, and a later epoch may use lower ballots. The barrier must
// therefore not precede the epoch of any lost vote. The batch may have held the record of that epoch too, but the log
// has then recorded the earlier instances as chosen.
func (n *Node) onBarrier(i Instance, b Ballot) {
	d := &n.acceptor.damage
	if d.lostThrough <= d.lastAccepted || !d.promisedAtStart.Less(b) {
		return
	}
	if i < n.members.Epoch || i <= d.chosen {
		return
	}
	d.lostThrough = d.lastAccepted
	n.trace(Event{Action: ActHeal, Ballot: b, Instance: max(i, d.lastAccepted)})
}

// tickRepair advances the recovery from log corruption.
func (n *Node) tickRepair() {
	d := &n.acceptor.damage
	if !d.any() {
		return
	}
	if !d.voting && n.learner.commit >= d.chosen {
		n.resumeVoting()
	}
	if n.repaired() {
		// Without this record, the next start would report the same corruption again.
		n.append(Record{Kind: RecordHealed, Instance: d.commitAtStart})
		*d = damage{extentUnknown: d.extentUnknown}
		return
	}
	due := n.now >= d.askAt
	if due {
		d.askAt = n.now.Add(n.cfg.LeasePeriod / 5)
		n.askForLostEntry()
	}
	next := n.learner.commit + 1
	if next <= d.chosen && !d.reading && !n.learner.installing && (due || next != d.unreadable) {
		d.reading = true
		n.effects.Salvage = Salvage{From: next, Through: d.chosen}
	}
}

// repairWake returns the time at which tickRepair has work to do, or Never.
func (n *Node) repairWake() Time {
	if !n.acceptor.damage.any() {
		return Never
	}
	return n.acceptor.damage.askAt
}

// repaired reports whether the log again holds an entry for every instance in which a lost entry
// may have been chosen, and has no gaps.
func (n *Node) repaired() bool {
	a := &n.acceptor
	holes := slices.ContainsFunc(a.accepted, func(e acceptedEntry) bool { return e.lost() })
	return a.damage.voting && !holes && a.last() >= a.damage.lostThrough
}

// onSalvaged commits the chosen entries that the host has read from this node's own log.
func (n *Node) onSalvaged(in Salvaged) {
	d := &n.acceptor.damage
	d.reading = false
	if len(in.Entries) == 0 && in.From == n.learner.commit+1 && in.From != d.unreadable {
		d.unreadable = in.From
		d.askAt = n.now
	}
	for _, e := range in.Entries {
		if e.Instance == n.learner.commit+1 && e.Instance <= d.chosen {
			n.trace(Event{Action: ActSalvage, Instance: e.Instance, Ballot: e.Ballot, ValueHash: e.Value.Hash()})
			n.take(&e)
		}
	}
	if n.learner.commit >= n.learner.fetchThrough {
		n.fetchMore(NoSeat)
	}
}

// resumeVoting begins the second stage of the recovery, unless the remaining entries are too large
// for a promise. That can happen only if the record of the commit index was lost too.
func (n *Node) resumeVoting() {
	a := &n.acceptor
	d := &a.damage
	entries := slices.Clone(a.accepted)
	for i := a.last() + 1; i <= d.lastAccepted; i++ {
		e := entryAt(d.tail, i)
		entries = append(entries, acceptedEntry{ballot: e.Ballot, value: e.Value})
	}
	if !fitsPromise(entries) {
		return
	}
	a.accepted = entries
	d.tail = nil
	d.voting = true
	for _, seat := range n.identity.otherVoters {
		n.sendVoteStatus(seat)
	}
	n.campaignAfter(n.now, n.jitter())
}

// fitsPromise reports whether the entries are within the limits that apply to undecided entries
// under any configuration. As in acceptor.fits, one entry is exempt.
func fitsPromise(entries []acceptedEntry) bool {
	total, largest := 0, 0
	for _, e := range entries {
		total += len(e.value)
		largest = max(largest, len(e.value))
	}
	return len(entries) <= maxPromiseEntries/2 && total-largest <= MaxFlightBytes+MaxFlightBytes/2
}

// seeksLostEntry reports whether this node is a voter that must recover lost entries without the help
// of a master.
func (n *Node) seeksLostEntry() bool {
	return n.acceptor.damage.any() && n.identity.member != 0 && n.Master() == NoSeat
}

// askForLostEntry asks the next peer for the entry that blocks the recovery. If that entry is known
// to be chosen, it also notifies all voters, because one of them may hold it without knowing that.
func (n *Node) askForLostEntry() {
	if !n.seeksLostEntry() || n.learner.installing {
		return
	}
	d := &n.acceptor.damage
	next := n.learner.commit + 1
	if next == d.unreadable && next <= d.chosen {
		n.noteUndecided(next, 0)
		if bound := d.bound(next); !bound.IsZero() {
			n.trace(Event{Action: ActSendLoss, Instance: next, Ballot: bound})
			for _, seat := range n.identity.otherVoters {
				n.send(seat, &Loss{Instance: next, Ballot: bound})
			}
		}
	}
	if n.election.undecided.instance >= next {
		n.pollNextSource()
	}
}

// Loss announces that the value of Instance is chosen, and that the sender has lost its entry, whose
// ballot was at most Ballot. The recipient may hold the value without knowing that it is chosen.
type Loss struct {
	Instance Instance
	Ballot   Ballot
}

// Kind implements Message.
func (*Loss) Kind() MessageKind { return KindLoss }

// onLoss commits this node's entry for an instance that a peer has lost, if that entry must contain
// the chosen value. The peer can then fetch it.
//
// These are the two cases of the rule in decide. Every proposal in the ballot of a committed entry,
// or in a higher one, has the chosen value. So does the latest entry of a voter that belongs to
// every majority.
func (n *Node) onLoss(m *Loss) {
	if m.Instance != n.learner.commit+1 || n.proposer.role == RoleMaster {
		return
	}
	others := n.identity.voters &^ SeatSet(0).With(n.cfg.Self)
	indispensable := n.votes() && m.Instance >= n.members.Epoch && !n.electionQuorum().Met(others)
	own := n.acceptor.entry(m.Instance)
	intact := own != nil && !own.lost()
	if !intact || own.ballot.Less(m.Ballot) && !indispensable {
		n.noteUndecided(m.Instance, 0)
		return
	}
	n.trace(Event{Action: ActHearLoss, Instance: m.Instance, Ballot: m.Ballot})
	n.take(&Entry{Instance: m.Instance, Ballot: own.ballot, Value: own.value})
}

// needsNewBallot reports, at most once per lease period, whether the recovery is waiting for a new
// barrier. This is the case if a lost batch may have extended the log, or if the cluster is idle and
// proposes nothing to replace a lost entry. masterCommit is the master's commit index.
func (n *Node) needsNewBallot(masterCommit Instance) bool {
	d := &n.acceptor.damage
	if !d.any() || n.learner.commit < min(masterCommit, d.lastAccepted) || n.now < d.progressAt.Add(n.cfg.LeasePeriod) {
		return false
	}
	d.progressAt = n.now
	return true
}

// seekBarrier asks the master of ballot b to move to a higher ballot if the recovery needs that. The
// new ballot commits a barrier, which extends the log by one instance.
func (n *Node) seekBarrier(master Seat, b Ballot, commit Instance) {
	if !n.needsNewBallot(commit) {
		return
	}
	higher := ballotAbove(max(b.Round, n.acceptor.promised.Round), n.identity.member)
	if master == n.cfg.Self {
		n.onHigherPromise(higher)
		return
	}
	n.send(master, &Nack{B: b, Reason: RefusedPromised, Promised: higher, Commit: n.learner.commit})
}

// noteRepairProgress records that the commit index has advanced. That does not postpone the request
// for a new ballot once only the possible contents of a lost batch remain.
func (n *Node) noteRepairProgress() {
	if d := &n.acceptor.damage; d.any() && n.learner.commit <= d.lastAccepted {
		d.progressAt = n.now
	}
}
