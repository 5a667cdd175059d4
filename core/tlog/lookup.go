package tlog

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// A read locates its entries in two steps. If the start skipped a segment, because it holds
// nothing above the checkpoint, the first read that needs it scans its batch headers, and the
// Log keeps the extents and the damage found. Then the read searches the extents that may hold
// its instances.

// segmentScan is a visitor that indexes a segment which the start skipped, and collects its
// damage.
type segmentScan struct {
	segment uint64
	salt    uint64
	head    *parsedHeader
	through core.Instance // highest instance in it
	index   index
	commit  core.Instance
	lastEnd address // behind the last intact batch
	unknown []tableEntry
	holes   []hole
}

// scanSegment reads the batch headers of a skipped segment and returns its extents.
func (j *ReadJob) scanSegment(files *openFiles, ext extent) ([]extent, error) {
	pg, err := files.open(ext.segment)
	if err != nil {
		return nil, err
	}
	head, err := readSegmentHeader(pg.f)
	if err == nil && (head.number != ext.segment || head.salt != ext.salt) {
		err = fmt.Errorf("%w: it is of segment %d", errSegment, head.number)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrDamaged, segmentName(ext.segment), err)
	}
	s := segmentScan{segment: ext.segment, salt: ext.salt, head: head, through: ext.max, commit: head.state.Commit,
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

// mergeScan adds the result of a scan to the index and the damage, unless another read scanned
// the segment first.
func (l *Log) mergeScan(scan *segmentScan) {
	if !l.index.isUnscanned(scan.segment) {
		return
	}
	l.index.replace(scan.segment, scan.index.extents)
	if scan.damaged() {
		l.damage = scan.addTo(l.damage)
		l.readDamage = append(l.readDamage, fmt.Sprintf("%s: damaged: %d batches can't be read, nor what they held; %d records are known from the next header",
			segmentName(scan.segment), len(scan.holes), len(scan.unknown)))
	}
}

func (s *segmentScan) damaged() bool { return len(s.unknown)+len(s.holes) > 0 }

// addTo returns the damage known so far with what was found here.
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

// onTorn implements visitor: behind a segment that was followed nothing is in doubt.
func (s *segmentScan) onTorn(uint64, int64) error { return nil }

// search reads the batch headers of an extent to locate the job's entries. A batch may have been
// damaged since it was indexed, so each is classified as in recovery. A read that just skipped
// an unreadable batch would serve the older entries which that batch replaced.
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
	commit  core.Instance // of the last intact header
	lastEnd address       // behind its batch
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

// onTorn implements visitor: nothing that was indexed is in doubt.
func (s *searcher) onTorn(uint64, int64) error { return nil }
