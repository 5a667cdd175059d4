package server

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"syscall"
	"time"
)

// The garbage that may accumulate between two collections is between minGarbage and maxGarbage bytes, but at
// least minGCPercent of the live heap.
const (
	minGarbage   = 8 << 20
	maxGarbage   = 64 << 20
	minGCPercent = 12
)

// collectionInterval is the CPU time that the process should use between two collections. Collecting a small
// heap takes about a twentieth of this time.
const collectionInterval = 80 * time.Millisecond

// startPacing makes GOGC follow the load for the rest of the life of the process.
var startPacing = sync.OnceFunc(func() { paceCollector(heapSample{}) })

// heapSample describes the process after a garbage collection.
type heapSample struct {
	live      int64         // bytes that have survived the collection
	allocated int64         // bytes allocated since the start of the process
	cpu       time.Duration // CPU time since the start of the process
}

// paceCollector sets GOGC, and arranges to be called again after the next collection.
func paceCollector(previous heapSample) {
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(heap)
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // cannot fail with these arguments
	current := heapSample{
		live:      int64(heap[0].Value.Uint64()),
		allocated: int64(heap[1].Value.Uint64()),
		cpu:       time.Duration(usage.Utime.Nano() + usage.Stime.Nano()),
	}
	debug.SetGCPercent(gcPercent(previous, current))
	// The next collection frees this object. It contains a pointer, because the runtime may combine
	// small objects without pointers, and then frees them together.
	runtime.AddCleanup(new(*byte), paceCollector, current)
}

// gcPercent returns the GOGC value that allows a third of the live heap as garbage, or as much as the load
// allocates in collectionInterval if that is more.
//
// No fixed percentage suits all loads. Lists allocate so fast that a small heap would be collected constantly.
// A large heap consists mostly of cached pages and memtables, which are cheap to mark, so Go's default
// of 100 would double the memory for little gain.
func gcPercent(previous, current heapSample) int {
	const minHeap = 4 << 20 // the runtime applies the percentage to at least this size
	intervals := float64(max(current.cpu-previous.cpu, time.Millisecond)) / float64(collectionInterval)
	perInterval := int64(float64(current.allocated-previous.allocated) / intervals)
	garbage := min(max(current.live/3, perInterval, minGarbage), maxGarbage)
	return int(max(100*garbage/max(current.live, minHeap), minGCPercent))
}
