package spec

// invariants lists the invariants of tla/TLogPaxos.tla, in the same order.
var invariants = []struct {
	name  string
	holds func(*State) bool
}{
	{"Agreement", func(s *State) bool { return s.agreement(s.accepts) }},
	{"OneProposal", oneProposal},
	{"PrefixCommit", prefixCommit},
	{"PromiseDurability", promiseDurability},
	{"NoHoles", noHoles},
	{"LeaseExclusion", leaseExclusion},
	{"OwnGrant", ownGrant},
	{"LinearRead", linearRead},
	{"AckedChosen", ackedChosen},
	{"InEveryZone", inEveryZone},
	{"MajorityAgreement", func(s *State) bool { return s.agreement(s.cfg.Voters.majority) }},
}

// ViolatedInvariant returns the name of the first invariant that s violates, or "" if all hold.
func (s *State) ViolatedInvariant() string {
	for _, inv := range invariants {
		if !inv.holds(s) {
			return inv.name
		}
	}
	return ""
}

// chosenAt returns the values that are chosen at instance i under the given quorum rule.
func (s *State) chosenAt(i Inst, quorum func(Set) bool) (values []Value) {
	if i == 0 || i > Inst(len(s.slots)) {
		return nil
	}
	for _, p := range s.slots[i-1].p2a {
		if quorum(s.voted(p.B, i)) {
			values = append(values, p.V)
		}
	}
	return values
}

func (s *State) isChosen(i Inst, v Value) bool {
	for _, w := range s.chosenAt(i, s.accepts) {
		if w == v {
			return true
		}
	}
	return false
}

func (s *State) agreement(quorum func(Set) bool) bool {
	for i := range s.slots {
		values := s.chosenAt(Inst(i+1), quorum)
		for _, v := range values {
			if v != values[0] {
				return false
			}
		}
	}
	return true
}

// oneProposal checks that each ballot proposes at most one value per instance.
func oneProposal(s *State) bool {
	for i := range s.slots {
		for k, p := range s.slots[i].p2a {
			for _, q := range s.slots[i].p2a[:k] {
				if p.B == q.B && p.V != q.V {
					return false
				}
			}
		}
	}
	return true
}

// prefixCommit checks that every entry up to a node's commit index contains the chosen value.
func prefixCommit(s *State) bool {
	for k := range s.nodes {
		n := &s.nodes[k]
		for i := Inst(1); i <= n.com; i++ {
			if !s.isChosen(i, n.log.at(i).V) {
				return false
			}
		}
	}
	return true
}

// promiseDurability checks that every vote and promise that has been sent is durable on its sender.
func promiseDurability(s *State) bool {
	for k := range s.ballots {
		for _, p := range s.ballots[k].promises {
			if s.diskPro(p.node) < s.ballots[k].b {
				return false
			}
		}
	}
	for i := range s.slots {
		for _, v := range s.slots[i].p2b {
			for n := range s.nodes {
				if v.set.Has(n) && !s.keeps(n, Inst(i+1), v.b) {
					return false
				}
			}
		}
	}
	return true
}

func (s *State) keeps(n int, i Inst, b Ballot) bool {
	return s.diskPro(n) >= b && (i <= s.nodes[n].snap || s.diskLog(n).at(i).B >= b)
}

func noHoles(s *State) bool {
	for k := range s.nodes {
		l := &s.nodes[k].log
		for i := Inst(2); s.cfg.HoleFree && i <= l.last(); i++ {
			if l.at(i) != (Entry{}) && l.at(i-1) == (Entry{}) {
				return false
			}
		}
	}
	return true
}

func leaseExclusion(s *State) bool {
	held := 0
	for k := range s.nodes {
		if s.nodes[k].lease > 0 {
			held++
		}
	}
	return held <= 1
}

// ownGrant checks that a master's lease grant to itself lasts at least as long as its lease.
func ownGrant(s *State) bool {
	for k := range s.nodes {
		if n := &s.nodes[k]; n.lease > 0 && (n.rem < n.lease || n.grant.Owner() != k) {
			return false
		}
	}
	return true
}

// linearRead checks that a node that may serve reads has committed every instance that any client
// has seen.
func linearRead(s *State) bool {
	for k := range s.nodes {
		if n := &s.nodes[k]; n.ph == Master && n.lease > 0 && n.com >= n.bar && n.com < s.seen {
			return false
		}
	}
	return true
}

func ackedChosen(s *State) bool {
	for i := Inst(1); i <= s.seen; i++ {
		if len(s.chosenAt(i, s.accepts)) == 0 {
			return false
		}
	}
	return true
}

// inEveryZone checks that every chosen batch is on a disk in every datacentre.
func inEveryZone(s *State) bool {
	for i := Inst(1); i <= Inst(len(s.slots)); i++ {
		if len(s.cfg.Zones) > 0 && len(s.chosenAt(i, s.accepts)) > 0 && !s.everywhere(i) {
			return false
		}
	}
	return true
}

func (s *State) everywhere(i Inst) bool {
	for _, z := range s.cfg.Zones {
		there := false
		for n := range s.nodes {
			there = there || z.Has(n) && (i <= s.nodes[n].snap || s.isChosen(i, s.diskLog(n).at(i).V))
		}
		if !there {
			return false
		}
	}
	return true
}
