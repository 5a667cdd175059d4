package core

import "slices"

// This file takes a recovered, restored or cloned cluster from its first voter, the survivor, to all the
// voters that it was created for (spec: TLogFounding).
//
// An operator can create several clusters from the same data, for example by restoring one backup on every
// machine. Each has a single voter, so all of them could accept updates at once. The survivor therefore
// elects no master until a majority of the intended voters has stored its genesis. A disk stores only one
// genesis, so neither a second new cluster nor the old cluster has a majority of these nodes left.
//
// That argument fails if the operator overrides the wait, empties a node twice, or gives a new machine the
// name of a running node. The notices of succession.go then stop the old cluster, and meetSibling stops
// two successors that exchange a message. Nothing stops a clone, which has no ancestor.

// ServeAlone is an operator's statement that the voters for which the survivor waits are gone. It lasts until
// the process ends, but the wait never returns once the node has been master. It also overrides the rules of
// solitary.go for good.
type ServeAlone struct{}

func (ServeAlone) isInput() {}

// AwaitedVoters returns the intended voters that have not joined this node's new cluster, and how many of
// them must join before this node may campaign. needed is 0 if the node does not wait for any.
func (n *Node) AwaitedVoters() (absent []string, needed int) {
	if n.identity.member == 0 || n.Obsolete() || n.foundingWaitEnded() {
		return nil, 0
	}
	g := n.identity.genesis
	joined := n.returningVoters()
	absent = slices.DeleteFunc(slices.Clone(g.Returning), func(name string) bool { return slices.Contains(joined, name) })
	return absent, max(0, int(g.Awaited)-len(joined))
}

func (n *Node) awaitsVoters() bool {
	_, needed := n.AwaitedVoters()
	return needed > 0
}

// foundingWaitEnded reports whether this voter may campaign regardless of how many voters have joined.
func (n *Node) foundingWaitEnded() bool { return n.hasHadMaster() || n.election.alone }

// hasHadMaster reports whether this node's log shows that its cluster has elected a master. An accepted entry
// is enough, because the commit index may not have reached the disk before a crash.
func (n *Node) hasHadMaster() bool { return n.acceptor.last() > n.identity.genesis.Start }

// hasAncestors reports whether this node belongs to a cluster that has replaced another one.
func (n *Node) hasAncestors() bool {
	return n.identity.genesis != nil && len(n.identity.genesis.Ancestors) > 0
}

// isSibling reports whether g belongs to another cluster that shares an ancestor with this one.
func (n *Node) isSibling(g *Genesis) bool {
	own := n.identity.genesis
	return own != nil && g.Cluster != own.Cluster &&
		slices.ContainsFunc(g.Ancestors, func(a Ancestor) bool { return own.Ancestor(a.Cluster) != nil })
}

// meetSibling stops this node if the sender's cluster has elected a master. That cluster may have acknowledged
// updates, so this one must not accept any. A sibling that still waits stops no node, because a mistaken second
// recovery would otherwise stop the cluster that the first one has created.
//
// The node responds with its own genesis, which stops the sibling too if this cluster has also had a master.
// It repeats that for each response to its probes, but only for the sibling that has stopped it. The operator
// may keep that sibling's branch, and the cluster that is recovered from it must not be stopped again.
func (n *Node) meetSibling(env *Envelope, m *Identity) {
	s := &n.succession
	stops := !n.Obsolete() && env.Branch.Commit > m.Genesis.Start
	if stops {
		n.becomeObsolete(conflictID)
		n.branch.conflicting = n.branch.conflicting.With(env.From)
		s.sibling = m.Genesis.Cluster
	}
	probed := m.ProcessID == n.cfg.ProcessID && (!n.Obsolete() || s.sibling == m.Genesis.Cluster)
	if stops || probed {
		n.sendGenesis(env)
	}
}

// contactFormerMembers probes the learners of a recovered cluster that have not reported recently.
// Their machines may still run as members of the old cluster, without knowing this node's address.
func (n *Node) contactFormerMembers() {
	if !n.hasAncestors() {
		return
	}
	for _, l := range n.members.Learners {
		if seat := n.SeatOf(l.Name); !n.hasApplicant(seat) {
			n.send(seat, &Probe{ProcessID: n.cfg.ProcessID})
		}
	}
}

// inviteFormerMember sends the genesis to an empty learner of a recovered cluster that has responded
// to a probe. That node asks only the voters in its configuration file, which may all be gone.
func (n *Node) inviteFormerMember(env *Envelope) {
	m, ok := env.Msg.(*Identity)
	empty := ok && m.Genesis == nil
	if !empty || !n.hasAncestors() || n.Obsolete() || n.fromWrongAddress(env) {
		return
	}
	if findMember(n.members.Learners, n.NameOf(env.From)) != nil {
		n.sendGenesis(env)
	}
}

// returningVoters returns the former voters that are ready to be considered for promotion. They
// wait while an operator's request is in progress. A former voter that is down blocks no other
// change, because it is never recorded in Membership.Joining.
func (n *Node) returningVoters() (names []string) {
	g := n.identity.genesis
	for _, name := range g.Returning {
		if n.members.Joining == "" && g.AwaitsReturn(n.members.Membership, name) && n.hasApplicant(n.SeatOf(name)) {
			names = append(names, name)
		}
	}
	return names
}
