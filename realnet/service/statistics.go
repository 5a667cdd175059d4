package service

import (
	"maps"
	rtmetrics "runtime/metrics"
	"slices"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/meter"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// total adds up what all sessions have counted, and returns how many are open. It does so
// once for all requests that come meanwhile, and holds up no connection: anybody may ask at any rate.
func (v *Service) total() (sum *counters, sessions int) {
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
func (v *Service) openSessions(past *counters) []*session {
	v.mu.Lock()
	defer v.mu.Unlock()
	past.merge(&v.endedCounters)
	return slices.Collect(maps.Keys(v.sessions))
}

// statistics is the answer to STATISTICS: thirty fields, in the order by which
// some clients decode them.
func (v *Service) statistics() wire.Field {
	sum, _ := v.total()
	last := sum.last
	if last.IsZero() {
		last = v.started
	}
	fields := []wire.Field{wire.Float("start", seconds(v.started)), wire.Float("last", seconds(last))}
	for i := range sum.sizes {
		fields = append(fields, wire.Float(sizeNames[i], sum.sizes[i].avg))
	}
	st := v.backend.Status()
	var harvest, all series
	if st.Batches > 0 {
		avg := float64(st.Updates) / float64(st.Batches)
		harvest = series{n: int64(st.Batches), avg: avg, min: avg, max: avg}
	}
	fields = append(fields, harvest.field("harvest_stats"))
	for i := range sum.times {
		fields = append(fields, sum.times[i].field(timedNames[i]))
		all.merge(&sum.times[i])
	}
	fields = append(fields, all.field("op_info"))
	fields = append(fields, memoryFields()...)
	nodes := wire.List("node_is") // a node that is alone witnesses nobody
	if !v.cfg.Singleton() {
		nodes = wire.List("node_is", wire.Int64(v.cfg.Name, int64(st.Applied)))
	}
	return wire.List("arakoon_stats", append(fields, nodes)...)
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
	Sessions  int                         // open now
	Durations map[wire.Op]meter.Histogram // of the timed commands that have occurred
	Requests  map[Outcome]uint64
}

// Stats adds up the counters of all sessions, open and ended.
func (v *Service) Stats() Stats {
	sum, sessions := v.total()
	stats := Stats{Sessions: sessions, Durations: map[wire.Op]meter.Histogram{}, Requests: map[Outcome]uint64{}}
	for kind, op := range timedOps {
		if sum.times[kind].n > 0 {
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
func (v *Service) Totals() (updates, reads meter.Total) {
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
func (v *Service) Slots() *guard.Admission { return v.slots }
