package oracle

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// This file computes the cluster setting (waivers, version, membership, lineage and archive) from
// the chosen control entries. Like members.go, it is independent of the implementation in package core.

// fold updates the cluster-wide settings with the value chosen at instance i. All earlier instances
// must be chosen.
func (g *ChosenLog) fold(i core.Instance, v core.Value) (found *Violation) {
	tag, tagged := barrierTag(v)
	if k := v.Kind(); !tagged && k != core.KindLocality && k != core.KindVersion && k != core.KindMembers && k != core.KindArchive {
		return g.checkNoUpdateWhileForming(i, v)
	}
	s := g.InForce(i)
	s.Instance = i
	if tagged {
		s.Lineage = withBarrier(s.Lineage, i, tag)
	}
	if v.Kind() == core.KindArchive {
		copy(s.Archive[:], v[1:])
	}
	if w, err := v.Waiver(); err == nil {
		waive(&s, w)
	}
	recordsVersion := v.Kind() == core.KindVersion || tagged && v.MinVersion() > core.OldestVersion
	if recordsVersion && v.MinVersion() > s.Version {
		s.Version = v.MinVersion()
		s.Since = i
	}
	// A membership entry is ignored if it was derived from an outdated membership.
	if base, m, err := v.Members(); err == nil && base == s.Members.Instance {
		found = Earlier(g.applyMembership(i, &m), g.checkWaitNeverReturns(i, &m))
		g.noteRemovals(i, &s.Members, &m)
		s.Members = m
	}
	g.settings = append(g.settings, s)
	return found
}

// barrierTag returns the encoded tag of a barrier.
func barrierTag(v core.Value) (tag []byte, ok bool) {
	if _, isBarrier := v.Barrier(); !isBarrier {
		return nil, false
	}
	return v[len(v)-4:], true
}

// withBarrier appends a barrier to l. A full lineage loses its oldest barrier and gets a leading 1.
func withBarrier(l core.Lineage, i core.Instance, tag []byte) core.Lineage {
	item := append(binary.LittleEndian.AppendUint64(nil, uint64(i)), tag...)
	l += core.Lineage(item)
	if l.Len() > core.MaxLineage {
		return "\x01" + l[len(l)-core.MaxLineage*len(item):]
	}
	return l
}

// waive starts or ends a datacentre's exemption from quorums in s. The latest entry for a
// datacentre wins, except that an automatic (provisional) entry from the master cannot override an
// exemption set by an operator.
func waive(s *core.Setting, w core.Waiver) {
	dc := w.Datacentre
	if !w.Provisional || !s.Has(dc) || slices.Contains(s.Provisional, dc) {
		s.Waived = withName(s.Waived, dc, w.Waived)
		s.Provisional = withName(s.Provisional, dc, w.Waived && w.Provisional)
	}
}

// withName returns a sorted copy of names. It adds name if with is true, and removes name
// otherwise.
func withName(names []string, name string, with bool) []string {
	names = slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == name })
	if with {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// setting returns the cluster-wide settings that result from the control entries through instance
// i, in the form in which nodes store them.
func (g *ChosenLog) setting(i core.Instance) *core.Setting {
	k := len(g.settings) - 1
	for g.settings[k].Instance > i {
		k--
	}
	return &g.settings[k]
}

// InForce returns the cluster-wide settings that result from the entries through instance i. The
// voters in the result are those that decide instance i.
func (g *ChosenLog) InForce(i core.Instance) core.Setting {
	return advancedTo(*g.setting(i), g.Configuration(i))
}

// advancedTo returns the settings s as they are after configuration c takes effect. A datacentre's
// exemption from quorums ends when its last voter is removed. An exemption that the master issued
// automatically also ends when a voter is added to the datacentre.
func advancedTo(s core.Setting, c *Configuration) core.Setting {
	m := &s.Members
	in := s.Members.Change.Added
	if m.Epoch >= c.From {
		return s
	}
	m.Epoch = c.From
	m.Voters = (&Configuration{Voters: m.Voters}).After(m.Change).Voters
	m.Change = core.Change{}
	m.Learners = slices.DeleteFunc(slices.Clone(m.Learners), func(l core.Member) bool { return l.Name == in.Name })
	if m.Joining == in.Name {
		m.Joining = ""
		m.Replaces = ""
	}
	for _, dc := range s.Waived {
		stays := slices.ContainsFunc(c.Voters, func(v core.Member) bool { return v.Datacentre == dc })
		if !stays || dc == in.Datacentre {
			waive(&s, core.Waiver{Datacentre: dc, Provisional: stays})
		}
	}
	return s
}

// Members returns the membership that results from all chosen entries, or the zero value if no
// membership entry has been chosen.
func (g *ChosenLog) Members() core.Membership {
	return advancedTo(*g.setting(g.Prefix), g.Newest()).Members
}

// Address returns the address of the named member according to the chosen entries, or "" if there
// is none.
func (g *ChosenLog) Address(name string) string {
	if m := g.Members().Find(name); m != nil {
		return m.Address
	}
	return ""
}

// VersionAt returns the cluster version after instance i, which must be chosen. It returns 0 before
// the cluster is bootstrapped.
func (g *ChosenLog) VersionAt(i core.Instance) byte {
	if g.Genesis == nil {
		return 0
	}
	return max(g.Genesis.Version, g.setting(i).Version)
}

// LastChange returns the instance of the latest entry that changed the membership or the cluster
// version.
func (g *ChosenLog) LastChange() core.Instance {
	s := g.setting(g.Prefix)
	return max(s.Since, s.Members.Instance)
}

// CheckStoredSetting verifies the encoded cluster-wide settings that were read from a disk. They
// must reflect all control entries chosen through instance i, or through the instance recorded in
// them if that is later. With wrong settings, the node would count the votes of the wrong nodes or
// apply the wrong quorum rule. The string who identifies the node in the violation message.
func (g *ChosenLog) CheckStoredSetting(who string, encoded []byte, i core.Instance) *Violation {
	s, err := core.DecodeSetting(encoded)
	if err != nil {
		return Violated("exact-recovery", "%s has a setting that cannot be decoded: %v", who, err)
	}
	return g.CheckSetting(who, advancedTo(s, g.Configuration(max(i, s.Instance)+1)), i)
}

// CheckSetting is like CheckStoredSetting, but verifies the setting in use by a running process
// with the given commit index.
func (g *ChosenLog) CheckSetting(who string, s core.Setting, commit core.Instance) *Violation {
	i := max(commit, s.Instance)
	want := advancedTo(*g.setting(i), g.Configuration(i+1))
	check := "locality"
	if bytes.Equal(core.EncodeSetting(nil, s), core.EncodeSetting(nil, want)) {
		return nil
	}
	if !bytes.Equal(core.MembersValue(0, s.Members), core.MembersValue(0, want.Members)) {
		check = "one-configuration"
	}
	if s.String() == want.String() {
		return Violated(check, "%s uses the setting %#v, but the entries through instance %d result in %#v", who, s, i, want)
	}
	return Violated(check, "%s uses the setting %q, but the entries through instance %d result in %q", who, s, i, want)
}
