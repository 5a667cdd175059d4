package spec

// This file contains the methods with which other packages inspect and copy a State.

// Promised returns the ballot that node n has promised.
func (s *State) Promised(n int) Ballot { return s.nodes[n].pro }

// Commit returns the commit index of node n.
func (s *State) Commit(n int) Inst { return s.nodes[n].com }

// Phase returns the role of node n.
func (s *State) Phase(n int) Phase { return s.nodes[n].ph }

// CopyTo overwrites its argument with a deep copy of s, reusing the argument's memory.
func (s *State) CopyTo(to *State) {
	to.cfg = s.cfg
	to.seen = s.seen
	to.ncr = s.ncr
	to.nsn = s.nsn
	to.disabled = s.disabled
	to.nodes = resize(to.nodes, len(s.nodes))
	for k := range s.nodes {
		n, m := &s.nodes[k], &to.nodes[k]
		old := *m
		*m = *n
		m.log.e = append(old.log.e[:0], n.log.e...)
		m.dlog.e = append(old.dlog.e[:0], n.dlog.e...)
		m.out = append(old.out[:0], n.out...)
	}
	to.slots = resize(to.slots, len(s.slots))
	for k := range s.slots {
		x, y := &s.slots[k], &to.slots[k]
		y.p2a = append(y.p2a[:0], x.p2a...)
		y.p2b = append(y.p2b[:0], x.p2b...)
	}
	to.ballots = resize(to.ballots, len(s.ballots))
	for k := range s.ballots {
		x, y := &s.ballots[k], &to.ballots[k]
		old := *y
		*y = *x
		y.prepares = append(old.prepares[:0], x.prepares...)
		y.promises = append(old.promises[:0], x.promises...)
		y.acks = append(old.acks[:0], x.acks...)
	}
}

// resize returns a slice of length n. It preserves the existing elements up to the capacity of s,
// so that their buffers can be reused.
func resize[T any](s []T, n int) []T {
	if n <= cap(s) {
		return s[:n]
	}
	return append(s[:cap(s)], make([]T, n-cap(s))...)
}

// Nodes returns the number of nodes.
func (s *State) Nodes() int { return len(s.nodes) }

// Barrier returns the read barrier of master n, which is the last instance that it re-proposed at
// its election.
func (s *State) Barrier(n int) Inst { return s.nodes[n].bar }

// ProposedIn returns the value proposed for instance i in ballot b, or 0 if there is none.
func (s *State) ProposedIn(b Ballot, i Inst) Value {
	if i > 0 && i <= Inst(len(s.slots)) {
		for _, p := range s.slots[i-1].p2a {
			if p.B == b {
				return p.V
			}
		}
	}
	return 0
}

// PrepareCommit returns the commit index in the first Prepare of ballot b, or 0 if no Prepare has
// been sent.
func (s *State) PrepareCommit(b Ballot) Inst {
	if t := s.find(b); t != nil && len(t.prepares) > 0 {
		return t.prepares[0]
	}
	return 0
}

// AppendKey appends a canonical encoding of s to b. Equal states have equal encodings.
func (s *State) AppendKey(b []byte) []byte { return s.key(b) }
