package tlog

import (
	"errors"
	"fmt"
	"sort"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// maxReadEntries bounds the entries of one ReadJob.
const maxReadEntries = 4096

// ReadJob reads entries from the durable part of the log.
type ReadJob struct {
	d             disk.Disk
	dir           string
	extents       []extent
	tail          extent
	damage        *damage
	from, through core.Instance
	maxBytes      int
	queued        []core.Entry // appended and not yet durable
	buf           []byte       // to read into; nil: none yet

	scans   []segmentScan // of the skipped segments that this job needed
	best    []location    // of the instances from, from+1, …
	entries []core.Entry
	err     error
}

// queuedSegment is the segment number given to queued entries: it sorts behind all that is
// written.
const queuedSegment = 1<<64 - 1

// location says where the entry of the highest ballot of an instance is.
type location struct {
	segment    uint64
	salt       uint64
	off        int64
	entry      tableEntry // kind 0: none found
	unreadable bool       // the header of its batch is damaged
}

// NextRead hands out a job that reads consecutive entries from, from+1, … through
// at most through, of at most about maxBytes together but at least one, each in
// its highest ballot. It may run beside appends and syncs, and sees what was
// durable when it was made.
func (l *Log) NextRead(from, through core.Instance, maxBytes int) *ReadJob {
	j := &ReadJob{d: l.d, dir: l.opts.Dir, damage: l.damage, from: from, through: through, maxBytes: maxBytes, buf: l.readBuf}
	l.readBuf = nil
	if from != 0 && from < l.base {
		j.err = collapsedError(from, l.base)
		return j
	}
	j.extents, j.tail = l.index.snapshot()
	l.overlayQueued(j, l.queue.recs)
	return j
}

// overlayQueued gives a job everything in its range that waits for its sync, whether or
// not it is in the cache: a run that begins on disk may go on into instances that
// were replaced in memory meanwhile, and must not serve what they replace.
func (l *Log) overlayQueued(j *ReadJob, recs []core.Record) {
	for i := range recs {
		r := &recs[i]
		if r.Kind == core.RecordAccepted && r.Instance >= j.from && r.Instance <= j.through {
			j.queued = append(j.queued, core.Entry{Instance: r.Instance, Ballot: r.Ballot, Value: r.Bytes})
		}
	}
}

// FinishRead returns what a job has read: at least one entry, or an error.
// ErrCollapsed: the log begins above the first instance. ErrMoved: it was written
// anew meanwhile, so that another job finds the entry. ErrNotHeld: the log has no
// durable entry for it. ErrDamaged: it had, but can't be trusted to read it any
// more.
func (l *Log) FinishRead(j *ReadJob) ([]core.Entry, error) {
	if len(j.entries) == 0 && j.err == nil {
		assertf("a read job came back that didn't run")
	}
	l.readBuf = j.buf
	for i := range j.scans {
		l.mergeScan(&j.scans[i])
	}
	if j.from != 0 && j.from < l.base {
		return nil, collapsedError(j.from, l.base) // it was removed, or void, meanwhile
	}
	var removed removedError
	if errors.As(j.err, &removed) {
		return nil, l.explainRemoval(j.from, uint64(removed))
	}
	return j.entries, j.explainDamage(j.err)
}

// explainRemoval returns the error for a read that found a segment's file removed.
func (l *Log) explainRemoval(from core.Instance, segment uint64) error {
	removing := l.removing(segment)
	switch {
	case removing && from < l.upkeep.job.manifest.base:
		return collapsedError(from, l.upkeep.job.manifest.base)
	case removing, l.segmentIndex(segment) < 0:
		return fmt.Errorf("%w: instance %d, from %s", ErrMoved, from, segmentName(segment))
	default:
		return missingf("%s was removed under a running node", segmentName(segment))
	}
}

// explainDamage adds advice for the operator to an error that reports damage.
func (j *ReadJob) explainDamage(err error) error {
	if err = explainIOError(err); errors.Is(err, ErrDamaged) {
		return fmt.Errorf("%w, in %s; start the node again, and it takes that from the others, or "+joinAnew, err, j.dir)
	}
	return err
}

func collapsedError(i, base core.Instance) error {
	return fmt.Errorf("%w: instance %d, it begins at %d", ErrCollapsed, i, base)
}

// removedError says that a segment's file isn't there any more.
type removedError uint64

func (e removedError) Error() string { return segmentName(uint64(e)) + " was removed" }

// Run reads, on any goroutine.
func (j *ReadJob) Run() {
	if j.err != nil {
		return
	}
	files := openFiles{d: j.d, dir: j.dir, window: window{buf: j.buf}}
	defer files.close()
	j.err = j.read(&files)
	j.buf = files.window.buf
	if len(j.entries) > 0 {
		j.err = nil // what is wrong further on is for the read that begins there
	}
}

func (j *ReadJob) read(files *openFiles) error {
	if err := j.locate(files); err != nil {
		return err
	}
	bytes := 0
	for k, loc := range j.best {
		i := j.from + core.Instance(k)
		e := j.queuedReplacement(i, loc)
		if e != nil {
			loc = location{segment: queuedSegment, entry: tableEntry{kind: core.RecordAccepted, ballot: e.Ballot, length: uint32(len(e.Value))}}
		}
		if err := j.damage.checkServable(i, loc); err != nil {
			return err
		}
		bytes += int(loc.entry.length)
		if k > 0 && bytes > j.maxBytes {
			return nil
		}
		if e != nil {
			j.entries = append(j.entries, *e)
			continue
		}
		b, err := readBodyAt(files, loc)
		if err != nil {
			return err
		}
		j.entries = append(j.entries, core.Entry{Instance: i, Ballot: loc.entry.ballot, Value: b})
	}
	return nil
}

func readBodyAt(files *openFiles, loc location) ([]byte, error) {
	f, err := files.open(loc.segment)
	if err != nil {
		return nil, err
	}
	b, err := readBody(f.f, loc.salt, loc.off, loc.entry)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", segmentName(loc.segment), err)
	}
	return b, nil
}

// queuedReplacement returns the waiting entry that replaces what is on disk, if there is one.
func (j *ReadJob) queuedReplacement(i core.Instance, loc location) (newest *core.Entry) {
	highest := loc.entry.ballot
	for k := range j.queued {
		if e := &j.queued[k]; e.Instance == i && !e.Ballot.Less(highest) {
			newest = e
			highest = e.Ballot
		}
	}
	return newest
}

// locate finds the highest ballots of a run of instances that begins at from.
func (j *ReadJob) locate(files *openFiles) error {
	extents := j.extents
	if j.tail.end != 0 {
		extents = append(extents, j.tail) // copies: the capacity is the length
	}
	first := sort.Search(len(extents), func(k int) bool { return extents[k].runningMax >= j.from })
	through := core.Instance(0)
	span := int64(0)
	var candidates []extent
	for _, ext := range extents[first:] {
		if ext.max < j.from || ext.min > j.from+maxReadEntries || through != 0 && span >= int64(j.maxBytes) && ext.min > through {
			continue
		}
		list := []extent{ext}
		if ext.successor != nil {
			var err error
			if list, err = j.scanSegment(files, ext); err != nil {
				return err
			}
		}
		for _, ext := range list {
			candidates = append(candidates, ext)
			if ext.max >= j.from && ext.min <= j.from+maxReadEntries && (through == 0 || span < int64(j.maxBytes)) {
				through = max(through, ext.max)
				span += ext.end - ext.off
			}
		}
	}
	through = min(through, j.through, j.from+maxReadEntries-1)
	if j.from == 0 || through < j.from {
		return fmt.Errorf("%w: %d", ErrNotHeld, j.from)
	}
	j.best = make([]location, through-j.from+1)
	for _, ext := range candidates {
		if ext.min <= through && ext.max >= j.from {
			if err := j.search(files, ext); err != nil {
				return err
			}
		}
	}
	return nil
}

// consider keeps a location if it has the highest ballot of its instance so far. Of equal
// ballots the later one wins.
func (j *ReadJob) consider(loc location) {
	i := loc.entry.instance
	if loc.entry.kind != core.RecordAccepted || i < j.from || i-j.from >= core.Instance(len(j.best)) {
		return
	}
	best := &j.best[i-j.from]
	if best.entry.kind == 0 || !loc.entry.ballot.Less(best.entry.ballot) {
		*best = loc
	}
}

// openFiles keeps the segments of one job open.
type openFiles struct {
	d      disk.Disk
	dir    string
	window window
	list   []*openFile
}

type openFile struct {
	segment uint64
	*pager
}

func (o *openFiles) open(segment uint64) (*pager, error) {
	for _, f := range o.list {
		if f.segment == segment {
			return f.pager, nil
		}
	}
	f, err := openSegmentFile(o.d, o.dir, segment)
	if errors.Is(err, disk.ErrNotExist) {
		return nil, removedError(segment)
	}
	if err != nil {
		return nil, err
	}
	pg, err := newPager(f, &o.window)
	o.list = append(o.list, &openFile{segment, pg})
	return pg, err
}

func (o *openFiles) close() {
	for _, f := range o.list {
		closeQuietly(f.f)
	}
}
