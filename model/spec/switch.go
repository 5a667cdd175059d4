package spec

import "slices"

// This file models membership changes (see tla/TLogSwitch.tla), which exist only in trace mode. The
// instances between two boundaries are decided as if by a separate cluster. A ballot belongs to the
// configuration in which it was started, only nodes in that configuration act in it, and only the
// voters of that configuration form quorums. Promises, grants and the chosen log carry over to the
// next configuration.

// Configuration is the set of voters that results from a membership change.
type Configuration struct {
	At      Inst  // instance of the log entry that contains the change
	From    Inst  // first instance that the new voters decide
	Members []int // member ID of each node, or 0 if the node does not vote
}

// AddConfiguration records the next membership change, which must already be chosen. Adding the
// same change again has no effect.
func (s *State) AddConfiguration(c Configuration) {
	if c.From > s.epochOf(^Inst(0)) {
		s.later = append(slices.Clip(s.later), c) // Clip forces a copy, because clones share the slice
	}
}

// Epoch returns the first instance of the current configuration of node n, or 0 for the initial
// configuration.
func (s *State) Epoch(n int) Inst { return s.nodes[n].epoch }

// deciding returns the configuration that decides instance i, or nil for the initial configuration.
func (s *State) deciding(i Inst) *Configuration {
	for k := len(s.later) - 1; k >= 0; k-- {
		if s.later[k].From <= i {
			return &s.later[k]
		}
	}
	return nil
}

func (s *State) epochOf(i Inst) Inst {
	if c := s.deciding(i); c != nil {
		return c.From
	}
	return 0
}

// voters returns the voters of the current configuration of node n.
func (s *State) voters(n int) (set Set) {
	c := s.deciding(s.nodes[n].epoch)
	if c == nil {
		return s.cfg.Voters
	}
	for k, id := range c.Members {
		if id != 0 {
			set = set.With(k)
		}
	}
	return set
}

// owns reports whether ballot b carries the member ID that node n has in the given epoch.
func (s *State) owns(n int, b Ballot, epoch Inst) bool {
	if c := s.deciding(epoch); c != nil {
		return n < len(c.Members) && c.Members[n] == b.Owner()+1
	}
	return b.Owner() == n
}

// started reports whether node n started ballot b, possibly in an earlier configuration.
func (s *State) started(n int, b Ballot) bool {
	if t := s.find(b); t != nil {
		return s.owns(n, b, t.epoch)
	}
	return s.owns(n, b, s.nodes[n].epoch)
}

// joins reports whether node n is a voter in a chosen configuration that it has not yet entered.
func (s *State) joins(n int) bool {
	return slices.ContainsFunc(s.later, func(c Configuration) bool {
		return c.From > s.nodes[n].epoch && n < len(c.Members) && c.Members[n] != 0
	})
}

// fills reports whether the master has committed a membership change that takes effect after its
// next instance. The master may then fill the instances up to the change, regardless of the
// pipeline window.
func fills(s *State, a *Args) bool {
	return slices.ContainsFunc(s.later, func(c Configuration) bool {
		return c.At <= s.nodes[a.N].maxCommit && s.next(a.N) < c.From
	})
}

// sameEpoch reports whether ballot a.B belongs to the node's current configuration.
func sameEpoch(s *State, a *Args) bool {
	t := s.find(a.B)
	return t == nil || t.epoch == s.nodes[a.N].epoch
}

// switched reports whether the node has entered the configuration that decides the instance after
// its commit index.
func switched(s *State, a *Args) bool {
	n := &s.nodes[a.N]
	return n.epoch >= s.epochOf(n.com+1)
}

// keptEpoch reports whether a restarted node has recovered the configuration that matches its
// commit index. Disk damage may have lowered the commit index. In that case a later configuration
// is also valid, provided that some node has committed all instances that precede it.
func keptEpoch(s *State, a *Args) bool {
	now := s.epochOf(a.I + 1)
	return a.Epoch == now || a.Epoch > now && a.Epoch == s.epochOf(a.Epoch) && s.chosenThrough(a.Epoch-1)
}

var switchGuards = []guard{
	{name: "left", holds: func(s *State, a *Args) bool { return s.nodes[a.N].ph == Follower }},
	{name: "reached", holds: func(s *State, a *Args) bool { return a.I == s.epochOf(s.nodes[a.N].com+1) }},
}

func switchEffect(s *State, a *Args) { s.nodes[a.N].epoch = a.I }
