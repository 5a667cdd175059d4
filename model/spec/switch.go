package spec

import "slices"

// Changes of voters (tla/TLogSwitch.tla), in runs only. The instances between two boundaries
// are decided by a cluster of their own: a ballot belongs to the configuration in which it was
// started, only nodes in that configuration act in it, and only its voters make a quorum. Promises,
// grants and the chosen log are carried over.

// Configuration is the voters behind a boundary.
type Configuration struct {
	At      Inst  // of the entry that names them
	From    Inst  // the first instance that they decide
	Members []int // member ids by node; 0: no vote
}

// Changed tells of the next change of voters, once it is chosen. Telling it again does nothing.
func (s *State) Changed(c Configuration) {
	if c.From > s.epochOf(^Inst(0)) {
		s.later = append(slices.Clip(s.later), c) // copies of a state share the list
	}
}

// Epoch returns the first instance of the configuration that a node is in; 0 for the founders'.
func (s *State) Epoch(n int) Inst { return s.nodes[n].epoch }

// deciding returns the configuration that decides instance i; nil: the founders do.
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

// voters returns those of the configuration that node n is in.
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

// owns says whether b bears the member id that node n has in an epoch.
func (s *State) owns(n int, b Ballot, epoch Inst) bool {
	if c := s.deciding(epoch); c != nil {
		return n < len(c.Members) && c.Members[n] == b.Owner()+1
	}
	return b.Owner() == n
}

// started says whether node n is the one that started b, perhaps before a boundary.
func (s *State) started(n int, b Ballot) bool {
	if t := s.find(b); t != nil {
		return s.owns(n, b, t.epoch)
	}
	return s.owns(n, b, s.nodes[n].epoch)
}

// joins says whether a chosen change gives node n a vote behind a boundary that it has yet to pass.
func (s *State) joins(n int) bool {
	return slices.ContainsFunc(s.later, func(c Configuration) bool {
		return c.From > s.nodes[n].epoch && n < len(c.Members) && c.Members[n] != 0
	})
}

// fills: a master that knows of a change may propose all that is left before its boundary.
func fills(s *State, a *Args) bool {
	return slices.ContainsFunc(s.later, func(c Configuration) bool {
		return c.At <= s.nodes[a.N].reach && s.next(a.N) < c.From
	})
}

// sameEpoch: the ballot belongs to the configuration that the node is in.
func sameEpoch(s *State, a *Args) bool {
	t := s.find(a.B)
	return t == nil || t.epoch == s.nodes[a.N].epoch
}

// switched: the node's configuration still has something to decide.
func switched(s *State, a *Args) bool {
	n := &s.nodes[a.N]
	return n.epoch >= s.epochOf(n.com+1)
}

// keptEpoch: a restart finds the configuration of its commit index. Where damage has set that index
// back, it may find a later one, whose boundary was reached.
func keptEpoch(s *State, a *Args) bool {
	now := s.epochOf(a.I + 1)
	return a.Epoch == now || a.Epoch > now && a.Epoch == s.epochOf(a.Epoch) && s.chosenThrough(a.Epoch-1)
}

var switchGuards = []guard{
	{name: "left", holds: func(s *State, a *Args) bool { return s.nodes[a.N].ph == Follower }},
	{name: "reached", holds: func(s *State, a *Args) bool { return a.I == s.epochOf(s.nodes[a.N].com+1) }},
}

func switchEffect(s *State, a *Args) { s.nodes[a.N].epoch = a.I }
