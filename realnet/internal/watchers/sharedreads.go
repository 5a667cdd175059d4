package watchers

import (
	"sync"
	"weak"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

const (
	// SharedReadBytes limits the memory of a SharedReads.
	SharedReadBytes = 2 << 20
	// sharedReadOverhead is the memory for a shared read without its events and its span.
	sharedReadOverhead = 512
)

// SharedReads lets span watchers of the same keys share one read of the store. It keeps recent
// batches of one view, and knows nothing about users, so the caller must check the permissions of each
// watcher. The zero value is ready to use, and is safe for concurrent use.
//
// A batch depends on the view, on the watcher, and on the limits of the read:
//
//   - A view is identified by its address. Neither its revision nor its instance would do, because a
//     compaction keeps the revision, and another history can reach the same instance.
//   - The whole mvcc.Watcher is the key, which covers its span, its options and its position.
//   - Only batches that no limit has cut short are kept, and a watcher takes one only if it is within
//     that watcher's own limits.
type SharedReads struct {
	mu sync.Mutex
	// view is weak so that it keeps no old memtables in memory. It never equals a pointer to a later
	// view, even if that view reuses the address.
	view  weak.Pointer[kvstore.View]
	reads map[mvcc.Watcher]*sharedRead // by the state of the watcher before the read
	bytes int64                        // memory for reads
}

// sharedRead is the immutable result of a call to mvcc.Watcher.NextWithin.
type sharedRead struct {
	after mvcc.Watcher
	batch mvcc.Batch
}

// Next is like w.NextWithin, but other watchers may receive the same events, so the caller must not
// modify them. space must read from view, and both functions of budget must be set.
func (s *SharedReads) Next(w *mvcc.Watcher, view *kvstore.View, space mvcc.Reader, maxBytes int, budget mvcc.Budget) (mvcc.Batch, error) {
	id := weak.Make(view)
	before := *w
	if read := s.find(id, before); read != nil && read.batch.Bytes <= int64(maxBytes) && budget.Fits(read.batch.Bytes) {
		if !budget.Work(read.batch.Bytes) { // the events are still encoded for each watcher
			return mvcc.Batch{}, mvcc.ErrTooMuchWork
		}
		*w = read.after
		return read.batch, nil
	}
	batch, err := w.NextWithin(space, maxBytes, budget)
	if err == nil && !batch.More {
		s.add(id, before, &sharedRead{after: *w, batch: batch})
	}
	return batch, err
}

func (s *SharedReads) find(view weak.Pointer[kvstore.View], w mvcc.Watcher) *sharedRead {
	s.mu.Lock()
	defer s.mu.Unlock()
	if view != s.view {
		return nil
	}
	return s.reads[w]
}

// add keeps a read. It first discards all others if they are of another view or leave too little memory.
func (s *SharedReads) add(view weak.Pointer[kvstore.View], w mvcc.Watcher, read *sharedRead) {
	bytes := read.batch.Bytes + int64(len(w.Span.Key)+len(w.Span.End)) + sharedReadOverhead
	if bytes > SharedReadBytes {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if view != s.view || s.bytes+bytes > SharedReadBytes {
		s.view = view
		s.reads = map[mvcc.Watcher]*sharedRead{}
		s.bytes = 0
	}
	s.reads[w] = read
	s.bytes += bytes
}
