package spec

// This file models the actions Restart, Follow, StepDown, Install and Take, which exist only in
// trace mode. Unlike Crash, Restart may recover writes that were not yet synced.

// survivingWrites returns the smallest number of pending writes that must have reached the disk to
// produce the recovered state in a. It returns -1 if no prefix of the pending writes does.
func (s *State) survivingWrites(a *Args) int {
	n := &s.nodes[a.N]
	disk := node{dpro: n.dpro, dlongest: n.dlongest, dlog: n.dlog.clone()}
	for k := 0; ; k++ {
		if disk.dpro == a.Pro && disk.dlongest == a.Period && s.restoredMatches(n, &disk.dlog, a) {
			return k
		}
		if k == len(n.pend) {
			return -1
		}
		disk.durable(&n.pend[k])
		// The writes of one step may be split into several batches. Each batch records the promise
		// and lease period as of the end of that step.
		for _, w := range n.pend[k+1:] {
			if w.pos != n.pend[k].pos {
				break
			}
			disk.dpro = max(disk.dpro, w.pro)
			disk.dlongest = w.longest
		}
	}
}

// restoredMatches reports whether the entries recovered above the commit index match the given disk
// contents. An entry that the node had committed before the restart may also match the chosen
// entry, because the node may have fetched it during catch-up.
func (s *State) restoredMatches(n *node, disk *log, a *Args) bool {
	for k, e := range a.Restored {
		i := a.I + 1 + Inst(k)
		if e != disk.at(i) && (i > n.maxCommit || !s.chose(i, e)) {
			return false
		}
	}
	for i := a.I + 1 + Inst(len(a.Restored)); i <= disk.last(); i++ {
		if disk.at(i).B != 0 {
			return false
		}
	}
	return true
}

// chose reports whether e contains the value chosen at instance i, with a ballot in which that
// value was proposed.
func (s *State) chose(i Inst, e Entry) bool {
	return s.slot(i).chosen == e.V && s.proposed(e.B, i, e.V)
}

var restartGuards = []guard{
	{name: "commit", holds: func(s *State, a *Args) bool {
		return a.Damaged || s.nodes[a.N].snap <= a.I && s.chosenThrough(a.I)
	}},
	{name: "epoch", holds: keptEpoch},
	{name: "disk", holds: func(s *State, a *Args) bool {
		return a.Damaged || s.nodes[a.N].nonVoting || s.survivingWrites(a) >= 0
	}},
}

// restartEffect resets the node to the state recovered from its disk. The recovered promise and
// votes are treated as sent, even if the crash lost the original responses, because the node may
// repeat them at any time in response to a retransmitted request.
//
// The commit index is written lazily, so a new voter can restart in a configuration from before it
// joined. Such a node has a promise, unlike a learner, and repeats its responses once it has
// entered its own configuration again.
func restartEffect(s *State, a *Args) {
	old := &s.nodes[a.N]
	n := node{pro: a.Pro, dpro: a.Pro, longest: a.Period, dlongest: a.Period, com: a.I,
		snap: min(old.snap, a.I), maxCommit: max(old.maxCommit, a.I), nonVoting: old.nonVoting, epoch: a.Epoch}
	n.log = log{base: a.I, e: append([]Entry(nil), a.Restored...)}
	n.dlog = n.log.clone()
	if a.Period > 0 && a.Pro != 0 {
		n.grant = a.Pro
		n.rem = a.Now + a.Period + 2*drift(a.Period)
		n.quarantined = true
	}
	*old = n
	if !n.nonVoting || n.pro != 0 && s.joins(a.N) {
		s.mayRepeat(a)
	}
}

func (s *State) mayRepeat(a *Args) {
	if t := s.find(a.Pro); t != nil && len(t.prepares) > 0 {
		com := t.prepares[len(t.prepares)-1]
		s.send(a.N, &reply{kind: replyPromise, b: a.Pro, i: a.I, log: s.suffix(a.N, com)})
	}
	for k, e := range a.Restored {
		if e.V != 0 {
			s.vote(a.N, e.B, a.I+1+Inst(k))
		}
	}
}

var followGuards = []guard{
	{name: "elected", holds: elected},
	{name: "higher", holds: higher},
	{name: "written", holds: written},
	{name: "voter", holds: keepsPromise},
}

// keepsPromise reports whether the node maintains a promise that is at least as high as every
// ballot in its log. This applies to current voters, former voters, and nodes that are about to
// become voters.
func keepsPromise(s *State, a *Args) bool {
	return mayVote(s, a) || s.nodes[a.N].pro != 0 || s.joins(a.N)
}

// written reports whether the action's writes are at a log position that has not been synced yet.
func written(s *State, a *Args) bool { return a.Pos > s.nodes[a.N].synced }

func elected(s *State, a *Args) bool {
	t := s.find(a.B)
	return t != nil && t.elected
}

// followEffect makes an acceptor adopt the ballot of an elected master without accepting an entry.
// The Accept action does both in one step.
func followEffect(s *State, a *Args) {
	s.writePro(a, a.B)
	s.nodes[a.N].leave()
}

var stepDownGuards = []guard{
	{name: "stands", holds: func(s *State, a *Args) bool { return s.nodes[a.N].ph != Follower }},
	{name: "ballot", holds: leadsIn},
}

func stepDownEffect(s *State, a *Args) { s.nodes[a.N].leave() }

var installGuards = []guard{
	{name: "idle", holds: func(s *State, a *Args) bool { return s.nodes[a.N].ph == Follower }},
	{name: "chosen", holds: func(s *State, a *Args) bool { return s.chosenThrough(a.I) }},
}

// chosenThrough reports whether the commit index of any node has ever reached instance i.
func (s *State) chosenThrough(i Inst) bool {
	for k := range s.nodes {
		if s.nodes[k].maxCommit >= i {
			return true
		}
	}
	return false
}

// installEffect installs a snapshot up to instance a.I. The snapshot is durable before it takes
// effect, and the node keeps its entries above it.
func installEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	n.snap = max(n.snap, a.I)
	if a.I > n.com {
		s.moveTo(n, a.I)
	}
}

// takeGuards determine whether a node may copy the next chosen entry from a peer. This action
// replaces CatchUp when a recorded run is checked. The peer may have restarted since it sent the
// entry, because chosen entries never change.
var takeGuards = []guard{
	{name: "idle", holds: func(s *State, a *Args) bool { return s.nodes[a.N].ph != Master }},
	{name: "next", holds: func(s *State, a *Args) bool { return a.I == s.nodes[a.N].com+1 }},
	{name: "chosen", holds: func(s *State, a *Args) bool { return s.chose(a.I, Entry{a.B, a.V}) }},
}

func takeEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	if own := n.log.at(a.I); own.B < a.B || own.lost() {
		s.writeEntry(a, a.I, Entry{a.B, a.V})
	}
	s.moveTo(n, a.I)
}
