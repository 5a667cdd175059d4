package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// choose records that a quorum has durably accepted v at instance i. It implements the agreement
// check: all quorums, in all ballots, must choose the same value for an instance.
func (g *ChosenLog) choose(i core.Instance, v Vote) *Violation {
	s := &g.Slots[i]
	if g.Override != nil {
		return nil
	}
	if s.Chosen && s.Digest != v.Digest {
		if g.Exceptions.Waive(exception.RolledBackMajority, s.predatesRollback(s.Digest) || s.predatesRollback(v.Digest)) {
			g.Override = &Override{Instance: i, Vote: v}
			return nil
		}
		return Violated("agreement", "instance %d: %s was chosen in ballot %v, but %s is now chosen in ballot %v by %v",
			i, g.nameChosen(i), s.Ballot, g.nameDigest(i, v.Digest), v.Ballot, v.Seats)
	}
	if !s.Chosen {
		s.Chosen = true
		s.Digest = v.Digest
		s.Ballot = v.Ballot
		return g.advance()
	}
	return nil
}

// Order returns the chosen prefix of the log, for checks that compare client histories with the log
// order.
func (g *ChosenLog) Order() model.ChosenLog { return model.ChosenLog{Last: g.Prefix, Value: g.Value} }
