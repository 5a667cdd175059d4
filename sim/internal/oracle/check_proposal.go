package oracle

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// Proposals implements the proposal-from-quorum check, the Paxos rule for choosing a value to
// propose. For each Accept in ballot b, some quorum must have durably promised b or a higher
// ballot, which makes its votes below b final. If that quorum has such votes, the proposed value
// must be that of the vote with the highest ballot.
type Proposals struct {
	ledgers []*Ledger // durable contents of all logs, including those on lost disks
	log     *ChosenLog
	seen    map[proposal]uint64 // digest of each proposed value
	OnNew   func(core.Seat, core.Ballot, core.Instance, uint64)
}

type proposal struct {
	ballot   core.Ballot
	instance core.Instance
}

// NewProposals returns a check that uses the given ledgers.
func NewProposals(ledgers []*Ledger, g *ChosenLog) *Proposals {
	return &Proposals{ledgers: append([]*Ledger(nil), ledgers...), log: g, seen: map[proposal]uint64{}}
}

// Retire adds the ledger of a lost disk, whose promises and votes can still justify a proposal.
// It keeps a copy, which counts only where the disk is a voter in this check's branch.
func (p *Proposals) Retire(l *Ledger) {
	if l.log == nil { // the disk never belonged to a cluster
		return
	}
	retired := *l
	retired.log = p.log
	p.ledgers = append(p.ledgers, &retired)
}

// Sent checks the values in an outgoing Accept. A retransmitted value only has to match the
// original proposal.
func (p *Proposals) Sent(env *core.Envelope) *Violation {
	m, ok := env.Msg.(*core.Accept)
	if !ok {
		return nil
	}
	for k, value := range m.Values {
		i := m.From + core.Instance(k)
		digest := DigestOf(value)
		before, known := p.seen[proposal{m.B, i}]
		if known && before != digest {
			return Violated("one-value-per-ballot", "n%d proposed two values at instance %d in ballot %v: %s and %s",
				env.From, i, m.B, p.log.nameDigest(i, before), nameValue(value))
		}
		if known {
			continue
		}
		p.seen[proposal{m.B, i}] = digest
		p.log.noteMembers(i, digest, value)
		if p.OnNew != nil {
			p.OnNew(env.From, m.B, i, digest)
		}
		if chosen, ok := p.log.Chosen(i); ok && chosen == digest {
			// Proposing the chosen value is always safe, so skip the search for a quorum of
			// promises. That search could fail wrongly, because a vote for a chosen value can look
			// like an entry that was copied during catch-up.
			continue
		}
		if !p.safe(m.B, i, digest) {
			return Violated("proposal-from-quorum", "n%d proposed a value at instance %d in ballot %v that no quorum of durable promises allows "+
				"(a previously accepted value must be proposed again)\nProposed: %s%s",
				env.From, i, m.B, nameValue(value), p.describeVotes(m.B, i))
		}
	}
	return nil
}

// describeVotes returns a line for each voter of instance i, with its promise and its last vote below b.
func (p *Proposals) describeVotes(b core.Ballot, i core.Instance) (text string) {
	for _, l := range p.ledgers {
		if !p.counts(l, i) {
			continue
		}
		text += fmt.Sprintf("\nn%d has durably promised %v", l.seat, l.Hard.Promised)
		if h, ok := l.voted(i, b); ok {
			text += fmt.Sprintf(", and accepted %s in ballot %v", p.log.nameDigest(i, h.Digest), h.Ballot)
		}
	}
	return text
}

// safe reports whether some quorum of promises allows proposing the value with the given digest.
func (p *Proposals) safe(b core.Ballot, i core.Instance, digest uint64) bool {
	var promised, damaged core.SeatSet
	for _, l := range p.ledgers {
		if !p.counts(l, i) || l.Hard.Promised.Less(b) {
			continue
		}
		promised = promised.With(l.seat)
		if l.EverDamaged {
			damaged = damaged.With(l.seat)
		}
	}
	c := p.log.Configuration(i)
	// If votes were lost to corruption, a majority must still have promised, but it is enough to
	// know the votes of a set that intersects every majority (see tla/TLogRepair.tla).
	lossy := false
	for q := promised; q != 0; q = (q - 1) & promised {
		if c.Majority(q) && p.allows(q, b, i, digest) {
			return true
		}
		lossy = lossy || c.Majority(q|damaged) && !c.Majority(c.Seats&^q) && p.allows(q, b, i, digest)
	}
	return p.log.Exceptions.Waive(exception.LostVotes, lossy)
}

func (p *Proposals) allows(q core.SeatSet, b core.Ballot, i core.Instance, digest uint64) bool {
	var top Held
	found := false
	for _, l := range p.ledgers {
		if !q.Has(l.seat) || !p.counts(l, i) {
			continue
		}
		if h, ok := l.voted(i, b); ok && (!found || top.Ballot.Less(h.Ballot)) {
			top = h
			found = true
		}
	}
	return !found || top.Digest == digest
}

// counts reports whether l is the log of a voter of instance i in this cluster, as opposed to a
// cluster that this one has replaced or that has replaced it.
func (p *Proposals) counts(l *Ledger, i core.Instance) bool {
	return l.VotesAt(i) && l.Genesis.Cluster == p.log.Genesis.Cluster
}
