package tlog

import (
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// writer writes batches at the end of the newest segment. While a SyncJob or an
// InstallJob is in flight it belongs to that job.
type writer struct {
	d    disk.Disk
	opts *Options
	id   idFile

	head          segmentHeader // of the segment being written
	file          disk.File
	batchesOffset int64   // where the first batch went
	end           int64   // where the next batch goes
	allocated     int64   // zeros are written up to here
	dirtyEnd      int64   // a failed write may have left bytes up to here; 0: none
	summary       summary // of the segment being written

	nextNumber uint64         // of the next batch
	prevCRC    uint32         // CRC of the last batch's header
	table      []tableEntry   // of the last batch
	spareTable []tableEntry   // reused for the next table
	state      core.HardState // of the last batch
	genesis    []byte
	adopted    core.SeatSet
	setting    []byte
	forgotten  forgotten

	// What the owner sets before a job: it goes into the next segment's header.
	base      core.Instance
	oldest    uint64
	hasAhead  bool // a file of zeros waits to be the next segment
	usedAhead bool // that file was used up, or is unusable

	buf []byte
}

// placement says where a batch went.
type placement struct {
	segment  uint64
	salt     uint64
	number   uint64
	off, end int64
	min, max core.Instance // of its accepted entries; max 0: it has none
}

// writeBatch writes one batch without a sync. It keeps the records in the order given.
func (w *writer) writeBatch(recs []core.Record, state core.HardState) (placement, error) {
	h := batchHeader{segment: w.head.number, offset: w.end, number: w.nextNumber, prevCRC: w.prevCRC,
		state: state, prevTable: w.table}
	placed := placement{segment: w.head.number, salt: w.head.salt, number: w.nextNumber, off: w.end}
	begin := salted(w.head.salt)
	h.table = w.spareTable[:0]
	for i := range recs {
		r := &recs[i]
		h.table = append(h.table, tableEntry{kind: r.Kind, instance: r.Instance, ballot: r.Ballot,
			length: uint32(len(r.Bytes)), crc: crcOf(begin, r.Bytes)})
		h.bodyBytes += int64(len(r.Bytes))
		if r.Kind == core.RecordAccepted {
			placed.include(r.Instance)
		}
	}
	if err := checkTable(h.table); err != nil {
		assertf("asked to write a %v", err)
	}
	w.buf = h.encode(slices.Grow(w.buf[:0], int(h.maxSize())), w.head.salt)
	for i := range recs {
		w.buf = append(w.buf, recs[i].Bytes...)
	}
	w.buf = pad(w.buf)
	if w.end < w.batchesOffset || w.end%pageBytes != 0 || int64(len(w.buf)) != h.size() {
		assertf("a batch of %d bytes at %d, its header says %d", len(w.buf), w.end, h.size())
	}
	if _, err := w.file.WriteAt(w.buf, w.end); err != nil {
		w.dirtyEnd = w.end + int64(len(w.buf))
		return placement{}, err
	}
	w.end += int64(len(w.buf))
	placed.end = w.end
	w.nextNumber++
	w.prevCRC = h.crc
	w.state = state
	w.spareTable = w.table
	w.table = h.table
	for i := range h.table {
		w.summary.addRecord(&h.table[i])
	}
	w.rememberForHeader(recs)
	if cap(w.buf) > maxSpareBuffer {
		w.buf = nil
	}
	return placed, nil
}

// maxSpareBuffer is how many bytes of buffer are kept between batches.
const maxSpareBuffer = 16 << 20

func (p *placement) include(i core.Instance) {
	if p.max == 0 || i < p.min {
		p.min = i
	}
	p.max = max(p.max, i)
}

// rememberForHeader keeps what later segment headers repeat.
func (w *writer) rememberForHeader(recs []core.Record) {
	for i := range recs {
		switch recs[i].Kind {
		case core.RecordGenesis:
			w.genesis = recs[i].Bytes
		case core.RecordAdopted:
			w.adopted = core.SeatSet(endian.Uint64(recs[i].Bytes))
		case core.RecordSetting:
			w.setting = laterSetting(w.setting, recs[i].Bytes)
		case core.RecordForgotten:
			w.forgotten.merge(forgotten{true, recs[i].Ballot.Member, recs[i].Instance})
		default: // headers don't repeat it
		}
	}
}

// writeAndSync makes one batch durable: it rolls first if the segment is full.
func (w *writer) writeAndSync(recs []core.Record, state core.HardState) (placement, error) {
	size := int64(maxBatchHeader + pageBytes)
	for i := range recs {
		size += int64(len(recs[i].Bytes))
	}
	if err := w.zeroFailedWrite(); err != nil {
		return placement{}, err
	}
	if w.full(size) {
		if err := w.roll(); err != nil {
			return placement{}, err
		}
	}
	if err := w.preallocate(size); err != nil {
		return placement{}, err
	}
	if err := w.requireVersion(recs); err != nil {
		return placement{}, err
	}
	placed, err := w.writeBatch(recs, state)
	if err != nil {
		return placement{}, err
	}
	err = w.file.Sync()
	return placed, failedSync(err)
}

// requireVersion makes ID name the version that can read the records, before any of them is
// written.
func (w *writer) requireVersion(recs []core.Record) error {
	id := w.id
	for i := range recs {
		id.requireVersion(&recs[i])
	}
	if id.minVersion == w.id.minVersion {
		return nil
	}
	if err := writeID(w.d, w.opts.Dir, &id); err != nil {
		return err
	}
	w.id = id
	return nil
}

// full reports whether a batch of about size bytes belongs in a new segment.
// A segment that holds no entry yet takes anything.
func (w *writer) full(size int64) bool {
	return w.summary.entries > 0 && (w.end+size > w.opts.TLogMaxSize ||
		w.opts.TLogMaxEntries > 0 && w.summary.entries >= uint64(w.opts.TLogMaxEntries))
}

// zeroFailedWrite overwrites what a write left on a full disk. Only zeros may follow a batch
// until it is synced, because recovery takes any other bytes there as proof of the sync
// (classify.go).
func (w *writer) zeroFailedWrite() error {
	if w.dirtyEnd == 0 {
		return nil
	}
	size, err := w.file.Size()
	if err != nil {
		return err
	}
	end := min(w.dirtyEnd, size)
	for off := w.end; off < end; off += int64(len(zeros)) {
		if _, err := w.file.WriteAt(zeros[:min(int64(len(zeros)), end-off)], off); err != nil {
			return err
		}
	}
	w.dirtyEnd = 0
	return failedSync(w.file.Sync())
}

// preallocate writes zeros ahead of use, so that most syncs find the file's size unchanged. It
// touches no sector with a part of a batch. The zeros get a sync of their own: only zeros may
// follow a batch that isn't synced (see zeroFailedWrite).
func (w *writer) preallocate(size int64) error {
	if w.opts.Preallocate <= 0 || w.end+size <= w.allocated {
		return nil
	}
	goal := padded(w.end + max(size, w.opts.Preallocate))
	off := max(w.allocated, w.end)
	for off < goal {
		n := min(goal-off, int64(len(zeros)))
		_, err := w.file.WriteAt(zeros[:n], off)
		if errors.Is(err, disk.ErrFull) {
			goal = off // no space to spare; the batch itself may fit yet
			break
		}
		if err != nil {
			return err
		}
		off += n
	}
	w.allocated = goal
	return failedSync(w.file.Sync())
}

// roll goes on in a new segment that follows this one, whose last batch is
// durable.
func (w *writer) roll() error {
	h := segmentHeader{prev: w.head.number, prevLast: w.nextNumber - 1, firstBatch: w.nextNumber, lastCarried: w.nextNumber - 1,
		state: w.state, prevTable: w.table, prevSummary: w.summary}
	return w.switchSegment(h, func() error { return nil })
}

// switchSegment begins a segment, calls fill, and publishes the segment. On a full disk it
// leaves the log as it was.
func (w *writer) switchSegment(h segmentHeader, fill func() error) error {
	old := *w
	err := w.beginSegment(h)
	if err == nil {
		err = fill()
	}
	if err == nil {
		err = w.publish(w.nextNumber - 1)
	}
	if isNoSpace(err) {
		w.undo(&old)
	}
	if err != nil {
		return err
	}
	return old.file.Close()
}

// undo goes back to the segment that was written before a new one was begun. ID
// doesn't name the new one: its rename comes last.
func (w *writer) undo(old *writer) {
	if w.file != old.file {
		closeQuietly(w.file)
		_ = w.d.Remove(join(w.opts.Dir, segmentName(w.head.number))) // it doesn't count: a start removes it too
	}
	used := w.usedAhead
	*w = *old
	w.usedAhead = used
}

// beginSegment creates the next segment's file, leaving space for the header. The
// writer goes on behind that.
func (w *writer) beginSegment(h segmentHeader) error {
	var salt [8]byte
	w.opts.Rand(salt[:])
	h.number, h.salt = w.id.newest+1, endian.Uint64(salt[:])
	h.incarnation = w.id.incarnation
	h.cluster = w.id.cluster
	h.node = w.id.node
	h.base = w.base
	h.oldest = w.oldest
	h.genesis = w.genesis
	h.adopted = w.adopted
	h.setting = w.setting
	h.prevCRC = w.prevCRC
	h.hasSummary = true
	if w.id.minVersion >= forgottenSince {
		h.forgotten = w.forgotten
	}
	f, allocated, err := w.create(segmentName(h.number))
	if err != nil {
		return err
	}
	w.head = h
	w.file = f
	w.summary = summary{}
	w.dirtyEnd = 0
	w.batchesOffset = h.size()
	w.end = w.batchesOffset
	w.allocated = max(w.batchesOffset, allocated)
	// The header is written last, and its table must not be overwritten until then:
	// tables are reused.
	w.nextNumber = h.firstBatch
	w.table = slices.Clone(h.prevTable)
	w.spareTable = nil
	w.state = h.state
	return nil
}

// create makes the file of a segment: of the zeros that were written ahead, if
// there are any.
func (w *writer) create(name string) (f disk.File, allocated int64, err error) {
	path := join(w.opts.Dir, name)
	if w.hasAhead && !w.usedAhead {
		w.hasAhead = false
		w.usedAhead = true
		if err = w.d.Rename(join(w.opts.Dir, aheadName), path); err == nil {
			if f, err = w.d.Open(path); err == nil {
				allocated, err = f.Size()
				return f, allocated, err
			}
		}
		if errors.Is(err, disk.ErrCrashed) {
			return nil, 0, err
		}
	}
	f, err = w.d.Create(path)
	return f, 0, err
}

// publish writes the header, which tells that the batches through carried were
// written here by the open, and makes the segment the newest of the log. When it
// returns nil, the segment counts, and whatever it replaces doesn't.
func (w *writer) publish(carried uint64) error {
	w.head.lastCarried = carried
	b := w.head.encode()
	if int64(len(b)) != w.batchesOffset {
		assertf("a header of %d bytes, room for %d", len(b), w.batchesOffset)
	}
	if _, err := w.file.WriteAt(b, 0); err != nil {
		return err
	}
	if err := w.file.Sync(); err != nil {
		return failedSync(err)
	}
	return w.nameInID()
}

// nameInID makes the segment, which is synced, the newest of the log.
func (w *writer) nameInID() error {
	if err := w.d.SyncDir(w.opts.Dir); err != nil {
		return failedSync(err)
	}
	id := w.id
	id.newest = w.head.number
	id.requireVersion(&core.Record{Kind: core.RecordSetting, Bytes: w.head.setting}) // a checkpoint's setting had no record
	if err := writeID(w.d, w.opts.Dir, &id); err != nil {
		return err
	}
	w.id = id
	return nil
}
