package kvstore

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// kinds lists two kinds of stores that must behave identically. One is in memory. The other is on a
// disk and freezes every few entries, and its slices run between updates and occasionally during
// them.
var kinds = []struct {
	name   string
	create func(Options) *Store
}{
	{"memory", New},
	{"disk", func(o Options) *Store { return onDisk(simdisk.NewMem(0), o) }},
}

// eachKind runs a test on both kinds of stores.
func eachKind(t *testing.T, test func(t *testing.T, create func(Options) *Store)) {
	for _, k := range kinds {
		t.Run(k.name, func(t *testing.T) { test(t, k.create) })
	}
}

var ownIncarnation = core.Incarnation{1, 2, 3}

// onDisk opens the store on a disk, with freeze points every few entries.
func onDisk(d disk.Disk, o Options) *Store {
	o.Disk, o.Path = d, "node.db"
	if o.CheckpointEntries == 0 {
		o.CheckpointEntries, o.CheckpointBytes = 5, 2000
	}
	s, err := Open(o)
	if err == nil {
		err = s.Bind(ownIncarnation)
	}
	if err != nil {
		panic(err)
	}
	return s
}

// osDisk returns a real disk for tests that read on several goroutines, because the simulated disk
// is not safe for concurrent use.
func osDisk(t *testing.T) disk.Disk {
	d, err := osdisk.New(t.TempDir())
	require.NoError(t, err)
	return d
}

// apply applies a batch as the next instance, and then runs up to three slices of background work.
func apply(s *Store, updates [][]byte) []any {
	results := applyValue(s, core.EncodeBatch(updates))
	for range s.Applied() * 7 % 4 {
		if !runSlice(s) {
			break
		}
	}
	return results
}

// applyValue applies a value and then overwrites it, because the store must not keep a reference to
// it.
func applyValue(s *Store, v core.Value) []any {
	results, err := core.ApplyValue(s, s.Applied()+1, v, true)
	if err != nil {
		panic(err)
	}
	clear(v)
	return results
}

// runSlice runs a slice, and reports whether there was one.
func runSlice(s *Store) bool {
	slice := s.NextSlice(true)
	if slice == nil {
		return false
	}
	slice.Run()
	if err := s.FinishSlice(slice); err != nil {
		panic(err)
	}
	return true
}

// settle runs slices until nothing is left to do.
func settle(s *Store) {
	for n := 0; runSlice(s); n++ {
		if n > 1e6 {
			panic(fmt.Sprintf("store is never done: %+v", s.Stats()))
		}
	}
}

// keyCount returns how many keys a view has.
func keyCount(v *View) int {
	n, err := v.KeyCount()
	if err != nil {
		panic(err)
	}
	return n
}

// view returns a view of the present state.
func view(s *Store) *View { return s.View().(*View) }
