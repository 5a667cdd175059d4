package core

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/openvstorage/arakoon-go/core/le"
)

// Lineage lists the most recent barriers that were chosen, oldest first. A barrier is the
// first new entry of a master. It contains a random tag that identifies
// the master's process. The Lineage is part of the Setting, so the log, the store and snapshots keep
// it after the barriers themselves have been removed.
//
// Each barrier is encoded as its instance (u64) and its tag (u32). One extra byte at the start
// indicates that older barriers were omitted. The zero value is a branch without tagged barriers.
type Lineage string

// MaxLineage is the number of barriers that a Lineage retains. Fewer are stored if the Setting would
// otherwise exceed MaxSettingBytes.
const MaxLineage = 100

const (
	lineageItemBytes = 8 + 4
	omittedMarker    = "\x01"
	// briefLineage is the number of barriers in the messages that are sent for every update or read.
	// They come from a master whose own barrier is among the newest, or go to a node that is ahead.
	briefLineage = 4
)

// Len returns the number of barriers in l.
func (l Lineage) Len() int { return len(l) / lineageItemBytes }

// At returns the instance and the tag of the barrier with index k, where 0 is the oldest.
func (l Lineage) At(k int) (i Instance, tag uint32) {
	return l.instanceAt(k), binary.LittleEndian.Uint32([]byte(l.item(k)[8:]))
}

func (l Lineage) instanceAt(k int) Instance {
	return Instance(binary.LittleEndian.Uint64([]byte(l.item(k)[:8])))
}

func (l Lineage) item(k int) Lineage {
	start := len(l)%lineageItemBytes + k*lineageItemBytes
	return l[start : start+lineageItemBytes]
}

// with returns l extended by a barrier, without the oldest barrier if l is full.
func (l Lineage) with(i Instance, tag uint32) Lineage {
	assert(i > l.last(), "a lineage lists its barriers in order")
	return Lineage(binary.LittleEndian.AppendUint32(appendUint64([]byte(l), uint64(i)), tag)).newest(MaxLineage)
}

// newest returns the last count barriers of l. count must be positive.
func (l Lineage) newest(count int) Lineage {
	if l.Len() <= count {
		return l
	}
	return omittedMarker + l[len(l)-count*lineageItemBytes:]
}

// complete reports whether l lists all tagged barriers of its branch.
func (l Lineage) complete() bool { return len(l)%lineageItemBytes == 0 }

// first returns the instance from which l is known to list every tagged barrier.
func (l Lineage) first() Instance {
	if l.complete() {
		return 0
	}
	return l.instanceAt(0)
}

// last returns the instance of the newest barrier, or 0 if there is none.
func (l Lineage) last() Instance {
	if l == "" {
		return 0
	}
	return l.instanceAt(l.Len() - 1)
}

// tagAt returns the tag of the barrier at instance i. ok is false if l lists no barrier there.
func (l Lineage) tagAt(i Instance) (tag uint32, ok bool) {
	for k := l.Len() - 1; k >= 0; k-- {
		if at, tag := l.At(k); at <= i {
			return tag, at == i
		}
	}
	return 0, false
}

// WellFormed reports whether l is a valid encoding. The other methods require a valid one.
func (l Lineage) WellFormed() bool {
	marked := l.Len() > 0 && l[:len(l)%lineageItemBytes] == omittedMarker
	if !l.complete() && !marked || l.Len() > MaxLineage {
		return false
	}
	var previous Instance
	for k := range l.Len() {
		i := l.instanceAt(k)
		if i <= previous {
			return false
		}
		previous = i
	}
	return true
}

// Branch summarizes the chosen entries that a node holds. The zero value conflicts with no other
// Branch. See branch.go for the way in which nodes use it.
type Branch struct {
	Commit Instance // the node's commit index
	// Sum is the checksum of the value chosen at Commit (see Value.Sum), or 0 if it is unknown.
	Sum uint32
	// Lineage lists the barriers up to Commit. After log corruption, it can extend beyond Commit.
	Lineage Lineage
}

func (br Branch) through() Instance { return max(br.Commit, br.Lineage.last()) }

// endsBefore reports whether br has chosen entries, and all of them precede instance i.
func (br Branch) endsBefore(i Instance) bool { return br.Commit > 0 && br.through() < i }

// abridgesBranch reports whether messages of this kind are so frequent that they carry only the newest barriers.
func (k MessageKind) abridgesBranch() bool {
	perUpdate := k == KindAccept || k == KindAccepted || k == KindForwardReply
	return perUpdate || k.Lane() != LaneConsensus
}

// Conflict reports whether br and other prove that different values were chosen for some instance.
// from is the first instance that is known to differ. A branch never conflicts with its own prefix.
func (br Branch) Conflict(other Branch) (from Instance, conflict bool) {
	if from, conflict := br.barrierConflict(other); conflict {
		return from, true
	}
	if br.Commit == other.Commit && sumsDiffer(br.Sum, other.Sum) {
		return br.Commit, true
	}
	return 0, false
}

// barrierConflict is like Conflict, but compares only the barriers.
func (br Branch) barrierConflict(other Branch) (from Instance, conflict bool) {
	if br.Lineage == other.Lineage {
		return 0, false
	}
	low := max(br.Lineage.first(), other.Lineage.first())
	high := min(br.through(), other.through())
	from = min(br.Lineage.firstMissingIn(other.Lineage, low), other.Lineage.firstMissingIn(br.Lineage, low))
	return from, from <= high && from != noInstance
}

// partedAt returns the instance of the first barrier that only one of the two branches has. The result known is false
// if there is no such barrier, or if the branches may differ in an earlier barrier that a Lineage omits.
func (br Branch) partedAt(other Branch) (barrier Instance, known bool) {
	barrier, conflict := br.barrierConflict(other)
	return barrier, conflict && barrier > max(br.Lineage.first(), other.Lineage.first())
}

// noInstance is higher than every instance of a log.
const noInstance = ^Instance(0)

// firstMissingIn returns the instance of the first barrier of l, from instance low on, that other
// does not contain. It returns noInstance if there is no such barrier.
func (l Lineage) firstMissingIn(other Lineage, low Instance) Instance {
	missing := noInstance
	j := other.Len() - 1
	for k := l.Len() - 1; k >= 0 && l.instanceAt(k) >= low; k-- {
		for j >= 0 && other.instanceAt(j) > l.instanceAt(k) {
			j--
		}
		if j < 0 || other.item(j) != l.item(k) {
			missing = l.instanceAt(k)
		}
	}
	return missing
}

// excludes reports whether br proves that v is not the value chosen at instance i.
func (br Branch) excludes(i Instance, v Value) bool {
	if i == br.Commit && br.Sum != 0 {
		return br.Sum != v.Sum()
	}
	if i < br.Lineage.first() || i > br.through() {
		return false
	}
	chosenTag, chosenIsBarrier := br.Lineage.tagAt(i)
	tag, isBarrier := v.barrierTag()
	return isBarrier != chosenIsBarrier || isBarrier && tag != chosenTag
}

func sumsDiffer(a, b uint32) bool { return a != 0 && b != 0 && a != b }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Sum returns a checksum of the whole value. The result is never 0.
func (v Value) Sum() uint32 { return max(1, crc32.Checksum(v, castagnoli)) }

// barrierTag returns the tag of a barrier. ok is false if v is not a barrier.
func (v Value) barrierTag() (tag uint32, ok bool) {
	if _, ok := v.Barrier(); !ok {
		return 0, false
	}
	return binary.LittleEndian.Uint32(v[barrierTagOffset:]), true
}

// EncodeBranch returns the encoding of br that messages use.
func EncodeBranch(br Branch) []byte { return appendBranch(nil, br) }

// DecodeBranch decodes the output of EncodeBranch. For malformed input it returns the zero Branch, which
// conflicts with no other.
func DecodeBranch(b []byte) Branch {
	d := newDecoder(b)
	if br := d.branch(); d.Done() {
		return br
	}
	return Branch{}
}

func appendBranch(dst []byte, br Branch) []byte {
	dst = binary.LittleEndian.AppendUint32(appendUint64(dst, uint64(br.Commit)), br.Sum)
	return le.AppendText(dst, string(br.Lineage))
}

func (d *decoder) branch() Branch {
	return Branch{Commit: d.instance(), Sum: d.U32(), Lineage: d.lineage()}
}

func (d *decoder) lineage() Lineage {
	l := Lineage(d.Text())
	if !l.WellFormed() {
		d.Failed = true
		return ""
	}
	return l
}
