// Package ahead runs the producer of a sequence on a goroutine of its own, so that two stages of a bulk transfer
// overlap. A backup can then read the disk while it compresses or sends earlier data.
package ahead

import (
	"io"
	"sync/atomic"
)

// BatchBytes is the size at which the pieces that were produced are handed to the consumer. It equals the amount
// that a store loads together. A Reader holds at most two batches, each of which can exceed this size by one piece.
const BatchBytes = 8 << 20

// Reader returns the pieces of a producer in order.
type Reader struct {
	batches chan batch
	current batch
	stopped atomic.Bool
}

// batch holds consecutive pieces. If err is set, it follows them and ends the sequence.
type batch struct {
	pieces [][]byte
	err    error
}

// Start calls produce on a new goroutine until it returns an error, which is io.EOF at the end of the sequence.
// produce must not reuse the memory of a piece. The caller must call Stop.
func Start(produce func() (piece []byte, err error)) *Reader {
	r := &Reader{batches: make(chan batch)}
	go r.run(produce)
	return r
}

func (r *Reader) run(produce func() ([]byte, error)) {
	defer close(r.batches)
	var b batch
	for bytes := 0; b.err == nil && !r.stopped.Load(); {
		var piece []byte
		piece, b.err = produce()
		if b.err == nil {
			b.pieces = append(b.pieces, piece)
			bytes += len(piece)
		}
		if b.err != nil || bytes >= BatchBytes {
			r.batches <- b
			b.pieces = nil
			bytes = 0
		}
	}
}

// Next returns the next piece, or the producer's error once all earlier pieces have been returned. After Stop, it
// may return io.ErrClosedPipe instead. It must not be called concurrently with itself.
func (r *Reader) Next() ([]byte, error) {
	for len(r.current.pieces) == 0 {
		if r.current.err != nil {
			return nil, r.current.err
		}
		var open bool
		r.current, open = <-r.batches
		if !open || r.stopped.Load() { // Stop may have discarded an earlier batch
			r.current = batch{err: io.ErrClosedPipe}
		}
	}
	piece := r.current.pieces[0]
	r.current.pieces = r.current.pieces[1:]
	return piece, nil
}

// Stop returns once the producer is no longer running. Any goroutine may call it, any number of times.
func (r *Reader) Stop() {
	r.stopped.Store(true)
	for range r.batches {
	}
}
