package core

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core/le"
)

// Member describes a voter or learner in the cluster's membership.
type Member struct {
	Name string
	ID   MemberID // the voter's member ID, or 0 for a learner
	// Incarnation identifies the disk that holds the member's vote. It is zero for a learner, and
	// for a voter that was absent at bootstrap.
	Incarnation Incarnation
	// Joined identifies a disk that acts as this member but has no vote yet, or is zero. It is either the disk of a
	// learner, or a disk that is about to replace that of a voter. See places.go.
	Joined     Incarnation
	Datacentre string
	Witness    bool
	// Address is the member's network address, or "" if none has been recorded. This package does
	// not interpret it.
	Address string
	// Former is the member's previous address, which an operator has replaced in the membership. It is set only
	// as long as the member may still advertise that address.
	Former string
	// EtcdID is the number by which etcd's API refers to the member, or 0 if that is the hash of its name.
	EtcdID uint64
	// WantsVote marks a learner or a reservation that the master promotes as soon as it has caught up.
	WantsVote bool
	// Founder marks the first voter of a cluster for as long as that cluster is forming (see founding.go).
	Founder bool
}

// Change describes a change of voters that removes one voter, adds one voter, or does both
// atomically.
type Change struct {
	// From is the first instance that the new voters decide, or 0 if there is no change.
	From    Instance
	Removed string // name of the voter to remove, if any
	Added   Member // voter to add, if its Name is not empty
}

// Membership lists the nodes that belong to a cluster (voters in the TLogProof spec). The genesis
// defines the initial membership, and each KindMembers entry contains a complete replacement. The
// slices are shared and must not be modified.
type Membership struct {
	Cluster  Incarnation
	Instance Instance // instance of the entry that defined this membership, or 0 for the genesis
	// Epoch uniquely identifies the set of voters. It is the first instance that they decide, or 0
	// for the initial voters.
	Epoch    Instance
	Voters   []Member // voting members, sorted by name and never empty
	Learners []Member // non-voting members, sorted by name
	// Reservations lists the nodes that were added by address and have not arrived yet. Each has an EtcdID and
	// no name. See reservation.go.
	Reservations []Member
	// Joining is the name of the learner that becomes a voter once it has caught up. Replaces is
	// the name of the voter that is removed by the same change. Either may be empty.
	Joining, Replaces string
	Change            Change   // change of voters that is chosen but not yet in force
	LastID            MemberID // highest member ID assigned so far
	// Retired lists the disks that were most recently removed, or lost their vote to a replacement disk.
	// Only an operator can give the vote back to such a disk. Otherwise two machines with the same node
	// name would keep taking the vote from each other.
	//
	// The list also contains hashes of the names that operators have most recently removed (see
	// removedName).
	Retired []Incarnation
}

// Limits on the size of a Membership.
const (
	MaxVoters       = 9 // maximum number of voters that membership requests can create
	MaxMembers      = 24
	MaxNameBytes    = 255
	MaxAddressBytes = 255
	// MaxMembershipBytes is the maximum size of an encoded Membership. It leaves enough space in an
	// encoded Setting to list every datacentre as exempt from the quorum.
	MaxMembershipBytes = 2800

	maxRetired = 8
)

// Membership returns the initial membership of the cluster.
func (g *Genesis) Membership() Membership {
	m := Membership{Cluster: g.Cluster}
	for _, v := range g.Voters {
		voter := Member{Name: v.Name, ID: v.Member, Incarnation: v.Incarnation, Datacentre: v.Datacentre, Witness: v.Witness}
		if g.Version >= placesSince {
			voter.EtcdID = newListedID(g.Cluster, 0, v.Name)
		}
		m.Voters = append(m.Voters, voter)
		m.LastID = max(m.LastID, v.Member)
	}
	return m
}

// Voter returns the voter with the given name, or nil if there is none.
func (m Membership) Voter(name string) *Member { return findMember(m.Voters, name) }

// Find returns the voter or learner with the given name, or nil if there is none.
func (m Membership) Find(name string) *Member {
	if v := m.Voter(name); v != nil {
		return v
	}
	return findMember(m.Learners, name)
}

// Datacentres returns the names of the datacentres that contain a voter, in sorted order.
func (m Membership) Datacentres() []string {
	var names []string
	for _, v := range m.Voters {
		if v.Datacentre != "" {
			names = append(names, v.Datacentre)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// sameVoters reports whether m and other have voters with the same names, member IDs and disks.
func (m Membership) sameVoters(other Membership) bool {
	return len(m.Voters) == len(other.Voters) && !slices.ContainsFunc(m.Voters, func(v Member) bool {
		w := other.Voter(v.Name)
		return w == nil || w.ID != v.ID || w.Incarnation != v.Incarnation
	})
}

// dueAt reports whether the change is in force at instance i.
func (c *Change) dueAt(i Instance) bool { return c.From != 0 && i >= c.From }

// withChange returns a copy of m with the change of voters c applied.
func (m Membership) withChange(c Change) Membership {
	m.Epoch = c.From
	m.Change = Change{}
	m.Voters = withoutMember(m.Voters, c.Removed)
	if c.Added.Name != "" {
		m.Voters = withMember(m.Voters, c.Added)
		m = m.withoutLearner(c.Added.Name)
	}
	return m
}

func (m Membership) withoutLearner(name string) Membership {
	m.Learners = withoutMember(m.Learners, name)
	if m.Joining == name {
		m.Joining = ""
		m.Replaces = ""
	}
	return m
}

// withRetired returns a copy of m in which disk has been added to the Retired list if retired is
// true, and removed from it otherwise. disk may also stand for the name of a removed node (see
// removedName). The list keeps at most maxRetired disks and maxRetired names, and evicts the oldest
// entry of the same kind.
func (m Membership) withRetired(disk Incarnation, retired bool) Membership {
	m.Retired = slices.DeleteFunc(slices.Clone(m.Retired), func(d Incarnation) bool { return d == disk })
	if !retired || disk.IsZero() {
		return m
	}
	sameKind := slices.DeleteFunc(slices.Clone(m.Retired), func(d Incarnation) bool { return isRemovedName(d) != isRemovedName(disk) })
	if len(sameKind) >= maxRetired {
		m = m.withRetired(sameKind[0], false)
	}
	m.Retired = append(m.Retired, disk)
	return m
}

func findMember(members []Member, name string) *Member {
	for k := range members {
		if members[k].Name == name {
			return &members[k]
		}
	}
	return nil
}

func withoutMember(members []Member, name string) (rest []Member) {
	for _, m := range members {
		if m.Name != name {
			rest = append(rest, m)
		}
	}
	return rest
}

// withMember returns a sorted copy of members that contains m, replacing any member with the same
// name.
func withMember(members []Member, m Member) []Member {
	members = append(withoutMember(members, m.Name), m)
	slices.SortFunc(members, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	return members
}

func namesOf(members []Member) (names []string) {
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names
}

// String describes the voters with their member IDs, the learners, and any pending change of
// voters.
func (m Membership) String() string {
	out := "voters"
	for _, v := range m.Voters {
		out += fmt.Sprintf(" %s=%d", v.Name, v.ID)
	}
	if len(m.Learners) > 0 {
		out += ", learners " + strings.Join(namesOf(m.Learners), " ")
	}
	if m.Change.From != 0 {
		out += fmt.Sprintf("; from instance %d %v", m.Change.From, m.withChange(m.Change))
	}
	return out
}

// MembersValue returns a control entry that replaces the membership defined at instance base with
// m.
//
// The entry has no effect if, when it is chosen, a different membership is in force or a change of
// voters is pending. A new master may propose again entries from several earlier ballots, whose
// masters were unaware of each other's changes. Without this check, one of those changes could undo
// or overlap another.
//
// In the encoding, each string is a u16 length followed by the bytes:
//
//	entry       kind u8, base u64, membership
//	membership  cluster [16]byte, instance u64, epoch u64, voters, learners, joining, replaces,
//	            change, last ID u32, count u8, retired [16]byte each
//	change      from u64, removed name, added member
//	voters      count u8, members (likewise for learners)
//	member      name, ID u32, incarnation [16]byte, datacentre, flags u8, address,
//	            etcd ID u64, admitted [16]byte, former address (each only with its flag)
//
// The list of learners begins with the reservations, whose names are empty.
func MembersValue(base Instance, m Membership) Value {
	return appendMembership(appendUint64([]byte{KindMembers}, uint64(base)), &m)
}

// Members decodes a value created by MembersValue. It returns an error if v is of another kind or
// is malformed.
func (v Value) Members() (base Instance, m Membership, err error) {
	d := newDecoder(v)
	kind := d.U8()
	base = d.instance()
	m = d.membership()
	if kind != KindMembers || !d.Done() {
		return 0, Membership{}, fmt.Errorf("%w: %d bytes of kind %d are not a valid membership", errValue, len(v), kind)
	}
	return base, m, nil
}

func appendMembership(dst []byte, m *Membership) []byte {
	dst = appendUint64(appendUint64(append(dst, m.Cluster[:]...), uint64(m.Instance)), uint64(m.Epoch))
	dst = appendMembers(appendMembers(dst, m.Voters), slices.Concat(m.Reservations, m.Learners))
	dst = le.AppendText(le.AppendText(dst, m.Joining), m.Replaces)
	dst = appendMember(le.AppendText(appendUint64(dst, uint64(m.Change.From)), m.Change.Removed), m.Change.Added)
	dst = append(appendMemberID(dst, m.LastID), byte(len(m.Retired)))
	for _, disk := range m.Retired {
		dst = append(dst, disk[:]...)
	}
	return dst
}

func appendMembers(dst []byte, members []Member) []byte {
	dst = append(dst, byte(len(members)))
	for _, m := range members {
		dst = appendMember(dst, m)
	}
	return dst
}

// The flags of an encoded member. Before protocol version 8, only memberIsWitness occurs. The last three were added
// in version 9.
const (
	memberIsWitness = 1 << iota
	memberWantsVote
	memberHasEtcdID
	memberHasJoined
	memberHasFormer
	memberIsFounder
)

func (m Member) flags() (flags byte) {
	if m.Witness {
		flags |= memberIsWitness
	}
	if m.WantsVote {
		flags |= memberWantsVote
	}
	if m.EtcdID != 0 {
		flags |= memberHasEtcdID
	}
	if !m.Joined.IsZero() {
		flags |= memberHasJoined
	}
	if m.Former != "" {
		flags |= memberHasFormer
	}
	if m.Founder {
		flags |= memberIsFounder
	}
	return flags
}

func appendMember(dst []byte, m Member) []byte {
	dst = append(appendMemberID(le.AppendText(dst, m.Name), m.ID), m.Incarnation[:]...)
	dst = le.AppendText(append(le.AppendText(dst, m.Datacentre), m.flags()), m.Address)
	if m.EtcdID != 0 {
		dst = appendUint64(dst, m.EtcdID)
	}
	if !m.Joined.IsZero() {
		dst = append(dst, m.Joined[:]...)
	}
	if m.Former != "" {
		dst = le.AppendText(dst, m.Former)
	}
	return dst
}

func appendMemberID(dst []byte, id MemberID) []byte {
	return binary.LittleEndian.AppendUint32(dst, uint32(id))
}

func (m Membership) encodedBytes() int { return len(appendMembership(nil, &m)) }

func (d *decoder) membership() Membership {
	m := Membership{Cluster: d.incarnation(), Instance: d.instance(), Epoch: d.instance(), Voters: d.members(), Learners: d.members(),
		Joining: d.Text(), Replaces: d.Text(), Change: Change{From: d.instance(), Removed: d.Text(), Added: d.member()}, LastID: MemberID(d.U32())}
	for left := d.U8(); left > 0 && !d.Failed; left-- {
		m.Retired = append(m.Retired, d.incarnation())
	}
	for len(m.Learners) > 0 && m.Learners[0].Name == "" {
		m.Reservations = append(m.Reservations, m.Learners[0])
		m.Learners = append([]Member(nil), m.Learners[1:]...) // nil if it is empty, as in the encoded membership
	}
	// While a change is pending, Epoch <= Instance < Change.From must hold. Once the change is in
	// force, Change is zero and Epoch exceeds Instance.
	ordered := m.Instance != 0 && (m.Change.From == 0 || m.Epoch <= m.Instance && m.Instance < m.Change.From)
	d.Failed = d.Failed || !ordered || !m.wellFormed() || !m.withChange(m.Change).wellFormed() || m.encodedBytes() > MaxMembershipBytes
	return m
}

func (d *decoder) members() (members []Member) {
	for left := d.U8(); left > 0 && !d.Failed; left-- {
		members = append(members, d.member())
	}
	return members
}

func (d *decoder) member() Member {
	m := Member{Name: d.Text(), ID: MemberID(d.U32()), Incarnation: d.incarnation(), Datacentre: d.Text()}
	flags := d.U8()
	m.Witness = flags&memberIsWitness != 0
	m.WantsVote = flags&memberWantsVote != 0
	m.Founder = flags&memberIsFounder != 0
	m.Address = d.Text()
	if flags&memberHasEtcdID != 0 {
		m.EtcdID = d.U64()
	}
	if flags&memberHasJoined != 0 {
		m.Joined = d.incarnation()
	}
	if flags&memberHasFormer != 0 {
		m.Former = d.Text()
	}
	d.Failed = d.Failed || flags != m.flags()
	return m
}

// wellFormed reports whether m is valid. It must have at least one voter, unique names, valid and
// unique member IDs, and stay within the size limits. Joining, if set, must name a learner.
func (m Membership) wellFormed() bool {
	all := slices.Concat(m.Voters, m.Learners)
	names := namesOf(all)
	slices.Sort(names)
	return len(m.Voters) > 0 && len(m.Voters) <= maxEnumerated && len(all)+len(m.Reservations) <= MaxMembers &&
		strictlyAscending(names) &&
		!slices.ContainsFunc(m.Reservations, func(r Member) bool { return r.EtcdID == 0 }) &&
		!slices.ContainsFunc(all, func(v Member) bool { return !v.wellFormed() }) &&
		!slices.ContainsFunc(m.Voters, m.hasInvalidID) &&
		(m.Joining == "" || findMember(m.Learners, m.Joining) != nil)
}

// hasInvalidID reports whether the member ID of the voter v was never assigned, or belongs to another voter too.
func (m Membership) hasInvalidID(v Member) bool {
	shared := slices.ContainsFunc(m.Voters, func(w Member) bool { return w.ID == v.ID && w.Name != v.Name })
	return v.ID == 0 || v.ID > m.LastID || shared
}

func (m Member) wellFormed() bool {
	return m.Name != "" && len(m.Name) <= MaxNameBytes && len(m.Datacentre) <= MaxDatacentreBytes && len(m.Address) <= MaxAddressBytes
}
