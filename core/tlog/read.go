package tlog

import (
	"errors"
	"fmt"
	"sort"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// maxReadEntries is the maximum number of entries that one ReadJob returns.
const maxReadEntries = 4096

// ReadJob reads a range of entries from disk. Create one with Log.NextRead, call Run, and pass it
// to Log.FinishRead.
type ReadJob struct {
	d             disk.Disk
	dir           string
	extents       []extent
	tail          extent
	damage        *damage
	from, through core.Instance
	maxBytes      int
	rare          rare.Hook
	queued        []core.Entry // entries in the range that are appended but not yet durable
	buf           []byte       // read buffer, allocated on first use

	scans   []segmentScan // results of scanning segments that Open skipped
	best    []location    // best[k] is the location of instance from+k
	entries []core.Entry
	err     error
}

func (j *ReadJob) maxEntries() core.Instance {
	return core.Instance(rare.Limit(j.rare, rare.LogReadEntries, maxReadEntries))
}

// queuedSegment is the placeholder segment number of entries that are not yet durable. It sorts
// after all real segments.
const queuedSegment = 1<<64 - 1

// location describes where an entry is stored on disk.
type location struct {
	segment    uint64
	salt       uint64
	off        int64
	entry      tableEntry // entry.kind is 0 if no entry was found
	unreadable bool       // true if the header of the entry's batch is corrupt
}

// NextRead returns a job that reads consecutive entries in the range [from, through], each with its
// highest ballot. It reads at most maxReadEntries entries. Their total size is limited to
// approximately maxBytes, but the first entry is always included. The job may run concurrently with
// appends and syncs. It sees the log as it was when NextRead was called.
func (l *Log) NextRead(from, through core.Instance, maxBytes int) *ReadJob {
	j := &ReadJob{d: l.d, rare: l.opts.Rare, dir: l.opts.Dir, damage: l.damage, from: from, through: through, maxBytes: maxBytes, buf: l.readBuf}
	l.readBuf = nil
	if from != 0 && from < l.base {
		j.err = collapsedError(from, l.base)
		return j
	}
	j.extents, j.tail = l.index.snapshot()
	l.overlayQueued(j, l.queue.recs)
	return j
}

// overlayQueued gives j the entries in its range that are still waiting to be written. These may
// replace entries on disk, and the read must not return the older versions.
func (l *Log) overlayQueued(j *ReadJob, recs []core.Record) {
	for i := range recs {
		r := &recs[i]
		if r.Kind == core.RecordAccepted && r.Instance >= j.from && r.Instance <= j.through {
			j.queued = append(j.queued, core.Entry{Instance: r.Instance, Ballot: r.Ballot, Value: r.Bytes})
		}
	}
}

// FinishRead completes a job that has run and returns at least one entry or an error. The errors
// refer to the first requested instance:
//
//   - ErrCollapsed if the instance precedes the start of the log.
//   - ErrMoved if the entry was copied to another segment during the read. The caller should retry.
//   - ErrNotHeld if the log has no durable entry for the instance.
//   - ErrDamaged if the entry is corrupt or unreadable, or may have been replaced by a lost entry.
//   - ErrMissing if the file of a live segment has disappeared.
func (l *Log) FinishRead(j *ReadJob) ([]core.Entry, error) {
	if len(j.entries) == 0 && j.err == nil {
		assertf("FinishRead called with a job that has not run")
	}
	assert(len(j.entries) == 0 || j.entries[len(j.entries)-1].Instance <= j.through, "a read returns no entry beyond the requested range")
	l.readBuf = j.buf
	for i := range j.scans {
		l.mergeScan(&j.scans[i])
	}
	if j.from != 0 && j.from < l.base {
		return nil, collapsedError(j.from, l.base) // the entry was discarded while the job was running
	}
	var removed removedError
	if errors.As(j.err, &removed) {
		return nil, l.explainRemoval(j.from, uint64(removed))
	}
	return j.entries, j.explainDamage(j.err)
}

// explainRemoval returns the error to report when a read finds that a segment file no longer
// exists.
func (l *Log) explainRemoval(from core.Instance, segment uint64) error {
	removing := l.removing(segment)
	switch {
	case removing && from < l.maintenance.job.manifest.base:
		return collapsedError(from, l.maintenance.job.manifest.base)
	case removing, !l.isLive(segment):
		return fmt.Errorf("%w: instance %d is no longer in %s", ErrMoved, from, segmentName(segment))
	default:
		return removedFile(segmentName(segment))
	}
}

// explainDamage adds the directory to the message if err indicates corruption or an I/O error.
func (j *ReadJob) explainDamage(err error) error {
	if err = explainIOError(err); errors.Is(err, ErrDamaged) {
		return fmt.Errorf("%w, in %s", err, j.dir)
	}
	return err
}

func collapsedError(i, base core.Instance) error {
	return fmt.Errorf("%w: requested instance %d, but the log starts at %d", ErrCollapsed, i, base)
}

// removedError indicates that the file of the segment with this number no longer exists.
type removedError uint64

func (e removedError) Error() string { return segmentName(uint64(e)) + " was removed" }

// Unwrap returns disk.ErrNotExist.
func (e removedError) Unwrap() error { return disk.ErrNotExist }

// Run performs the read. It may be called on any goroutine.
func (j *ReadJob) Run() {
	if j.err != nil {
		return
	}
	files := openFiles{d: j.d, dir: j.dir, window: window{buf: j.buf}}
	defer files.close()
	j.err = j.read(&files)
	j.buf = files.window.buf
	if len(j.entries) > 0 {
		// Return the entries read so far. The error will be reported by the read that starts at the
		// failing instance.
		j.err = nil
	}
}

func (j *ReadJob) read(files *openFiles) error {
	if err := j.locate(files); err != nil {
		return err
	}
	if len(j.best) == 0 { // the index also omits entries that were lost at the end of the log
		return j.damage.checkServable(j.from, location{})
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

// queuedReplacement returns the queued entry that supersedes the on-disk entry for instance i, or
// nil if there is none.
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

// locate fills j.best with the location of the highest-ballot entry for each instance in a range
// that starts at j.from. The range is empty if the index has no entry from there on.
func (j *ReadJob) locate(files *openFiles) error {
	extents := j.extents
	if j.tail.end != 0 {
		extents = append(extents, j.tail) // append copies the shared slice, because its capacity equals its length
	}
	first := sort.Search(len(extents), func(k int) bool { return extents[k].runningMax >= j.from })
	through := core.Instance(0)
	span := int64(0)
	var candidates []extent
	for _, ext := range extents[first:] {
		if ext.max < j.from || ext.min > j.from+j.maxEntries() || through != 0 && span >= int64(j.maxBytes) && ext.min > through {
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
			if ext.max >= j.from && ext.min <= j.from+j.maxEntries() && (through == 0 || span < int64(j.maxBytes)) {
				through = max(through, ext.max)
				span += ext.end - ext.off
			}
		}
	}
	through = min(through, j.through, j.from+j.maxEntries()-1)
	if j.from == 0 || through < j.from {
		return nil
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

// consider records loc if it has the highest ballot seen so far for its instance. If the ballots
// are equal, the later entry wins.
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

// openFiles caches the segment files that one job has opened.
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
