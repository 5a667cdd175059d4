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
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// total adds up what all sessions have counted, and returns how many are open. It does so
// once for all requests that come meanwhile, and holds up no connection: anybody may ask at any rate.
func (v *Server) total() (sum *counters, sessions int) {
	type total struct {
		sum      counters
		sessions int
	}
	shared, _, _ := v.sums.Do("", func() (any, error) {
		t := &total{}
		open := v.openSessions(&t.sum)
		t.sessions = len(open)
		for _, s := range open { // sums: any order
			t.sum.merge(&s.counters)
		}
		return t, nil
	})
	t := shared.(*total)
	return &t.sum, t.sessions
}

// openSessions returns the sessions there are, and adds what all others have counted to past.
func (v *Server) openSessions(past *counters) []*session {
	v.mu.Lock()
	defer v.mu.Unlock()
	past.merge(&v.endedCounters)
	return slices.Collect(maps.Keys(v.sessions))
}

// statistics is the answer to STATISTICS: thirty fields, in the order by which
// some clients decode them.
func (v *Server) statistics() wire.Field {
	sum, _ := v.total()
	last, p := sum.last, v.period.Load()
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
	return wire.List("arakoon_stats", append(fields, v.nodeIs(st.Protocol.LastHeard))...)
}

// nodeIs lists how far the nodes are. A node that is alone lists nobody, as in Arakoon.
func (v *Server) nodeIs(heard []replica.NodeInstance) wire.Field {
	var nodes []wire.Field
	if len(heard) > 1 || !v.cfg.Singleton() {
		for _, n := range heard {
			nodes = append(nodes, wire.Int64(n.Name, int64(n.Instance)))
		}
	}
	return wire.List("node_is", nodes...)
}

// period is the time that STATISTICS tells of. The metrics count from the start of the process.
type period struct {
	start  time.Time
	before replica.Counters // at start
}

// reportUntil ends a period after each Config.Reporting.
func (v *Server) reportUntil(stop <-chan struct{}) {
	for due := time.Tick(v.cfg.Reporting); ; { // nil for 0
		select {
		case <-due:
			v.report()
		case <-stop:
			return
		}
	}
}

// report logs the statistics and begins a new period.
func (v *Server) report() {
	v.cfg.Log.Info("stats", "node", v.cfg.Name, "figures", fieldText(v.statistics()))
	for _, s := range v.openSessions(&counters{}) {
		s.counters.beginPeriod()
	}
	v.endedCounters.beginPeriod()
	v.period.Store(&period{time.Now(), v.backend.Status().Counters})
}

// fieldText prints a field on one line.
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

// memoryFields translate the OCaml server's figures: minor collections are what the
// collector has finished, major ones those that were forced. Reading them stops nobody:
// any client may ask as often as it likes.
func memoryFields() []wire.Field {
	m := []rtmetrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/cycles/forced:gc-cycles"}}
	rtmetrics.Read(m)
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // can't fail with these arguments
	return []wire.Field{
		wire.Float("mem_allocated", float64(m[0].Value.Uint64())/1024),
		wire.Int32("mem_maxrss", int32(usage.Maxrss)),
		wire.Int32("mem_minor_collections", int32(m[1].Value.Uint64())),
		wire.Int32("mem_major_collections", int32(m[2].Value.Uint64())),
		wire.Int32("mem_compactions", 0),
	}
}

// Stats is what the service has done since its start, for the metrics.
type Stats struct {
	Sessions  int                           // open now
	Durations map[wire.Op]metrics.Histogram // of the timed commands that have occurred
	Requests  map[Outcome]uint64
}

// Stats adds up the counters of all sessions, open and ended.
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

// Totals returns the updates and the reads that all sessions have answered since the start.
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

// Slots returns the admission of the client port. It exists from Start on.
func (v *Server) Slots() *guard.Admission { return v.slots }
