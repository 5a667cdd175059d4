package tlog

// batchClass is the result of classifying a batch during recovery. Every batch that was written, or
// should have been, is classified using four facts:
//
//	head    The batch header is intact.
//	bodies  All record bodies and the padding are intact (checked only if head is true).
//	synced  The batch is known to have been synced.
//	named   The next header, which contains a copy of the record table, is intact.
//
// A batch is known to have been synced if intact data was written after it: a later batch, the next
// segment, or the header of its own segment if the batch was copied there. If the batch header is
// intact, any non-zero bytes after the batch prove the same, because the next batch is written only
// after the sync.
//
//	head bodies synced named | class
//	-----------------------------------------------------------------------
//	yes  yes    any    any   | intact
//	yes  no     no     no    | torn     incomplete and never acknowledged
//	yes  no     yes    any   | damaged  its own record table identifies the loss
//	no   -      no     no    | torn     little or none of it reached the disk
//	no   -      yes    yes   | damaged  the copied record table identifies the loss
//	no   -      yes    no    | lost     its contents are unknown
//	any  any    no     yes   | impossible, because an intact next header implies a sync
//
// A torn batch is discarded. If a damaged batch has an intact header, its intact records are used.
// A lost batch may have replaced any entry above the preceding commit index, so such entries are
// trusted only if they appear in a later batch.
type batchClass uint8

const (
	batchImpossible batchClass = iota
	batchIntact
	batchTorn
	batchDamaged
	batchLost
)

var batchClassNames = [...]string{"impossible", "keep", "cut", "damaged", "lost"}

func (c batchClass) String() string { return batchClassNames[c] }

// evidence holds the four facts used to classify a batch. See batchClass for their meaning.
type evidence struct {
	head, bodies, synced, named bool
}

// batchClasses implements the table in the documentation of batchClass. Missing keys map to
// batchImpossible.
var batchClasses = map[evidence]batchClass{
	{head: true, bodies: true}:                            batchIntact,
	{head: true, bodies: true, synced: true}:              batchIntact,
	{head: true, bodies: true, synced: true, named: true}: batchIntact,

	{head: true}:                            batchTorn,
	{head: true, synced: true}:              batchDamaged,
	{head: true, synced: true, named: true}: batchDamaged,

	{}:                          batchTorn,
	{synced: true, named: true}: batchDamaged,
	{synced: true}:              batchLost,
}

func classify(e evidence) batchClass { return batchClasses[e] }

// A visitor receives the batches of a segment in order as they are classified.
type visitor interface {
	// onBatch is called for a batch that has an intact header and is not torn. bad lists the
	// indexes of its corrupt records, and padding is true if the zero padding after the records is
	// corrupt.
	onBatch(s *scanner, f region, bad []int, padding bool) error
	// onUnreadable is called for a batch with a corrupt header. table is the copy of its record
	// table from the next header.
	onUnreadable(number uint64, table []tableEntry) error
	// onLost is called for an unreadable batch whose records are unknown.
	onLost(number uint64) error
	// onTorn is called for an incomplete last batch, which was never acknowledged.
	onTorn(number uint64, off int64) error
}

// walk classifies the batches of one segment and passes them to v. next is the header of the
// following segment, or nil if there is none. If the segment has lost its margin, walk visits the
// remaining batches and then returns errTruncated.
func walk(pg *pager, head *parsedHeader, next *segmentHeader, v visitor) error {
	return walkSegment(pg, head, next, v, true)
}

// walkSegment is like walk, but if bodies is false it reads only the batch headers and assumes that
// the record bodies are intact.
func walkSegment(pg *pager, head *parsedHeader, next *segmentHeader, v visitor, bodies bool) error {
	w := walker{v: v, checkBodies: bodies, nextNumber: head.firstBatch, scan: scanner{pg: pg, segment: head.number, salt: head.salt,
		off: head.batchesOffset, end: pg.size}, prevCRC: head.prevCRC, lastEnd: head.batchesOffset}
	lastSynced := head.lastCarried
	if next != nil {
		lastSynced = max(lastSynced, next.prevLast)
	}
	if err := w.walk(lastSynced, next); err != nil || !head.margin {
		return err
	}
	return checkMargin(pg, w.lastEnd)
}

// walk visits all batches in the scanner's range. Batches with numbers up to lastSynced are known
// to have been synced.
func (w *walker) walk(lastSynced uint64, next *segmentHeader) error {
	for {
		f, ok, err := w.scan.next()
		if err != nil {
			return err
		}
		if !ok {
			return w.finish(lastSynced, next)
		}
		if err := w.advance(f); err != nil {
			return err
		}
	}
}

// walker classifies batches in order. It defers the classification of each batch until it has seen
// the data that follows, which shows whether the batch was synced.
type walker struct {
	v             visitor
	checkBodies   bool // if false, only batch headers are read
	scan          scanner
	nextNumber    uint64 // expected number of the next batch
	prevCRC       uint32 // CRC of the previous batch header
	pending       region // batch awaiting classification, if pending.head is not nil
	garbageOffset int64  // offset of invalid non-zero data after the pending batch, or 0
	lastEnd       int64  // end offset of the last batch with an intact header
}

func (w *walker) advance(f region) error {
	switch {
	case f.head == nil:
		if !f.zero {
			w.garbageOffset = f.off
		}
		return nil
	case f.head.number < w.nextNumber:
		// Batch numbers always increase within a segment, so treat this batch as garbage.
		w.garbageOffset = f.off
		return nil
	}
	if err := w.classifyBefore(f.head); err != nil {
		return err
	}
	w.pending = f
	w.lastEnd = f.end
	w.nextNumber = f.head.number + 1
	w.prevCRC = f.head.crc
	w.garbageOffset = 0
	return nil
}

// classifyBefore classifies the pending batch and any batches missing between it and next. The
// intact header next proves that all of them were synced.
func (w *walker) classifyBefore(next *batchHeader) error {
	missing := next.number - w.nextNumber
	if missing == 0 && next.prevCRC != w.prevCRC && w.pending.head != nil {
		// The pending batch is well-formed, but its CRC differs from the one recorded in the next
		// header. It is not the batch that was synced, so treat it as unreadable.
		w.pending.head = nil
		return w.classifyUnreadable(next.number-1, true, next.prevTable)
	}
	if err := w.classifyPending(true, missing == 0); err != nil {
		return err
	}
	return w.classifyGap(next.number-1, next.prevTable, true)
}

// classifyGap classifies the batches from w.nextNumber to last, whose headers are unreadable. If
// named is true, table is the record table of the last of them. The others are reported as a single
// lost batch.
func (w *walker) classifyGap(last uint64, table []tableEntry, named bool) error {
	if w.nextNumber < last || w.nextNumber == last && !named {
		if err := w.classifyUnreadable(w.nextNumber, false, nil); err != nil {
			return err
		}
	}
	if w.nextNumber <= last && named {
		return w.classifyUnreadable(last, true, table)
	}
	return nil
}

func (w *walker) classifyUnreadable(n uint64, named bool, table []tableEntry) error {
	switch class := classify(evidence{synced: true, named: named}); class {
	case batchDamaged:
		return w.v.onUnreadable(n, table)
	case batchLost:
		return w.v.onLost(n)
	default:
		assertf("batch %d has unexpected class %v", n, class)
		return nil
	}
}

// classifyPending classifies the most recently scanned batch, if it has not been classified yet,
// and passes it to the visitor.
func (w *walker) classifyPending(synced, named bool) error {
	if w.pending.head == nil {
		return nil
	}
	var bad []int
	var padding bool
	if w.checkBodies {
		var err error
		if bad, padding, err = w.scan.checkBodies(w.pending); err != nil {
			return err
		}
	}
	f := w.pending
	w.pending.head = nil
	switch class := classify(evidence{head: true, bodies: len(bad) == 0 && !padding, synced: synced, named: named}); class {
	case batchIntact, batchDamaged:
		return w.v.onBatch(&w.scan, f, bad, padding)
	case batchTorn:
		return w.v.onTorn(f.head.number, f.off)
	default:
		assertf("batch %d has unexpected class %v", f.head.number, class)
		return nil
	}
}

// finish classifies the remaining batches at the end of the segment. If next is not nil, it is the
// header of the following segment and contains a copy of the last batch's record table.
func (w *walker) finish(lastSynced uint64, next *segmentHeader) error {
	last := w.nextNumber - 1
	if err := w.classifyPending(lastSynced >= last || w.garbageOffset != 0, next != nil && lastSynced == last); err != nil {
		return err
	}
	if lastSynced >= w.nextNumber {
		var table []tableEntry
		if next != nil {
			table = next.prevTable
		}
		return w.classifyGap(lastSynced, table, next != nil && lastSynced == next.prevLast)
	}
	if w.garbageOffset != 0 {
		return w.v.onTorn(w.nextNumber, w.garbageOffset)
	}
	return nil
}
