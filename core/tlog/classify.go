package tlog

// Recovery classifies every batch that was written, or should have been, by four questions. A
// batch is known to be synced if something intact was written after it: a later batch, the next
// segment, or the header of its own segment if an open carried the batch there. Any bytes other
// than zeros behind it prove the same, because the next batch is begun only after the sync.
//
//	head    its header is intact
//	bodies  all bodies and the padding are intact (asked only if head)
//	synced  a sync is known to have covered it
//	named   the next header, which has a copy of its record table, is intact
//
//	head bodies synced named | class
//	-----------------------------------------------------------------------
//	yes  yes    any    any   | intact
//	yes  no     no     no    | torn     never acknowledged: the one in doubt
//	yes  no     yes    any   | damaged  its own record table says what is gone
//	no   -      no     no    | torn     nothing of it arrived, or too little
//	no   -      yes    yes   | damaged  the copy says what is gone
//	no   -      yes    no    | lost     nobody knows what is gone
//	any  any    no     yes   | impossible: what names it shows that it was synced
//
// A torn batch is cut off. Of a damaged batch with an intact header the intact records are used.
// A lost batch may have replaced any entry above the commit index before it, so of those entries
// only the ones in later batches are trusted.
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

// evidence answers the four questions about a batch.
type evidence struct {
	head, bodies, synced, named bool
}

// batchClasses is the table above; what isn't in it is impossible.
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

// visitor is called for the batches of a segment, in order, as they are classified.
type visitor interface {
	// onBatch gets a batch whose header is intact. bad lists the indexes of its damaged records, and
	// padding says that the zeros behind them have changed.
	onBatch(s *scanner, f region, bad []int, padding bool) error
	// onUnreadable gets an unreadable batch, with its record table as the next header repeats it.
	onUnreadable(number uint64, table []tableEntry) error
	// onLost gets an unreadable batch whose records are unknown.
	onLost(number uint64) error
	// onTorn gets an incomplete last batch, which was never acknowledged.
	onTorn(number uint64, off int64) error
}

// walk classifies the batches of one segment. next is the header of the segment that
// follows, nil for the newest.
func walk(pg *pager, head *parsedHeader, next *segmentHeader, v visitor) error {
	return walkSegment(pg, head, next, v, true)
}

// walkSegment is walk; without bodies it reads only the headers of batches, and takes
// the rest for intact.
func walkSegment(pg *pager, head *parsedHeader, next *segmentHeader, v visitor, bodies bool) error {
	w := walker{v: v, checkBodies: bodies, nextNumber: head.firstBatch, scan: scanner{pg: pg, segment: head.number, salt: head.salt,
		off: head.batchesOffset, end: pg.size}, prevCRC: head.prevCRC}
	lastSynced := head.lastCarried
	if next != nil {
		lastSynced = max(lastSynced, next.prevLast)
	}
	return w.walk(lastSynced, next)
}

// walk visits all batches. Those numbered up to lastSynced are known to have been synced.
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

// walker holds back the newest batch with an intact header until it is known
// what stands behind it.
type walker struct {
	v             visitor
	checkBodies   bool // false: only headers are read
	scan          scanner
	nextNumber    uint64 // number of the next batch
	prevCRC       uint32 // CRC of the header before
	pending       region // not classified yet; head nil: none
	garbageOffset int64  // of bytes behind pending that are neither a batch nor zeros; 0: none
}

func (w *walker) advance(f region) error {
	switch {
	case f.head == nil:
		if !f.zero {
			w.garbageOffset = f.off
		}
		return nil
	case f.head.number < w.nextNumber:
		w.garbageOffset = f.off // can't be: numbers never go back within a segment
		return nil
	}
	if err := w.classifyBefore(f.head); err != nil {
		return err
	}
	w.pending = f
	w.nextNumber = f.head.number + 1
	w.prevCRC = f.head.crc
	w.garbageOffset = 0
	return nil
}

// classifyBefore classifies the pending batch and the batches missing between it and next. The
// header next proves that all of them were synced.
func (w *walker) classifyBefore(next *batchHeader) error {
	missing := next.number - w.nextNumber
	if missing == 0 && next.prevCRC != w.prevCRC && w.pending.head != nil {
		// A well-formed batch that isn't the one the next was written behind.
		w.pending.head = nil
		return w.classifyUnreadable(next.number-1, true, next.prevTable)
	}
	if err := w.classifyPending(true, missing == 0); err != nil {
		return err
	}
	return w.classifyGap(next.number-1, next.prevTable, true)
}

// classifyGap classifies the batches nextNumber..last, whose headers are unreadable. If named is
// set, table is the record table of the last one. All others are reported as a single lost
// batch.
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
		assertf("batch %d: %v", n, class)
		return nil
	}
}

// classifyPending classifies the pending batch, if there is one.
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
		assertf("batch %d: %v", f.head.number, class)
		return nil
	}
}

// finish classifies what is left at the end of the segment. The header of the next segment, if
// there is one, repeats the record table of the last batch.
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
