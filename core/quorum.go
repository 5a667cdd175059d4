package core

import (
	"fmt"
	"math/bits"
	"slices"
)

// Quorum defines which sets of votes are sufficient: a majority of the voters and, if zones are
// given, at least one voter from every zone (see locality.go and the TLogQuorums spec). A voter
// that was absent at bootstrap counts towards the total although it cannot vote.
type Quorum struct {
	voters SeatSet
	zones  []SeatSet
}

// Majority returns a Quorum that requires more than half of the voters.
func Majority(voters SeatSet) Quorum { return Quorum{voters: voters} }

// Met reports whether votes form a quorum. Votes from nodes that are not voters are ignored.
func (q Quorum) Met(votes SeatSet) bool {
	votes &= q.voters
	if 2*votes.Len() <= q.voters.Len() {
		return false
	}
	for _, zone := range q.zones {
		if votes&zone == 0 {
			return false
		}
	}
	return true
}

// String describes the quorum for status output and error messages, for example "2 of 3".
func (q Quorum) String() string {
	if len(q.zones) == 0 {
		return fmt.Sprintf("%d of %d", q.voters.Len()/2+1, q.voters.Len())
	}
	return fmt.Sprintf("%d of %d including a voter in each of %d datacentres", q.voters.Len()/2+1, q.voters.Len(), len(q.zones))
}

// maxEnumerated is the maximum number of voters whose subsets CheckIntersect enumerates.
const maxEnumerated = 15

// CheckIntersect verifies by enumeration that every set of voters that satisfies a overlaps every
// set that satisfies b. If not, the error names two disjoint sets. It also returns an error if
// either quorum is unsatisfiable or there are more than 15 voters.
//
// Paxos depends on this property. With disjoint quorums, a new master could be elected without
// learning of a chosen value, and could overwrite that value.
func CheckIntersect(a, b Quorum) error {
	all := a.voters | b.voters
	if all.Len() > maxEnumerated {
		return fmt.Errorf("core: cannot check the quorums of %d voters, the maximum is %d", all.Len(), maxEnumerated)
	}
	if !a.Met(a.voters) || !b.Met(b.voters) {
		return fmt.Errorf("core: no set of voters meets the quorum rules %v and %v", a, b)
	}
	// It is sufficient to check each set that satisfies a against its complement.
	for s := all; s != 0; s = (s - 1) & all {
		if a.Met(s) && b.Met(all&^s) {
			return fmt.Errorf("core: quorums %v and %v do not intersect: they are met by the disjoint node sets %v and %v", a, b, s, all&^s)
		}
	}
	return nil
}

// checkQuorums verifies that every election quorum intersects every quorum for updates, leases and
// elections. Update quorums are checked for the two extremes, with a vote required from every
// datacentre and from none. Every other set of required datacentres lies between the two, so its
// quorums intersect as well.
func (g *Genesis) checkQuorums(voters SeatSet) error {
	m := g.Membership()
	seatOf := func(name string) Seat { return g.Voters[slices.Index(namesOf(m.Voters), name)].Seat }
	elections := Majority(voters)
	for _, updates := range []Quorum{
		m.updateQuorum(g.Rule, nil, seatOf),
		m.updateQuorum(g.Rule, m.Datacentres(), seatOf),
		elections, // leases and elections use the same quorum
	} {
		if err := CheckIntersect(elections, updates); err != nil {
			return err
		}
	}
	return nil
}

// validateRule returns an error if the configured quorum rule cannot be used with the configured
// voters.
func (c *Config) validateRule() error {
	g := Genesis{Rule: c.Rule}
	full := map[string]bool{} // datacentres that have a non-witness voter
	for k, s := range c.Seats {
		switch {
		case s.Learner:
			continue
		case len(s.Datacentre) > MaxDatacentreBytes:
			return fmt.Errorf("core: datacentre %q of node %q has more than %d bytes", s.Datacentre, s.Name, MaxDatacentreBytes)
		case c.Rule == RuleLocality && s.Datacentre == "":
			return fmt.Errorf("core: quorum_rule = locality needs a datacentre for every voter, and node %q has none", s.Name)
		}
		full[s.Datacentre] = full[s.Datacentre] || !s.Witness
		g.Voters = append(g.Voters, Voter{Name: s.Name, Seat: Seat(k), Datacentre: s.Datacentre, Witness: s.Witness})
	}
	for _, dc := range g.Datacentres() {
		if c.Rule == RuleLocality && !full[dc] {
			return fmt.Errorf("core: datacentre %q has no full voter: under quorum_rule = locality every datacentre needs a voter that is not a witness", dc)
		}
	}
	return g.checkQuorums(c.voters())
}

// Len returns the number of nodes in the set.
func (s SeatSet) Len() int { return bits.OnesCount64(uint64(s)) }

// String formats the set as a list of indexes, for example "{0 2}".
func (s SeatSet) String() string {
	out := "{"
	for seat := range Seat(MaxSeats) {
		if s.Has(seat) {
			if len(out) > 1 {
				out += " "
			}
			out += fmt.Sprint(uint8(seat))
		}
	}
	return out + "}"
}
