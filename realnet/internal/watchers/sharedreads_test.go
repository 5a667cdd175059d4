package watchers

import (
	"fmt"
	"math"
	"runtime"
	"strings"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

var aToZ = mvcc.Span{Key: "a", End: "z"}

func put(key, value string) mvcc.Put { return mvcc.Put{Key: key, Value: []byte(value)} }

// viewAfter applies requests to a new store, and returns its view. The first update creates revision 2.
func viewAfter(t *testing.T, requests ...mvcc.Request) *kvstore.View {
	store := kvstore.New(kvstore.Options{})
	t.Cleanup(func() { store.Close() })
	apply := func(u command.Update) {
		results, err := core.ApplyValue(store, store.Applied()+1, core.EncodeBatch([][]byte{command.Encode(u)}), true)
		require.NoError(t, err)
		require.Equal(t, command.CodeOK, kvstore.ResultOf(results[0]).Code)
	}
	apply(command.EnableFeature{Name: command.FeatureRevisions})
	for _, r := range requests {
		apply(command.MVCCUpdate{Request: mvcc.Encode(r)})
	}
	return store.View().(*kvstore.View)
}

// readCall holds the arguments of SharedReads.Next. A limit of zero means that there is none.
type readCall struct {
	view                  *kvstore.View
	watcher               mvcc.Watcher
	maxBytes              int
	memoryLimit, workLeft int64
}

type readResult struct {
	watcher mvcc.Watcher
	batch   mvcc.Batch
	err     error
}

// through performs the call with the given SharedReads, or reads the store directly if s is nil.
func (c readCall) through(s *SharedReads) readResult {
	if c.maxBytes == 0 {
		c.maxBytes = math.MaxInt
	}
	var work int64
	budget := mvcc.Budget{
		Fits: func(bytes int64) bool { return c.memoryLimit == 0 || bytes <= c.memoryLimit },
		Work: func(n int64) bool {
			work += n
			return c.workLeft == 0 || work <= c.workLeft
		},
	}
	r := readResult{watcher: c.watcher}
	if s == nil {
		r.batch, r.err = r.watcher.NextWithin(c.view.MVCC(), c.maxBytes, budget)
	} else {
		r.batch, r.err = s.Next(&r.watcher, c.view, c.view.MVCC(), c.maxBytes, budget)
	}
	return r
}

func TestSharedReads_EqualWatchersShareOneRead(t *testing.T) {
	var s SharedReads
	view := viewAfter(t, put("a", "1"), put("b", "2"))
	all := readCall{view: view, watcher: mvcc.Watcher{Span: aToZ}}
	one := readCall{view: view, watcher: mvcc.Watcher{Span: mvcc.Span{Key: "b"}}}
	first := []readResult{all.through(&s), one.through(&s)}
	for i, call := range []readCall{all, one} {
		second := call.through(&s)
		require.Equal(t, call.through(nil), second)
		require.Same(t, &first[i].batch.Events[0], &second.batch.Events[0])
	}
}

// Each case changes one input of a read. In either order, both reads must return the same as without sharing.
func TestSharedReads_AReadIsNotSharedIfAnyInputDiffers(t *testing.T) {
	history := func(value string, last mvcc.Request) *kvstore.View {
		return viewAfter(t, put("a", "1"), put("a", value), put("b", "3"), mvcc.DeleteRange{Span: mvcc.Span{Key: "a"}}, last)
	}
	// The watcher continues at revision 3, which is compacted in neither this view nor the other history.
	usual := readCall{view: history("2", mvcc.Compact{Revision: 2}), watcher: mvcc.Watcher{Span: aToZ, Cursor: 2}}
	compacted := history("2", mvcc.Compact{Revision: 4})
	for name, change := range map[string]func(c *readCall){
		"first key":       func(c *readCall) { c.watcher.Span.Key = "b" },
		"end of the span": func(c *readCall) { c.watcher.Span.End = "b" },
		"put filter":      func(c *readCall) { c.watcher.NoPut = true },
		"delete filter":   func(c *readCall) { c.watcher.NoDelete = true },
		"previous values": func(c *readCall) { c.watcher.Previous = true },
		"cursor":          func(c *readCall) { c.watcher.Cursor++ },
		"batch size":      func(c *readCall) { c.maxBytes = 1 },
		"memory for one":  func(c *readCall) { c.memoryLimit = 500 },
		"memory for none": func(c *readCall) { c.memoryLimit = 1 },
		"work":            func(c *readCall) { c.workLeft = 1 },
		"later revision":  func(c *readCall) { c.view = history("2", put("c", "4")) },
		"compaction":      func(c *readCall) { c.view = compacted },
		// A snapshot, a restore or an undo can replace the state by one with the same instance and revision.
		"other history": func(c *readCall) { c.view = history("x", mvcc.Compact{Revision: 2}) },
	} {
		t.Run(name, func(t *testing.T) {
			other := usual
			change(&other)
			requireNotShared(t, usual, other)
		})
	}
	t.Run("only a running watcher may read compacted events", func(t *testing.T) {
		running := readCall{view: viewAfter(t, put("a", "1")), watcher: usual.watcher}.through(nil).watcher
		requireNotShared(t, readCall{view: compacted, watcher: running}, readCall{view: compacted, watcher: usual.watcher})
	})
}

func requireNotShared(t *testing.T, a, b readCall) {
	t.Helper()
	require.NotEqual(t, a.through(nil).batch, b.through(nil).batch, "the difference must matter")
	for _, calls := range [][]readCall{{a, b, a}, {b, a, b}} {
		var s SharedReads
		for _, call := range calls {
			require.Equal(t, call.through(nil), call.through(&s))
		}
	}
}

func TestSharedReads_ANewViewDiscardsTheReadsOfAllSpans(t *testing.T) {
	var s SharedReads
	for _, view := range []*kvstore.View{viewAfter(t, put("a", "old")), viewAfter(t, put("a", "new"))} {
		for _, span := range []mvcc.Span{aToZ, {Key: "a"}} {
			call := readCall{view: view, watcher: mvcc.Watcher{Span: span}}
			require.Equal(t, call.through(nil), call.through(&s))
		}
	}
}

// Limit: Events that etcd watchers share
func TestSharedReads_MemoryIsLimited(t *testing.T) {
	third := strings.Repeat("v", SharedReadBytes/3)
	view := viewAfter(t, put("a", third), put("b", third), put("b", third))
	for _, span := range []mvcc.Span{{Key: "a", End: "aa"}, {Key: "c", End: third}, aToZ} {
		var s SharedReads
		for i := range 4 {
			readCall{view: view, watcher: mvcc.Watcher{Span: mvcc.Span{Key: span.Key, End: fmt.Sprint(span.End, i)}}}.through(&s)
			var bytes int
			for w, read := range s.reads {
				bytes += len(w.Span.End) + int(read.batch.Bytes)
			}
			require.LessOrEqual(t, bytes, SharedReadBytes)
		}
	}
}

func TestSharedReads_KeepsNoViewInMemory(t *testing.T) {
	var s SharedReads
	call := readCall{view: viewAfter(t, put("a", "1")), watcher: mvcc.Watcher{Span: aToZ}}
	call.through(&s)
	view := weak.Make(call.view)
	runtime.GC()
	require.Nil(t, view.Value())
	require.Len(t, s.reads, 1)
}
