package native

import (
	"math"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// series is the running figures of one kind of operation (Welford's method).
type series struct {
	n        int64
	min, max float64
	m2, avg  float64
}

func (x *series) observe(v float64) {
	x.n++
	if x.n == 1 || v < x.min {
		x.min = v
	}
	x.max = max(x.max, v)
	d := v - x.avg
	x.avg += d / float64(x.n)
	x.m2 += d * (v - x.avg)
}

// merge adds another series (Chan's method).
func (x *series) merge(y *series) {
	if y.n == 0 {
		return
	}
	if x.n == 0 {
		*x = *y
		return
	}
	n := x.n + y.n
	d := y.avg - x.avg
	x.m2 += y.m2 + d*d*float64(x.n)*float64(y.n)/float64(n)
	x.avg += d * float64(y.n) / float64(n)
	x.min = min(x.min, y.min)
	x.max = max(x.max, y.max)
	x.n = n
}

func (x *series) field(name string) wire.Field {
	least, variance := math.MaxFloat64, 0.0
	if x.n > 0 {
		// NaN after the first, as in the OCaml server
		least = x.min
		variance = x.m2 / float64(x.n-1)
	}
	return wire.List(name, wire.Int32("n", int32(min(x.n, math.MaxInt32))), wire.Float("min", least), wire.Float("max", x.max),
		wire.Float("m2", x.m2), wire.Float("avg", x.avg), wire.Float("var", variance))
}

// The operations that are timed, in the order of STATISTICS.
const (
	timedSet = iota
	timedGet
	timedDelete
	timedSequence
	timedMultiGet
	timedMultiGetOption
	timedTestAndSet
	timedReplace
	timedRange
	timedRangeEntries
	timedRevRangeEntries
	timedPrefix
	timedDeletePrefix
	timedKinds
)

var timedNames = [timedKinds]string{"set_info", "get_info", "del_info", "seq_info", "mget_info", "mget_option_info",
	"tas_info", "replace_info", "range_info", "range_entries_info", "rev_range_entries_info", "prefix_info",
	"delete_prefix_info"}

// timedOps name the kinds by their command, for the metrics.
var timedOps = [timedKinds]wire.Op{wire.OpSet, wire.OpGet, wire.OpDelete, wire.OpSequence, wire.OpMultiGet, wire.OpMultiGetOption,
	wire.OpTestAndSet, wire.OpReplace, wire.OpRange, wire.OpRangeEntries, wire.OpRevRangeEntries, wire.OpPrefixKeys,
	wire.OpDeletePrefix}

// The sizes that are averaged, in the order of STATISTICS.
const (
	sizeSet = iota
	sizeGet
	sizeRange
	sizeRangeEntries
	sizeRevRangeEntries
	sizePrefix
	sizeDeletePrefix
	sizeKinds
)

var sizeNames = [sizeKinds]string{"avg_set_size", "avg_get_size", "avg_range_size", "avg_range_entries_size",
	"avg_rev_range_entries_size", "avg_prefix_size", "avg_del_prefix_size"}

// counters are the statistics of one session, or the sum of several.
type counters struct {
	mu         sync.Mutex
	times      [timedKinds]series
	histograms [timedKinds]metrics.Histogram
	sizes      [sizeKinds]series
	last       time.Time
	ok         [wire.OpEnd]uint64 // requests done, by command
	failed     map[Outcome]uint64
}

// Outcome is a command with the code of its answer.
type Outcome struct {
	Op   wire.Op
	Code command.Code
}

// count counts a request. The caller holds mu.
func (t *counters) count(op wire.Op, code command.Code) {
	if code == command.CodeOK {
		t.ok[op]++
		return
	}
	if t.failed == nil {
		t.failed = map[Outcome]uint64{}
	}
	t.failed[Outcome{op, code}]++
}

func (t *counters) merge(u *counters) {
	u.mu.Lock()
	defer u.mu.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.times {
		t.times[i].merge(&u.times[i])
		t.histograms[i].Merge(&u.histograms[i])
	}
	for i := range t.ok {
		t.ok[i] += u.ok[i]
	}
	for kind, n := range u.failed { // sums: any order
		if t.failed == nil {
			t.failed = map[Outcome]uint64{}
		}
		t.failed[kind] += n
	}
	for i := range t.sizes {
		t.sizes[i].merge(&u.sizes[i])
	}
	if u.last.After(t.last) {
		t.last = u.last
	}
}

// beginPeriod forgets the figures of STATISTICS, and keeps those of the metrics.
func (t *counters) beginPeriod() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.times = [timedKinds]series{}
	t.sizes = [sizeKinds]series{}
}

func (t *counters) observe(kind int, took time.Duration) {
	t.times[kind].observe(took.Seconds())
	t.histograms[kind].Observe(took)
	t.last = time.Now()
}

// update counts an update, also one that failed.
func (t *counters) update(op wire.Op, value int, r command.Result, took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.count(op, r.Code)
	switch op {
	case wire.OpSet, wire.OpConfirm:
		t.observe(timedSet, took)
		t.sizes[sizeSet].observe(float64(value))
	case wire.OpDelete:
		t.observe(timedDelete, took)
	case wire.OpSequence, wire.OpSyncedSequence:
		t.observe(timedSequence, took)
	case wire.OpTestAndSet:
		t.observe(timedTestAndSet, took)
	case wire.OpReplace:
		t.observe(timedReplace, took)
	case wire.OpDeletePrefix:
		t.observe(timedDeletePrefix, took)
		t.sizes[sizeDeletePrefix].observe(float64(r.Count))
	default: // not counted
	}
}

// query counts a read; a GET that finds nothing doesn't count.
func (t *counters) query(op wire.Op, a *command.QueryResult, took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.count(op, a.Code)
	switch op {
	case wire.OpGet:
		if a.Code == command.CodeOK {
			t.observe(timedGet, took)
			t.sizes[sizeGet].observe(float64(len(a.Value)))
		}
	case wire.OpMultiGet:
		t.observe(timedMultiGet, took)
	case wire.OpMultiGetOption:
		t.observe(timedMultiGetOption, took)
	case wire.OpRange:
		t.observe(timedRange, took)
		t.sizes[sizeRange].observe(float64(len(a.Keys)))
	case wire.OpRangeEntries:
		t.observe(timedRangeEntries, took)
		t.sizes[sizeRangeEntries].observe(float64(len(a.Entries)))
	case wire.OpRevRangeEntries:
		t.observe(timedRevRangeEntries, took)
		t.sizes[sizeRevRangeEntries].observe(float64(len(a.Entries)))
	case wire.OpPrefixKeys:
		t.observe(timedPrefix, took)
		t.sizes[sizePrefix].observe(float64(len(a.Keys)))
	default: // not counted
	}
}
