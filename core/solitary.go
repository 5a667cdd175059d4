package core

import "time"

// This file protects a node whose configuration lists only itself. The first member of a cluster that was grown
// one node at a time often keeps such a configuration. If it loses its disk, it has no peer to ask, and would
// serve an empty store to the clients of the real cluster.
//
// The other members still dial it, and the host reports these calls. The node listens for them before it
// bootstraps. A call that comes later stops the node, but only if there is no doubt about the caller, because
// addresses and names are reused.

// Called reports that a node which belongs to a cluster has dialled this node under its name.
type Called struct {
	Name    string // of the caller
	Address string // announced by the caller
	// OtherClusterID is set if the caller's Config.ClusterID differs, or if the caller waits to convert etcd's data
	// and has no cluster yet. The fields below are then zero.
	OtherClusterID bool
	// Listed is the address of this node in the caller's membership. It is empty if the caller does not report that.
	Listed string
	// HasMaster is set if the caller is a voter that knows a master.
	HasMaster bool
	// KnowsDisk is set if the caller has proved that its membership, in this node's cluster, records this disk.
	KnowsDisk bool
}

func (Called) isInput() {}

// callMemory is how long a call from a doubtful cluster delays the bootstrap. Hosts dial at least once per second.
const callMemory = 3 * time.Second

// Solitude is the durable state of a node that lists only itself. The host stores it (see Restored.Solitude).
type Solitude uint8

// These are the values of Solitude. A node can move only to a later value.
const (
	SolitudeUndisturbed Solitude = iota
	SolitudeStopped              // the real cluster has called after the bootstrap, so the node serves nothing
	SolitudeConfirmed            // an operator has given the input ServeAlone, so calls have no effect
)

type solitary struct {
	state       Solitude
	listenUntil Time   // the node does not bootstrap before this time
	caller      string // name of a node whose calls delay the bootstrap
	calledAt    Time   // time of the last call from caller
}

func (n *Node) listsOnlyItself() bool { return len(n.members.configured) == 1 }

func (n *Node) onCalled(c Called) {
	isListed := n.cfg.sameEndpoint(c.Listed, n.cfg.Seats[n.cfg.Self].Address)
	switch {
	case !(Member{Name: c.Name}).wellFormed() || c.Name == n.NameOf(n.cfg.Self):
	case c.KnowsDisk && isListed:
		n.noteMemberCalling(c)
	case c.KnowsDisk, !n.listsOnlyItself():
	case !n.Voter():
		n.onCalledWithoutVote(c, !c.OtherClusterID && (isListed || c.Listed == ""))
	case isListed && c.HasMaster && n.FoundedAlone() && n.neverGrew():
		n.solitary.state = SolitudeStopped
		n.stepDown()
		n.proposer.master = NoSeat
	}
}

// onCalledWithoutVote keeps the node from bootstrapping. If the caller belongs to this node's cluster, the node
// joins through the caller. Any other caller may have reached a reused address, and has an effect only while it
// keeps calling.
func (n *Node) onCalledWithoutVote(c Called, ownCluster bool) {
	s := &n.solitary
	// The host logs each change of the caller, so alternating between several callers would flood the log.
	if s.caller == "" || s.caller == c.Name || n.now >= s.calledAt.Add(callMemory) {
		s.caller = c.Name
		s.calledAt = n.now
	}
	s.listenUntil = max(s.listenUntil, n.now.Add(callMemory))
	if ownCluster {
		s.listenUntil = Never
		n.learner.peers[n.ensureSeat(c.Name)].calledFrom = c.Address
		n.effects.PeersChanged = true
	}
}

// callers returns the peers through which this node may join or catch up because they have called it.
func (n *Node) callers() (seats SeatSet) {
	for seat := range Seat(len(n.learner.peers)) {
		if n.learner.peers[seat].calledFrom != "" {
			seats = seats.With(seat)
		}
	}
	return seats
}

// FoundedAlone reports whether this node lists only itself and has bootstrapped its cluster with its current disk,
// and no operator has confirmed that. A call from another cluster then suggests that it has lost an earlier disk.
func (n *Node) FoundedAlone() bool {
	g := n.identity.genesis
	founder := n.genesisVoter(g) != nil && len(g.Voters) == 1 && g.Start == 0
	return founder && n.listsOnlyItself() && n.solitary.state != SolitudeConfirmed
}

// neverGrew reports whether this node has always been the only voter, and is now the only member.
func (n *Node) neverGrew() bool {
	return n.members.LastID == 1 && len(n.members.Learners) == 0
}

// Solitude returns the state that the host must store whenever it changes.
func (n *Node) Solitude() Solitude { return n.solitary.state }

// StoppedByCall reports whether this node has stopped serving because of a call from the cluster that its
// previous disk belonged to.
func (n *Node) StoppedByCall() bool { return n.solitary.state == SolitudeStopped && n.FoundedAlone() }

// Listening reports whether this node is delaying its bootstrap, either because it has been called or because
// it is still listening for calls. The result caller names a node that has called recently, or is empty.
func (n *Node) Listening() (listening bool, caller string) {
	s := &n.solitary
	return n.blank() && n.now < s.listenUntil && s.state != SolitudeConfirmed, s.caller
}

// HeldBackByCall reports whether the input ServeAlone would override the effect of a call.
func (n *Node) HeldBackByCall() bool {
	listening, caller := n.Listening()
	return listening && caller != "" || n.StoppedByCall()
}

func (n *Node) onServeAlone() {
	if n.HeldBackByCall() {
		n.solitary.state = SolitudeConfirmed
		n.identity.forbidden = false
		return
	}
	n.election.alone = true
}
