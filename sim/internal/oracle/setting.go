package oracle

import (
	"bytes"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// What the chosen control entries come to, computed without core's code for that (see members.go).

// fold takes in the value of instance i, which is chosen with all before it.
func (g *Ghost) fold(i core.Instance, v core.Value) (found *Violation) {
	if k := v.Kind(); k != core.KindLocality && k != core.KindVersion && k != core.KindMembers {
		return nil
	}
	s := g.InForce(i)
	s.Instance = i
	if w, err := v.Waiver(); err == nil {
		waive(&s, w)
	}
	if v.Kind() == core.KindVersion && v.MinVersion() > s.Version {
		s.Version = v.MinVersion()
		s.Since = i
	}
	if base, m, err := v.Members(); err == nil && base == s.Members.Instance { // else it was made from one that is gone
		found = g.applyMembership(i, &m)
		s.Members = m
	}
	g.settings = append(g.settings, s)
	return found
}

// waive lets the last word on a datacentre count, but not a master's against an operator's waiver.
func waive(s *core.Setting, w core.Waiver) {
	dc := w.Datacentre
	if !w.Provisional || !s.Has(dc) || slices.Contains(s.Provisional, dc) {
		s.Waived, s.Provisional = withName(s.Waived, dc, w.Waived), withName(s.Provisional, dc, w.Waived && w.Provisional)
	}
}

// listed returns a sorted copy of some names, with one of them or without.
func withName(names []string, name string, with bool) []string {
	names = slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == name })
	if with {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// setting returns that of the last control entry through instance i, as disks keep it.
func (g *Ghost) setting(i core.Instance) *core.Setting {
	k := len(g.settings) - 1
	for g.settings[k].Instance > i {
		k--
	}
	return &g.settings[k]
}

// InForce returns the setting with the entries through instance i, and the voters of that instance.
func (g *Ghost) InForce(i core.Instance) core.Setting {
	return advancedTo(*g.setting(i), g.Configuration(i))
}

// behind returns what a setting is once configuration c is in force. A datacentre's waiver ends with its last
// voter, a provisional one also with a new voter there.
func advancedTo(s core.Setting, c *Configuration) core.Setting {
	m := &s.Members
	in := s.Members.Change.Added
	if m.Epoch >= c.From {
		return s
	}
	m.Epoch, m.Voters, m.Change = c.From, (&Configuration{Voters: m.Voters}).After(m.Change).Voters, core.Change{}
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

// Members returns the membership that all chosen entries lead to; the zero one if none is about members.
func (g *Ghost) Members() core.Membership {
	return advancedTo(*g.setting(g.Prefix), g.Newest()).Members
}

// Address returns what the log has for a member; "" if nothing.
func (g *Ghost) Address(name string) string {
	if m := g.Members().Find(name); m != nil {
		return m.Address
	}
	return ""
}

// membersVersion is the version from which a cluster can change its members.
const membersVersion = 3

// MayChange reports whether the cluster speaks a version in which members change.
func (g *Ghost) MayChange() bool {
	return g.VersionAt(g.Prefix) >= membersVersion
}

// VersionAt returns the cluster's version after instance i, which is chosen; 0 before its genesis.
func (g *Ghost) VersionAt(i core.Instance) byte {
	if g.Genesis == nil {
		return 0
	}
	return max(g.Genesis.Version, g.setting(i).Version)
}

// LastChange returns the instance of the newest entry that changed the members or the version.
func (g *Ghost) LastChange() core.Instance {
	s := g.setting(g.Prefix)
	return max(s.Since, s.Members.Instance)
}

// Knows judges that the setting on a disk is what all control entries come to that are chosen
// through instance i, or some later one: else its node would count the votes of other nodes, or by a rule
// that is over or never was.
func (g *Ghost) CheckStoredSetting(who string, encoded []byte, i core.Instance) *Violation {
	s, err := core.DecodeSetting(encoded)
	if err != nil {
		return Violated("exact-recovery", "%s has a setting that does not decode: %v", who, err)
	}
	return g.CheckSetting(who, advancedTo(s, g.Configuration(max(i, s.Instance)+1)), i)
}

// CheckSetting judges likewise the setting that a process with this commit index acts on.
func (g *Ghost) CheckSetting(who string, s core.Setting, commit core.Instance) *Violation {
	i := max(commit, s.Instance)
	want := advancedTo(*g.setting(i), g.Configuration(i+1))
	check := "locality"
	if bytes.Equal(core.EncodeSetting(nil, s), core.EncodeSetting(nil, want)) {
		return nil
	}
	if !bytes.Equal(core.MembersValue(0, s.Members), core.MembersValue(0, want.Members)) {
		check = "one-configuration"
	}
	return Violated(check, "%s goes by the setting %q, and up to instance %d it is %q", who, s, i, want)
}
