package tlog

import "github.com/openvstorage/arakoon-go/core"

// batchSizes tracks whether the recent batches were large.
//
// A sync is fastest if it overwrites zeros, because the file system then has no metadata to update. But
// the zeros double the bytes written, which costs more than that metadata once a batch has a few pages.
// While batches are large, the log therefore allocates space without writing zeros. It also skips
// some compression (see chooseCompression).
type batchSizes struct {
	mean  int64 // exponential moving average of the bytes in the records of a batch
	large bool
}

const (
	// largeBatchBytes is the mean size at which batches count as large. They count as small again below
	// half of it, so that a load near the threshold does not keep starting to write zeros.
	largeBatchBytes = 10 << 10
	// minLargeBatchesPerStep lowers that threshold for a small Options.Preallocate, so that tests with
	// small segments and values reach both states.
	minLargeBatchesPerStep = 128
	// meanBatches is the approximate number of batches that determine the mean.
	meanBatches = 32
)

// add records the next batch.
func (b *batchSizes) add(recs []core.Record, o *Options) {
	var bytes int64
	for i := range recs {
		bytes += int64(len(recs[i].Bytes))
	}
	b.mean = (b.mean*(meanBatches-1) + bytes) / meanBatches
	threshold := min(largeBatchBytes, o.Preallocate/minLargeBatchesPerStep)
	if b.large {
		threshold /= 2
	}
	b.large = o.Preallocate > 0 && b.mean >= threshold
}
