package tlog

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// A truncated segment looks like one whose last batches were never written, and nothing follows the
// newest segment to show the difference. The writer therefore keeps a margin: before it writes a
// batch, the file durably extends at least marginBytes beyond the end of that batch. No crash can
// shrink a file, so a segment that ends within the margin of its last batch header was truncated.
// The ID file records whether the newest segment has this property.
const (
	// marginBytes is large enough for any batch header. A cut inside a header therefore falls within
	// the margin of the previous batch.
	marginBytes = (maxBatchHeader + pageBytes - 1) / pageBytes * pageBytes
	// marginSince is the lowest idFile.minVersion with which the margin flag may be stored.
	marginSince = 6
)

// errTruncated indicates that a segment has lost its end.
var errTruncated = errors.New("the file was truncated")

// hasMargin reports whether the given segment was written with a margin. id may be nil.
func (id *idFile) hasMargin(segment uint64) bool {
	return id != nil && id.margin && id.newest == segment
}

// idFor returns the contents that the ID file must have before recs are written to the active
// segment.
func (w *writer) idFor(recs ...core.Record) idFile {
	id := w.id
	id.newest = w.head.number
	for i := range recs {
		id.requireVersion(&recs[i])
	}
	id.margin = w.opts.Preallocate > 0 && id.minVersion >= marginSince
	return id
}

// checkMargin returns errTruncated if the file lacks the margin after the batch that ends at the
// given offset.
func checkMargin(pg *pager, end int64) error {
	if pg.size >= end+marginBytes {
		return nil
	}
	// A running node may have extended the file since the pager read its size.
	size, err := pg.f.Size()
	if err != nil || size >= end+marginBytes {
		return err
	}
	return fmt.Errorf("%w to %d bytes, so acknowledged updates may be missing", errTruncated, size)
}
