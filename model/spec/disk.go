package spec

// This file models writes, fsync and replies. A reply is sent only after the preceding writes are
// durable. A sync covers all writes of a node.

type replyKind uint8

const (
	replyPrepare replyKind = iota
	replyPromise
	replyVote
)

// reply is a message that must not be sent before the preceding writes are durable.
type reply struct {
	kind replyKind
	b    Ballot
	i    Inst // commit index for a Prepare or promise, instance for a vote
	log  log
}

// split reports whether a write and its fsync are separate steps on node n.
func (s *State) split(n int) bool {
	return s.cfg.SplitSync && s.cfg.Crashers.Has(n)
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

// reply sends r as soon as the preceding writes of node a.N are durable.
func (s *State) reply(a *Args, r reply) {
	if !s.split(a.N) {
		s.send(a.N, &r)
		return
	}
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
		t.promises = append(t.promises, promise{node: n, com: r.i, log: r.log})
	case replyVote:
		s.vote(n, r.b, r.i)
	}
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

// syncEffect makes the writes of node a.N durable and sends the replies that were waiting for them.
func syncEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	n.dpro = n.pro
	n.dlog = n.log.clone()
	for k := range n.out {
		s.send(a.N, &n.out[k])
	}
	n.out = nil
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
