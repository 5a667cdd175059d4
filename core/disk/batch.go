package disk

// Read is one read of a batch. ReadBatch sets N and Err to the results of File.ReadAt(Data, Offset).
type Read struct {
	Data   []byte
	Offset int64
	N      int
	Err    error
}

// BatchReader is implemented by a File that can perform several reads at the same time.
type BatchReader interface {
	// ReadBatch is like the function of the same name. It is safe for concurrent use.
	ReadBatch(reads []Read)
}

// ReadBatch performs all of the reads and returns when they are complete. The buffers must not
// overlap. If f implements BatchReader, the reads may run in parallel, so that their latencies do
// not add up. Otherwise they run in order.
//
// Each read has its own result, so the caller cannot observe the order in which the reads complete.
// Deterministic code therefore stays deterministic.
func ReadBatch(f File, reads []Read) {
	if batcher, ok := f.(BatchReader); ok {
		batcher.ReadBatch(reads)
		return
	}
	for i := range reads {
		r := &reads[i]
		r.N, r.Err = f.ReadAt(r.Data, r.Offset)
	}
}
