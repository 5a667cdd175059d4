package realnet

import (
	"maps"
	rtmetrics "runtime/metrics"
	"slices"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// total adds up what all sessions have counted, and returns how many are open. It does so
// once for all requests that come meanwhile, and holds up no connection: anybody may ask at any rate.
func (v *service) total() (sum *tally, sessions int) {
	type total struct {
		sum      tally
		sessions int
	}
	shared, _, _ := v.sums.Do("", func() (any, error) {
		t := &total{}
		open := v.open(&t.sum)
		t.sessions = len(open)
		for _, s := range open { // sums: any order
			t.sum.add(&s.tally)
		}
		return t, nil
	})
	t := shared.(*total)
	return &t.sum, t.sessions
}

// open returns the sessions there are, and adds what all others have counted to past.
func (v *service) open(past *tally) []*session {
	v.mu.Lock()
	defer v.mu.Unlock()
	past.add(&v.past)
	return slices.Collect(maps.Keys(v.sessions))
}

// statistics is the answer to STATISTICS: thirty fields, in the order by which
// some clients decode them.
func (v *service) statistics() wire.Field {
	sum, _ := v.total()
	last := sum.last
	if last.IsZero() {
		last = v.started
	}
	fields := []wire.Field{wire.Float("start", seconds(v.started)), wire.Float("last", seconds(last))}
	for i := range sum.sizes {
		fields = append(fields, wire.Float(sizeNames[i], sum.sizes[i].avg))
	}
	st := v.backend.status()
	var harvest, all series
	if st.Batches > 0 {
		avg := float64(st.Updates) / float64(st.Batches)
		harvest = series{n: int64(st.Batches), avg: avg, min: avg, max: avg}
	}
	fields = append(fields, harvest.field("harvest_stats"))
	for i := range sum.times {
		fields = append(fields, sum.times[i].field(timedNames[i]))
		all.add(&sum.times[i])
	}
	fields = append(fields, all.field("op_info"))
	fields = append(fields, memoryFields()...)
	nodes := wire.List("node_is") // a node that is alone witnesses nobody
	if !v.singleton() {
		nodes = wire.List("node_is", wire.Int64(v.node, int64(st.Applied)))
	}
	return wire.List("arakoon_stats", append(fields, nodes)...)
}

func seconds(t time.Time) float64 { return float64(t.UnixMicro()) / 1e6 }

// memoryFields translate the original's figures: minor collections are what the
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
