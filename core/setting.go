package core

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core/le"
)

// Setting is the cluster-wide configuration that results from applying the log's control entries in
// order. It consists of the waived datacentres (locality.go), the membership (membership.go), the
// protocol version (version.go), the recent barriers (lineage.go) and the ID of the archive
// (archive.go). The zero Setting represents a cluster that has not changed since its bootstrap.
type Setting struct {
	Instance Instance // instance of the last control entry applied
	Waived   []string // datacentres exempt from the locality rule, sorted by name
	Version  byte     // cluster protocol version, or 0 if no entry has recorded it
	Since    Instance // instance at which Version took effect
	// Provisional lists the datacentres in Waived that the master exempted from the quorum
	// automatically because their disks were lost. Such an exemption ends when the datacentre gets
	// a new voter or one of the lost disks returns.
	Provisional []string
	Members     Membership // current membership, or zero if unchanged since bootstrap
	Lineage     Lineage    // most recent barriers
	// Archive is the ID in the marker of the destination to which the cluster archives its log, or
	// zero if it has never had one.
	Archive Incarnation
}

// Waiver exempts one datacentre from the locality quorum rule, or ends the exemption. It is the
// payload of a KindLocality entry.
//
// A Waiver deliberately describes a single datacentre rather than the full set. A new master may
// propose again waivers from several earlier ballots, and if each contained the full set, a later
// waiver would undo an earlier one.
type Waiver struct {
	Datacentre string
	Waived     bool // true to exempt the datacentre, false to require its votes again
	// Provisional marks a waiver that the master issued automatically because of a lost disk. It
	// never overrides a waiver issued by an operator.
	Provisional bool
}

// MaxDatacentreBytes is the maximum length of a datacentre name. It ensures that a Setting that
// lists every datacentre fits in MaxSettingBytes.
const MaxDatacentreBytes = 60

// The current versions of the Setting and Waiver encodings. A Setting is written in the lowest
// version that can represent it. Future Setting encodings must start with the same fields as
// version 2, so that an older binary can report which protocol version is required.
const (
	settingVersion = 5
	waiverVersion  = 2
)

// Has reports whether the given datacentre is exempt from the quorum.
func (s Setting) Has(datacentre string) bool { return slices.Contains(s.Waived, datacentre) }

// WithWaiver returns the setting that results from applying the waiver w, chosen at instance i. It
// returns s unchanged if s already includes instance i. A provisional w does not affect a
// datacentre that an operator has waived.
func (s Setting) WithWaiver(i Instance, w Waiver) Setting {
	if i <= s.Instance {
		return s
	}
	s = s.advancedTo(i)
	dc := w.Datacentre
	if w.Provisional && s.Has(dc) && !slices.Contains(s.Provisional, dc) {
		return s
	}
	s.Waived = withName(s.Waived, dc, w.Waived)
	s.Provisional = withName(s.Provisional, dc, w.Waived && w.Provisional)
	return s
}

// withName returns a copy of the sorted slice names that contains name if in is true, and omits it
// otherwise.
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

// InForce returns the setting that applies to instance i, which must be greater than s.Instance.
//
// A change of voters can end a datacentre's exemption from the quorum. The exemption ends if the
// datacentre loses its last voter, so that a datacentre added later under the same name does not
// inherit it. An automatic (provisional) exemption also ends when the datacentre gets a new voter.
func (s Setting) InForce(i Instance) Setting {
	c := s.Members.Change
	if !c.dueAt(i) {
		return s
	}
	s.Members = s.Members.withChange(c)
	for _, dc := range s.Waived {
		gone := !slices.Contains(s.Members.Datacentres(), dc)
		if gone || dc == c.Added.Datacentre && slices.Contains(s.Provisional, dc) {
			s.Waived = withName(s.Waived, dc, false)
			s.Provisional = withName(s.Provisional, dc, false)
		}
	}
	return s
}

// advancedTo returns the setting that is in force at instance i, with its Instance field set to i.
func (s Setting) advancedTo(i Instance) Setting {
	s = s.InForce(i)
	s.Instance = i
	return s
}

// withMembers returns the setting that results from applying the membership m, chosen at instance
// i. m is ignored unless it was derived from the current membership and no change of voters is
// pending. This ensures that changes take effect one at a time.
//
// m is also ignored if it names another cluster or alters the voters without a Change, which only a
// faulty peer can propose. The first membership entry cannot be checked in this way, because a Setting
// does not contain the genesis (see followMembership).
func (s Setting) withMembers(i, base Instance, m Membership) Setting {
	if i <= s.Instance {
		return s
	}
	s = s.advancedTo(i)
	derived := base == s.Members.Instance && m.Epoch == s.Members.Epoch
	if s.Members.Instance != 0 {
		derived = derived && m.Cluster == s.Members.Cluster && m.sameVoters(s.Members)
	}
	if derived && s.Members.Change.From == 0 && m.Instance == i {
		s.Members = m
	}
	return s
}

// WithVersion returns the setting that results from applying a version upgrade chosen at instance
// i. The version never decreases.
func (s Setting) WithVersion(i Instance, version byte) Setting {
	if i <= s.Instance {
		return s
	}
	s = s.advancedTo(i)
	if version > s.Version {
		s.Version = version
		s.Since = i
	}
	return s
}

// withBarrier returns the setting that results from a barrier with the given tag, chosen at instance
// i. version is the protocol version that the barrier records, or 0.
func (s Setting) withBarrier(i Instance, tag uint32, version byte) Setting {
	if i <= s.Instance {
		return s
	}
	s = s.WithVersion(i, version)
	s.Lineage = s.Lineage.with(i, tag)
	return s
}

// with returns the cluster-wide settings after the control entry v, chosen at instance i, has been
// applied. Such an entry changes the membership, raises the protocol version, exempts a failed
// datacentre from quorums (a waiver), names the archive, or is a barrier. It returns an error
// if v is not a valid control entry.
func (s Setting) with(i Instance, v Value) (Setting, error) {
	if tag, ok := v.barrierTag(); ok {
		return s.withBarrier(i, tag, v.recordedVersion()), nil
	}
	if id, ok := v.Archive(); ok {
		return s.withArchive(i, id), nil
	}
	if v.Kind() == KindVersion {
		if _, err := v.Updates(); err != nil {
			return s, err
		}
		return s.WithVersion(i, v[1]), nil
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

// String formats the setting for status output and logs.
func (s Setting) String() string {
	waived := strings.Join(s.Waived, " ")
	waived = cmp.Or(waived, "nothing")
	if s.Version != 0 {
		waived += fmt.Sprintf(", version %d since instance %d", s.Version, s.Since)
	}
	if s.Members.Instance != 0 {
		waived += ", " + s.Members.String()
	}
	return fmt.Sprintf("waived %s, as of instance %d", waived, s.Instance)
}

// String formats the waiver as a command, for example "waive east" or "restore east".
func (w Waiver) String() string {
	if w.Waived && w.Provisional {
		return "waive " + w.Datacentre + " while its disk is lost"
	}
	if w.Waived {
		return "waive " + w.Datacentre
	}
	return "restore " + w.Datacentre
}

// EncodeSetting appends the encoding of s to dst and returns the extended buffer. Fields marked
// with a version are present only from that encoding version on:
//
//	encoding version u8
//	cluster version u8, since u64 (version 2)
//	instance u64, number of waived datacentres u8
//	per datacentre: name (u16 length and bytes), provisional u8 (version 3)
//	has membership u8, then the membership if there is one (version 3)
//	archive [16]byte (version 5)
//	lineage: u16 length and bytes, shortened to fit in MaxSettingBytes (version 4)
func EncodeSetting(dst []byte, s Setting) []byte {
	start := len(dst)
	version := s.encoding()
	dst = append(dst, version)
	if version > 1 {
		dst = appendUint64(append(dst, s.Version), uint64(s.Since))
	}
	dst = append(appendUint64(dst, uint64(s.Instance)), byte(len(s.Waived)))
	for _, dc := range s.Waived {
		dst = le.AppendText(dst, dc)
		if version > 2 {
			dst = le.AppendBool(dst, slices.Contains(s.Provisional, dc))
		}
	}
	if version > 2 {
		dst = le.AppendBool(dst, s.Members.Instance != 0)
	}
	if s.Members.Instance != 0 {
		dst = appendMembership(dst, &s.Members)
	}
	if version > 4 {
		dst = append(dst, s.Archive[:]...)
	}
	if version > 3 {
		free := MaxSettingBytes - (len(dst) - start) - 2 - len(omittedMarker)
		dst = le.AppendText(dst, string(s.Lineage.newest(max(1, free/lineageItemBytes))))
	}
	return dst
}

func (s Setting) encoding() byte {
	switch {
	case !s.Archive.IsZero():
		return 5
	case s.Lineage != "":
		return 4
	case s.Members.Instance != 0 || len(s.Provisional) > 0:
		return 3
	case s.Version != 0:
		return 2
	default:
		return 1
	}
}

// DecodeSetting decodes the output of EncodeSetting. Empty input yields the zero Setting. The error
// is a *NewerError if the encoding requires a newer protocol version than this binary supports.
func DecodeSetting(b []byte) (Setting, error) {
	if len(b) == 0 {
		return Setting{}, nil
	}
	d := newDecoder(b)
	var s Setting
	version := d.U8()
	if version > 1 {
		s.Version = d.U8()
		s.Since = d.instance()
	}
	switch {
	case version > settingVersion && s.Version > Version:
		return Setting{}, &NewerError{Cluster: s.Version, Since: s.Since, MaxVersion: Version}
	case version == 0 || version > settingVersion || s.Version == 1:
		return Setting{}, fmt.Errorf("core: setting has an invalid combination of encoding version %d and cluster version %d", version, s.Version)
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
	if version > 4 {
		s.Archive = d.incarnation()
	}
	if version > 3 {
		s.Lineage = d.lineage()
	}
	if !d.Done() || version != s.encoding() || s.Members.Instance > s.Instance || s.Lineage.last() > s.Instance ||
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

// NewestSetting returns the more recent of two encoded settings. The host uses it to choose between
// the copies in the log and in the state machine when it fills in Restored. If only one of them can
// be decoded, that one is returned.
func NewestSetting(a, b []byte) []byte {
	sa, errA := DecodeSetting(a)
	sb, errB := DecodeSetting(b)
	if errA != nil || errB == nil && sb.Instance > sa.Instance {
		return b
	}
	return a
}

// SettingAfter applies the value v, chosen at instance i, to an encoded setting and returns the
// encoded result. It returns setting unchanged if v does not affect the setting or if either cannot
// be decoded.
func SettingAfter(setting []byte, i Instance, v Value) []byte {
	s, errS := DecodeSetting(setting)
	next, errV := s.with(i, v)
	if errS != nil || errV != nil {
		return setting
	}
	return EncodeSetting(nil, next)
}

// WaiverValue returns the control entry for w. The payload is the encoding version (u8), the flags
// (u8, 1 for waived and 2 for provisional), and the datacentre name (u16 length and bytes).
func WaiverValue(w Waiver) Value {
	flags := byte(0)
	if w.Waived {
		flags |= 1
	}
	if w.Provisional {
		flags |= 2
	}
	return le.AppendText([]byte{KindLocality, waiverVersion, flags}, w.Datacentre)
}

// Waiver decodes a value created by WaiverValue. It returns an error if v is of another kind or is
// malformed.
func (v Value) Waiver() (Waiver, error) {
	if v.Kind() != KindLocality {
		return Waiver{}, fmt.Errorf("core: a value of kind %d is not a waiver", v.Kind())
	}
	d := newDecoder(v[1:])
	if version := d.U8(); version != waiverVersion {
		return Waiver{}, fmt.Errorf("core: waiver has encoding version %d, but this node supports only version %d", version, waiverVersion)
	}
	flags := d.U8()
	w := Waiver{Datacentre: d.Text(), Waived: flags&1 != 0, Provisional: flags&2 != 0}
	if !d.Done() || flags > 3 || w.Datacentre == "" {
		return Waiver{}, fmt.Errorf("core: malformed waiver of %d bytes", len(v))
	}
	return w, nil
}
