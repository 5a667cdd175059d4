package core

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// This file decides which disk may act under a member's name. The name alone proves little, because every
// cluster has a node with a name such as etcd-0, and a name can be used again after a removal.
//
//   - A disk that the membership records is the member, at any address.
//   - A disk that was recorded for a member that has since been removed is refused (see fromRemovedDisk).
//   - Any other disk replaces a lost one. With Config.JoinByAddress, it must be at the member's address.
//
// The master records such a disk as soon as it reports (see Member.Joined). Every node applies the rules to
// every message, so a disk that an outdated node has accepted is still refused by the other nodes.
//
// The rules protect against mistakes. A node that lies about its address or its past is kept out only by TLS.

// placesSince is the protocol version that introduced Member.Joined, Member.Former, Envelope.HeldID,
// Removal.Misplaced, the ballots of member calls, and listed IDs that differ between clusters.
const placesSince = 9

func (n *Node) guardsPlaces() bool {
	version, _ := n.Version()
	return version >= placesSince
}

// needsPlaces reports whether m has a field that nodes cannot read before placesSince.
func (m Membership) needsPlaces() bool {
	all := slices.Concat(m.withReservations(), []Member{m.Change.Added})
	return slices.ContainsFunc(all, func(v Member) bool { return v.flags() >= memberHasJoined })
}

// Place describes a member or a reservation to an empty node that wants to join. Nodes exchange it as JSON, so the
// names of its fields must not change.
type Place struct {
	Name string // empty for a reservation
	// Addresses lists the addresses at which an empty disk may take the place. It is ignored if Anywhere is set.
	Addresses []string
	Anywhere  bool
}

// Places returns the members and the reservations. It returns nil unless Config.JoinByAddress is set and this
// node is a voter, because the membership of a node that is catching up may be arbitrarily old.
func (n *Node) Places() (places []Place) {
	if !n.cfg.JoinByAddress || !n.Voter() {
		return nil
	}
	for _, m := range n.members.withReservations() {
		places = append(places, Place{Name: m.Name, Addresses: n.addressesOf(m), Anywhere: m.Name != "" && !n.guardsPlaces()})
	}
	return places
}

// addressesOf returns the addresses at which an unrecorded disk may act as m. The configured address counts if the
// log has none, and after a recovery or a restore, whose machines need not be those in the old log.
func (n *Node) addressesOf(m Member) []string {
	addresses := []string{m.Address}
	awaited := m.Incarnation.IsZero() && m.ID != 0 && slices.Contains(n.identity.genesis.Returning, m.Name)
	if m.Address != "" && !awaited && !n.identity.genesis.AwaitsReturn(n.members.Membership, m.Name) {
		return addresses
	}
	for _, s := range n.members.configured {
		if s.Name == m.Name {
			addresses = append(addresses, s.Address)
		}
	}
	return addresses
}

// records reports whether m lists the given disk for the named member.
func (m Membership) records(name string, disk Incarnation) bool {
	has := func(v *Member) bool {
		return v != nil && v.Name == name && (v.Incarnation == disk || v.Joined == disk)
	}
	return !disk.IsZero() && (has(m.Find(name)) || has(&m.Change.Added))
}

// heldID returns the value of Envelope.HeldID for this node.
//
// The removal of a node adds its disk to Membership.Retired, and the node receives no later entry. Its own
// log therefore shows the removal forever, even after the cluster has dropped the disk from that bounded
// list.
func (n *Node) heldID() uint64 {
	name := n.NameOf(n.cfg.Self)
	if n.members.records(name, n.cfg.Incarnation) || slices.Contains(n.members.Retired, n.cfg.Incarnation) {
		return n.members.ListedIDOf(name)
	}
	return 0
}

// isUnrecorded reports whether env comes from a disk that the membership does not record. It returns false if
// the sender knows newer voters, because this node's membership may then be outdated. It also returns false
// for a node of another cluster, which gets no data anyway.
func (n *Node) isUnrecorded(env *Envelope) bool {
	if n.fromVoter(env) || !n.guardsPlaces() {
		return false
	}
	decidable := env.Cluster.IsZero() || env.Cluster == n.Cluster() && env.Epoch <= n.members.Epoch
	return decidable && !n.members.records(n.NameOf(env.From), env.FromInc)
}

// fromRemovedDisk reports whether env comes from a disk of a member that was removed, even if the name is in use
// again. Such a disk would otherwise be mistaken for a replacement, receive all later updates, and take the vote
// of its successor while that one restarts.
//
// A member that an operator has added by name has no disk yet. Without Config.JoinByAddress, any disk may act
// as that member, so that a machine can be added again with its old files.
func (n *Node) fromRemovedDisk(env *Envelope) bool {
	if env.HeldID == 0 || env.Branch.Commit >= n.members.Instance || !n.isUnrecorded(env) {
		return false
	}
	m := n.members.Find(n.NameOf(env.From))
	if m == nil {
		return true
	}
	vacant := m.Incarnation.IsZero() && m.Joined.IsZero()
	return env.HeldID != m.ListedID() && (n.cfg.JoinByAddress || !vacant)
}

// fromWrongAddress reports whether env comes from an unrecorded disk that is not at the address of a member with
// its name. An empty node of another cluster could otherwise read all data and take a member's vote, if a single
// address in its configuration led to this cluster.
func (n *Node) fromWrongAddress(env *Envelope) bool {
	if !n.cfg.JoinByAddress || !n.isUnrecorded(env) {
		return false
	}
	m := n.members.Find(n.NameOf(env.From))
	isSender := func(address string) bool { return n.cfg.sameEndpoint(address, env.Address) }
	return m == nil || !slices.ContainsFunc(n.addressesOf(*m), isSender)
}

// freshApplicant returns the report of a peer without a vote, or nil unless that report has passed the rules above
// under the current membership. A report from before the last membership change may come from a member that has
// been removed and added again.
func (n *Node) freshApplicant(seat Seat) *applicant {
	if a := &n.learner.peers[seat].applicant; n.hasApplicant(seat) && a.checkedAt == n.members.Instance {
		return a
	}
	return nil
}

// withReportedDisk returns m with Joined set to the disk that has reported under m's name. If m is a voter,
// this happens only while the voter's own disk does not respond. A retired disk never displaces another disk,
// because only an operator may admit it again.
func (n *Node) withReportedDisk(m Member) Member {
	seat := n.SeatOf(m.Name)
	a := n.freshApplicant(seat)
	if a == nil || a.disk == m.Incarnation || !n.guardsPlaces() {
		return m
	}
	vacant := m.ID == 0 && m.Joined.IsZero()
	replaceable := m.ID == 0 || n.lostFor(seat, n.cfg.LeasePeriod/2)
	if vacant || replaceable && !slices.Contains(n.members.Retired, a.disk) {
		m.Joined = a.disk
	}
	return m
}

// returningDisk returns the removed disk that is admitted again when an operator promotes the named member, or
// zero if there is none. The removed disk must be calling, and the member's own disk must not be responding. A
// master that has just been elected cannot know the latter yet. That case is common, because promoting the
// member's own disk causes an election.
func (n *Node) returningDisk(name string) Incarnation {
	if n.cfg.JoinByAddress || n.members.Find(name) == nil {
		return Incarnation{}
	}
	seat := n.SeatOf(name)
	p := &n.learner.peers[seat]
	calling := n.now < p.removalDueAt.Add(2*n.cfg.LeasePeriod) && !n.members.records(name, p.removedDisk)
	present := n.hasApplicant(seat) || n.responsiveVoters(n.now.Add(-n.cfg.LeasePeriod), 0).Has(seat)
	isNewMaster := n.now < n.proposer.promotions.since.Add(n.cfg.LeasePeriod)
	if !calling || present || isNewMaster {
		return Incarnation{}
	}
	return p.removedDisk
}

// withUpdated returns a copy of m in which member replaces the voter or learner with the same name. It also
// removes member.Joined from the retired disks.
func (m Membership) withUpdated(member Member) Membership {
	if m.Voter(member.Name) != nil {
		m.Voters = withMember(m.Voters, member)
	} else {
		m.Learners = withMember(m.Learners, member)
	}
	return m.withRetired(member.Joined, false)
}

// withRemoval returns a copy of m that records the removal of the named member, which m may still list.
func (n *Node) withRemoval(m Membership, name string) Membership {
	if member := m.Find(name); member != nil && n.guardsPlaces() {
		m = m.withRetired(member.Joined, true).withRetired(member.Incarnation, true)
	}
	return m.withRetired(removedName(name), true)
}

// newMember returns m with a listed ID that no earlier member with its name has had.
func (n *Node) newMember(m Member) Member {
	if n.guardsPlaces() {
		m.EtcdID = newListedID(n.Cluster(), n.members.Instance+1, m.Name)
	}
	return m
}

// newListedID returns a listed ID that is not 0. It differs between clusters, so that a request for one cluster
// cannot remove a member of another. The hash does not reveal the incarnation, which is a secret.
func newListedID(cluster Incarnation, addedAfter Instance, name string) uint64 {
	sum := sha256.Sum256(append(appendUint64(cluster[:], uint64(addedAfter)), name...))
	return max(1, binary.LittleEndian.Uint64(sum[:]))
}
