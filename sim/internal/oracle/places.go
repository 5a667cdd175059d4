package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// Place is where a segment of a log durably holds a batch, or its own header.
type Extent struct {
	Off, Size int64
	Number    uint64 // of a batch; 0: the header, in two copies
	Entries   []core.Instance
	Other     bool // has records that are no entries
	Genesis   bool // among them the genesis, which only later segments repeat
	Lost      bool // was damaged when the segment was compressed
}

// Top is the highest instance in the place.
func (p *Extent) MaxInstance() (top core.Instance) {
	for _, i := range p.Entries {
		top = max(top, i)
	}
	return top
}

// segmentExtents is what a segment holds, in the order of offsets.
type segmentExtents struct {
	List    []Extent
	Carried uint64 // batches through this one were written by the open
	Began   int64  // when its first bytes were written
}

// place notes where a batch went that has become durable.
func (l *Ledger) addExtent(b *Batch) {
	if l.Extents == nil {
		l.Extents = map[uint64]*segmentExtents{}
	}
	s := l.Extents[b.Segment]
	if s == nil {
		s = &segmentExtents{Began: b.At}
		l.Extents[b.Segment] = s
	}
	p := Extent{Off: b.Off, Size: b.Size, Number: b.Number}
	if b.Header {
		s.Carried = b.Carried
	}
	for i := range b.Records {
		if r := &b.Records[i]; r.Kind == core.RecordAccepted {
			p.Entries = append(p.Entries, r.Instance)
		} else {
			p.Other = true
			p.Genesis = p.Genesis || r.Kind == core.RecordGenesis
		}
	}
	if k := len(s.List) - 1; k >= 0 && s.List[k].Off+s.List[k].Size <= p.Off {
		s.List = append(s.List, p)
		return
	}
	s.List = slices.DeleteFunc(s.List, func(q Extent) bool { return q.Off < p.Off+p.Size && p.Off < q.Off+q.Size })
	s.List = append(s.List, p)
	slices.SortFunc(s.List, func(a, b Extent) int { return int(a.Off - b.Off) })
}

// Unplace forgets a segment whose file is made anew.
func (l *Ledger) ForgetSegment(segment uint64) { delete(l.Extents, segment) }
