package core

import (
	"cmp"
	"slices"
)

// This file decides which nodes stop when two histories meet (specs: TLogHistories and TLogFounding). The two may
// be branches of one cluster (see branch.go), two clusters that were recovered from the same one, or a recovered
// cluster and the one that it was meant to replace (see succession.go).
//
// Both histories must stop if each may have acknowledged updates since they parted, because only an operator can
// choose which updates to give up. A history without such updates has nothing to lose, so its nodes yield. Otherwise
// one machine with an old disk, or one mistaken recovery, would stop a healthy cluster.
//
// Each node decides on the basis of its own log only. An acknowledged update is in the logs of a majority, and
// those nodes never yield. A node that has yielded keeps its files, and neither sends nor receives any message
// again. It therefore cannot stop the other history later, at a moment when that one has no master.

// A claim is the reason why the history of one node should continue.
type claim struct {
	// The field updates is set if the node holds an update that may have been acknowledged, and that the other
	// history may lack.
	updates bool
	// rank decides between two histories without such updates. Only the ranks of two claims that were
	// computed for the same encounter can be compared.
	rank Instance
}

func (c claim) outranks(other claim) bool {
	return !other.updates && (c.updates || c.rank > other.rank)
}

// yieldsTo is also true for two equal claims without updates. If this node sent a notice instead of yielding, it would
// stop the other nodes of its own history, and they may hold an update that it has not received yet (TLA+ model
// TLogHistories/bug-tie-stops).
func (c claim) yieldsTo(other claim) bool { return !c.updates && !c.outranks(other) }

// Yielded reports whether this node is obsolete because another history continues instead of its own, which had
// acknowledged no update since the two parted.
func (n *Node) Yielded() bool { return n.acceptor.voidID == yieldedID }

// FencedProvisionally reports whether this node is obsolete because of a successor that is not known to have any
// update. The other members of this node's cluster may then still serve.
func (n *Node) FencedProvisionally() bool { return n.acceptor.voidID == fencedID }

// AheadOfSuccessor reports whether this provisionally fenced node is ahead of its successor, which is the
// recovered cluster that has replaced its own. The node must hold all known updates of that cluster, and further ones.
// A recovery from this node would then keep more data.
func (n *Node) AheadOfSuccessor() bool {
	g := n.succession.genesis
	return n.FencedProvisionally() && g != nil && n.Notice().HasExtraUpdates && g.keptOnly(n.dataCluster(), n.Branch())
}

// quietFrom returns an instance from which this node's log certainly holds no update.
//
// Accepted entries count too, because the master may have acknowledged one of them and then failed.
func (n *Node) quietFrom() Instance {
	if n.acceptor.damage.any() {
		return noInstance
	}
	for i := n.acceptor.last(); i > n.learner.commit; i-- {
		if n.acceptor.entry(i).value.IsBatch() {
			return i + 1
		}
	}
	if n.Forming() {
		return n.identity.genesis.Start + 1
	}
	return n.branch.quietFrom
}

// Quiet reports whether this node's log certainly holds no update since its cluster was created.
func (n *Node) Quiet() bool {
	return n.identity.genesis != nil && n.quietFrom() <= n.identity.genesis.Start+1
}

// mayHoldUpdateFrom reports whether the sender's log may hold an update at instance i or later.
func (e *Envelope) mayHoldUpdateFrom(i Instance) bool {
	return cmp.Or(e.QuietFrom, e.Branch.Commit+1) > i
}

// branchClaims returns the claims of this node and of the sender, whose branch conflicts with this node's. Of two
// branches without updates, the one with the newer voters continues.
//
// Both branches are assumed to have updates if the message does not show where they diverged, or if its sender has
// already stopped because of a conflict. A sender that refuses this node as removed continues in any case, so its
// claim always wins.
func (n *Node) branchClaims(env *Envelope) (own, theirs claim) {
	barrier, known := n.Branch().partedAt(env.Branch)
	if !known || env.Msg.Kind() == KindObsolete {
		return claim{updates: true}, claim{updates: true}
	}
	claimOf := func(e *Envelope) claim {
		// Before its barrier, the master chose the entries that it had recovered, and acknowledged them to no
		// client. The other branch may have acknowledged different values in those instances.
		since := barrier
		if _, hasBarrier := e.Branch.Lineage.tagAt(barrier); !hasBarrier {
			since -= min(since-1, n.identity.genesis.ChangeDelay())
		}
		return claim{updates: e.mayHoldUpdateFrom(since) || e.Msg.Kind() == KindRemoval, rank: e.Epoch}
	}
	self := n.envelope(env.From, &Probe{})
	return claimOf(&self), claimOf(env)
}

// isSibling reports whether g belongs to another cluster that shares an ancestor with this one.
func (n *Node) isSibling(g *Genesis) bool {
	own := n.identity.genesis
	return own != nil && g.Cluster != own.Cluster &&
		slices.ContainsFunc(g.Ancestors, func(a Ancestor) bool { return own.Ancestor(a.Cluster) != nil })
}

// siblingClaim returns the claim of the sender of an Identity against the sibling with the genesis other.
//
// A cluster that has never served has no claim to continue, even if its recovery has kept more updates. The
// operator gave those updates up with the first recovery, and a mistaken second recovery must not stop the
// cluster that serves.
func siblingClaim(env *Envelope, other *Genesis) claim {
	m := env.Msg.(*Identity)
	updates := env.mayHoldUpdateFrom(m.Genesis.Start + 1)
	if served := updates || env.Branch.Commit > m.Genesis.Start && !m.Forming; !served {
		return claim{}
	}
	return claim{updates: updates || !other.keptAllOf(m.Genesis), rank: 1}
}

// keptLessThan reports whether this node is the survivor of a forming cluster, and the recovery of the sibling has kept
// all of its data and more.
//
// That is the state after an operator has corrected a mistaken recovery, and has started its survivor again. The
// former voters could join either cluster. If they chose this one, the sibling would yield with the only copy of
// acknowledged updates (TLA+ model TLogFounding/bug-lesser-survivor-stays).
func (n *Node) keptLessThan(sibling *Genesis) bool {
	own := n.identity.genesis
	isSurvivor := n.Forming() && n.members.founder().Name == n.NameOf(n.cfg.Self)
	return isSurvivor && sibling.keptAllOf(own) && sibling.parent().Through > own.parent().Through
}

// meetSibling compares this node's cluster with a sibling. If neither has served yet, both keep running, because only
// one of them can gain a majority. The exception is a survivor whose recovery has kept less data (see keptLessThan).
//
// If both must stop, the node responds with its own genesis, which stops the sibling too. It repeats that for each
// response to its probes, but only for the sibling that has stopped it. The operator may keep that sibling's branch,
// and the cluster that is recovered from it must not be stopped again.
func (n *Node) meetSibling(env *Envelope, m *Identity) {
	s := &n.succession
	self := n.envelope(env.From, n.describeCluster())
	own := siblingClaim(&self, m.Genesis)
	theirs := siblingClaim(env, n.identity.genesis)
	responds := m.ProcessID == n.cfg.ProcessID
	switch {
	case n.Obsolete():
		responds = responds && s.sibling == m.Genesis.Cluster
	case own.rank == 0 && n.keptLessThan(m.Genesis):
		n.becomeObsolete(yieldedID)
		responds = false
	case theirs.rank == 0, own.outranks(theirs):
	case own.yieldsTo(theirs):
		n.becomeObsolete(yieldedID)
		responds = false
	default:
		n.becomeObsolete(conflictID)
		n.branch.conflicting = n.branch.conflicting.With(env.From)
		s.sibling = m.Genesis.Cluster
		responds = true
	}
	if responds {
		n.sendGenesis(env)
	}
}

// meetSuccessor handles the genesis of a cluster that was created to replace this node's.
//
// A successor without updates does not fence a node that has a master, because the recovery was then a mistake.
// Entries that the recovery has kept count as updates if a serving master lacks them, as it does after a rollback.
//
// The master of a forming cluster does not count, because it serves no client and so never makes the successor yield.
// Otherwise a founder that returns after an operator has given it up would wait for its voters, while those voters wait
// for it in the successor.
func (n *Node) meetSuccessor(env *Envelope, g *Genesis) {
	serves := n.now < n.LeaseEnd()
	switch {
	case env.mayHoldUpdateFrom(g.Start + 1), serves && !g.keptOnly(n.Cluster(), n.Branch()):
		n.becomeObsolete(replacedID)
	case n.Master() == NoSeat, n.Forming():
		n.becomeObsolete(fencedID)
	default:
		n.outlive(env, g.Cluster)
		return
	}
	s := &n.succession
	s.cluster = g.Cluster
	s.genesis = g
	s.via = env.From
	s.viaDisk = env.FromInc
}

// outlive makes the sender, a member of the given successor, yield to this node's cluster.
//
// A majority must have renewed the lease since this node learned of the successor. A master that has just lost its
// voters would otherwise stop the recovery that their loss has made necessary.
func (n *Node) outlive(env *Envelope, successor Incarnation) {
	p := &n.learner.peers[env.From]
	if p.successor != successor {
		p.successor = successor
		p.successorSince = n.now
	}
	if n.now < n.LeaseEnd() && n.ConfirmedAt() >= p.successorSince {
		n.sendToDisk(env.From, env.FromInc, &Identity{Outlives: successor})
	}
}

// onOutlived handles the report of an ancestor's master that it still serves. This node yields unless it has accepted
// an update in the meantime, in which case its next message fences that master.
func (n *Node) onOutlived(env *Envelope, successor Incarnation) {
	addressed := env.ToInc == n.cfg.Incarnation && successor == n.Cluster() && !n.fromRemoved(env)
	if addressed && n.Quiet() {
		n.becomeObsolete(yieldedID)
	}
}
