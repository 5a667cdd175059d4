package native

import (
	"math"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// series accumulates the count, minimum, maximum, mean and variance of a stream of values, using
// Welford's online algorithm.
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

// merge adds the observations of y to x, using the parallel variance algorithm of Chan et al.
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
	least := math.MaxFloat64
	variance := 0.0
	if x.n > 0 {
		// With a single observation the variance is NaN, as in the OCaml Arakoon.
		least = x.min
		variance = x.m2 / float64(x.n-1)
	}
	return wire.List(name, wire.Int32("n", int32(min(x.n, math.MaxInt32))), wire.Float("min", least), wire.Float("max", x.max),
		wire.Float("m2", x.m2), wire.Float("avg", x.avg), wire.Float("var", variance))
}

// The kinds of operations whose latency is measured, in the order in which STATISTICS reports them.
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

// timedOps maps each kind of timed operation to the opcode that labels it in the metrics.
var timedOps = [timedKinds]wire.Op{wire.OpSet, wire.OpGet, wire.OpDelete, wire.OpSequence, wire.OpMultiGet, wire.OpMultiGetOption,
	wire.OpTestAndSet, wire.OpReplace, wire.OpRange, wire.OpRangeEntries, wire.OpRevRangeEntries, wire.OpPrefixKeys,
	wire.OpDeletePrefix}

// The kinds of sizes that are averaged, in the order in which STATISTICS reports them.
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

// counters holds the request statistics of one session, or the sum for several sessions.
type counters struct {
	mu         sync.Mutex
	times      [timedKinds]series
	histograms [timedKinds]metrics.Histogram
	sizes      [sizeKinds]series
	last       time.Time
	ok         [wire.OpEnd]uint64 // number of successful requests, indexed by opcode
	failed     map[Outcome]uint64
}

// Outcome is the combination of an opcode and a response code by which requests are counted.
type Outcome struct {
	Op   wire.Op
	Code command.Code
}

// count records one request with the given response code. t.mu must be held.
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
	for kind, n := range u.failed { // order does not matter for sums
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

// beginPeriod resets the values that STATISTICS reports. The cumulative values used for metrics are
// kept.
func (t *counters) beginPeriod() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.times = [timedKinds]series{}
	t.sizes = [sizeKinds]series{}
}

func (t *counters) observe(kind int, now time.Time, took time.Duration) {
	t.times[kind].observe(took.Seconds())
	t.histograms[kind].Observe(took)
	t.last = now
}

// update records a completed update, whether or not it succeeded. value is the length of the value
// for a SET.
func (t *counters) update(op wire.Op, value int, r command.Result, now time.Time, took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.count(op, r.Code)
	switch op {
	case wire.OpSet, wire.OpConfirm:
		t.observe(timedSet, now, took)
		t.sizes[sizeSet].observe(float64(value))
	case wire.OpDelete:
		t.observe(timedDelete, now, took)
	case wire.OpSequence, wire.OpSyncedSequence:
		t.observe(timedSequence, now, took)
	case wire.OpTestAndSet:
		t.observe(timedTestAndSet, now, took)
	case wire.OpReplace:
		t.observe(timedReplace, now, took)
	case wire.OpDeletePrefix:
		t.observe(timedDeletePrefix, now, took)
		t.sizes[sizeDeletePrefix].observe(float64(r.Count))
	default: // other updates are not timed
	}
}

// query records a completed read. A GET that fails, for example because the key is missing, is
// counted but not timed.
func (t *counters) query(op wire.Op, a *command.QueryResult, now time.Time, took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.count(op, a.Code)
	switch op {
	case wire.OpGet:
		if a.Code == command.CodeOK {
			t.observe(timedGet, now, took)
			t.sizes[sizeGet].observe(float64(len(a.Value)))
		}
	case wire.OpMultiGet:
		t.observe(timedMultiGet, now, took)
	case wire.OpMultiGetOption:
		t.observe(timedMultiGetOption, now, took)
	case wire.OpRange:
		t.observe(timedRange, now, took)
		t.sizes[sizeRange].observe(float64(len(a.Keys)))
	case wire.OpRangeEntries:
		t.observe(timedRangeEntries, now, took)
		t.sizes[sizeRangeEntries].observe(float64(len(a.Entries)))
	case wire.OpRevRangeEntries:
		t.observe(timedRevRangeEntries, now, took)
		t.sizes[sizeRevRangeEntries].observe(float64(len(a.Entries)))
	case wire.OpPrefixKeys:
		t.observe(timedPrefix, now, took)
		t.sizes[sizePrefix].observe(float64(len(a.Keys)))
	default: // other reads are not timed
	}
}

// countUpdate adds an update with the result r to the statistics of the session and to the load of its client.
func (s *session) countUpdate(c *Call, r command.Result) {
	now := time.Now()
	s.counters.update(c.op, c.valueBytes, r, now, now.Sub(c.receivedAt))
	s.recordUpdate(c, now)
}

func (s *session) recordUpdate(c *Call, now time.Time) {
	s.account.Record(now, &guard.Request{Operation: c.op.String(), Key: c.key, End: c.end, Received: c.size,
		Sent: c.responseBytes, Took: now.Sub(c.receivedAt), Working: c.response.Working})
}

// countRead is like countUpdate for one read of a batch. The argument from is the time at which the batch began. The
// caller must set usage.Sent and usage.Working.
func (s *session) countRead(r *wire.Request, a *command.QueryResult, usage *guard.Request, from time.Time, batch int) {
	now := time.Now()
	usage.Operation = r.Op.String()
	usage.Key, usage.End = command.SpanOf(r.Query)
	usage.Received = max(len(usage.Key), len(s.large.frame))
	usage.Took = now.Sub(from)
	s.counters.query(r.Op, a, now, usage.Took/time.Duration(batch))
	s.account.Record(now, usage)
}
