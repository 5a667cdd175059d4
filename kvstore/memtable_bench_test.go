package kvstore

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// keyShapes are realistic key patterns. The pattern "ties" is the worst case for package memtree,
// because neighbours differ at many positions with long equal stretches in between.
var keyShapes = []struct {
	name string
	key  func(i int) string
}{
	{"numbers", func(i int) string { return fmt.Sprintf("%c/%09d", 'a'+i%2, i/2) }},
	{"paths", func(i int) string {
		return fmt.Sprintf("/registry/%s/namespace-%d/application-%d-%08x", []string{"pods", "events", "leases"}[i%3], i%50, i%70, uint32(i)*2654435761)
	}},
	{"ties", func(i int) string {
		return fmt.Sprintf("%d/directory/%d/directory/%d/directory/%d/directory/%d/directory/%d", i%7, i/7%7, i/49%7, i/343%7, i/2401%7, i/16807)
	}},
}

// withKeys runs a benchmark for each shape, with 100,000 keys in random order.
func withKeys(b *testing.B, name string, run func(b *testing.B, keys []string)) {
	for _, shape := range keyShapes {
		b.Run(name+"/"+shape.name, func(b *testing.B) {
			var keys []string
			for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(100_000) {
				keys = append(keys, shape.key(i))
			}
			run(b, keys)
		})
	}
}

// measure starts the measurement. It adds the metric cpu-ns/op, which includes the garbage
// collector's work and depends less on the load of the machine.
func measure(b *testing.B) (end func()) {
	used := func() int64 {
		var u syscall.Rusage
		require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
		return u.Utime.Nano() + u.Stime.Nano()
	}
	runtime.GC()
	b.ReportAllocs()
	b.ResetTimer()
	before := used()
	return func() { b.ReportMetric(float64(used()-before)/float64(b.N), "cpu-ns/op") }
}

// setsOf returns values that set the keys to 100 bytes, with the given number of sets in each
// value.
func setsOf(keys []string, each int, asSequence bool) (values []core.Value) {
	for ; len(keys) > 0; keys = keys[each:] {
		var steps []command.Update
		var updates [][]byte
		for _, key := range keys[:each] {
			steps = append(steps, command.Set{Key: key, Value: make([]byte, 100)})
			updates = append(updates, command.Encode(steps[len(steps)-1]))
		}
		if asSequence {
			updates = [][]byte{command.Encode(command.Sequence{Updates: steps})}
		}
		values = append(values, core.EncodeBatch(updates))
	}
	return values
}

// BenchmarkApply takes a view after each instance, as a node does. The results are per set. A store takes five
// rounds over the keys, so a fifth of the sets add one.
func BenchmarkApply(b *testing.B) {
	for _, c := range []struct {
		name     string
		each     int
		sequence bool
	}{{"batch=1", 1, false}, {"batch=100", 100, false}, {"sequence=2", 2, true}, {"sequence=100", 100, true}} {
		withKeys(b, c.name, func(b *testing.B, keys []string) {
			values := setsOf(keys, c.each, c.sequence)
			var s *Store
			defer measure(b)()
			for n := range b.N / c.each {
				if n%(5*len(values)) == 0 {
					s = New(Options{})
				}
				if _, err := core.ApplyValue(s, s.Applied()+1, values[n%len(values)], false); err != nil {
					b.Fatal(err)
				}
				s.View().Release()
			}
		})
	}
}

// BenchmarkReadMemtable reads one key, and ranges of 1,000.
func BenchmarkReadMemtable(b *testing.B) {
	read := func(name string, query func(key string) command.Query) {
		withKeys(b, name, func(b *testing.B, keys []string) {
			s := New(Options{})
			applySets(s, keys...)
			v := view(s)
			defer measure(b)()
			for n := range b.N {
				v.Query(query(keys[n*7919%len(keys)]))
			}
		})
	}
	read("get", func(key string) command.Query { return command.Get{Key: key} })
	read("range", func(key string) command.Query {
		return command.RangeEntries{First: command.Including(key), Last: command.Open(), Max: 1000}
	})
}
