package changefeed

import (
	"slices"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
)

// Chunks double in size between these bounds, in bytes. A change of more than maxPackedBytes gets memory
// of its own, so little of a chunk stays unused.
const (
	minChunkBytes  = 256
	maxChunkBytes  = 64 << 10
	maxPackedBytes = maxChunkBytes / 16
)

// runOverhead is what a run counts beside its changes, in bytes. It is more than a run takes, to keep
// their list short.
const runOverhead = 128

// Recorder notes the changes of instances while they are applied. History is for any goroutine, the other
// methods belong to the one that applies. Bytes are only ever appended, so readers need no lock.
type Recorder struct {
	maxBytes  int
	published atomic.Pointer[History]

	base    core.Instance // the changes up to here are not kept
	applied core.Instance // the next one is being noted
	runs    []run
	bytes   int    // what runs count
	chunk   []byte // the newest
	inRuns  int    // chunk[:inRuns] belongs to runs
}

// NewRecorder returns a Recorder before the first instance that keeps about maxBytes of changes.
func NewRecorder(maxBytes int) *Recorder {
	r := &Recorder{maxBytes: maxBytes}
	r.Restart(0)
	return r
}

// History returns the changes up to the last instance that has ended.
func (r *Recorder) History() *History { return r.published.Load() }

// Restart forgets all changes, because the state after applied has not come by applying them.
func (r *Recorder) Restart(applied core.Instance) {
	r.base = applied
	r.applied = applied
	r.runs = nil
	r.bytes = 0
	r.chunk = nil
	r.inRuns = 0
	r.publish()
}

// Note adds a change to the instance that is being applied. It copies key and value.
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

// EndInstance makes the instance that was being applied a part of the History.
func (r *Recorder) EndInstance() {
	r.endRun()
	r.applied++
	r.publish()
}

func (r *Recorder) publish() {
	r.published.Store(&History{Base: min(r.base, r.applied), Through: r.applied, runs: r.runs})
}

// endRun makes a run of the chunk's newest changes.
func (r *Recorder) endRun() {
	if changes := r.chunk[r.inRuns:]; len(changes) > 0 {
		r.inRuns = len(r.chunk)
		r.addRun(changes)
	}
}

func (r *Recorder) addRun(changes []byte) {
	if r.base > r.applied {
		return // this instance alone has exceeded the bound
	}
	r.runs = append(r.runs, run{r.applied + 1, changes})
	r.bytes += runOverhead + len(changes)
	if r.bytes > r.maxBytes {
		r.trim()
	}
}

// trim drops the oldest instances, each as a whole, and the one that is being applied only if it must. It
// frees an eighth of the bound at a time, since it has to copy the list: readers have the old one.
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
