package kvstore

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// BenchmarkApplyOverTree sets random keys out of 1,000,000. All are in the tree and few are in the
// memtable. Checkpoints are not measured.
func BenchmarkApplyOverTree(b *testing.B) {
	const keys, batch = 1_000_000, 100
	cache := tree.NewCache(256 << 20)
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 40, CheckpointBytes: 1 << 40, Cache: cache})
	var values []core.Value
	for from := 0; from < keys; from += batch {
		updates := make([][]byte, batch)
		for i := range updates {
			updates[i] = command.Encode(command.Set{Key: fmt.Sprintf("key/%08d", (from+i)*7919%keys), Value: make([]byte, 100)})
		}
		values = append(values, core.EncodeBatch(updates))
	}
	must := func(v core.Value) {
		if _, err := core.ApplyValue(s, s.Applied()+1, v, false); err != nil {
			b.Fatal(err)
		}
	}
	for _, v := range values {
		must(v)
	}
	s.Freeze()
	settle(s)
	b.ReportAllocs()
	b.ResetTimer()
	for n := 0; n < b.N; n += batch {
		if n%keys == 0 && n > 0 {
			b.StopTimer()
			s.Freeze()
			settle(s)
			b.StartTimer()
		}
		must(values[n/batch%len(values)])
	}
}

// mvccPuts returns a store with the given number of small keys in the tree of the MVCC store, and
// the batches that have put them.
func mvccPuts(keys, batch int) (*Store, []core.Value) {
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 40, CheckpointBytes: 1 << 40, Cache: tree.NewCache(64 << 20)})
	applyValue(s, updatesValue(command.EnableFeature{Name: command.FeatureRevisions}))
	var values []core.Value
	for from := 0; from < keys; from += batch {
		updates := make([]command.Update, batch)
		for i := range updates {
			updates[i] = envelope(mvcc.Put{Key: fmt.Sprintf("key/%012d", (from+i)*7919%keys), Value: make([]byte, 100)})
		}
		values = append(values, updatesValue(updates...))
		applyValue(s, slices.Clone(values[len(values)-1]))
	}
	s.Freeze()
	settle(s)
	return s, values
}

// BenchmarkMVCCPut overwrites small keys of the MVCC store. Checkpoints are not measured.
func BenchmarkMVCCPut(b *testing.B) {
	const keys, batch = 10_000, 25
	s, values := mvccPuts(keys, batch)
	b.ReportAllocs()
	b.ResetTimer()
	for n := 0; n < b.N; n += batch {
		if _, err := core.ApplyValue(s, s.Applied()+1, values[n/batch%len(values)], false); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkMVCCFilteredRange visits 10,000 keys of the tree and returns none of them.
func BenchmarkMVCCFilteredRange(b *testing.B) {
	s, _ := mvccPuts(10_000, 100)
	scan := updatesValue(envelope(mvcc.Range{Span: mvcc.Span{Key: "key", End: "kez"}, MinModRevision: 1 << 40}))
	b.ReportAllocs()
	for b.Loop() {
		applyValue(s, slices.Clone(scan))
	}
}

// BenchmarkRange reads 1,000 entries of a tree of 300,000, under memtables with a
// tenth as many.
func BenchmarkRange(b *testing.B) {
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 40, CheckpointBytes: 1 << 40, Cache: tree.NewCache(128 << 20)})
	for _, every := range []int{1, 30, 20} {
		var keys []string
		for i := 0; i < 300_000; i += every {
			keys = append(keys, fmt.Sprintf("key/%08d", i))
		}
		applySets(s, keys...)
		s.Freeze()
		if every == 1 {
			settle(s)
		}
	}
	v := view(s)
	b.ReportAllocs()
	for n := 0; b.Loop(); n++ {
		from := command.Including(fmt.Sprintf("key/%08d", n*7919%299_000))
		if a := v.Query(command.RangeEntries{First: from, Last: command.Open(), Max: 1000}); len(a.Entries) != 1000 {
			b.Fatal(len(a.Entries))
		}
	}
}

// BenchmarkMVCCDeleteRange deletes 100,000 keys like those of Kubernetes with one request. It reports the time for which
// that blocks other updates, and the time of the next checkpoint.
func BenchmarkMVCCDeleteRange(b *testing.B) {
	for _, c := range []deletedKeys{
		{name: "large", valueBytes: 3000, checkpointed: true},
		{name: "small", valueBytes: 100, checkpointed: true},
		{name: "memtable", valueBytes: 100},
		{name: "leases", valueBytes: 100, checkpointed: true, leases: 100},
	} {
		b.Run(c.name, func(b *testing.B) {
			var applying, checkpointing time.Duration
			for range b.N {
				b.StopTimer()
				s := c.fill()
				runtime.GC()
				b.StartTimer()
				start := time.Now()
				applyValue(s, updatesValue(envelope(mvcc.DeleteRange{Span: mvcc.Span{Key: "/registry/", End: "/registry0"}})))
				applying += time.Since(start)
				start = time.Now()
				s.Freeze()
				settle(s)
				checkpointing += time.Since(start)
			}
			b.ReportMetric(applying.Seconds()*1000/float64(b.N), "apply-ms")
			b.ReportMetric(checkpointing.Seconds()*1000/float64(b.N), "checkpoint-ms")
		})
	}
}

// deletedKeys is a case of BenchmarkMVCCDeleteRange.
type deletedKeys struct {
	name         string
	valueBytes   int
	checkpointed bool
	leases       int64
}

func (c deletedKeys) fill() *Store {
	const keys, batch = 100_000, 100
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 40, CheckpointBytes: 1 << 40, Cache: tree.NewCache(64 << 20)})
	applyValue(s, updatesValue(command.EnableFeature{Name: command.FeatureRevisions}))
	for id := range c.leases {
		applyValue(s, updatesValue(envelope(mvcc.Grant{ID: id + 1, TTL: 60})))
	}
	for from := 0; from < keys; from += batch {
		updates := make([]command.Update, batch)
		for i := range updates {
			n := (from + i) * 7919 % keys
			put := mvcc.Put{Key: fmt.Sprintf("/registry/pods/namespace-%03d/web-7c9f8b6d4-%06d", n%200, n), Value: make([]byte, c.valueBytes)}
			if c.leases > 0 {
				put.Lease = int64(i)%c.leases + 1
			}
			updates[i] = envelope(put)
		}
		applyValue(s, updatesValue(updates...))
	}
	if c.checkpointed {
		s.Freeze()
		settle(s)
	}
	return s
}
