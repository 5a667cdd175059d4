package changefeed

import (
	"slices"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
)

// Changes are packed into chunks that double in size from minChunkBytes up to maxChunkBytes. A
// change larger than maxPackedBytes is allocated separately, so that little of a chunk is wasted.
const (
	minChunkBytes  = 256
	maxChunkBytes  = 64 << 10
	maxPackedBytes = maxChunkBytes / 16
)

// runOverhead is the number of bytes charged against the memory limit for each run (a contiguous
// block of one instance's changes). It deliberately exceeds the size of the run struct, to keep the
// list of runs short.
const runOverhead = 128

// Recorder records the changes that instances make as they are applied. The ChangeFeed method is safe
// to call from any goroutine. The other methods must be called by the goroutine that applies
// instances. Recorded bytes are never modified, so readers need no lock.
type Recorder struct {
	maxBytes  int
	published atomic.Pointer[Feed]

	base    core.Instance // changes up to and including this instance have been discarded
	applied core.Instance // last instance that has been completely recorded
	runs    []run
	bytes   int    // total size of the retained changes, including bookkeeping overhead
	chunk   []byte // buffer that new changes are appended to
	inRuns  int    // number of leading bytes of chunk that are already part of a run
}

// NewRecorder returns an empty Recorder that retains approximately maxBytes of changes.
func NewRecorder(maxBytes int) *Recorder {
	r := &Recorder{maxBytes: maxBytes}
	r.Restart(0)
	return r
}

// ChangeFeed returns the retained changes up to the last completed instance.
func (r *Recorder) ChangeFeed() *Feed { return r.published.Load() }

// Restart discards all changes and resumes recording after the given instance. It must be called
// when the state is replaced, for example by a snapshot, instead of being reached by applying
// instances.
func (r *Recorder) Restart(applied core.Instance) {
	r.base = applied
	r.applied = applied
	r.runs = nil
	r.bytes = 0
	r.chunk = nil
	r.inRuns = 0
	r.publish()
}

// Note records a change made by the instance that is being applied. It copies key and value.
func (r *Recorder) Note(kind watch.Kind, key string, value []byte) {
	size := watch.MaxChangeOverhead + len(key) + len(value)
	switch {
	case size > maxPackedBytes:
		r.endRun()
		r.addRun(watch.AppendChange(make([]byte, 0, size), kind, key, value))
		return
	case size > cap(r.chunk)-len(r.chunk):
		r.endRun()
		r.chunk = make([]byte, 0, min(max(2*cap(r.chunk), size, minChunkBytes), maxChunkBytes))
		r.inRuns = 0
	}
	r.chunk = watch.AppendChange(r.chunk, kind, key, value)
}

// EndInstance completes the current instance and publishes its changes in the Feed.
func (r *Recorder) EndInstance() {
	r.endRun()
	r.applied++
	r.publish()
}

func (r *Recorder) publish() {
	r.published.Store(&Feed{Base: min(r.base, r.applied), Through: r.applied, runs: r.runs})
}

// endRun appends a run that covers the changes recorded since the previous run ended.
func (r *Recorder) endRun() {
	if changes := r.chunk[r.inRuns:]; len(changes) > 0 {
		r.inRuns = len(r.chunk)
		r.addRun(changes)
	}
}

func (r *Recorder) addRun(changes []byte) {
	if r.base > r.applied {
		return // the current instance alone exceeded the memory limit and was discarded
	}
	r.runs = append(r.runs, run{r.applied + 1, changes})
	r.bytes += runOverhead + len(changes)
	if r.bytes > r.maxBytes {
		r.trim()
	}
}

// trim discards the oldest instances until memory use is below the limit. It discards only whole
// instances, and the current one only as a last resort.
//
// The list of runs must be copied, because readers may still use the old list. To amortize the
// copy, trim frees an eighth of the limit at a time.
func (r *Recorder) trim() {
	runs := r.runs
	for len(runs) > 0 && (r.bytes > r.maxBytes || runs[0].instance == r.base || runs[0].instance <= r.applied && r.bytes > r.maxBytes-r.maxBytes/8) {
		r.base = runs[0].instance
		r.bytes -= runOverhead + len(runs[0].changes)
		runs = runs[1:]
	}
	r.runs = append(slices.Grow([]run(nil), len(r.runs)+len(r.runs)/8), runs...)
	r.publish()
}
