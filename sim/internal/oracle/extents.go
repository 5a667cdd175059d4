package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// Extent is the byte range of a durable batch or header within a log segment.
type Extent struct {
	Off, Size int64
	Number    uint64 // batch number, or 0 for the two copies of the segment header
	Entries   []core.Instance
	Ballots   []core.Ballot // the ballots of those entries
	Other     bool          // whether the batch has records other than log entries
	// Genesis is true if the batch contains the cluster's bootstrap record. The only other copies
	// of that record are in later segments.
	Genesis bool
	// Healed is true if the batch records the end of a repair (core.RecordHealed).
	Healed bool
	// Lost is true if the range was already corrupt when the segment was compressed.
	Lost bool
}

// MaxInstance returns the highest instance in the extent, or 0 if it contains no entries.
func (p *Extent) MaxInstance() (top core.Instance) {
	for _, i := range p.Entries {
		top = max(top, i)
	}
	return top
}

// HasEntry reports whether the extent contains an entry for instance i in a ballot below the given one.
func (p *Extent) HasEntry(i core.Instance, below core.Ballot) bool {
	for k, instance := range p.Entries {
		if instance == i && p.Ballots[k].Less(below) {
			return true
		}
	}
	return false
}

// segmentExtents lists the extents of one segment, sorted by offset.
type segmentExtents struct {
	List    []Extent
	Carried uint64 // number of the last batch that recovery copied into the segment
	// LastUnreadable is the highest instance for which the segment records that its entry was unreadable, or 0.
	// The segment must be kept while that instance is needed.
	LastUnreadable core.Instance
	Began          int64 // simulated time of the first write to the segment
}

// addExtent records the location of a durable batch and removes the extents that it overwrites.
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
			p.Ballots = append(p.Ballots, r.Ballot)
		} else {
			p.Other = true
			p.Genesis = p.Genesis || r.Kind == core.RecordGenesis
			p.Healed = p.Healed || endsRepair(r)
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

// ForgetSegment discards the extents of a segment whose file is being recreated.
func (l *Ledger) ForgetSegment(segment uint64) { delete(l.Extents, segment) }
