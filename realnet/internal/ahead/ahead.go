// Package ahead runs the producer of a sequence on a goroutine of its own, so that two stages of a bulk transfer
// overlap. A backup can then read the disk while it compresses or sends earlier data.
package ahead

import (
	"runtime"
	"sync/atomic"
)

// BatchBytes is the size at which the pieces that were produced are handed to the consumer. It equals the amount
// that a store loads together. A Reader holds at most two batches, each of which can exceed this size by one piece.
const BatchBytes = 8 << 20

// minProcessors is the minimum number of processors for running the stages concurrently. If they occupied all
// processors, the Go runtime would poll the network only every 10 ms, which tripled the latency of requests during
// a backup.
const minProcessors = 3

// Reader returns the data that a producer function generates, in order.
type Reader struct {
	produce func() ([]byte, error) // nil if the producer has a goroutine of its own
	batches chan batch
	current batch
	stopped atomic.Bool
}

// batch holds consecutive pieces. If err is set, it follows them and ends the sequence.
type batch struct {
	pieces [][]byte
	err    error
}

// Start calls produce until it returns an error, which is io.EOF at the end of the sequence. It uses a new goroutine
// if the process has enough processors, and otherwise leaves the calls to Next. produce must not reuse the memory of a
// piece. The caller must call Stop.
func Start(produce func() (piece []byte, err error)) *Reader {
	return start(produce, runtime.GOMAXPROCS(0))
}

func start(produce func() ([]byte, error), processors int) *Reader {
	r := &Reader{batches: make(chan batch)}
	if processors < minProcessors {
		r.produce = produce
		close(r.batches)
	} else {
		go r.run(produce)
	}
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

// Next returns the next piece, or the producer's error once all earlier pieces have been returned. It must not be
// called after an error, nor during or after Stop.
func (r *Reader) Next() ([]byte, error) {
	if r.produce != nil {
		return r.produce()
	}
	for len(r.current.pieces) == 0 {
		if r.current.err != nil {
			return nil, r.current.err
		}
		r.current = <-r.batches
	}
	piece := r.current.pieces[0]
	r.current.pieces = r.current.pieces[1:]
	return piece, nil
}

// Stop returns once the producer is no longer running.
func (r *Reader) Stop() {
	r.stopped.Store(true)
	for range r.batches {
	}
}
