package tree

// maxReadAhead is the maximum number of pages in one read.
const maxReadAhead = 64

// maxReadAheadGap is the maximum number of pages between two consecutive reads that still count as
// sequential. Such gaps are caused by free or cached pages.
const maxReadAheadGap = 16

// readAhead prefetches leaves during a traversal in key order. Checkpoints write adjacent leaves to
// adjacent pages, so the reads are usually sequential. The read-ahead window doubles for as long as
// they are.
type readAhead struct {
	f        *pageReader
	buf      []byte
	first    uint32 // number of the first page in buf
	buffered uint32 // number of pages in buf
	next     uint32 // page that follows the last requested page
	window   uint32 // number of pages to fetch per read
}

// copyTo is like pageReader.copyTo, but uses read-ahead.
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

// fetch fills the buffer starting at page, if recent reads have been sequential. It ignores read
// errors, because the failing page may never be needed. If it is needed, copyTo reads it again and
// reports the error.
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
