package spec

// Vote says whether a node is a voter that has lost nothing: only such a one promises,
// accepts, grants and stands.
func (s *State) Vote(n int, may bool) { s.nodes[n].mute = !may }

// Lost tells that a node's disk is another one, and blank.
func (s *State) Lost(n int) { s.nodes[n] = node{reach: s.nodes[n].reach, mute: true} }

// Promised, Commit and Phase are the part of a node's state that its events report.
func (s *State) Promised(n int) Ballot { return s.nodes[n].pro }

// Commit returns a node's commit index.
func (s *State) Commit(n int) Inst { return s.nodes[n].com }

// Accepted returns the ballot of what a node has accepted above its commit index, durably
// or not; 0: nothing.
func (s *State) Accepted(n int, i Inst) Ballot { return s.nodes[n].log.at(i).B }

// Phase returns what a node does in a ballot of its own.
func (s *State) Phase(n int) Phase { return s.nodes[n].ph }

// Shift lets a node's positions be less by some from now on.
func (s *State) Shift(n int, by Pos) {
	m := &s.nodes[n]
	m.synced -= by
	for k := range m.pend {
		m.pend[k].pos -= by
	}
	for k := range m.out {
		m.out[k].pos -= by
	}
}

// Clone returns an independent copy.
func (s *State) Clone() *State { return s.clone() }

// CopyTo makes to the same state, reusing its memory.
func (s *State) CopyTo(to *State) {
	to.cfg = s.cfg
	to.seen = s.seen
	to.ncr = s.ncr
	to.nsn = s.nsn
	to.off = s.off
	to.later = s.later
	to.nodes = resize(to.nodes, len(s.nodes))
	for k := range s.nodes {
		n, m := &s.nodes[k], &to.nodes[k]
		old := *m
		*m = *n
		m.log.e, m.dlog.e = append(old.log.e[:0], n.log.e...), append(old.dlog.e[:0], n.dlog.e...)
		m.pend = append(old.pend[:0], n.pend...)
		m.out = append(old.out[:0], n.out...)
		m.due = append(old.due[:0], n.due...)
	}
	to.slots = resize(to.slots, len(s.slots))
	for k := range s.slots {
		x, y := &s.slots[k], &to.slots[k]
		y.p2a = append(y.p2a[:0], x.p2a...)
		y.p2b = append(y.p2b[:0], x.p2b...)
		y.chosen = x.chosen
	}
	to.tenures = resize(to.tenures, len(s.tenures))
	for k := range s.tenures {
		x, y := &s.tenures[k], &to.tenures[k]
		old := *y
		*y = *x
		y.prepares = append(old.prepares[:0], x.prepares...)
		y.promises = append(old.promises[:0], x.promises...)
		y.acks = append(old.acks[:0], x.acks...)
	}
}

// resize returns a slice of n elements that keeps the memory of all that there were.
func resize[T any](s []T, n int) []T {
	if n <= cap(s) {
		return s[:n]
	}
	return append(s[:cap(s)], make([]T, n-cap(s))...)
}

// Nodes returns how many nodes there are.
func (s *State) Nodes() int { return len(s.nodes) }

// Barrier returns the last instance that a master proposed again at its election.
func (s *State) Barrier(n int) Inst { return s.nodes[n].bar }

// ProposedIn returns what ballot b proposes at i; 0: nothing.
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

// Asked returns the commit index with which the owner of ballot b asks for promises.
func (s *State) Asked(b Ballot) Inst {
	if t := s.find(b); t != nil && len(t.prepares) > 0 {
		return t.prepares[0]
	}
	return 0
}

// AppendKey appends the state of a bounded model as bytes: equal for equal states.
func (s *State) AppendKey(b []byte) []byte { return s.key(b) }
