package native

import (
	"math/bits"
	"sync"
)

// minBuffer is the size in bytes of a session's receive buffer, and the capacity of the largest
// output buffer that an idle session retains. It is small because there may be many connections.
const minBuffer = 4 << 10

// Larger buffers are borrowed from pools, one for each power of two. Each buffer has bufferSlack
// additional bytes for the framing of a value whose size is such a power.
const (
	smallestPooled = 2 * minBuffer
	poolCount      = 8
	bufferSlack    = 256
)

var bufferPools [poolCount]sync.Pool

// poolFor returns the index of the pool for buffers of at least size bytes, and their capacity. The
// index is poolCount or more if such buffers are not pooled.
func poolFor(size int) (index, capacity int) {
	index = bits.Len(uint(max(size-bufferSlack-1, 0) / smallestPooled))
	return index, smallestPooled<<index + bufferSlack
}

// borrowBuffer returns an empty buffer with a capacity of at least size bytes.
func borrowBuffer(size int) []byte {
	index, capacity := poolFor(size)
	if index >= poolCount {
		return make([]byte, 0, size)
	}
	if b, ok := bufferPools[index].Get().(*[]byte); ok {
		return (*b)[:0]
	}
	return make([]byte, 0, capacity)
}

// returnBuffer makes b available for reuse if it has the capacity of a pooled buffer.
func returnBuffer(b []byte) {
	if index, capacity := poolFor(cap(b)); index < poolCount && cap(b) == capacity {
		pooled := b // only this copy escapes to the heap
		bufferPools[index].Put(&pooled)
	}
}

// reserveOutput returns an output buffer with the contents of b and capacity for n more bytes. The
// caller must no longer use b.
func reserveOutput(b []byte, n int) []byte {
	switch size := len(b) + n; {
	case size <= cap(b) || size <= minBuffer/2: // append allocates a small buffer if necessary
		return b
	default:
		larger := append(borrowBuffer(size), b...)
		returnBuffer(b)
		return larger
	}
}

// resetOutput empties an output buffer, and gives it up if it is too large to retain.
func resetOutput(b []byte) []byte {
	if cap(b) <= minBuffer {
		return b[:0]
	}
	returnBuffer(b)
	return nil
}
