package core

import (
	"slices"
	"time"
)

// This file implements the candidate's rule for promises that report lost entries (spec: Propose in
// tla/TLogProof.tla), and reports the instance that blocks the cluster if the rule cannot decide.

// entryAt returns the element of entries for instance i, or the zero Entry if there is none.
func entryAt(entries []Entry, i Instance) Entry {
	if k := slices.IndexFunc(entries, func(e Entry) bool { return e.Instance == i }); k >= 0 {
		return entries[k]
	}
	return Entry{}
}

// lostAt reports whether the sender of the promise may have lost an entry for instance i, and
// returns an upper bound on the ballot of that entry.
func (p *receivedPromise) lostAt(i Instance) (bound Ballot, lost bool) {
	for _, u := range p.lost {
		if u.Instance == i || u.Instance < i && u.Ballot == MaxBallot {
			return u.Ballot, true
		}
	}
	return Ballot{}, false
}

// wellFormed reports whether the intact and the lost entries of the promise together cover
// consecutive instances that start at From, each of them once.
func (m *Promise) wellFormed() bool {
	entries, lost := m.Entries, m.Unknown
	for i := m.From; len(entries)+len(lost) > 0; i++ {
		switch {
		case len(entries) > 0 && entries[0].Instance == i:
			entries = entries[1:]
		case len(lost) > 0 && lost[0].Instance == i:
			lost = lost[1:]
		default:
			return false
		}
	}
	return true
}

// decide reports whether the promises received so far, which must come from a majority, determine
// what the new master has to propose in every instance. A lost entry is harmless in two cases:
//
//   - A promise reports an intact entry in a ballot at or above the bounds of all lost entries. No
//     lost entry can outrank it.
//   - The voters that know what they hold at that instance are so many that the others are no
//     majority. Any chosen value then has an intact copy among them.
//
// Otherwise the lost entry may be the only trace of a chosen value, and the candidate must wait for
// more promises (TLogProof rules gap-filled-blindly and any-report).
//
// Logs have no gaps. If no promise has an intact entry for a decided instance, nothing is chosen
// there or at any later instance, and decide removes the later entries from the promises.
func (n *Node) decide() bool {
	assert(n.electionQuorum().Met(n.election.granted), "lost entries are decided only with the promises of a majority")
	promises := n.election.promises
	if !slices.ContainsFunc(promises, func(p receivedPromise) bool { return len(p.lost) > 0 }) {
		return true
	}
	for i := n.learner.commit + 1; ; i++ {
		var top Entry
		var bound Ballot
		uninformed := n.identity.voters
		for k := range promises {
			p := &promises[k]
			b, lost := p.lostAt(i)
			if bound.Less(b) {
				bound = b
			}
			if e := entryAt(p.entries, i); top.Ballot.Less(e.Ballot) {
				top = e
			}
			if !lost {
				uninformed &^= SeatSet(0).With(p.seat)
			}
		}
		if top.Ballot.Less(bound) && n.electionQuorum().Met(uninformed) {
			n.noteUndecided(i, n.election.granted)
			return false
		}
		if top.Value == nil {
			n.election.dropFrom(i)
			return true
		}
	}
}

// dropFrom removes the entries for instance i and later instances from the promises.
func (e *election) dropFrom(i Instance) {
	for k := range e.promises {
		p := &e.promises[k]
		if end := slices.IndexFunc(p.entries, func(e Entry) bool { return e.Instance >= i }); end >= 0 {
			p.entries = p.entries[:end]
		}
	}
}

// undecided records the instance that this node last failed to recover. It is used only for status
// reporting, and is cleared when a master is elected.
type undecided struct {
	instance Instance
	since    Time
	promised SeatSet // voters whose promises did not decide the instance
}

func (n *Node) noteUndecided(i Instance, promised SeatSet) {
	u := &n.election.undecided
	if u.instance != i {
		*u = undecided{instance: i, since: n.now}
	}
	u.promised |= promised
}

// undecidedPause returns the extra time to wait after a campaign that left an instance undecided. The
// other voters then campaign in turn, so that each of them can report the instance.
func (n *Node) undecidedPause() time.Duration {
	if n.proposer.role != RoleCandidate || n.election.undecided.instance <= n.learner.commit {
		return 0
	}
	return n.cfg.LeasePeriod
}

// Undecided describes an instance that keeps the cluster from electing a master. A value may have
// been chosen for it, and no node within reach holds a copy that is known to be that value.
type Undecided struct {
	Instance Instance
	// MayHold names the voters that have not responded and may hold an intact copy. If it is empty,
	// the cluster cannot recover by itself.
	MayHold []string
}

// Undecided returns the first instance that log corruption has left undecidable for at least two
// lease periods, or nil if there is none. Further instances may be affected.
func (n *Node) Undecided() *Undecided {
	u := &n.election.undecided
	grace := 2 * n.cfg.LeasePeriod
	if u.instance <= n.learner.commit || n.now < u.since.Add(grace) || n.Master() != NoSeat || n.learner.installing {
		return nil
	}
	result := &Undecided{Instance: u.instance}
	for _, seat := range n.identity.otherVoters {
		seenAt := n.learner.peers[seat].voterSeenAt
		absent := seenAt == 0 || n.now >= seenAt.Add(grace)
		if !u.promised.Has(seat) && absent {
			result.MayHold = append(result.MayHold, n.NameOf(seat))
		}
	}
	return result
}
