package oracle

import "github.com/openvstorage/arakoon-go/core"

// Proposals is check proposal-from-quorum: an Accept in ballot b is justified by a quorum whose
// promises rule out everything else. Some quorum of acceptors must have promised b
// (or more) durably, so that their votes below b are final, and the value must be
// that of the highest of these votes, or there must be none.
type Proposals struct {
	ledgers []*Ledger // of all directories that there ever were
	ghost   *Ghost
	seen    map[proposal]uint64 // digest of what was proposed
	OnNew   func(core.Seat, core.Ballot, core.Instance, uint64)
}

type proposal struct {
	ballot   core.Ballot
	instance core.Instance
}

// NewProposals judges by these disks.
func NewProposals(ledgers []*Ledger, g *Ghost) *Proposals {
	return &Proposals{ledgers: append([]*Ledger(nil), ledgers...), ghost: g, seen: map[proposal]uint64{}}
}

// Retire keeps the ledger of a directory that is lost.
func (p *Proposals) Retire(l *Ledger) { p.ledgers = append(p.ledgers, l) }

// Sent judges the values of an Accept that leaves; each once, when it is new.
func (p *Proposals) Sent(env *core.Envelope) *Violation {
	m, ok := env.Msg.(*core.Accept)
	if !ok {
		return nil
	}
	for k, value := range m.Values {
		i, digest := m.From+core.Instance(k), DigestOf(value)
		before, known := p.seen[proposal{m.B, i}]
		if known && before != digest {
			return Violated("one-value-per-ballot", "n%d proposed two values at instance %d in ballot %v", env.From, i, m.B)
		}
		if known {
			continue
		}
		p.seen[proposal{m.B, i}] = digest
		p.ghost.noteMembers(i, digest, value)
		if p.OnNew != nil {
			p.OnNew(env.From, m.B, i, digest)
		}
		if chosen, ok := p.ghost.Chosen(i); ok && chosen == digest {
			continue // always safe, and votes for it may look like entries caught up
		}
		if !p.safe(m.B, i, digest) {
			return Violated("proposal-from-quorum", "n%d proposed at instance %d in ballot %v a value that follows from no quorum of durable promises: one that was accepted there before should be proposed again", env.From, i, m.B)
		}
	}
	return nil
}

// safe looks for a quorum that justifies the value.
func (p *Proposals) safe(b core.Ballot, i core.Instance, digest uint64) bool {
	var promised core.SeatSet
	for _, l := range p.ledgers {
		if l.VotesAt(i) && !l.Hard.Promised.Less(b) {
			promised = promised.With(l.seat)
		}
	}
	for q := promised; q != 0; q = (q - 1) & promised {
		if p.ghost.Configuration(i).Majority(q) && p.allows(q, b, i, digest) {
			return true
		}
	}
	return false
}

func (p *Proposals) allows(q core.SeatSet, b core.Ballot, i core.Instance, digest uint64) bool {
	var top Held
	found := false
	for _, l := range p.ledgers {
		if !q.Has(l.seat) || !l.VotesAt(i) {
			continue
		}
		if h, ok := l.voted(i, b); ok && (!found || top.Ballot.Less(h.Ballot)) {
			top = h
			found = true
		}
	}
	return !found || top.Digest == digest
}
