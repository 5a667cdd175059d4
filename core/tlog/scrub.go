package tlog

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// A scrub verifies an open log in steps, bypassing all caches. It visits the ID file and the
// manifest, and then the segments from the newest to the oldest, so that it ends however fast the
// log grows.

// scrubPosition is the position between two steps of a scrub. It stays valid across restarts.
type scrubPosition struct {
	segment uint64 // the scrub continues with the newest live segment that is not above this one
	off     int64  // offset in that segment, or 0 for its header
	batch   uint64 // number of the batch at off, or 0 after the last batch
	// salt identifies the file to which off refers. A new log reuses the segment numbers.
	salt uint64
}

func (p scrubPosition) encode() []byte {
	b := endian.AppendUint64(nil, p.segment)
	b = endian.AppendUint64(b, uint64(p.off))
	b = endian.AppendUint64(b, p.batch)
	return endian.AppendUint64(b, p.salt)
}

// ScrubJob is one step of a scrub. It may run concurrently with all other jobs.
type ScrubJob struct {
	d   disk.Disk
	dir string
	// id is the expected content of the ID file, or nil if the step does not verify that file.
	id *idFile
	// manifestOldest is the oldest segment that the manifest must record, or 0 if none is needed.
	manifestOldest uint64
	segment        segment
	successor      uint64 // number of the next segment, or 0 if segment is the active one
	at             scrubPosition
	limit          int64
	bytes          int64
	err            error
}

// directDisk is a disk whose files are read without the page cache.
type directDisk struct{ disk.Disk }

// Open implements disk.Disk.
func (d directDisk) Open(path string) (disk.File, error) { return d.OpenDirect(path) }

// ScrubBytes returns approximately how many bytes a scrub of the whole log verifies.
func (l *Log) ScrubBytes() (bytes int64) {
	for i := range l.segments {
		if s := &l.segments[i]; !s.superseded {
			bytes += max(s.end, s.bytes)
		}
	}
	return bytes
}

// NextScrub returns a job that verifies about limit bytes. from is empty or a position that
// FinishScrub has returned. NextScrub returns nil if no segment remains to be verified.
func (l *Log) NextScrub(from []byte, limit int64) *ScrubJob {
	j := &ScrubJob{d: directDisk{l.d}, dir: l.opts.Dir, limit: limit}
	f := newDecoder(from)
	j.at = scrubPosition{segment: f.U64(), off: int64(f.U64()), batch: f.U64(), salt: f.U64()}
	if !f.Done() {
		j.at = scrubPosition{segment: l.newest().number}
		j.id = &idFile{incarnation: l.incarnation, newest: l.newest().number}
		j.manifestOldest = l.manifestOldest()
	}
	for _, s := range slices.Backward(l.segments) {
		if s.number > j.at.segment {
			j.successor = s.number
			continue
		}
		if !l.isLive(s.number) {
			return nil
		}
		if s.number < j.at.segment || s.salt != j.at.salt {
			j.at = scrubPosition{segment: s.number, salt: s.salt}
		}
		j.segment = s
		return j
	}
	return nil
}

// manifestOldest returns the oldest live segment if only the manifest records that the earlier ones
// were removed. Otherwise it returns 0, because Open does not depend on the manifest.
func (l *Log) manifestOldest() uint64 {
	if oldest := l.oldest(); oldest > l.headerOldest {
		return oldest
	}
	return 0
}

// Run performs the step. It may be called on any goroutine.
func (j *ScrubJob) Run() {
	if j.id != nil {
		j.err = j.verifyIDAndManifest()
	}
	if j.err != nil {
		return
	}
	if err := j.verifySegment(); err != nil {
		j.err = fmt.Errorf("%s: %w", segmentName(j.segment.number), err)
	}
}

func (j *ScrubJob) verifyIDAndManifest() error {
	id, damage, err := readID(j.d, j.dir)
	if errors.Is(err, ErrDamaged) || damage != "" { // the first read may have returned bad data
		id, damage, err = readID(j.d, j.dir)
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", idName, err)
	case damage != "":
		return fmt.Errorf("%w: %s", ErrDamaged, damage)
	case id.incarnation != j.id.incarnation || id.newest < j.id.newest:
		return fmt.Errorf("%w: %s does not refer to the newest segment", ErrDamaged, idName)
	case j.manifestOldest == 0:
		return nil
	}
	m, err := readManifest(j.d, j.dir, j.id.incarnation)
	if err == nil && (m == nil || m.oldest < j.manifestOldest) {
		return fmt.Errorf("%w: %s does not record the oldest segment", ErrDamaged, baseName)
	}
	return err
}

func (j *ScrubJob) verifySegment() error {
	f, err := openSegmentFile(j.d, j.dir, j.segment.number)
	if err != nil {
		return err
	}
	defer closeQuietly(f)
	pg, err := newPager(f, new(window))
	if err == nil && j.at.off == 0 {
		err = j.verifyHeader(f)
	}
	if err == nil && j.successor == 0 && j.segment.margin && !f.tlx {
		// A file without its margin still has every batch, but the next Open would suspect a loss.
		err = checkMargin(pg, j.segment.end)
	}
	if err != nil {
		return err
	}
	start := j.at.off
	if err := j.verifyBatches(pg, start+j.limit); err != nil {
		return err
	}
	// The space after the last batch must be readable too, because Open scans it.
	for ; j.at.batch == 0 && j.at.off < pg.size && j.at.off-start < j.limit; j.at.off += windowBytes {
		if _, err := pg.bytesAt(j.at.off, windowBytes); err != nil {
			return err
		}
	}
	j.bytes += max(min(j.at.off, pg.size)-start, 0) // the file may have shrunk since the last step
	if j.at.off >= pg.size && j.at.batch == 0 {
		j.at = scrubPosition{segment: j.segment.number - 1}
	}
	return nil
}

func (j *ScrubJob) verifyHeader(f *segmentFile) error {
	head, err := readSegmentHeader(f)
	if err != nil {
		return err
	}
	damage := head.damage
	if c, compressed := f.segmentReader.(*compressedReader); compressed {
		damage = append(damage, c.damage...)
	}
	if head.salt != j.segment.salt {
		damage = append(damage, "the header belongs to another segment")
	}
	if len(damage) > 0 {
		return fmt.Errorf("%w: %s", ErrDamaged, strings.Join(damage, ", "))
	}
	j.at.off = head.batchesOffset
	j.at.batch = head.firstBatch
	j.bytes += head.batchesOffset
	return nil
}

// verifyBatches verifies the batches that start before the offset stop. They were all synced, so
// any irregularity is damage. It sets j.at.batch to 0 after the last batch of the segment.
func (j *ScrubJob) verifyBatches(pg *pager, stop int64) error {
	last, err := j.lastBatch()
	scan := scanner{pg: pg, segment: j.segment.number, salt: j.segment.salt, off: j.at.off, end: min(j.segment.end, pg.size)}
	for err == nil && j.at.batch != 0 && j.at.off < stop {
		if j.at.batch > last || j.successor == 0 && j.at.off >= j.segment.end {
			j.at.batch = 0
			break
		}
		err = j.verifyBatch(&scan)
	}
	return err
}

func (j *ScrubJob) verifyBatch(scan *scanner) error {
	f, _, err := scan.next()
	if err != nil {
		return err
	}
	if f.head == nil || f.head.number != j.at.batch {
		return fmt.Errorf("%w: batch %d at offset %d is unreadable", ErrDamaged, j.at.batch, j.at.off)
	}
	bad, padding, err := scan.checkBodies(f)
	if err == nil && (len(bad) > 0 || padding) {
		return fmt.Errorf("%w: batch %d at offset %d is corrupt", ErrDamaged, j.at.batch, j.at.off)
	}
	j.at.off = f.end
	j.at.batch++
	return err
}

// lastBatch returns the number of the segment's last batch, or maxNumber for the active segment,
// whose end is known as an offset.
func (j *ScrubJob) lastBatch() (uint64, error) {
	if j.successor == 0 {
		return maxNumber, nil
	}
	f, err := openSegmentFile(j.d, j.dir, j.successor)
	if err != nil {
		return 0, err
	}
	defer closeQuietly(f)
	head, err := readSegmentHeader(f)
	if err != nil {
		return 0, fmt.Errorf("the header of the next segment: %w", err)
	}
	return head.prevLast, nil
}

// FinishScrub completes a job that has run. It returns the position of the next step and the number
// of bytes verified. It returns ErrDamaged or ErrMissing if the log must be rewritten. After any
// error, the position is at the start of the next segment.
func (l *Log) FinishScrub(j *ScrubJob) (next []byte, bytes int64, err error) {
	if j.err == nil {
		return j.at.encode(), j.bytes, nil
	}
	next = scrubPosition{segment: j.segment.number - 1}.encode()
	switch {
	case !l.isLive(j.segment.number):
		return next, j.bytes, nil
	case errors.Is(j.err, disk.ErrNotExist):
		return next, j.bytes, fmt.Errorf("%w: %w", ErrMissing, j.err)
	case errors.Is(j.err, disk.ErrIO), errors.Is(j.err, errSegment), errors.Is(j.err, errTruncated),
		errors.Is(j.err, ErrNewer), errors.Is(j.err, errNewerSegment):
		return next, j.bytes, fmt.Errorf("%w: %w", ErrDamaged, j.err)
	default:
		return next, j.bytes, j.err
	}
}

// ReadDamage returns an error that wraps ErrDamaged if a read has come across damage in entries
// that it did not need, and nil otherwise.
func (l *Log) ReadDamage() error {
	if len(l.readDamage) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrDamaged, l.readDamage[0])
}

// PresenceJob checks that the files of the log still exist. It may run concurrently with all other
// jobs.
type PresenceJob struct {
	d        disk.Disk
	dir      string
	files    []string
	segments []uint64
	missing  string // name of the first missing file, or ""
	segment  uint64 // segment that must still be live for the finding to count
}

// NextPresence returns a job that looks for the files that Open needs.
func (l *Log) NextPresence() *PresenceJob {
	j := &PresenceJob{d: l.d, dir: l.opts.Dir, files: []string{idName}, segment: l.newest().number}
	if l.manifestOldest() != 0 {
		j.files = append(j.files, baseName)
	}
	for i := range l.segments {
		if !l.segments[i].superseded {
			j.segments = append(j.segments, l.segments[i].number)
		}
	}
	return j
}

// Run lists the directory. It may be called on any goroutine.
func (j *PresenceJob) Run() {
	names, err := j.d.List(j.dir)
	if err != nil && !errors.Is(err, disk.ErrNotExist) {
		return
	}
	for _, name := range j.files {
		if j.lacks(names, name) {
			j.missing = name
			return
		}
	}
	for _, number := range slices.Backward(j.segments) {
		if j.lacks(names, segmentName(number), compressedName(number)) {
			j.missing = segmentName(number)
			j.segment = number
			return
		}
	}
}

// lacks reports whether none of the given files exists. A listing can miss a file that is renamed
// at the same time, so the result is confirmed by opening the files.
func (j *PresenceJob) lacks(listed []string, names ...string) bool {
	for _, name := range names {
		if _, found := slices.BinarySearch(listed, name); found {
			return false
		}
	}
	for _, name := range names {
		f, err := j.d.Open(join(j.dir, name))
		if err == nil {
			closeQuietly(f)
		}
		if !errors.Is(err, disk.ErrNotExist) {
			return false
		}
	}
	return true
}

// FinishPresence completes a job that has run. It returns ErrMissing if the log must be rewritten.
func (l *Log) FinishPresence(j *PresenceJob) error {
	if j.missing == "" || !l.isLive(j.segment) {
		return nil
	}
	return removedFile(j.missing)
}
