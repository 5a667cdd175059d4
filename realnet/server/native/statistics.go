package native

import (
	"fmt"
	"maps"
	rtmetrics "runtime/metrics"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// total returns the sum of the counters of all open and closed sessions, and the number of open
// sessions. Any client can trigger it at any rate, so concurrent callers share one computation, and
// the server's lock is not held while summing. The caller must not modify the result.
func (v *Server) total() (sum *counters, sessions int) {
	type total struct {
		sum      counters
		sessions int
	}
	shared, _, _ := v.sums.Do("", func() (any, error) {
		t := &total{}
		open := v.openSessions(&t.sum)
		t.sessions = len(open)
		for _, s := range open { // order does not matter for sums
			t.sum.merge(&s.counters)
		}
		return t, nil
	})
	t := shared.(*total)
	return &t.sum, t.sessions
}

// openSessions returns the open sessions, and adds the counters of all closed sessions to past.
func (v *Server) openSessions(past *counters) []*session {
	v.mu.Lock()
	defer v.mu.Unlock()
	past.merge(&v.endedCounters)
	return slices.Collect(maps.Keys(v.sessions))
}

// statistics returns the response to STATISTICS. The order of its 30 fields must not change,
// because some clients decode them by position.
func (v *Server) statistics() wire.Field {
	sum, _ := v.total()
	last := sum.last
	p := v.period.Load()
	if last.Before(p.start) {
		last = p.start
	}
	fields := []wire.Field{wire.Float("start", seconds(p.start)), wire.Float("last", seconds(last))}
	for i := range sum.sizes {
		fields = append(fields, wire.Float(sizeNames[i], sum.sizes[i].avg))
	}
	st := v.backend.Status()
	var harvest, all series
	if batches := st.Batches - p.before.Batches; batches > 0 {
		avg := float64(st.Updates-p.before.Updates) / float64(batches)
		harvest = series{n: int64(batches), avg: avg, min: avg, max: avg}
	}
	fields = append(fields, harvest.field("harvest_stats"))
	for i := range sum.times {
		fields = append(fields, sum.times[i].field(timedNames[i]))
		all.merge(&sum.times[i])
	}
	fields = append(fields, all.field("op_info"))
	fields = append(fields, memoryFields()...)
	return wire.List("arakoon_stats", append(fields, v.nodeIs(st.Protocol.LastKnown))...)
}

// nodeIs returns the node_is field of STATISTICS, which lists the last known log position of each
// node. As in the OCaml Arakoon, the list is empty for a single-node cluster.
func (v *Server) nodeIs(heard []replica.NodeInstance) wire.Field {
	var nodes []wire.Field
	if len(heard) > 1 || !v.cfg.Singleton() {
		for _, n := range heard {
			nodes = append(nodes, wire.Int64(n.Name, int64(n.Instance)))
		}
	}
	return wire.List("node_is", nodes...)
}

// period is the reporting interval that STATISTICS covers. Metrics, in contrast, are cumulative
// since the process started.
type period struct {
	start  time.Time
	before replica.Counters // replica counters at the start of the period
}

// reportUntil logs and resets the statistics every Config.Reporting until stop is closed.
func (v *Server) reportUntil(stop <-chan struct{}) {
	for due := time.Tick(v.cfg.Reporting); ; { // time.Tick returns nil if the interval is config.Off
		select {
		case <-due:
			v.report()
		case <-stop:
			return
		}
	}
}

// report logs the statistics and starts a new reporting period.
func (v *Server) report() {
	v.cfg.Log.Info("stats", "node", v.cfg.Name, "figures", fieldText(v.statistics()))
	for _, s := range v.openSessions(&counters{}) {
		s.counters.beginPeriod()
	}
	v.endedCounters.beginPeriod()
	v.period.Store(&period{time.Now(), v.backend.Status().Counters})
}

// fieldText formats f and its nested fields as a single line.
func fieldText(f wire.Field) string {
	switch f.Type {
	case wire.FieldList:
	case wire.FieldFloat:
		return fmt.Sprintf("%s: %g", f.Name, f.Float)
	default:
		return fmt.Sprintf("%s: %d", f.Name, f.Int)
	}
	var parts []string
	for _, inner := range f.List {
		parts = append(parts, fieldText(inner))
	}
	return f.Name + ": {" + strings.Join(parts, ", ") + "}"
}

func seconds(t time.Time) float64 { return float64(t.UnixMicro()) / 1e6 }

// memoryFields returns the Go equivalents of the OCaml Arakoon's memory statistics. All completed
// GC cycles are reported as minor collections, and forced cycles as major collections. It uses
// runtime/metrics, which does not stop the world, because any client can request statistics at any
// rate.
func memoryFields() []wire.Field {
	m := []rtmetrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/cycles/forced:gc-cycles"}}
	rtmetrics.Read(m)
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // cannot fail with these arguments
	return []wire.Field{
		wire.Float("mem_allocated", float64(m[0].Value.Uint64())/1024),
		wire.Int32("mem_maxrss", int32(usage.Maxrss)),
		wire.Int32("mem_minor_collections", int32(m[1].Value.Uint64())),
		wire.Int32("mem_major_collections", int32(m[2].Value.Uint64())),
		wire.Int32("mem_compactions", 0),
	}
}

// Stats contains the cumulative request statistics of a Server, for export as metrics.
type Stats struct {
	Sessions  int                           // number of open connections
	Durations map[wire.Op]metrics.Histogram // latency of each timed command that has been used
	Requests  map[Outcome]uint64
}

// Stats returns the statistics accumulated by all open and closed sessions.
func (v *Server) Stats() Stats {
	sum, sessions := v.total()
	stats := Stats{Sessions: sessions, Durations: map[wire.Op]metrics.Histogram{}, Requests: map[Outcome]uint64{}}
	for kind, op := range timedOps {
		if sum.histograms[kind] != (metrics.Histogram{}) {
			stats.Durations[op] = sum.histograms[kind]
		}
	}
	for op, n := range sum.ok {
		if n > 0 {
			stats.Requests[Outcome{wire.Op(op), command.CodeOK}] = n
		}
	}
	maps.Copy(stats.Requests, sum.failed)
	return stats
}

// Totals returns the total counts and latencies of the updates and reads served since the Server
// started. Rarely used commands such as ASSERT and NOP are not included.
func (v *Server) Totals() (updates, reads metrics.Total) {
	sum, _ := v.total()
	for kind := range sum.histograms {
		switch kind {
		case timedSet, timedDelete, timedSequence, timedTestAndSet, timedReplace, timedDeletePrefix:
			updates.Include(&sum.histograms[kind])
		default:
			reads.Include(&sum.histograms[kind])
		}
	}
	updates.Untimed = sum.ok[wire.OpUserFunction]
	reads.Untimed = sum.ok[wire.OpExists] + sum.failed[Outcome{wire.OpGet, command.CodeNotFound}]
	return updates, reads
}
