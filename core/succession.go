package core

import (
	"cmp"
	"math"
	"slices"
)

// This file stops the members of a cluster that has been replaced by a recovered one (see ancestor.go), or
// that must be replaced because it has two branches (see branch.go). The documents for operators call this
// fencing. Here such a node is called obsolete, because this code uses the word "fence" for a mechanism of
// forwarding.
//
//	old member                              member of the successor
//	any message, with the old cluster ---->
//	                                  <---- Identity, with a genesis that lists the old cluster
//	becomes obsolete, durably
//	Obsolete, to every old member that it reaches and to the successor
//
// This rule applies without exception once the successor may have acknowledged an update. Until then the
// recovery may be a mistake. The successor therefore stops only old members that have no master, and those
// members do not pass the notice on (see yield.go).
//
// An obsolete node never votes, leads or sends data again. Node.Step ignores most of its inputs, and the
// host drops its other messages (see SentWhenObsolete). The host compares its log with the recovery point,
// and either replaces it with an empty node or leaves it in this state.
//
// A recovery cannot be undone, so a delayed message about one is still true. The message counts
// only if it contains the random IDs of the cluster and of the recipient's disk, and its sender was
// not removed. A peer that meets these conditions can already make a node fetch entries from it.

// Obsolete informs the recipient that the sender's cluster has ended.
type Obsolete struct {
	// Successor is the recovered cluster, or zero if the sender has not learned of it since it started.
	Successor Incarnation
	// HasExtraUpdates is set if the sender may hold updates that Successor lacks. Without a Successor, it
	// means that the sender has stopped because of a conflict.
	HasExtraUpdates bool
}

// Kind implements Message.
func (*Obsolete) Kind() MessageKind { return KindObsolete }

// ReportsConflict reports whether the sender has stopped because of a conflict, and knows no successor.
func (m *Obsolete) ReportsConflict() bool { return m.HasExtraUpdates && m.Successor.IsZero() }

// SentWhenObsolete reports whether an obsolete node may send messages of this kind, which only spread the news
// that its cluster has ended. The host must drop all others, including those that were waiting for an fsync. A
// late vote could otherwise complete a quorum for an update that the recovered cluster lacks.
func (k MessageKind) SentWhenObsolete() bool {
	return slices.Contains([]MessageKind{KindObsolete, KindProbe, KindIdentity, KindRemoval}, k)
}

// HasExtraUpdates informs an obsolete node that it may hold updates that the given successor lacks. The
// node reports this to the members of that cluster.
type HasExtraUpdates struct{ Successor Incarnation }

func (HasExtraUpdates) isInput() {}

// These void member IDs (see RecordForgotten) mark an obsolete node. They void every real ID, so even a
// binary that does not know of recoveries never votes with this disk.
const (
	// conflictID marks a node that has stopped because two branches exist. Release 0.3.0 wrote it only for
	// a sole voter that was rolled back.
	conflictID MemberID = math.MaxUint32
	// replacedID marks a node that has stopped because a recovered cluster has replaced its own.
	replacedID = conflictID - 1
	// fencedID is used instead of replacedID as long as the recovered cluster is not known to have any
	// update.
	fencedID = conflictID - 2
	// yieldedID marks a node whose history has given way to another one.
	yieldedID = conflictID - 3
)

// MarksObsolete reports whether id, as the void member ID of a log, shows that the node is obsolete.
func (id MemberID) MarksObsolete() bool { return id >= yieldedID }

// MarksConflict reports whether id, as the void member ID of a log, shows that a conflict has stopped the node.
func (id MemberID) MarksConflict() bool { return id == conflictID || id == yieldedID }

// MarksYielded reports whether id, as the void member ID of a log, shows that the node has yielded (see Node.Yielded).
func (id MemberID) MarksYielded() bool { return id == yieldedID }

// RefusedObsolete is the key in the result of Node.Refused that counts messages from members of a
// cluster that this one has replaced.
const RefusedObsolete = "sender belongs to the cluster before its recovery"

// maxUnmergedNodes limits the lists that a node keeps about other clusters.
const maxUnmergedNodes = 2 * MaxMembers

// succession holds this node's information about related clusters. None of it is persisted.
type succession struct {
	// cluster is the successor that this node has most recently learned of, or zero.
	cluster Incarnation
	// genesis is the genesis of the successor whose member has most recently contacted this node, or
	// nil. via and viaDisk identify that member.
	genesis *Genesis
	via     Seat
	viaDisk Incarnation
	// exceeded lists the successors that may lack updates that this node holds.
	exceeded []Incarnation
	since    Time // when this node became obsolete, or 0 if it started in that state
	unmerged []UnmergedNode
	sibling  Incarnation // the cluster for which meetSibling has stopped this process, or zero
}

// UnmergedNode describes a member of an ancestor that may hold updates that the recovery did not keep.
type UnmergedNode struct {
	Name    string
	Cluster Incarnation
}

// UnmergedNodes returns the nodes with such updates that have contacted this process, in order. The
// list only grows, and the caller must not modify it.
func (n *Node) UnmergedNodes() []UnmergedNode { return n.succession.unmerged }

// Obsolete reports whether this node's cluster has been replaced by a recovered one, or has stopped because
// of a conflict. The result never changes back to false for the same log.
func (n *Node) Obsolete() bool { return n.acceptor.voidID.MarksObsolete() }

// Successor returns the genesis of the cluster that has replaced this node's, and the description
// of this node's cluster in it. Both are nil until a member of that cluster has contacted this
// process.
func (n *Node) Successor() (*Genesis, *Ancestor) {
	if g := n.succession.genesis; g != nil {
		return g, g.Ancestor(n.dataCluster())
	}
	return nil, nil
}

// dataCluster returns the cluster to which this node's data belongs. Unlike Cluster, it is also
// known if only the state machine is left.
func (n *Node) dataCluster() Incarnation {
	if n.identity.genesis == nil {
		return n.locality.setting.Members.Cluster
	}
	return n.identity.genesis.Cluster
}

// Notice returns the message with which an obsolete node describes itself, or nil if this node is
// not obsolete.
func (n *Node) Notice() *Obsolete {
	if !n.Obsolete() {
		return nil
	}
	s := &n.succession
	if s.cluster.IsZero() {
		return &Obsolete{HasExtraUpdates: n.StoppedByConflict()}
	}
	return &Obsolete{Successor: s.cluster, HasExtraUpdates: slices.Contains(s.exceeded, s.cluster)}
}

// handleSuccession processes the messages that concern a recovery, and all messages to an obsolete
// node. It returns false if env needs the usual processing.
func (n *Node) handleSuccession(env *Envelope) bool {
	n.noteStartReply(env)
	if g := n.identity.genesis; g != nil && g.Ancestor(env.Cluster) != nil {
		n.onAncestorMessage(env)
		return true
	}
	if env.ToInc == n.cfg.Incarnation && !n.fromRemoved(env) {
		n.noteRecovery(env)
		n.inviteFormerMember(env)
	}
	_, isNotice := env.Msg.(*Obsolete)
	silent := n.Yielded() || n.FencedProvisionally() && env.Cluster == n.dataCluster()
	if n.Obsolete() && !isNotice && !env.Cluster.IsZero() && !silent {
		n.sendToDisk(env.From, env.FromInc, n.Notice())
	}
	return n.Obsolete() || isNotice
}

// onAncestorMessage responds to a member of a replaced cluster with this cluster's genesis. The
// sender may share its name with a current member, so nothing about that peer is updated.
//
// Even a removed node may report extra updates, which only raises an incident. Operators remove the old
// members that seem lost, and such a node may hold the only evidence that acknowledged updates are missing.
func (n *Node) onAncestorMessage(env *Envelope) {
	n.countRefusal(RefusedObsolete)
	m, isNotice := env.Msg.(*Obsolete)
	identity, _ := env.Msg.(*Identity)
	switch {
	case identity != nil && !identity.Outlives.IsZero():
		n.onOutlived(env, identity.Outlives)
	case !isNotice:
		n.sendGenesis(env)
	case m.HasExtraUpdates && (m.Successor == n.Cluster() || n.identity.genesis.Ancestor(m.Successor) != nil):
		n.noteUnmergedNode(UnmergedNode{Name: n.NameOf(env.From), Cluster: env.Cluster})
	}
}

// sendGenesis sends this cluster's genesis to the sender of env, which belongs to another cluster.
func (n *Node) sendGenesis(env *Envelope) {
	n.sendToDisk(env.From, env.FromInc, n.describeCluster())
}

// noteRecovery examines a message for news of a recovery.
func (n *Node) noteRecovery(env *Envelope) {
	own := n.dataCluster()
	if own.IsZero() {
		return
	}
	s := &n.succession
	switch m := env.Msg.(type) {
	case *Obsolete:
		switch {
		case env.Cluster != own:
		case m.ReportsConflict():
			n.onConflictNotice(env)
		default:
			n.becomeObsolete(replacedID)
			s.cluster = cmp.Or(s.cluster, m.Successor)
		}
	case *Identity:
		switch {
		case m.Genesis == nil:
		case m.Genesis.Ancestor(own) != nil:
			n.meetSuccessor(env, m.Genesis)
		case n.isSibling(m.Genesis):
			n.meetSibling(env, m)
		}
	default:
	}
}

func (n *Node) noteUnmergedNode(e UnmergedNode) {
	if s := &n.succession; !slices.Contains(s.unmerged, e) && len(s.unmerged) < maxUnmergedNodes {
		s.unmerged = append(slices.Clip(s.unmerged), e)
	}
}

// becomeObsolete permanently ends this node's participation in its cluster. A later call does not change the
// mark, except that replacedID can replace fencedID. A master gives up its lease in the same Step.
func (n *Node) becomeObsolete(mark MemberID) {
	assert(mark.MarksObsolete(), "the mark of an obsolete node voids every member ID")
	confirms := n.FencedProvisionally() && mark == replacedID
	if n.Obsolete() && !confirms {
		return
	}
	n.stepDown()
	n.proposer.master = NoSeat
	n.lease.seenMasterUntil = 0
	n.acceptor.voidID = mark
	if n.identity.genesis != nil {
		n.append(Record{Kind: RecordForgotten, Instance: n.acceptor.last(), Ballot: Ballot{Member: mark}})
	}
	n.succession.since = n.now
	n.identity.probeAt = n.now
}

func (n *Node) onHasExtraUpdates(in HasExtraUpdates) {
	if s := &n.succession; len(s.exceeded) < maxUnmergedNodes {
		s.exceeded = append(slices.Clip(s.exceeded), in.Successor)
	}
	n.identity.probeAt = n.now
}

// tickObsolete replaces all other timers of an obsolete node. It probes every peer, and the
// responses lead to a notice for the old members and to the genesis of the successor. The probes
// are frequent at first, because the node may soon be replaced by an empty one.
func (n *Node) tickObsolete() {
	if n.now < n.identity.probeAt || n.Yielded() {
		return
	}
	s := &n.succession
	n.identity.probeAt = n.now.Add(n.cfg.LeasePeriod / 2)
	if s.since != 0 && n.now < s.since.Add(n.cfg.LeasePeriod) {
		n.identity.probeAt = n.now.Add(n.cfg.LeasePeriod / 20)
	}
	for seat := range Seat(len(n.cfg.Seats)) {
		if seat != n.cfg.Self {
			n.send(seat, &Probe{ProcessID: n.cfg.ProcessID})
		}
	}
	if s.genesis != nil { // the successor may have no route for a response
		n.sendToDisk(s.via, s.viaDisk, n.Notice())
	}
}

// UndecidedExceeds reports whether this node has accepted an update above its commit index that the
// recovery of a did not keep. It also returns true if corruption may hide such an update beyond the
// recovery point.
func (n *Node) UndecidedExceeds(a *Ancestor) bool {
	d := &n.acceptor.damage
	if d.any() && max(d.lostThrough, d.lastAccepted) > a.Through {
		return true
	}
	held := slices.Concat(n.acceptor.suffix(n.learner.commit+1), d.tail)
	return slices.ContainsFunc(held, func(e Entry) bool { return a.Lacks(e.Instance, e.Value) })
}

// ChosenThrough returns the instance up to which the intact entries in the log are chosen. It
// exceeds the commit index only if a corrupt entry lies between the two.
func (n *Node) ChosenThrough() Instance { return max(n.learner.commit, n.acceptor.damage.chosen) }
