package core

// A node whose configuration file agrees with the log on no address is relocated. Either all
// machines of the cluster have moved, or the node runs on a copy of the files of a cluster that is
// still running at the recorded addresses. The node cannot distinguish the two cases. A copy that
// used the recorded addresses would lead its clients into the original cluster, and would vote
// there in place of the node from which it was copied.
//
// A relocated node therefore uses only the addresses in its file. If a majority is running at those
// addresses, its master replaces all recorded addresses in a single entry (see withAddresses), which
// ends the relocation.

// Relocated reports whether the configuration file gives neither this node nor any peer the address
// that is recorded in the log. The host must then dial, accept and advertise only the addresses in
// that file (see Peer.FileOnly).
//
// The result is false if there is nothing to compare, as in a log that has recorded no addresses
// yet. Such a log cannot lead to another cluster.
func (n *Node) Relocated() bool {
	differs := false
	for seat, s := range n.members.configured {
		switch m := n.members.Find(s.Name); {
		case m == nil || m.Address == "":
		case m.Address == s.Address, n.cfg.sameEndpoint(m.Former, s.Address):
			return false
		case n.cfg.JoinByAddress && n.cfg.sameEndpoint(m.Address, s.Address): // the flags lack the other ports of peers
			return false
		case s.Address != "" || Seat(seat) == n.cfg.Self:
			differs = true
		}
	}
	return differs
}

// noteMemberCalling lets a relocated node catch up from a calling member whose log records this node's disk at its
// configured address. This means that an operator has recorded the new address while the node was down. If this node
// were a copy, the caller could not belong to the original cluster, because the original does not list the copy's
// address.
func (n *Node) noteMemberCalling(c Called) {
	if n.Relocated() {
		n.learner.peers[n.ensureSeat(c.Name)].calledFrom = c.Address
		n.effects.PeersChanged = true
	}
}
