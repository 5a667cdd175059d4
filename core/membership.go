package core

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
)

// Member is a node that the log names: a voter, or a learner.
type Member struct {
	Name        string
	ID          MemberID    // 0 for a learner
	Incarnation Incarnation // of the disk that votes; zero for a learner, and where the vote is vacant
	Datacentre  string
	Witness     bool
	Address     string // where hosts reach it; opaque to core, "" if the log has none
}

// Change lets one voter leave, or one enter, or both at once.
type Change struct {
	From    Instance // the boundary: the first instance that the new voters decide; 0: no change
	Removed string   // the voter that leaves; "": none
	Added   Member   // the voter that enters; without a name: none
}

// Membership says which nodes belong to a cluster (spec TLogSwitch: Conf). The genesis has the
// first, and each entry of KindMembers the whole next one. Its slices are never changed.
type Membership struct {
	Cluster  Incarnation
	Instance Instance // of the entry that holds it; 0: the genesis does
	// Epoch names the configuration: the first instance that Voters decide, 0 for the founders.
	Epoch    Instance
	Voters   []Member // ascending by name; at least one
	Learners []Member // ascending by name
	// Joining is the learner that gets a vote once it is ready, and Replaces the voter that
	// leaves then; "": none.
	Joining, Replaces string
	Change            Change   // chosen with this membership, and not in force yet
	LastID            MemberID // the highest that was ever given
	// Retired are the last disks that lost their vote to another. They get it back by an order
	// only: two machines of one name would else take it from each other for ever. The last names
	// that orders have removed stand here too (removedName).
	Retired []Incarnation
}

// Limits of a membership.
const (
	MaxVoters       = 9 // that orders lead to
	MaxMembers      = 24
	MaxNameBytes    = 255
	MaxAddressBytes = 255
	// MaxMembershipBytes bounds its encoding: with all waivers it fits into MaxSettingBytes.
	MaxMembershipBytes = 2800

	maxRetired = 8
	// membersVersion is the version from which members can change.
	membersVersion = 3
)

// Membership returns the founders.
func (g *Genesis) Membership() Membership {
	m := Membership{Cluster: g.Cluster}
	for _, v := range g.Voters {
		m.Voters = append(m.Voters, Member{Name: v.Name, ID: v.Member, Incarnation: v.Incarnation, Datacentre: v.Datacentre, Witness: v.Witness})
		m.LastID = max(m.LastID, v.Member)
	}
	return m
}

// Voter returns the voter of that name, nil if there is none.
func (m Membership) Voter(name string) *Member { return findMember(m.Voters, name) }

// Find returns the voter or learner of that name, nil if there is none.
func (m Membership) Find(name string) *Member {
	if v := m.Voter(name); v != nil {
		return v
	}
	return findMember(m.Learners, name)
}

// Datacentres lists those that have a voter, ascending.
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

// dueAt reports whether the new voters decide instance i.
func (c *Change) dueAt(i Instance) bool { return c.From != 0 && i >= c.From }

// InForce returns the membership whose voters decide instance i, which is above m's own.
func (m Membership) InForce(i Instance) Membership {
	if !m.Change.dueAt(i) {
		return m
	}
	return m.withChange(m.Change)
}

// withChange returns the membership that a change leads to.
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

// retiring returns m with a disk, or a removedName, among the retired ones or not among them. The
// oldest of its kind makes room for it.
func (m Membership) retiring(disk Incarnation, retired bool) Membership {
	m.Retired = slices.DeleteFunc(slices.Clone(m.Retired), func(d Incarnation) bool { return d == disk })
	if !retired || disk.IsZero() {
		return m
	}
	sameKind := slices.DeleteFunc(slices.Clone(m.Retired), func(d Incarnation) bool { return isRemovedName(d) != isRemovedName(disk) })
	if len(sameKind) >= maxRetired {
		m = m.retiring(sameKind[0], false)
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

// withMember returns a copy with m in it, in the place of any member of that name.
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

// String prints voters with their ids, learners, and the change to come.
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

// MembersValue encodes the control entry that replaces the membership of instance base by m.
// Behind any other it is void: a new master may propose entries again whose masters knew
// nothing of each other.
//
//	entry       kind u8, base u64, membership
//	membership  cluster 16, at u64, epoch u64, voters, learners, joining, replaces,
//	            from u64, out, in, last id u32, count u8, retired 16 each
//	voters      count u8, members; learners likewise
//	member      name, id u32, incarnation 16, datacentre, witness u8, address
//
// Strings are u16 + bytes.
func MembersValue(base Instance, m Membership) Value {
	return appendMembership(appendUint64([]byte{KindMembers}, uint64(base)), &m)
}

// Members reads what MembersValue wrote. Every other value gives an error.
func (v Value) Members() (base Instance, m Membership, err error) {
	d := newDecoder(v)
	kind := d.U8()
	base, m = d.instance(), d.membership()
	if kind != KindMembers || !d.Done() {
		return 0, Membership{}, fmt.Errorf("%w: no membership in %d bytes of kind %d", errValue, len(v), kind)
	}
	return base, m, nil
}

func appendMembership(dst []byte, m *Membership) []byte {
	dst = appendUint64(appendUint64(append(dst, m.Cluster[:]...), uint64(m.Instance)), uint64(m.Epoch))
	dst = appendMembers(appendMembers(dst, m.Voters), m.Learners)
	dst = appendString(appendString(dst, m.Joining), m.Replaces)
	dst = appendMember(appendString(appendUint64(dst, uint64(m.Change.From)), m.Change.Removed), m.Change.Added)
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

func appendMember(dst []byte, m Member) []byte {
	dst = append(appendMemberID(appendString(dst, m.Name), m.ID), m.Incarnation[:]...)
	return appendString(appendBool(appendString(dst, m.Datacentre), m.Witness), m.Address)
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
	ordered := m.Instance != 0 && (m.Change.From == 0 || m.Epoch <= m.Instance && m.Instance < m.Change.From) // once its change is in force, Epoch is above its instance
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
	return Member{Name: d.Text(), ID: MemberID(d.U32()), Incarnation: d.incarnation(), Datacentre: d.Text(), Witness: d.Bool(), Address: d.Text()}
}

// wellFormed reports whether a node can act on m: it has voters, and no name twice.
func (m Membership) wellFormed() bool {
	all := slices.Concat(m.Voters, m.Learners)
	names := namesOf(all)
	slices.Sort(names)
	return len(m.Voters) > 0 && len(m.Voters) <= maxEnumerated && len(all) <= MaxMembers && strictlyAscending(names) &&
		!slices.ContainsFunc(all, func(v Member) bool { return !v.wellFormed() }) &&
		!slices.ContainsFunc(m.Voters, func(v Member) bool { return v.ID == 0 || v.ID > m.LastID }) &&
		(m.Joining == "" || findMember(m.Learners, m.Joining) != nil)
}

func (m Member) wellFormed() bool {
	return m.Name != "" && len(m.Name) <= MaxNameBytes && len(m.Datacentre) <= MaxDatacentreBytes && len(m.Address) <= MaxAddressBytes
}
