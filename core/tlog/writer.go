package tlog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// writer appends batches to the active segment. While a SyncJob or InstallJob is in flight, that
// job has exclusive access to the writer.
type writer struct {
	d    disk.Disk
	opts *Options
	id   idFile

	head          segmentHeader // header of the active segment
	file          disk.File
	batchesOffset int64   // offset of the first batch
	end           int64   // offset of the next batch
	allocated     int64   // end offset of the preallocated space
	zeroed        int64   // end offset of the part of that space that was written with zeros
	dirtyEnd      int64   // end offset of data left by a failed write, or 0 if none
	summary       summary // summary of the active segment

	nextNumber uint64         // number of the next batch
	prevCRC    uint32         // CRC of the last batch's header
	table      []tableEntry   // record table of the last batch
	spareTable []tableEntry   // buffer reused for the next record table
	state      core.HardState // hard state in the last batch
	genesis    []byte
	adopted    core.SeatSet
	setting    []byte
	forgotten  forgotten

	// base is the lowest instance that is not obsolete, and oldest is the number of the oldest
	// segment in the log. The Log sets both before each job, for use in the header of a new
	// segment.
	base      core.Instance
	oldest    uint64
	hasAhead  bool // true if a preallocated file is available for the next segment
	usedAhead bool // true if the preallocated file was consumed or is unusable
	// largeBatches is true if space is allocated without writing zeros to it (see batchSizes).
	largeBatches bool

	buf []byte
}

// placement describes the location of a batch on disk and the instances in it.
type placement struct {
	segment  uint64
	salt     uint64
	number   uint64
	off, end int64
	min, max core.Instance // range of accepted instances, or 0 if the batch has none
}

// writeBatch writes recs, in order, as one batch. It does not sync the file.
func (w *writer) writeBatch(recs []core.Record, state core.HardState) (placement, error) {
	assert(w.dirtyEnd == 0, "the remains of a failed write are zeroed before another batch is written")
	h := batchHeader{segment: w.head.number, offset: w.end, number: w.nextNumber, prevCRC: w.prevCRC,
		state: state, prevTable: w.table}
	placed := placement{segment: w.head.number, salt: w.head.salt, number: w.nextNumber, off: w.end}
	begin := saltCRC(w.head.salt)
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
		assertf("cannot write batch: %v", err)
	}
	w.buf = h.encode(slices.Grow(w.buf[:0], int(h.maxSize())), w.head.salt)
	for i := range recs {
		w.buf = append(w.buf, recs[i].Bytes...)
	}
	w.buf = pad(w.buf)
	if w.end < w.batchesOffset || w.end%pageBytes != 0 || int64(len(w.buf)) != h.size() {
		assertf("batch of %d bytes at offset %d is misplaced or does not match the size %d in its header", len(w.buf), w.end, h.size())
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

// maxSpareBuffer is the capacity in bytes of the largest write buffer that is reused between
// batches.
const maxSpareBuffer = 16 << 20

func (p *placement) include(i core.Instance) {
	if p.max == 0 || i < p.min {
		p.min = i
	}
	p.max = max(p.max, i)
}

// rememberForHeader saves the state in recs that must be copied into later segment headers.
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
		default: // other record kinds are not copied into segment headers
		}
	}
}

// writeAndSync writes and syncs one batch. If the active segment is full, it first rolls to a new
// segment.
func (w *writer) writeAndSync(recs []core.Record, state core.HardState) (placement, error) {
	size := int64(maxBatchHeader + pageBytes)
	for i := range recs {
		size += int64(len(recs[i].Bytes))
	}
	if err := w.zeroFailedWrite(); err != nil {
		return placement{}, err
	}
	if w.full(size) {
		if w.file.Detached() {
			return placement{}, fmt.Errorf("%w: %s", disk.ErrNotExist, segmentName(w.head.number))
		}
		if err := w.roll(); err != nil {
			return placement{}, err
		}
	}
	id := w.idFor(recs...)
	if err := w.preallocate(size, id.margin); err != nil {
		return placement{}, err
	}
	if err := w.updateID(id); err != nil {
		return placement{}, err
	}
	placed, err := w.writeBatch(recs, state)
	if err != nil {
		return placement{}, err
	}
	err = w.file.Sync()
	return placed, failedSync(err)
}

// updateID replaces the ID file if its contents differ from id.
func (w *writer) updateID(id idFile) error {
	if id == w.id {
		return nil
	}
	assert(id.newest >= w.id.newest && id.minVersion >= w.id.minVersion, "the ID file never returns to an older segment or version")
	if err := writeID(w.d, w.opts.Dir, &id); err != nil {
		return err
	}
	w.id = id
	return nil
}

// full reports whether a batch of approximately size bytes must go into a new segment. A segment
// without entries accepts a batch of any size.
func (w *writer) full(size int64) bool {
	if w.id.margin {
		size += marginBytes // otherwise the last batch would extend the preallocated file
	}
	return w.summary.entries > 0 && (w.end+size > w.opts.TLogMaxSize ||
		w.opts.TLogMaxEntries > 0 && w.summary.entries >= uint64(w.opts.TLogMaxEntries))
}

// zeroFailedWrite zeroes any data left by a write that failed on a full disk. An unsynced batch
// must be followed only by zeros, because recovery treats any other data as proof that the batch
// was synced (see classify.go).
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

// batchesPerAllocation is the number of large batches that share the sync of one allocation, unless
// Options.Preallocate has space for more.
const batchesPerAllocation = 4

// preallocate extends the segment with zeros, so that most syncs do not have to update the file
// size. It never writes to a sector that contains part of a batch. The zeros are synced separately,
// because an unsynced batch must be followed only by zeros (see zeroFailedWrite).
//
// If margin is true, the batch and its margin must fit, or preallocate returns disk.ErrFull.
func (w *writer) preallocate(size int64, margin bool) error {
	if margin {
		size += marginBytes
	}
	ready := w.zeroed
	step := w.opts.Preallocate
	if w.largeBatches {
		ready = w.allocated
		step = min(max(step, batchesPerAllocation*size), w.opts.TLogMaxSize-w.end)
	}
	if w.opts.Preallocate <= 0 || w.end+size <= ready {
		return nil
	}
	var err error
	if margin {
		err = w.extend(padded(w.end + size))
	}
	if err == nil {
		err = w.extend(padded(w.end + max(size, step)))
	}
	if err != nil && !errors.Is(err, disk.ErrFull) {
		return err
	}
	if err := w.file.Sync(); err != nil {
		return failedSync(err)
	}
	if margin && w.allocated < w.end+size {
		return err
	}
	return nil // even on a full disk, the batch itself may still fit
}

// extend preallocates the space up to the offset goal, which then reads as zeros. The caller must sync
// the file.
func (w *writer) extend(goal int64) error {
	w.allocated = max(w.allocated, w.end)
	if !w.largeBatches {
		return w.writeZeros(goal)
	}
	if goal <= w.allocated {
		return nil
	}
	if err := w.file.Truncate(goal); err != nil {
		return err
	}
	w.allocated = goal
	return nil
}

func (w *writer) writeZeros(goal int64) error {
	// Large batches may have been written beyond w.zeroed, and must not be overwritten.
	w.zeroed = max(w.zeroed, w.end)
	for w.zeroed < goal {
		n := min(goal-w.zeroed, int64(len(zeros)))
		if _, err := w.file.WriteAt(zeros[:n], w.zeroed); err != nil {
			return err
		}
		w.zeroed += n
		w.allocated = max(w.allocated, w.zeroed)
	}
	return nil
}

// roll starts a new segment after the active one, whose last batch must be durable.
func (w *writer) roll() error {
	h := segmentHeader{prev: w.head.number, prevLast: w.nextNumber - 1, firstBatch: w.nextNumber, lastCarried: w.nextNumber - 1,
		state: w.state, prevTable: w.table, prevSummary: w.summary}
	return w.switchSegment(h, func() error { return nil })
}

// switchSegment creates a segment, calls fill to write its initial batches, and makes it the active
// segment. If the disk is full, the directory was removed, or fill lacks an entry, the log is left
// unchanged.
func (w *writer) switchSegment(h segmentHeader, fill func() error) error {
	old := *w
	err := w.beginSegment(h)
	if err == nil {
		err = fill()
	}
	if err == nil {
		err = w.publish(w.nextNumber - 1)
	}
	if isNoSpace(err) || errors.Is(err, disk.ErrNotExist) || errors.As(err, new(*UnavailableError)) {
		w.undo(&old)
	}
	if err != nil {
		return err
	}
	return old.file.Close()
}

// undo abandons a new segment and restores the writer to old. This is safe because the ID file,
// which is replaced last, does not refer to the new segment yet.
func (w *writer) undo(old *writer) {
	if w.file != old.file {
		closeQuietly(w.file)
		// Ignore errors, because the segment is not part of the log and the next Open also removes
		// it.
		_ = w.d.Remove(join(w.opts.Dir, segmentName(w.head.number)))
	}
	used := w.usedAhead
	*w = *old
	w.usedAhead = used
}

// beginSegment creates the file for the next segment and positions the writer at its first batch.
// It leaves space for the header, which publish writes.
func (w *writer) beginSegment(h segmentHeader) error {
	// The new segment would otherwise get the number of the active one, and overwrite its file.
	assert(w.head.number <= w.id.newest, "a segment begins only after the previous one was published or undone")
	var salt [8]byte
	w.opts.Rand(salt[:])
	h.number = w.id.newest + 1
	h.salt = endian.Uint64(salt[:])
	h.incarnation = w.id.incarnation
	h.cluster = w.id.cluster
	h.node = w.id.node
	h.base = w.base
	h.oldest = w.oldest
	h.genesis = w.genesis
	h.adopted = w.adopted
	h.setting = w.setting
	h.prevCRC = w.prevCRC
	h.forgotten = w.forgotten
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
	w.zeroed = w.allocated
	w.nextNumber = h.firstBatch
	// Clone the header's record table. The writer reuses its table buffers, so the table could
	// otherwise be overwritten before publish writes the header.
	w.table = slices.Clone(h.prevTable)
	w.spareTable = nil
	w.state = h.state
	return nil
}

// create creates a segment file, by renaming the preallocated file if one is available. It also
// returns the number of preallocated bytes.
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

// publish writes the segment header, syncs the file and makes it the newest segment of the log.
// carried is the number of the last batch that was copied into the segment. Once publish returns
// nil, any segment that the new one replaces is no longer part of the log.
func (w *writer) publish(carried uint64) error {
	w.head.lastCarried = carried
	b := w.head.encode()
	if int64(len(b)) != w.batchesOffset {
		assertf("the segment header has %d bytes, but %d were reserved", len(b), w.batchesOffset)
	}
	if _, err := w.file.WriteAt(b, 0); err != nil {
		return err
	}
	// The cluster setting in the header may need a newer binary to read it. If it came from a
	// checkpoint, it was never written as a record, so this has not been checked yet.
	id := w.idFor(core.Record{Kind: core.RecordSetting, Bytes: w.head.setting})
	if id.margin {
		if err := w.extend(w.end + marginBytes); err != nil {
			return err
		}
	}
	if err := w.file.Sync(); err != nil {
		return failedSync(err)
	}
	return w.recordInID(id)
}

// recordInID updates the ID file to make the active segment the newest segment of the log. The
// segment file must already be synced.
func (w *writer) recordInID(id idFile) error {
	if err := w.d.SyncDir(w.opts.Dir); err != nil {
		return failedSync(err)
	}
	return w.updateID(id)
}
