package core

import (
	"fmt"
	"slices"
	"strings"
)

// Setting is what the control entries of the log come to, in its order: which datacentres
// the locality rule leaves out (locality.go), the members (membership.go), and the version that the cluster was raised to
// (version.go). The zero Setting leaves none out, and raises nothing.
type Setting struct {
	Instance Instance // of the newest entry in it
	Waived   []string // datacentres, ascending
	Version  byte     // 0: that with which the cluster began
	Since    Instance // of the entry that brought Version
	// Provisional are those of Waived that a master waived for a lost disk: they count again
	// with their next voter.
	Provisional []string
	Members     Membership // zero: those of the genesis
}

// Waiver is an operator's order about one datacentre, and what an entry of KindLocality
// holds. It says nothing of the others: a new master may propose waivers again that come
// from several ballots, and none of them knows what will stand before it.
type Waiver struct {
	Datacentre string
	Waived     bool // false: it counts again
	// Provisional: a master's own, for a lost disk. It never overrides an operator's waiver.
	Provisional bool
}

// MaxDatacentreBytes bounds the name of a datacentre, so that a setting which
// waives all of them fits into MaxSettingBytes.
const MaxDatacentreBytes = 60

// Versions of the encodings. A setting is written in the lowest that says it all; later
// ones begin like version 2.
const (
	settingVersion = 3
	waiverVersion  = 2 // 1 was a whole setting
)

// Has reports whether the setting waives a datacentre.
func (s Setting) Has(datacentre string) bool { return slices.Contains(s.Waived, datacentre) }

// WithWaiver returns what s comes to with the waiver that stands in instance i. One that s
// has in it already changes nothing.
func (s Setting) WithWaiver(i Instance, w Waiver) Setting {
	if i <= s.Instance {
		return s
	}
	s = s.reaching(i)
	dc := w.Datacentre
	if w.Provisional && s.Has(dc) && !slices.Contains(s.Provisional, dc) {
		return s
	}
	s.Waived, s.Provisional = withName(s.Waived, dc, w.Waived), withName(s.Provisional, dc, w.Waived && w.Provisional)
	return s
}

// withName returns a copy of ascending names with a name in it, or without.
func withName(names []string, name string, in bool) (out []string) {
	for _, other := range names {
		if other != name {
			out = append(out, other)
		}
	}
	if in {
		out = append(out, name)
		slices.Sort(out)
	}
	return out
}

// InForce returns the setting by which instance i, above s's own, is decided. At a boundary the
// waiver of a datacentre ends with its last voter, or a later datacentre of that name would begin
// waived; a provisional waiver ends with a new voter there.
func (s Setting) InForce(i Instance) Setting {
	c := s.Members.Change
	if !c.dueAt(i) {
		return s
	}
	s.Members = s.Members.withChange(c)
	for _, dc := range s.Waived {
		gone := !slices.Contains(s.Members.Datacentres(), dc)
		if gone || dc == c.Added.Datacentre && slices.Contains(s.Provisional, dc) {
			s.Waived, s.Provisional = withName(s.Waived, dc, false), withName(s.Provisional, dc, false)
		}
	}
	return s
}

// reaching returns s as the entry in instance i finds it.
func (s Setting) reaching(i Instance) Setting {
	s = s.InForce(i)
	s.Instance = i
	return s
}

// withMembers returns what s comes to with a membership that stands in instance i. That is void
// unless it was made from the one in force: so there is one change at a time.
func (s Setting) withMembers(i, base Instance, m Membership) Setting {
	if i <= s.Instance {
		return s
	}
	s = s.reaching(i)
	if old := s.Members; base == old.Instance && old.Change.From == 0 && m.Epoch == old.Epoch && m.Instance == i {
		s.Members = m
	}
	return s
}

// Raised returns what s comes to with the version that stands in instance i. None takes a
// higher one back.
func (s Setting) Raised(i Instance, version byte) Setting {
	if i <= s.Instance {
		return s
	}
	s = s.reaching(i)
	if version > s.Version {
		s.Version = version
		s.Since = i
	}
	return s
}

// with returns what s comes to with the value of instance i; an error if that is no
// control entry which a setting keeps.
func (s Setting) with(i Instance, v Value) (Setting, error) {
	if v.Kind() == KindVersion {
		if _, err := v.Updates(); err != nil {
			return s, err
		}
		return s.Raised(i, v[1]), nil
	}
	if v.Kind() == KindMembers {
		base, m, err := v.Members()
		if err != nil {
			return s, err
		}
		return s.withMembers(i, base, m), nil
	}
	w, err := v.Waiver()
	if err != nil {
		return s, err
	}
	return s.WithWaiver(i, w), nil
}

// String prints the setting, as status and logs show it.
func (s Setting) String() string {
	waived := strings.Join(s.Waived, " ")
	if waived == "" {
		waived = "nothing"
	}
	if s.Version != 0 {
		waived += fmt.Sprintf(", version %d since instance %d", s.Version, s.Since)
	}
	if s.Members.Instance != 0 {
		waived += ", " + s.Members.String()
	}
	return fmt.Sprintf("waived %s, as of instance %d", waived, s.Instance)
}

// String prints the waiver as a command.
func (w Waiver) String() string {
	if w.Waived && w.Provisional {
		return "waive " + w.Datacentre + " while its disk is lost"
	}
	if w.Waived {
		return "waive " + w.Datacentre
	}
	return "restore " + w.Datacentre
}

// EncodeSetting appends the encoding of s: version u8, from 2 on the cluster's version u8
// and since when u64, then instance u64, count u8, and the names as u16 + bytes. From 3 on a u8
// behind each name says "provisional", and one at the end that a membership follows.
func EncodeSetting(dst []byte, s Setting) []byte {
	version := s.encoding()
	dst = append(dst, version)
	if version > 1 {
		dst = appendUint64(append(dst, s.Version), uint64(s.Since))
	}
	dst = append(appendUint64(dst, uint64(s.Instance)), byte(len(s.Waived)))
	for _, dc := range s.Waived {
		dst = appendString(dst, dc)
		if version > 2 {
			dst = appendBool(dst, slices.Contains(s.Provisional, dc))
		}
	}
	if version > 2 {
		dst = appendBool(dst, s.Members.Instance != 0)
	}
	if s.Members.Instance != 0 {
		dst = appendMembership(dst, &s.Members)
	}
	return dst
}

func (s Setting) encoding() byte {
	switch {
	case s.Members.Instance != 0 || len(s.Provisional) > 0:
		return 3
	case s.Version != 0:
		return 2
	default:
		return 1
	}
}

// DecodeSetting reads what EncodeSetting wrote. No bytes at all are the zero
// Setting: nothing was ever waived.
func DecodeSetting(b []byte) (Setting, error) {
	if len(b) == 0 {
		return Setting{}, nil
	}
	d := newDecoder(b)
	var s Setting
	version := d.U8()
	if version > 1 {
		s.Version, s.Since = d.U8(), d.instance()
	}
	switch {
	case version > settingVersion && s.Version > Version:
		return Setting{}, &NewerError{Cluster: s.Version, Since: s.Since, Speaks: Version}
	case version == 0 || version > settingVersion || s.Version == 1:
		return Setting{}, fmt.Errorf("core: setting of version %d in a cluster of version %d", version, s.Version)
	}
	s.Instance = d.instance()
	for range d.U8() {
		dc := d.Text()
		s.Waived = append(s.Waived, dc)
		if version > 2 && d.Bool() {
			s.Provisional = append(s.Provisional, dc)
		}
	}
	if version > 2 && d.Bool() {
		s.Members = d.membership()
	}
	if !d.Done() || version != s.encoding() || s.Members.Instance > s.Instance ||
		s.Instance == 0 || s.Since > s.Instance || s.Version != 0 && s.Since == 0 || !strictlyAscending(s.Waived) {
		return Setting{}, fmt.Errorf("core: malformed locality setting of %d bytes", len(b))
	}
	return s, nil
}

func strictlyAscending(names []string) bool {
	for k := 1; k < len(names); k++ {
		if names[k] <= names[k-1] {
			return false
		}
	}
	return true
}

// NewestSetting returns the later of two encoded settings: what the log kept and
// what the state machine applied, for Restored. One that can't be read loses.
func NewestSetting(a, b []byte) []byte {
	sa, errA := DecodeSetting(a)
	sb, errB := DecodeSetting(b)
	if errA != nil || errB == nil && sb.Instance > sa.Instance {
		return b
	}
	return a
}

// SettingAfter returns what an encoded setting comes to with the value of instance i,
// whatever that holds.
func SettingAfter(setting []byte, i Instance, v Value) []byte {
	s, errS := DecodeSetting(setting)
	next, errV := s.with(i, v)
	if errS != nil || errV != nil {
		return setting
	}
	return EncodeSetting(nil, next)
}

// WaiverValue encodes the control entry that puts a waiver on the record: version u8,
// flags u8 (1: waived, 2: provisional), then the name as u16 + bytes.
func WaiverValue(w Waiver) Value {
	flags := byte(0)
	if w.Waived {
		flags |= 1
	}
	if w.Provisional {
		flags |= 2
	}
	return appendString([]byte{KindLocality, waiverVersion, flags}, w.Datacentre)
}

// Waiver reads what WaiverValue wrote. Every other value gives an error.
func (v Value) Waiver() (Waiver, error) {
	if v.Kind() != KindLocality {
		return Waiver{}, fmt.Errorf("core: a value of kind %d is no waiver", v.Kind())
	}
	d := newDecoder(v[1:])
	if version := d.U8(); version != waiverVersion {
		return Waiver{}, fmt.Errorf("core: waiver of version %d, this node knows %d", version, waiverVersion)
	}
	flags := d.U8()
	w := Waiver{Datacentre: d.Text(), Waived: flags&1 != 0, Provisional: flags&2 != 0}
	if !d.Done() || flags > 3 || w.Datacentre == "" {
		return Waiver{}, fmt.Errorf("core: malformed waiver of %d bytes", len(v))
	}
	return w, nil
}
