package spec

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// Clone returns a deep copy of s.
func (s *State) Clone() *State {
	c := *s
	c.nodes = slices.Clone(s.nodes)
	for k := range c.nodes {
		n := &c.nodes[k]
		n.log = n.log.clone()
		n.dlog = n.dlog.clone()
		n.out = slices.Clone(n.out)
	}
	c.slots = slices.Clone(s.slots)
	for k := range c.slots {
		c.slots[k].p2a = slices.Clone(c.slots[k].p2a)
		c.slots[k].p2b = slices.Clone(c.slots[k].p2b)
	}
	c.ballots = slices.Clone(s.ballots)
	for k := range c.ballots {
		t := &c.ballots[k]
		t.prepares = slices.Clone(t.prepares)
		t.promises = slices.Clone(t.promises)
		t.acks = slices.Clone(t.acks)
	}
	return &c
}

// key appends a canonical encoding of s to b, such that equal states of the specification have
// equal encodings. It omits fields that have no TLA+ variable, because they are determined by the
// other fields.
func (s *State) key(b []byte) []byte {
	for k := range s.nodes {
		b = s.nodes[k].key(b)
	}
	for i := range s.slots {
		b = s.slots[i].key(b)
	}
	order := make([]*ballotMessages, 0, len(s.ballots))
	for k := range s.ballots {
		if !s.ballots[k].empty() {
			order = append(order, &s.ballots[k])
		}
	}
	slices.SortFunc(order, func(x, y *ballotMessages) int { return cmp.Compare(x.b, y.b) })
	b = append(b, byte(len(order)))
	for _, t := range order {
		b = t.key(b)
	}
	return num(b, uint64(s.seen), uint64(s.ncr), uint64(s.nsn))
}

func num(b []byte, words ...uint64) []byte {
	for _, w := range words {
		b = binary.AppendUvarint(b, w)
	}
	return b
}

func (n *node) key(b []byte) []byte {
	b = num(b, uint64(n.pro), uint64(n.com), uint64(n.snap), uint64(n.dpro), uint64(n.ph), uint64(n.mb), uint64(n.bar))
	b = num(b, uint64(n.lease), uint64(n.lrem), n.lrnd, uint64(n.grant), uint64(n.rem))
	b = n.dlog.key(n.log.key(b))
	return sorted(b, n.out, func(b []byte, r *reply) []byte {
		return r.log.key(num(b, uint64(r.kind), uint64(r.b), uint64(r.i)))
	})
}

// key appends an encoding of the non-empty entries of the log to b.
func (l *log) key(b []byte) []byte {
	for i := l.base + 1; i <= l.last(); i++ {
		if e := l.at(i); e != (Entry{}) {
			b = num(b, uint64(i), uint64(e.B), uint64(e.V))
		}
	}
	return append(b, 0)
}

func (s *slot) key(b []byte) []byte {
	b = sorted(b, s.p2a, func(b []byte, e *Entry) []byte { return num(b, uint64(e.B), uint64(e.V)) })
	return sorted(b, s.p2b, func(b []byte, v *votes) []byte { return num(b, uint64(v.b), uint64(v.set)) })
}

// empty reports whether no messages have been sent in the ballot, apart from proposals and votes.
func (t *ballotMessages) empty() bool {
	return len(t.prepares)+len(t.promises)+len(t.acks) == 0 && t.cmt.last == 0 && t.lreq.last == 0
}

func (t *ballotMessages) key(b []byte) []byte {
	b = num(b, uint64(t.b), t.cmt.first, t.cmt.last, t.lreq.first, t.lreq.last)
	b = sorted(b, t.prepares, func(b []byte, com *Inst) []byte { return num(b, uint64(*com)) })
	b = sorted(b, t.promises, func(b []byte, p *promise) []byte { return p.log.key(num(b, uint64(p.node), uint64(p.com))) })
	return sorted(b, t.acks, func(b []byte, a *ack) []byte { return num(b, a.round, uint64(a.set)) })
}

// sorted appends the encodings of the elements of set to b, in sorted order and without duplicates.
func sorted[T any](b []byte, set []T, key func([]byte, *T) []byte) []byte {
	if len(set) == 0 {
		return append(b, 0)
	}
	keys := make([]string, len(set))
	for k := range set {
		keys[k] = string(key(nil, &set[k]))
	}
	slices.Sort(keys)
	keys = slices.Compact(keys)
	b = append(b, byte(len(keys)))
	for _, k := range keys {
		b = append(b, k...)
	}
	return b
}
