package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model"
)

// choose notes that a quorum holds one value in one ballot at instance i. It is check agreement: one
// value is chosen per instance, by whatever quorums, in whatever ballots.
func (g *Ghost) choose(i core.Instance, v Vote) *Violation {
	s := &g.Slots[i]
	if s.Chosen && s.Digest != v.Digest {
		return Violated("agreement", "instance %d: value %x was chosen in ballot %v, now %x in ballot %v by %v", i, s.Digest, s.Ballot,
			v.Digest, v.Ballot, v.Seats)
	}
	if !s.Chosen {
		s.Chosen = true
		s.Digest = v.Digest
		s.Ballot = v.Ballot
		return g.advance()
	}
	return nil
}

// Order is what is chosen, for checks that judge histories by it.
func (g *Ghost) Order() model.Chosen { return model.Chosen{Last: g.Prefix, Value: g.Value} }
