package spec

// This file models the actions CatchUp, Collapse and Crash.

// catchUpGuards determine whether a node may catch up from a peer. The TLA+ specification also
// requires the two nodes to differ. That condition is omitted here because the peer must be further
// ahead, which implies it.
var catchUpGuards = []guard{
	{name: "more", holds: func(s *State, a *Args) bool { return s.nodes[a.S].com > s.nodes[a.N].com }},
	{name: "idle", holds: func(s *State, a *Args) bool { return s.nodes[a.N].ph != Master }},
}

func catchUpEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	peer := &s.nodes[a.S]
	if peer.snap > n.com {
		s.snapshot(a, peer)
	}
	for i := max(n.com, n.snap) + 1; i <= peer.com; i++ {
		if own, e := n.log.at(i), peer.log.at(i); own.B <= e.B && own != e {
			n.log.set(i, e)
		}
	}
	n.com = peer.com
}

// snapshot installs the snapshot of peer on node a.N. The snapshot is durable before it takes
// effect.
func (s *State) snapshot(a *Args, peer *node) {
	n := &s.nodes[a.N]
	for i := Inst(1); i <= peer.snap; i++ {
		v := peer.log.at(i).V
		if i <= n.com {
			v = n.log.at(i).V
		}
		n.log.set(i, Entry{V: v})
	}
	n.snap = peer.snap
	s.covered(a.N)
}

// covered marks the entries of node k that its snapshot covers as durable.
func (s *State) covered(k int) {
	if !s.split(k) {
		return
	}
	n := &s.nodes[k]
	for i := Inst(1); i <= n.snap; i++ {
		n.dlog.set(i, n.log.at(i))
	}
}

var collapseGuards = []guard{
	{name: "budget", holds: func(s *State, a *Args) bool { return s.nsn < s.cfg.MaxSnap }},
	{name: "more", holds: func(s *State, a *Args) bool { return s.nodes[a.N].com > s.nodes[a.N].snap }},
}

func collapseEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	n.snap = n.com
	for i := Inst(1); i <= n.snap; i++ {
		n.log.set(i, Entry{V: n.log.at(i).V})
	}
	s.covered(a.N)
	s.nsn++
}

var syncGuards = []guard{
	{name: "split", holds: func(s *State, a *Args) bool { return s.split(a.N) }},
	{name: "news", holds: func(s *State, a *Args) bool { return s.unsynced(a.N) }},
}

var crashGuards = []guard{
	{name: "crasher", holds: func(s *State, a *Args) bool { return s.cfg.Crashers.Has(a.N) }},
	{name: "budget", holds: func(s *State, a *Args) bool { return s.ncr < s.cfg.MaxCrash }},
}

// crashEffect discards the node's in-memory state, including its lease grant. Because the lost
// grant may still be valid, the restarted node assumes that the owner of its promised ballot holds
// a lease for one full period.
func crashEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	s.ncr++
	n.pro = s.diskPro(a.N)
	n.log = s.diskLog(a.N).clone()
	n.com = n.snap
	n.out = nil
	n.leave()
	n.grant = 0
	n.rem = 0
	if s.cfg.MaxRound > 0 && n.pro != 0 {
		n.grant = n.pro
		n.rem = s.cfg.LeaseA - s.cfg.Drift
	}
}

func (l *log) clone() log { return log{l.base, append([]Entry(nil), l.e...)} }
