package core

import (
	"cmp"
	"hash/fnv"
	"slices"
	"strconv"
)

// This file implements the membership requests of etcd's API, which refer to members by number (the listed ID),
// and add a member before its name is known.
//
// Such an addition records a reservation in the membership. When a node without data arrives from the reserved
// address, the master replaces the reservation with a learner that has the node's name. From then on, the usual
// rules for learners apply. A reservation is no member, receives no messages, and is part of no quorum.

// reservationsSince is the protocol version that introduced Membership.Reservations, Member.EtcdID,
// Member.WantsVote and MemberCall.
const reservationsSince = 8

// NameID returns the 64-bit hash of a name, or 0 for the empty name.
func NameID(name string) uint64 {
	if name == "" {
		return 0
	}
	h := fnv.New64a()
	h.Write([]byte(name))
	return h.Sum64()
}

// ListedID returns the number by which etcd's API refers to the member. Unlike Member.ID, it never changes.
func (m Member) ListedID() uint64 { return cmp.Or(m.EtcdID, NameID(m.Name)) }

// Label returns the name of a member. For a reservation, it returns the listed ID in hexadecimal.
func (m Member) Label() string { return cmp.Or(m.Name, strconv.FormatUint(m.EtcdID, 16)) }

// ListedIDOf returns the listed ID of the named node, which does not have to be a member.
func (m Membership) ListedIDOf(name string) uint64 {
	if member := m.Find(name); member != nil {
		return member.ListedID()
	}
	return NameID(name)
}

// FindListed returns the voter, learner or reservation with the given listed ID, or nil if there is none.
func (m Membership) FindListed(id uint64) *Member {
	for _, member := range m.withReservations() {
		if member.ListedID() == id {
			return &member
		}
	}
	return nil
}

func (m Membership) withReservations() []Member {
	return slices.Concat(m.Voters, m.Learners, m.Reservations)
}

func (m Membership) hasReservation(label string) bool {
	return slices.ContainsFunc(m.Reservations, func(r Member) bool { return r.Label() == label })
}

func (m Membership) withoutReservation(label string) Membership {
	var rest []Member
	for _, r := range m.Reservations {
		if r.Label() != label {
			rest = append(rest, r)
		}
	}
	m.Reservations = rest
	return m
}

func (m Membership) withReservation(r Member) Membership {
	assert(r.Name == "", "a reservation has no name")
	m = m.withoutReservation(r.Label())
	m.Reservations = append(m.Reservations, r)
	return m
}

// advanceListedRequest is the part of advanceMemberRequest for a request that refers to a listed ID. The request
// succeeds if the membership is in the requested state, so the caller must first check that the ID exists.
func (n *Node) advanceListedRequest(o MemberRequest) Outcome {
	assert(n.now < n.LeaseEnd(), "only a master that serves reads reports the success of a request")
	member := n.members.FindListed(o.Node.EtcdID)
	switch {
	case o.Op == MemberOpReserve && member == nil:
		return n.reserve(o)
	case o.Op == MemberOpReserve, o.Op == MemberOpRemove && member == nil:
		return done
	case member == nil:
		return refusedBy(Obstacle{Kind: ObstacleUnknownID})
	case o.Op == MemberOpRemove:
		return n.removeListed(o, *member)
	case o.Op == MemberOpPromote:
		return n.promoteNow(*member)
	case o.Op == MemberOpMove:
		return n.move(*member, o.Node.Address)
	default:
		return refusedBy(Obstacle{Kind: ObstacleMalformed})
	}
}

func (n *Node) reserve(o MemberRequest) Outcome {
	version, _ := n.Version()
	assert(version >= reservationsSince, "a reservation enters the log only after every node can read it")
	r := Member{EtcdID: o.Node.EtcdID, Address: o.Node.Address, WantsVote: o.Node.WantsVote}
	m := n.members.withReservation(r)
	var voters, learners int // as they will be once all nodes have arrived and caught up
	for _, member := range m.withReservations() {
		if m.Voter(member.Name) != nil || member.WantsVote || n.identity.genesis.AwaitsReturn(m, member.Name) {
			voters++
		} else {
			learners++
		}
	}
	switch reason := n.whyCannotReserve(m, r); {
	case reason != nil:
		return refusedBy(*reason)
	case r.WantsVote && voters > MaxVoters:
		return refusedBy(Obstacle{Kind: ObstacleTooManyVoters})
	case !r.WantsVote && o.MaxLearners > 0 && learners > int(o.MaxLearners):
		return refusedBy(Obstacle{Kind: ObstacleTooManyLearners})
	case n.identity.genesis.Rule == RuleLocality:
		return refusedBy(Obstacle{Kind: ObstacleNoDatacentre, Node: r.Label()})
	default:
		return n.proposeRequested(m)
	}
}

// whyCannotReserve returns the reason why r cannot have its address in the proposed membership m, or nil if it can.
func (n *Node) whyCannotReserve(m Membership, r Member) *Obstacle {
	current, _ := n.withAddresses() // a young cluster may not have recorded the addresses yet
	for _, other := range current.withReservations() {
		if other.ListedID() != r.ListedID() && n.cfg.sameEndpoint(other.Address, r.Address) {
			return &Obstacle{Kind: ObstacleSameAddress, Node: r.Label(), Other: other.Label()}
		}
	}
	if !m.wellFormed() || m.encodedBytes() > MaxRequestedBytes {
		return &Obstacle{Kind: ObstacleTooLarge}
	}
	return nil
}

// removeListed is like remove, but waits for a vote that may allow the removal. etcd's API lists a learner
// with WantsVote as a voter, so a caller may remove the old member before the new one really votes.
func (n *Node) removeListed(o MemberRequest, member Member) Outcome {
	o.Node.Name = member.Label()
	outcome := n.remove(o)
	if waiting := n.arrivedVoters(); outcome.Reason == ReasonRefused && len(waiting) > 0 {
		return n.pendingVote(waiting[0])
	}
	return outcome
}

// promoteNow promotes a learner that has caught up. Unlike a request that names its node, it does not record
// the pending promotion in the membership. A caller that gives up while the digests are being compared can
// therefore start again, as it would with etcd.
func (n *Node) promoteNow(member Member) Outcome {
	switch name := member.Name; {
	case n.members.Voter(name) != nil:
		return done
	case name == "" || n.whyNotCaughtUp(name) != nil:
		return refusedBy(Obstacle{Kind: ObstacleCatchingUp})
	case n.members.Joining != "":
		return n.refusedOneAtATime()
	}
	reason := n.whyNoVoteYet(member.Name)
	if reason != nil && reason.Kind != ObstacleComparingDigest {
		return refusedBy(*reason)
	}
	if n.mayProposeMembers() {
		n.proposeForVote(member.Name)
	}
	return n.pendingVote(member.Name)
}

// move records a new address for a member or a reservation. Before protocol version 9, it only checks the address of
// a member, whose next report would restore the old one.
func (n *Node) move(member Member, address string) Outcome {
	m := n.members.Membership
	moved := member
	moved.Address = address
	changes := moved != member && (member.Name == "" || n.guardsPlaces())
	switch {
	case !changes:
	case member.Name == "":
		m = m.withReservation(moved)
	default:
		moved.Former = n.advertisedBy(member)
		if moved.Former == address {
			moved.Former = ""
		}
		m = m.withUpdated(moved)
	}
	switch reason := n.whyCannotReserve(m, moved); {
	case reason != nil:
		return refusedBy(*reason)
	case changes:
		return n.proposeRequested(m)
	default:
		return done
	}
}

// advertisedBy returns the address that a member advertises. The membership may lack that address, because the
// address of a replacement disk is recorded only when that disk gets its vote.
func (n *Node) advertisedBy(member Member) string {
	seat := n.SeatOf(member.Name)
	if a := &n.learner.peers[seat].applicant; n.hasApplicant(seat) && a.disk == member.Joined {
		return a.Address
	}
	return cmp.Or(member.Former, member.Address)
}

// noteArrival lets the master turn a reservation into a learner if env comes from the reserved address. The sender
// repeats its message, so nothing needs to be remembered if the entry cannot be proposed or the master changes.
func (n *Node) noteArrival(env *Envelope) {
	if len(n.members.Reservations) == 0 || n.proposer.role != RoleMaster {
		return
	}
	name := n.NameOf(env.From)
	if n.members.Find(name) != nil || n.changingVoters() || !n.isNewDisk(env) {
		return
	}
	k := slices.IndexFunc(n.members.Reservations, func(r Member) bool { return n.cfg.sameEndpoint(r.Address, env.Address) })
	if k < 0 {
		return
	}
	learner := n.members.Reservations[k]
	m := n.members.withoutReservation(learner.Label())
	learner.Name = name
	if n.guardsPlaces() {
		learner.Joined = env.FromInc
	}
	m.Learners = withMember(m.Learners, learner)
	n.proposeRequested(m)
}

// isNewDisk reports whether env comes from a disk that has never belonged to a member. The old process of a removed
// node could otherwise take the place of its successor and become a voter, and the cluster would lose that voter
// when the operator emptied the disk.
//
// A new disk may already have the genesis, and entries too, from a peer that lists it or has missed the removal of its
// name. From protocol version 9, the checks above distinguish such a disk from a removed one, however old its log is.
// They miss only a learner that was removed under an earlier version. Refusing every old log instead would keep a new
// member out for ever.
func (n *Node) isNewDisk(env *Envelope) bool {
	if env.HeldID != 0 || slices.Contains(n.members.Retired, env.FromInc) {
		return false
	}
	return env.Cluster.IsZero() || env.Cluster == n.Cluster() && (n.guardsPlaces() || !n.Excludes(env.From))
}

// arrivedVoters returns the running learners that were added as voters. Like returning voters, they wait while an
// operator's request is in progress, and block no other change while they are down.
func (n *Node) arrivedVoters() (names []string) {
	for _, l := range n.members.Learners {
		if l.WantsVote && n.members.Joining == "" && n.hasApplicant(n.SeatOf(l.Name)) {
			names = append(names, l.Name)
		}
	}
	return names
}

// sameEndpoint reports whether two addresses lead to the same node. The empty address leads to none.
func (c *Config) sameEndpoint(a, b string) bool {
	if a == "" || b == "" {
		return false
	}
	return a == b || c.SameEndpoint != nil && c.SameEndpoint(a, b)
}
