package core

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/openvstorage/arakoon-go/core/le"
)

// This file defines the identity of a recovered cluster. Recovery gives up the guarantee that
// every chosen value is kept, so the result is a new cluster with its own incarnation. Its genesis
// lists the clusters that it replaces, called its ancestors. The new cluster is their successor.

// Limits on the ancestors in a Genesis, which keep its encoding below MaxGenesisBytes.
const (
	// maxAncestors is the number of ancestors that a Genesis lists. The original cluster is always
	// among them, because configuration files are most likely to name that one.
	maxAncestors = 64
	// comparedAncestors is the number of most recent ancestors for which Tail and Branch are kept.
	comparedAncestors = 4
	maxTail           = 1024
	maxSkipped        = 16
)

// Ancestor describes a cluster that a recovered cluster replaces, and the part of its branch that
// the recovery kept.
type Ancestor struct {
	Cluster Incarnation
	// Through is the recovery point, the last instance that was taken from the ancestor's log. It is 0
	// for an abandoned cluster (see Recovery.Abandoned).
	Through Instance
	// Tail contains a hash of each of the last len(Tail) values up to Through. The survivor had
	// accepted these values but did not know them to be chosen, so other nodes may hold different
	// ones.
	Tail []uint64
	// Certain is the instance up to which the recovery kept only chosen values. It is at most
	// Through-len(Tail). The values between the two cannot be compared.
	Certain Instance
	// Branch summarizes the instances up to Certain, in order to recognize a node whose chosen
	// values differ from them. It is zero if nothing is known.
	Branch Branch
	// Skipped lists the lowest instances whose entries the recovery voided, in ascending order.
	Skipped []Instance
}

// Lacks reports whether v contains updates that the recovery did not keep at instance i. It assumes
// that both branches agree up to a.Certain.
func (a *Ancestor) Lacks(i Instance, v Value) bool {
	beforeTail := a.Through - Instance(len(a.Tail))
	switch {
	case !v.IsBatch():
		return false
	case slices.Contains(a.Skipped, i):
		return true
	case i <= a.Certain:
		return false
	default:
		return i <= beforeTail || i > a.Through || a.Tail[i-beforeTail-1] != valueHash(v)
	}
}

// NextDoubtful returns the lowest instance above i for which Lacks can return true.
func (a *Ancestor) NextDoubtful(i Instance) Instance {
	next := max(i, a.Certain) + 1
	for _, skipped := range a.Skipped {
		if skipped > i {
			next = min(next, skipped)
		}
	}
	return next
}

// Recovery describes the state from which a recovered or cloned cluster starts.
type Recovery struct {
	// Genesis is the genesis of the old cluster. If the log is lost, it needs only ClusterID,
	// Cluster and Rule, and also Voters unless Setting has a membership.
	Genesis *Genesis
	// Setting is the encoded Setting of the old cluster after instance Through.
	Setting []byte
	// Through is the last instance that is taken from the old cluster.
	Through Instance
	// Tail contains the last values up to Through that were kept although they are not known to be
	// chosen.
	Tail []Value
	// Skipped lists the instances whose entries were voided.
	Skipped []Instance
	// Start is the applied index and the commit index with which the new cluster starts. It must be
	// positive and at least Through.
	Start Instance
	// Cluster is the incarnation of the new cluster, a fresh random value.
	Cluster Incarnation
	// Survivor is the only voter of the new cluster. Its Incarnation is that of its new log. Its ID
	// is ignored, and an empty Datacentre is taken from the old membership.
	Survivor Member
	// Clone makes the new cluster independent of the old one. It then has no ancestors and knows
	// neither the old addresses nor the old archive.
	Clone bool
	// Alone lets the survivor serve at once. Otherwise it waits until a majority of the intended voters has
	// joined it and votes. The intended voters are those in Voters, or the former voters if that list is
	// empty.
	Alone bool
	// Voters, if not empty, replaces the old membership. The new cluster then takes its members and their
	// addresses from this list only. For every member, including the survivor, Member.ID and
	// Member.Incarnation are ignored and Member.EtcdID is kept.
	Voters []Member
	// Learners lists further members of the new cluster, in addition to Voters. They are not promoted.
	Learners []Member
	// Abandoned lists further clusters that the new one replaces, although it keeps nothing of their
	// branches. They were recovered from the old cluster or from one of its ancestors. A clone
	// ignores them.
	Abandoned []Incarnation
	// HeldVersion, unless it is zero, is the protocol version of the new cluster. If the old state has a higher
	// version, that version is used instead.
	HeldVersion byte
}

// ErrMembershipTooLarge is returned by Recovery.Found if the members exceed the limits of a Membership.
var ErrMembershipTooLarge = fmt.Errorf("core: a cluster is limited to %d members and %d bytes of names and addresses",
	MaxMembers, MaxRequestedBytes)

// Found returns the genesis of the new cluster and its encoded Setting as of instance r.Start. The
// survivor's log and state machine must both start with that Setting.
//
// The other members of the old cluster become learners. The master promotes the former voters
// among them as they catch up. Reservations are dropped.
func (r *Recovery) Found() (*Genesis, []byte, error) {
	s, err := DecodeSetting(r.Setting)
	switch {
	case err != nil:
		return nil, nil, err
	case r.Start == 0 || r.Start < r.Through || r.Through < Instance(len(r.Tail)):
		return nil, nil, fmt.Errorf("core: cannot start at instance %d after keeping %d instances, %d of them undecided", r.Start, r.Through, len(r.Tail))
	case r.Survivor.Witness:
		return nil, nil, fmt.Errorf("core: %s is a witness and cannot be the only voter", r.Survivor.Name)
	case r.Survivor.Incarnation.IsZero() || r.Cluster == r.Genesis.Cluster:
		return nil, nil, errors.New("core: a recovered cluster needs a new incarnation and a new log")
	}
	old := s.Members
	if old.Instance == 0 {
		old = r.Genesis.Membership()
	}
	old = old.withChange(old.Change)
	original := old
	if len(r.Voters) > 0 {
		old = Membership{Voters: r.Voters, Learners: r.Learners, LastID: old.LastID}
	}
	m := r.membership(old, original)
	g := r.genesis(old, m.Voters[0], s)
	m.Voters[0].Founder = g.Awaited > 0 && g.Version >= FormingSince
	if err := g.validate(); err != nil {
		return nil, nil, err
	}
	if !m.wellFormed() || m.encodedBytes() > MaxMembershipBytes {
		return nil, nil, ErrMembershipTooLarge
	}
	s.Instance = r.Start
	s.Version = g.Version
	s.Since = r.Start
	s.Waived = nil
	s.Provisional = nil
	s.Members = m
	if r.Clone {
		s.Archive = Incarnation{}
	}
	return g, EncodeSetting(nil, s), nil
}

// listedID returns the Member.EtcdID of the named member in the new cluster. The members of a clone get new IDs, so
// that a request for the original cluster cannot remove one of them.
func (r *Recovery) listedID(name string, original Membership) uint64 {
	given := Membership{Voters: r.Voters, Learners: r.Learners}.Find(name)
	switch before := original.Find(name); {
	case given != nil && given.EtcdID != 0:
		return given.EtcdID
	case before != nil && !r.Clone:
		return before.EtcdID
	default:
		return newListedID(r.Cluster, 0, name)
	}
}

// membership returns the first membership of the new cluster. old lists its members, and original is the last
// membership of the old cluster.
func (r *Recovery) membership(old, original Membership) Membership {
	survivor := r.Survivor
	survivor.ID = old.LastID + 1
	survivor.EtcdID = cmp.Or(survivor.EtcdID, r.listedID(survivor.Name, original))
	if before := old.Find(survivor.Name); before != nil {
		survivor.Datacentre = cmp.Or(survivor.Datacentre, before.Datacentre)
	}
	m := Membership{Cluster: r.Cluster, Instance: r.Start, Voters: []Member{survivor}, LastID: survivor.ID}
	for _, v := range withoutMember(slices.Concat(old.Voters, old.Learners), survivor.Name) {
		learner := Member{Name: v.Name, Datacentre: v.Datacentre, Witness: v.Witness,
			EtcdID: r.listedID(v.Name, original), WantsVote: v.WantsVote}
		if !r.Clone || len(r.Voters) > 0 {
			learner.Address = v.Address
			learner.Former = v.Former
		}
		m.Learners = withMember(m.Learners, learner)
	}
	for _, entry := range old.Retired {
		isMember := func(v Member) bool { return removedName(v.Name) == entry }
		if isRemovedName(entry) && !isMember(survivor) && !slices.ContainsFunc(m.Learners, isMember) {
			m.Retired = append(m.Retired, entry)
		}
	}
	return m
}

func (r *Recovery) genesis(old Membership, survivor Member, s Setting) *Genesis {
	g := &Genesis{ClusterID: r.Genesis.ClusterID, Cluster: r.Cluster, Alpha: cmp.Or(r.Genesis.Alpha, DefaultAlpha), Delta: r.Genesis.Delta,
		Rule: r.Genesis.Rule, Version: max(cmp.Or(r.HeldVersion, Version), s.Version), Start: r.Start}
	g.Voters = []Voter{{Name: survivor.Name, Member: survivor.ID, Incarnation: survivor.Incarnation, Datacentre: survivor.Datacentre}}
	voters := r.intendedVoters(old)
	g.Returning = slices.DeleteFunc(slices.Clone(voters), func(name string) bool { return name == survivor.Name })
	if len(g.Returning) == 0 {
		g.Returning = nil // as after decoding
	} else if !r.Alone {
		// The survivor is part of the majority only if it is one of the voters. It may have been a learner.
		g.Awaited = uint8(len(voters)/2 + 1 - (len(voters) - len(g.Returning)))
	}
	if r.Clone {
		return g
	}
	g.Ancestors = r.Genesis.Ancestors
	for _, cluster := range r.Abandoned {
		if cluster != r.Genesis.Cluster && g.Ancestor(cluster) == nil {
			g.Ancestors = withAncestor(g.Ancestors, Ancestor{Cluster: cluster})
		}
	}
	g.Ancestors = withAncestor(g.Ancestors, r.ancestor(s.Lineage))
	return g
}

// intendedVoters returns the sorted names of the voters of old, including those that an earlier recovery has
// yet to promote.
func (r *Recovery) intendedVoters(old Membership) (names []string) {
	for _, v := range slices.Concat(old.Voters, old.Learners) {
		if old.Voter(v.Name) != nil || r.Genesis.AwaitsReturn(old, v.Name) {
			names = append(names, v.Name)
		}
	}
	slices.Sort(names)
	return names
}

// ancestor describes the old cluster, whose barriers up to r.Through are in lineage.
func (r *Recovery) ancestor(lineage Lineage) Ancestor {
	a := Ancestor{Cluster: r.Genesis.Cluster, Through: r.Through, Certain: r.Through - Instance(len(r.Tail))}
	for lineage.last() > a.Certain && lineage.Len() > 1 {
		lineage = lineage[:len(lineage)-lineageItemBytes]
	}
	if lineage != "" && lineage.last() <= a.Certain {
		a.Branch = Branch{Commit: a.Certain, Lineage: lineage}
	}
	for _, v := range r.Tail[max(0, len(r.Tail)-maxTail):] {
		a.Tail = append(a.Tail, valueHash(v))
	}
	a.Skipped = slices.Compact(slices.Sorted(slices.Values(r.Skipped)))
	a.Skipped = a.Skipped[:min(len(a.Skipped), maxSkipped)]
	return a
}

// withAncestor returns a copy of ancestors that ends with parent and is within the limits.
func withAncestor(ancestors []Ancestor, parent Ancestor) []Ancestor {
	ancestors = append(slices.Clone(ancestors), parent)
	if len(ancestors) > maxAncestors {
		ancestors = slices.Delete(ancestors, 1, 2)
	}
	for k := range max(0, len(ancestors)-comparedAncestors) {
		ancestors[k].Tail = nil
		ancestors[k].Branch = Branch{}
	}
	return ancestors
}

func valueHash(v Value) uint64 {
	h := fnv.New64a()
	h.Write(v)
	return h.Sum64()
}

// AwaitsReturn reports whether name was a voter before the recovery that created this cluster, and
// is a learner in m that no operator has removed since.
func (g *Genesis) AwaitsReturn(m Membership, name string) bool {
	return slices.Contains(g.Returning, name) && findMember(m.Learners, name) != nil && !slices.Contains(m.Retired, removedName(name))
}

// parent returns the cluster from which the data of g's cluster was taken. g must have an ancestor.
func (g *Genesis) parent() *Ancestor { return &g.Ancestors[len(g.Ancestors)-1] }

// keptOnly reports whether the given branch of the given cluster certainly contains every chosen entry that the
// recovery has kept. It ignores the undecided entries, because a serving master knows their outcome.
func (g *Genesis) keptOnly(cluster Incarnation, br Branch) bool {
	a := g.parent()
	_, conflict := br.Conflict(a.Branch)
	return a.Cluster == cluster && a.Certain <= br.Commit && !conflict
}

// keptAllOf reports whether the recovery of g has certainly kept every entry that the recovery of sibling has kept.
func (g *Genesis) keptAllOf(sibling *Genesis) bool {
	a := g.parent()
	kept := Branch{Commit: a.Certain, Lineage: a.Branch.Lineage}
	return sibling.keptOnly(a.Cluster, kept) && sibling.parent().Through <= a.Certain && len(a.Skipped) == 0
}

// Ancestor returns the entry for the given cluster in g.Ancestors, or nil if g does not replace
// that cluster.
func (g *Genesis) Ancestor(cluster Incarnation) *Ancestor {
	for k := range g.Ancestors {
		if g.Ancestors[k].Cluster == cluster {
			return &g.Ancestors[k]
		}
	}
	return nil
}

// Matches reports whether the cluster or one of its ancestors has the given incarnation, which is
// in the format of Incarnation.String.
func (g *Genesis) Matches(incarnation string) bool {
	return g.Cluster.String() == incarnation || slices.ContainsFunc(g.Ancestors, func(a Ancestor) bool { return a.Cluster.String() == incarnation })
}

// appendOrigin appends the fields that only the genesis of a recovered or cloned cluster has:
//
//	start u64, number of returning voters u8, their names, number of ancestors u8
//	per ancestor: cluster [16]byte, through u64, certain u64, branch, count u64, tail u64 each,
//	              count u8, skipped u64 each
func appendOrigin(dst []byte, g *Genesis) []byte {
	dst = append(appendUint64(dst, uint64(g.Start)), byte(len(g.Returning)))
	for _, name := range g.Returning {
		dst = le.AppendText(dst, name)
	}
	dst = append(dst, byte(len(g.Ancestors)))
	for _, a := range g.Ancestors {
		dst = append(dst, a.Cluster[:]...)
		dst = appendUint64(dst, uint64(a.Through))
		dst = appendUint64(dst, uint64(a.Certain))
		dst = appendBranch(dst, a.Branch)
		dst = appendUint64(dst, uint64(len(a.Tail)))
		for _, hash := range a.Tail {
			dst = appendUint64(dst, hash)
		}
		dst = append(dst, byte(len(a.Skipped)))
		for _, i := range a.Skipped {
			dst = appendUint64(dst, uint64(i))
		}
	}
	return dst
}

func (d *decoder) origin(g *Genesis) {
	g.Start = d.instance()
	for left := d.U8(); left > 0 && !d.Failed; left-- {
		g.Returning = append(g.Returning, d.Text())
	}
	for left := d.U8(); left > 0 && !d.Failed; left-- {
		g.Ancestors = append(g.Ancestors, d.ancestor())
	}
	d.Failed = d.Failed || g.Start == 0 || g.Version < OldestVersion
}

func (d *decoder) ancestor() Ancestor {
	a := Ancestor{Cluster: d.incarnation(), Through: d.instance(), Certain: d.instance(), Branch: d.branch()}
	for left := d.U64(); left > 0 && !d.Failed; left-- {
		a.Tail = append(a.Tail, d.U64())
	}
	for left := d.U8(); left > 0 && !d.Failed; left-- {
		a.Skipped = append(a.Skipped, d.instance())
	}
	d.Failed = d.Failed || a.Certain > a.Through || Instance(len(a.Tail)) > a.Through-a.Certain
	return a
}
