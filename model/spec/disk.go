package spec

// This file models writes, fsync and replies. A reply is sent only after the preceding writes are
// durable. In a bounded model a sync covers all pending writes, whereas in trace mode it covers the
// writes up to a log position.

// write is a log write that is not yet durable.
type write struct {
	pos     Pos
	pro     Ballot // promised ballot after this write
	longest int64
	i       Inst // instance of the written entry, or 0 if there is no entry
	e       Entry
}

type replyKind uint8

const (
	replyPrepare replyKind = iota
	replyPromise
	replyVote
	replyAck
)

// reply is a message that must not be sent before the writes up to pos are durable.
type reply struct {
	pos  Pos
	kind replyKind
	b    Ballot
	i    Inst   // commit index for a Prepare or promise, instance for a vote
	r    uint64 // lease round
	log  log
}

// split reports whether a write and its fsync are separate steps on node n.
func (s *State) split(n int) bool {
	return s.cfg.Runs || s.cfg.SplitSync && s.cfg.Crashers.Has(n)
}

// diskPro returns the promise that would survive a crash of node n.
func (s *State) diskPro(n int) Ballot {
	if s.split(n) {
		return s.nodes[n].dpro
	}
	return s.nodes[n].pro
}

func (s *State) diskLog(n int) *log {
	if s.split(n) {
		return &s.nodes[n].dlog
	}
	return &s.nodes[n].log
}

// writePro records a promise of ballot b on node a.N.
func (s *State) writePro(a *Args, b Ballot) {
	n := &s.nodes[a.N]
	n.pro = b
	s.pend(a, write{})
}

// writeEntry stores entry e at instance i in the log of node a.N.
func (s *State) writeEntry(a *Args, i Inst, e Entry) {
	s.nodes[a.N].log.set(i, e)
	s.pend(a, write{i: i, e: e})
}

func (s *State) pend(a *Args, w write) {
	if !s.split(a.N) {
		return
	}
	n := &s.nodes[a.N]
	w.pos = a.Pos
	w.pro = n.pro
	w.longest = n.longest
	n.pend = append(n.pend, w)
}

// reply sends r as soon as the preceding writes of node a.N are durable.
func (s *State) reply(a *Args, r reply) {
	if !s.split(a.N) {
		s.send(a.N, &r)
		return
	}
	r.pos = a.Pos
	s.nodes[a.N].out = append(s.nodes[a.N].out, r)
}

// send adds a message from node n to the set of sent messages.
func (s *State) send(n int, r *reply) {
	switch r.kind {
	case replyPrepare:
		t := s.messagesOf(r.b)
		for _, com := range t.prepares {
			if com == r.i {
				return
			}
		}
		t.prepares = append(t.prepares, r.i)
	case replyPromise:
		t := s.messagesOf(r.b)
		// When a node repeats a promise, replace only its earlier promise with the same commit
		// index. Its other promises may still be in flight and remain usable.
		if s.cfg.Runs {
			t.forget(n, r.i)
		}
		t.promises = append(t.promises, promise{node: n, com: r.i, log: r.log})
	case replyVote:
		s.vote(n, r.b, r.i)
	case replyAck:
		s.ack(n, r.b, r.r)
	}
}

// forget removes the promises that node n made with the given commit index.
func (t *ballotMessages) forget(n int, com Inst) {
	kept := t.promises[:0]
	for _, p := range t.promises {
		if p.node != n || p.com != com {
			kept = append(kept, p)
		}
	}
	t.promises = kept
}

func (s *State) vote(n int, b Ballot, i Inst) {
	slot := s.slot(i)
	for k := range slot.p2b {
		if v := &slot.p2b[k]; v.b == b {
			v.set = v.set.With(n)
			return
		}
	}
	slot.p2b = append(slot.p2b, votes{b, Set(0).With(n)})
}

// syncEffect makes the pending writes of node a.N durable and sends the replies that were waiting
// for them. In trace mode, it covers only positions up to a.Pos.
func syncEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	n.synced = max(n.synced, a.Pos)
	k := 0
	for k < len(n.pend) && (!s.cfg.Runs || n.pend[k].pos <= a.Pos) {
		n.durable(&n.pend[k])
		k++
	}
	n.pend = n.pend[:copy(n.pend, n.pend[k:])]
	waits := n.out[:0]
	for k := range n.out {
		if s.cfg.Runs && n.out[k].pos > a.Pos {
			waits = append(waits, n.out[k])
			continue
		}
		s.send(a.N, &n.out[k])
	}
	n.out = waits
}

func (n *node) durable(w *write) {
	n.dpro = max(n.dpro, w.pro)
	n.dlongest = w.longest
	if w.i != 0 {
		n.dlog.set(w.i, w.e)
	}
}

// unsynced reports whether node n has writes or replies that are waiting for a sync.
func (s *State) unsynced(n int) bool {
	m := &s.nodes[n]
	if m.dpro != m.pro || len(m.out) > 0 {
		return true
	}
	for i := Inst(1); i <= max(m.log.last(), m.dlog.last()); i++ {
		if m.log.at(i) != m.dlog.at(i) {
			return true
		}
	}
	return false
}
