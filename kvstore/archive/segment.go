package archive

import (
	"encoding/binary"
	"io"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/le"
)

// Segment holds consecutive chosen entries of one timeline. It is stored as a container with a header
// frame, followed by frames of values that are each preceded by their length (u32).
type Segment struct {
	// After is the position that precedes the first entry. Its Lineage is not stored.
	After Position
	End   Position // position of the last entry
	// Values holds at least one value.
	Values []core.Value
}

// NewSegment returns the segment that continues a timeline at the position after. lineage is that of
// the node which has read the values.
func NewSegment(after Position, values []core.Value, lineage core.Lineage) *Segment {
	s := &Segment{After: after, End: after, Values: values}
	for _, v := range values {
		s.End = s.End.After(v)
	}
	s.End.Lineage = lineage
	s.After.Lineage = ""
	return s
}

// First returns the instance of the first entry.
func (s *Segment) First() core.Instance { return s.After.Instance + 1 }

// Encode returns the contents of the object SegmentName(timeline, s.First()).
func (s *Segment) Encode(timeline int) []byte {
	w := newContainerWriter(typeSegment, firstFormat)
	header := binary.LittleEndian.AppendUint32(nil, uint32(timeline))
	w.add(appendPosition(appendPosition(header, s.After), s.End))
	var frame []byte
	for k, v := range s.Values {
		frame = append(binary.LittleEndian.AppendUint32(frame, uint32(len(v))), v...)
		if len(frame) >= chunkBytes || k == len(s.Values)-1 {
			w.add(frame)
			frame = frame[:0]
		}
	}
	w.end()
	return w.buf
}

// ReadSegment reads and checks the segment that begins with instance first. It returns a *DamageError
// if the segment is missing or damaged.
func ReadSegment(b Bucket, timeline int, first core.Instance) (*Segment, error) {
	name := SegmentName(timeline, first)
	from, err := openObject(b, name)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	r, err := newContainerReader(name, from, typeSegment)
	if err != nil {
		return nil, err
	}
	s := &Segment{}
	var recorded int
	err = r.decode(func(header *le.Reader) {
		recorded = int(header.U32())
		s.After = readPosition(header)
		s.End = readPosition(header)
	})
	if err != nil {
		return nil, err
	}
	if recorded != timeline || s.First() != first {
		return nil, damaged(name, "is in the wrong place: it was written as %s", SegmentName(recorded, s.First()))
	}
	if err := s.readValues(r); err != nil {
		return nil, err
	}
	if len(s.Values) == 0 || NewSegment(s.After, s.Values, s.End.Lineage).End != s.End {
		return nil, r.malformed()
	}
	return s, nil
}

func (s *Segment) readValues(r *containerReader) error {
	for {
		frame, err := r.next(nil)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		values := le.Reader{Rest: frame}
		for len(values.Rest) > 0 && !values.Failed {
			s.Values = append(s.Values, slices.Clip(values.Take(int(values.U32()))))
		}
		if values.Failed {
			return r.malformed()
		}
	}
}

// LogReader reads the entries of a timeline in order, one segment at a time.
type LogReader struct {
	// At is the position of the last entry that has been read.
	At Position

	bucket   Bucket
	timeline *Timeline
}

// NewLogReader returns a reader for the entries of tl that follow the given point. It reads only the
// segments in tl.Segments.
func NewLogReader(b Bucket, tl *Timeline, after Point) *LogReader {
	return &LogReader{At: Position{Point: after}, bucket: b, timeline: tl}
}

// Next returns the values that follow At in the next segment, and advances At past them. It returns
// io.EOF at the end of the timeline. It returns a *DamageError if the segment is missing or damaged, or
// does not continue from At.
func (r *LogReader) Next() ([]core.Value, error) {
	tl := r.timeline
	next := r.At.Instance + 1
	k, starts := slices.BinarySearch(tl.Segments, next)
	if !starts {
		if r.At.Sum != 0 { // at the end of a segment
			return nil, tl.endOrMissing(next, k)
		}
		if k == 0 {
			return nil, tl.missingBeginning(next)
		}
		k--
	}
	s, err := ReadSegment(r.bucket, tl.Number, tl.Segments[k])
	if err != nil {
		return nil, err
	}
	if s.End.Instance < next {
		return nil, tl.endOrMissing(s.End.Instance+1, k+1)
	}
	at := s.After
	values := s.Values
	for ; at.Instance < r.At.Instance; values = values[1:] {
		at = at.After(values[0])
	}
	if at.Point != r.At.Point || r.At.Sum != 0 && at.Sum != r.At.Sum {
		return nil, damaged(SegmentName(tl.Number, s.First()), "belongs to another history: it does not continue from %v", r.At.Point)
	}
	r.At = s.End
	return values, nil
}

// endOrMissing returns the error for a segment that would begin with instance first and does not
// exist. k is the index of the segment after it.
func (tl *Timeline) endOrMissing(first core.Instance, k int) error {
	if k == len(tl.Segments) {
		return io.EOF
	}
	return damaged(SegmentName(tl.Number, first), "is missing: no segment holds the instances %d to %d", first, tl.Segments[k]-1)
}

// missingBeginning returns the error for an instance that precedes all segments. The name of the
// missing segment is unknown unless it was the first one of the timeline.
func (tl *Timeline) missingBeginning(i core.Instance) error {
	if len(tl.Segments) == 0 || tl.Start != nil && tl.Start.After.Instance+1 == i {
		return tl.endOrMissing(i, 0)
	}
	return damaged(directoryName(logPrefix, tl.Number), "lacks the segment before %s: no segment holds the instances %d to %d",
		SegmentName(tl.Number, tl.Segments[0]), i, tl.Segments[0]-1)
}
