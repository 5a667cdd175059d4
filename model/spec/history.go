package spec

import "slices"

// This file adapts a state in trace mode to disasters, which are outside the fault model of the
// specification. Each history that results from one is checked with a state of its own.

// ForgetBallots discards the messages of all ballots, apart from proposals, votes and releases. It
// is called when disks are rolled back, because their owners may then start the same ballots again.
// No node may be candidate or master.
func (s *State) ForgetBallots() {
	for k := range s.ballots {
		t := &s.ballots[k]
		*t = ballotMessages{b: t.b, epoch: t.epoch, elected: t.elected, handedOver: t.handedOver, prepares: []Inst{0}}
		// A node that still has this promise repeats it if the ballot is started again.
		for n := range s.nodes {
			if s.nodes[n].dpro == t.b {
				t.promises = append(t.promises, promise{node: n, com: s.nodes[n].com, log: s.suffix(n, 0)})
			}
		}
	}
}

// Fork returns a copy of s in which nothing is chosen after instance shared. The caller must wipe
// the nodes whose commit index is higher.
func (s *State) Fork(shared Inst) *State {
	f := s.clone()
	for k := int(shared); k < len(f.slots); k++ {
		f.slots[k].chosen = 0
	}
	for k := range f.nodes {
		f.nodes[k].maxCommit = min(f.nodes[k].maxCommit, shared)
	}
	f.seen = min(f.seen, shared)
	f.later = slices.DeleteFunc(slices.Clone(f.later), func(c Configuration) bool { return c.At > shared })
	return f
}

// StartAfter turns an initial state into that of a recovered cluster, which starts with the given
// commit index. members contains the member ID of each node, or 0 for a node that does not vote.
func (s *State) StartAfter(commit Inst, members []int) {
	s.later = []Configuration{{Members: members}}
	for k := range s.nodes {
		s.nodes[k].maxCommit = commit
	}
}
