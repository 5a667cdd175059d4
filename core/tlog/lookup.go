package tlog

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// A read locates its entries in two steps. First, it indexes any segment that it needs and that
// Open skipped, by scanning the batch headers. The Log keeps the result, so later reads do not
// repeat the scan. Second, the read searches the byte ranges (extents) that the index lists for the
// requested instances.

// segmentScan is a visitor that builds the index of a segment that Open skipped and collects any
// damage in it.
type segmentScan struct {
	segment uint64
	salt    uint64
	through core.Instance // highest instance in the segment
	index   index
	commit  core.Instance
	lastEnd address // end of the last intact batch
	unknown []tableEntry
	holes   []hole
}

// scanSegment reads the batch headers of a segment that Open skipped and returns its index entries.
func (j *ReadJob) scanSegment(files *openFiles, ext extent) ([]extent, error) {
	pg, err := files.open(ext.segment)
	if err != nil {
		return nil, err
	}
	head, err := readSegmentHeader(pg.f)
	if err == nil && (head.number != ext.segment || head.salt != ext.salt) {
		err = fmt.Errorf("%w: the segment number (%d) or the salt differs from the one seen at startup", errSegment, head.number)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrDamaged, segmentName(ext.segment), err)
	}
	s := segmentScan{segment: ext.segment, salt: ext.salt, through: ext.max, commit: head.state.Commit,
		lastEnd: address{ext.segment, head.batchesOffset}}
	if err := walkSegment(pg, head, ext.successor, &s, false); err != nil {
		return nil, err
	}
	s.index.closeTail()
	j.scans = append(j.scans, s)
	if s.damaged() {
		j.damage = s.addTo(j.damage)
	}
	return s.index.extents, nil
}

// mergeScan adds the extents and damage found by a segment scan to the Log, unless another read has
// already done so for the same segment.
func (l *Log) mergeScan(scan *segmentScan) {
	if !l.index.isUnscanned(scan.segment) {
		return
	}
	l.index.replace(scan.segment, scan.index.extents)
	if scan.damaged() {
		l.damage = scan.addTo(l.damage)
		l.readDamage = append(l.readDamage, fmt.Sprintf("%s: damaged: %d batches with unknown contents and %d identified records are unreadable",
			segmentName(scan.segment), len(scan.holes), len(scan.unknown)))
	}
}

func (s *segmentScan) damaged() bool { return len(s.unknown)+len(s.holes) > 0 }

// addTo returns a copy of d that also includes the damage found by this scan.
func (s *segmentScan) addTo(d *damage) *damage {
	d = d.clone()
	for _, e := range s.unknown {
		d.addUnknown(e.instance, e.ballot, 0)
	}
	d.holes = append(d.holes, s.holes...)
	return d
}

// onBatch implements visitor.
func (s *segmentScan) onBatch(_ *scanner, f region, _ []int, _ bool) error {
	p := placement{segment: s.segment, salt: s.salt, number: f.head.number, off: f.off, end: f.end}
	for _, e := range f.head.table {
		if e.kind == core.RecordAccepted {
			p.include(e.instance)
		}
	}
	s.index.add(p)
	s.commit = f.head.state.Commit
	s.lastEnd = address{s.segment, f.end}
	return nil
}

// onUnreadable implements visitor.
func (s *segmentScan) onUnreadable(_ uint64, table []tableEntry) error {
	for _, e := range table {
		if e.kind == core.RecordAccepted {
			s.unknown = append(s.unknown, e)
		}
	}
	return nil
}

// onLost implements visitor.
func (s *segmentScan) onLost(uint64) error {
	s.holes = append(s.holes, hole{lostAbove: s.commit, through: s.through, trustedFrom: s.lastEnd})
	return nil
}

// onTorn implements visitor. It does nothing, because all batches of a segment that has a successor
// were synced.
func (s *segmentScan) onTorn(uint64, int64) error { return nil }

// search reads the batch headers in an extent to locate the job's entries. It classifies each batch
// in the same way as recovery, because a batch may have been corrupted since it was indexed. Simply
// skipping an unreadable batch could return older entries that the batch had replaced.
func (j *ReadJob) search(files *openFiles, ext extent) error {
	pg, err := files.open(ext.segment)
	if err != nil {
		return err
	}
	w := walker{v: &searcher{job: j, extent: ext, lastEnd: address{ext.segment, ext.off}}, nextNumber: ext.first,
		scan: scanner{pg: pg, segment: ext.segment, salt: ext.salt, off: ext.off, end: min(ext.end, pg.size)}}
	return w.walk(ext.last, nil)
}

// searcher is a visitor that passes the location of each record to a ReadJob.
type searcher struct {
	job     *ReadJob
	extent  extent
	commit  core.Instance // commit index in the last intact batch header
	lastEnd address       // end of the last batch with an intact header
}

// onBatch implements visitor.
func (s *searcher) onBatch(_ *scanner, f region, _ []int, _ bool) error {
	off := f.off + f.head.length
	for _, e := range f.head.table {
		s.job.consider(location{segment: s.extent.segment, salt: s.extent.salt, off: off, entry: e})
		off += int64(e.length)
	}
	s.commit = f.head.state.Commit
	s.lastEnd = address{s.extent.segment, f.end}
	return nil
}

// onUnreadable implements visitor.
func (s *searcher) onUnreadable(_ uint64, table []tableEntry) error {
	for _, e := range table {
		s.job.consider(location{segment: s.extent.segment, off: s.lastEnd.off, entry: e, unreadable: true})
	}
	return nil
}

// onLost implements visitor.
func (s *searcher) onLost(uint64) error {
	d := s.job.damage.clone()
	d.holes = append(d.holes, hole{lostAbove: s.commit, through: s.extent.max, trustedFrom: s.lastEnd})
	s.job.damage = d
	return nil
}

// onTorn implements visitor. It does nothing, because all indexed batches were synced.
func (s *searcher) onTorn(uint64, int64) error { return nil }
