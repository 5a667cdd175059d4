package archive

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/le"
)

// Point identifies the state after one instance.
type Point struct {
	Instance core.Instance
	Clock    core.LogClock // zero if the log had no timestamps yet
}

// String formats the point for a message.
func (p Point) String() string {
	if p.Clock.Time == 0 {
		return fmt.Sprintf("instance %d", p.Instance)
	}
	return fmt.Sprintf("instance %d at %v", p.Instance, p.Clock.Time)
}

// Position is a Point together with the evidence of the branch to which it belongs.
type Position struct {
	Point
	Sum     uint32       // checksum of the value at Instance (see core.Value.Sum), or 0 if unknown
	Lineage core.Lineage // newest barriers known when the position was recorded
}

// Branch returns the position in the form that nodes compare.
func (p Position) Branch() core.Branch {
	return core.Branch{Commit: p.Instance, Sum: p.Sum, Lineage: p.Lineage}
}

// After returns the position after the next instance, whose value is v.
func (p Position) After(v core.Value) Position {
	p.Instance++
	p.Clock = p.Clock.After(v)
	p.Sum = v.Sum()
	return p
}

// Marker identifies an archive. Nodes compare its ID with the one that their cluster has recorded, in
// order to notice a destination that is not mounted or not shared.
type Marker struct {
	ID        core.Incarnation // random
	ClusterID string
	Cluster   core.Incarnation // cluster that created the archive, or the first one from which that cluster descends
}

// Encode returns the contents of the object MarkerName.
func (m *Marker) Encode() []byte {
	return encodeRecord(typeMarker, appendText(append(m.ID[:len(m.ID):len(m.ID)], m.Cluster[:]...), m.ClusterID))
}

// ReadMarker reads the marker. The error wraps ErrNotFound if there is none.
func ReadMarker(b Bucket) (*Marker, error) {
	from, err := b.Open(MarkerName)
	if err != nil {
		return nil, err
	}
	m := &Marker{}
	return m, decodeRecord(MarkerName, from, typeMarker, func(r *le.Reader) {
		m.ID = readIncarnation(r)
		m.Cluster = readIncarnation(r)
		m.ClusterID = r.Text()
	})
}

// Start is the record that begins a timeline.
type Start struct {
	Genesis *core.Genesis // cluster that writes the timeline
	// After is the position that precedes the first segment. No full backup of the timeline is older.
	After  Position
	Reason string // why the previous timeline was not continued, for operators
}

// Encode returns the contents of the object TimelineName.
func (s *Start) Encode() []byte {
	return encodeRecord(typeTimeline, appendGenesis(appendText(appendPosition(nil, s.After), s.Reason), s.Genesis))
}

// ReadStart reads the record that begins a timeline.
func ReadStart(b Bucket, timeline int) (*Start, error) {
	s := &Start{}
	err := readRecord(b, TimelineName(timeline), typeTimeline, func(r *le.Reader) {
		s.After = readPosition(r)
		s.Reason = r.Text()
		s.Genesis = readGenesis(r)
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Verification is the result of reading back a full backup and the segments that lead to it.
type Verification struct {
	At       core.WallTime
	Checksum Checksum // of the full backup, or zero if it is damaged
	// Problem describes the damage to the full backup. It is empty if the backup is intact.
	Problem string
	// LogProblem describes the first damage to the segments before the backup, or is empty. If it is
	// set, Intact is the last point that older backups can still reach.
	LogProblem string
	Intact     Point
	// Isolated is true if the segment that leads on from this backup is damaged too.
	Isolated bool
}

// logDamage returns the error whose text is LogProblem.
func (v *Verification) logDamage() *DamageError {
	object, problem, _ := strings.Cut(v.LogProblem, " ")
	return damaged(object, "%s", problem)
}

// Encode returns the contents of the object VerificationName.
func (v *Verification) Encode() []byte {
	b := binary.LittleEndian.AppendUint64(nil, uint64(v.At))
	b = append(b, v.Checksum[:]...)
	b = appendText(appendText(b, v.Problem), v.LogProblem)
	return encodeRecord(typeVerification, le.AppendBool(appendPoint(b, v.Intact), v.Isolated))
}

// ReadVerification reads the verification record of the full backup at instance i.
func ReadVerification(b Bucket, timeline int, i core.Instance) (*Verification, error) {
	v := &Verification{}
	err := readRecord(b, VerificationName(timeline, i), typeVerification, func(r *le.Reader) {
		v.At = core.WallTime(r.U64())
		copy(v.Checksum[:], r.Take(len(v.Checksum)))
		v.Problem = r.Text()
		v.LogProblem = r.Text()
		v.Intact = readPoint(r)
		v.Isolated = r.U8() != 0
	})
	if err != nil {
		return nil, err
	}
	return v, nil
}

func encodeRecord(objectType byte, payload []byte) []byte {
	w := newContainerWriter(objectType, firstFormat)
	w.add(payload)
	w.end()
	return w.buf
}

func readRecord(b opener, name string, objectType byte, decode func(*le.Reader)) error {
	from, err := openObject(b, name)
	if err != nil {
		return err
	}
	return decodeRecord(name, from, objectType, decode)
}

// decodeRecord decodes a container with one frame, and closes from.
func decodeRecord(name string, from io.ReadCloser, objectType byte, decode func(*le.Reader)) error {
	defer from.Close()
	r, err := newContainerReader(name, from, objectType)
	if err != nil {
		return err
	}
	if err := r.decode(decode); err != nil {
		return err
	}
	switch _, err := r.next(nil); err {
	case io.EOF:
		return nil
	case nil:
		return r.malformed()
	default:
		return err
	}
}

// decode passes the next frame to a function that must consume all of it.
func (r *containerReader) decode(decode func(*le.Reader)) error {
	payload, err := r.need()
	if err != nil {
		return err
	}
	fields := le.Reader{Rest: payload}
	decode(&fields)
	if !fields.Done() {
		return r.malformed()
	}
	return nil
}

func appendText(b []byte, s string) []byte {
	s = s[:min(len(s), math.MaxUint16)]
	return le.AppendText(b, s)
}

func readIncarnation(r *le.Reader) (id core.Incarnation) {
	copy(id[:], r.Take(len(id)))
	return id
}

func appendPoint(b []byte, p Point) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(p.Instance))
	b = binary.LittleEndian.AppendUint64(b, uint64(p.Clock.Time))
	return binary.LittleEndian.AppendUint64(b, uint64(p.Clock.Elapsed))
}

func readPoint(r *le.Reader) (p Point) {
	p.Instance = core.Instance(r.U64())
	p.Clock.Time = core.WallTime(r.U64())
	p.Clock.Elapsed = time.Duration(r.U64())
	return p
}

func appendPosition(b []byte, p Position) []byte {
	return appendText(binary.LittleEndian.AppendUint32(appendPoint(b, p.Point), p.Sum), string(p.Lineage))
}

func readPosition(r *le.Reader) (p Position) {
	p.Point = readPoint(r)
	p.Sum = r.U32()
	p.Lineage = core.Lineage(r.Text())
	if !p.Lineage.WellFormed() {
		r.Failed = true
	}
	return p
}

// appendGenesis appends g, which must be the last field of its frame.
func appendGenesis(b []byte, g *core.Genesis) []byte { return core.EncodeGenesis(b, g) }

func readGenesis(r *le.Reader) *core.Genesis {
	g, err := core.DecodeGenesis(r.Take(len(r.Rest)))
	if err != nil {
		r.Failed = true
	}
	return g
}
