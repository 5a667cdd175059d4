package spec

// This file models leadership transfer (see tla/TLogLease.tla). The master stops admitting updates,
// revokes its lease and leaves its ballot permanently before it sends Release.

var handOverGuards = []guard{
	{name: "own", holds: func(s *State, a *Args) bool { return s.started(a.N, a.B) }},
	{name: "elected", holds: elected},
	{name: "left", holds: func(s *State, a *Args) bool { return s.nodes[a.N].ph == Follower }},
	{name: "nothing-open", holds: func(s *State, a *Args) bool {
		t := s.find(a.B)
		return t == nil || t.top <= s.nodes[a.N].com
	}},
}

func handOverEffect(s *State, a *Args) { s.messagesOf(a.B).handedOver = true }

var releaseGuards = []guard{
	{name: "told", holds: func(s *State, a *Args) bool {
		t := s.find(a.B)
		return t != nil && t.handedOver
	}},
}

// releaseEffect drops the node's lease grant if it was made in ballot a.B, which its master has
// given up. A restarted node also stops honouring any lease from an earlier ballot of that master.
func releaseEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	n.released = max(n.released, a.B)
	if n.grant == a.B || n.quarantined && n.grant.Owner() == a.B.Owner() && n.grant < a.B {
		n.grant = 0
		n.rem = 0
		n.quarantined = false
	}
}

// dropGuards allow a former master to drop its grant to itself once it has left its ballot.
var dropGuards = []guard{
	{name: "left", holds: func(s *State, a *Args) bool { return s.nodes[a.N].ph != Master }},
	{name: "own", holds: func(s *State, a *Args) bool {
		n := &s.nodes[a.N]
		return n.grant == 0 || s.started(a.N, n.grant)
	}},
}

func dropEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	n.grant = 0
	n.rem = 0
	n.quarantined = false
}
