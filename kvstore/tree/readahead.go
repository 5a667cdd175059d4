package tree

// maxReadAhead is how many pages are read at once at most.
const maxReadAhead = 64

// maxReadAheadGap is how many pages may lie between two that are asked for in a row: those
// were free, or in the cache.
const maxReadAheadGap = 16

// readAhead reads the leaves of a walk in key order. Checkpoints write neighbours side by side,
// so the next leaf usually follows the last one in the file. While it does, the window doubles.
type readAhead struct {
	f        *pageReader
	buf      []byte
	first    uint32 // number of the first page in buf
	buffered uint32 // how many pages buf holds
	next     uint32 // the page after the last one requested
	window   uint32 // pages to be read at once
}

// copyTo is pageReader.copyTo with read-ahead.
func (a *readAhead) copyTo(buf []byte, r ref, k kind, level int) (cached bool, err error) {
	cached = a.f.copyCached(buf, r, k, level)
	if cached {
		return true, nil
	}
	if r.page-a.first >= a.buffered {
		a.fetch(r.page)
	}
	a.next = r.page + 1
	if at := r.page - a.first; at < a.buffered {
		copy(buf, a.buf[at*PageSize:])
		if verifyPage(buf, r, k, level) == nil {
			return false, nil
		}
	}
	return false, a.f.read(buf, r, k, level)
}

// fetch fills the buffer from page on, if the reads have been sequential. It ignores errors: the
// bad page may never be needed, and if it is, copyTo reads it again.
func (a *readAhead) fetch(page uint32) {
	a.buffered = 0
	if page-a.next > maxReadAheadGap {
		a.window = 1
		return
	}
	a.window = min(2*a.window, maxReadAhead)
	if int(a.window)*PageSize > len(a.buf) {
		a.buf = make([]byte, a.window*PageSize)
	}
	n, _ := a.f.file.ReadAt(a.buf[:a.window*PageSize], int64(page)*PageSize)
	a.first = page
	a.buffered = uint32(n / PageSize)
}
