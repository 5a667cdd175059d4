package kvstore

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// large is a value size that exceeds both a page and the size that a result copies.
const large = 1 << 20

// withLarge returns a store whose checkpoint has a large value.
func withLarge(t *testing.T) *Store {
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 40})
	apply(s, [][]byte{command.Encode(command.Set{Key: "big", Value: make([]byte, large)})})
	s.Freeze()
	settle(s)
	require.EqualValues(t, 1, s.Stats().Keys)
	return s
}

// allocated returns how many bytes fn allocates.
func allocated(fn func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	fn()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// The cost of a step depends on its arguments, and not on the value that is stored under its key.
// That value is never copied, and is read only if the step contains a value of the same length.
func TestSequence_StepsDontReadLargeValues(t *testing.T) {
	s := withLarge(t)
	var u command.Sequence
	for range 1000 {
		u.Updates = append(u.Updates, command.TestAndSet{Key: "big"}, command.AssertExists{Key: "big"},
			command.TestAndSet{Key: "big", Expected: command.Some([]byte("small"))})
	}
	u.Updates = append(u.Updates, command.Replace{Key: "big", Wanted: command.Some([]byte("new"))})
	v := core.EncodeBatch([][]byte{command.Encode(u)})
	took := allocated(func() { require.Equal(t, []any{okResult}, applyValue(s, v)) })
	require.Less(t, took, uint64(10*large), "bytes allocated by %d steps on a value of %d", len(u.Updates), large)
}

// The cost of a step does not depend on the length of other keys that share its prefix.
func TestSequence_StepsDontReadLongKeys(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 40})
	same := strings.Repeat("k", 1000)
	var keys, u command.Sequence
	for i := range 10 {
		keys.Updates = append(keys.Updates, command.Set{Key: same + fmt.Sprint(i) + strings.Repeat("k", large)})
	}
	apply(s, [][]byte{command.Encode(keys)})
	s.Freeze()
	settle(s)
	for i := range 1000 {
		u.Updates = append(u.Updates, command.Assert{Key: same + fmt.Sprint(i)})
	}
	v := core.EncodeBatch([][]byte{command.Encode(u)})
	took := allocated(func() { require.Equal(t, []any{okResult}, applyValue(s, v)) })
	require.Less(t, took, uint64(100*large), "bytes allocated by %d steps beside keys of %d", len(u.Updates), large)
}

// The cost of a failed sequence depends on its arguments, and not on the keys that it would have
// removed.
func TestSequence_ThatFailsRemovesNothing(t *testing.T) {
	s := New(Options{})
	var u command.Sequence
	for i := range 100_000 {
		u.Updates = append(u.Updates, command.Set{Key: fmt.Sprint(i)})
	}
	apply(s, [][]byte{command.Encode(u)})
	fails := command.Encode(command.Sequence{Updates: []command.Update{command.DeletePrefix{}, command.AssertExists{Key: "none"}}})
	took := allocated(func() {
		for range 100 {
			require.Equal(t, []any{command.Failed(command.CodeAssertionFailed, "none")}, apply(s, [][]byte{fails}))
		}
	})
	require.Less(t, took, uint64(4<<20), "bytes allocated by 100 short sequences that fail")
	require.Equal(t, 100_000, keyCount(view(s)))
}

// keysOf returns a sequence with a step for each of n keys that begin with "k".
func keysOf(n int, steps ...func(key string) command.Update) (u command.Sequence) {
	for _, step := range steps {
		for i := range n {
			u.Updates = append(u.Updates, step(fmt.Sprintf("k%06d", i)))
		}
	}
	return u
}

func setKey(key string) command.Update    { return command.Set{Key: key} }
func deleteKey(key string) command.Update { return command.Delete{Key: key} }
func clearKey(key string) command.Update  { return command.DeletePrefix{Prefix: key} }
func setOne(string) command.Update        { return command.Set{Key: "k1"} }
func clearAll(string) command.Update      { return command.DeletePrefix{Prefix: "k"} }
func lacksAll(string) command.Update      { return command.AssertRange{Prefix: "k"} }

// The cost of steps on many keys is linear in their number, regardless of earlier writes, deletions
// and assertions. With a quadratic cost, this test would time out.
func TestCost_OfStepsOnManyKeys(t *testing.T) {
	n := 100_000
	if testing.Short() {
		n = 5000
	}
	for name, updates := range map[string][]command.Update{ // any order
		"assert what the sequence itself has written": {keysOf(n, setKey, lacksAll)},
		"assert where all was deleted":                {keysOf(n, setKey), keysOf(n, deleteKey), keysOf(n, lacksAll)},
		"assert where the sequence deletes prefixes":  {keysOf(n, setKey), keysOf(n, clearKey, lacksAll)},
		"delete what is not there any more":           {keysOf(n, setKey), keysOf(n, deleteKey), keysOf(n, clearAll)},
	} {
		t.Run(name, func(t *testing.T) {
			s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 40})
			for _, u := range updates {
				require.Equal(t, []any{okResult}, applyValue(s, core.EncodeBatch([][]byte{command.Encode(u)})))
				s.Freeze()
			}
		})
	}
}

// The same holds for separate updates.
func TestCost_OfPrefixesThatAreDeletedAgainAndAgain(t *testing.T) {
	n := 100_000
	if testing.Short() {
		n = 5000
	}
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 40})
	apply(s, [][]byte{command.Encode(keysOf(n, setKey))})
	s.Freeze()
	settle(s)
	apply(s, [][]byte{command.Encode(keysOf(n, deleteKey))})
	require.True(t, s.Freeze(), "the table of deleted keys")
	again := [][]byte{command.Encode(setOne("")), command.Encode(clearAll(""))}
	for range n {
		require.Equal(t, []any{okResult, command.Result{Count: 1}}, applyValue(s, core.EncodeBatch(again)))
	}
}

// A large value in the result of an update is not read until its client is served. The value stays
// unchanged until then, and unpins its pages when it is released.
func TestPending_KeepsThePreviousValue(t *testing.T) {
	s := withLarge(t)
	replace := func(wanted string) any {
		return apply(s, [][]byte{command.Encode(command.Replace{Key: "big", Wanted: command.Some([]byte(wanted))})})[0]
	}
	inFile := replace(string(make([]byte, 2*large))).(*Pending)
	inMemory := replace("small").(*Pending)
	require.Nil(t, inFile.Memory())
	require.Len(t, inMemory.Memory(), 2*large)
	for i := range 5 { // the pages would otherwise be reused
		apply(s, [][]byte{command.Encode(command.Set{Key: fmt.Sprint(i), Value: make([]byte, large)})})
		s.Freeze()
		settle(s)
	}
	require.True(t, ResultOf(inFile).Equal(command.Result{Option: command.Some(make([]byte, large))}))
	require.True(t, ResultOf(inMemory).Equal(command.Result{Option: command.Some(make([]byte, 2*large))}))
	require.Zero(t, s.owner.file.views.Load(), "the pages of a result that was read are still pinned")
	require.Equal(t, command.Result{Option: command.Some([]byte("small"))}, replace(""))
}

// The chain hashes only the lengths of large values, which are not read. It still distinguishes previous
// values of different lengths.
func TestChain_OfLargeValues(t *testing.T) {
	n := 100
	if testing.Short() {
		n = 5
	}
	chains := map[Chain]bool{}
	for _, size := range []int{large, large + 1} {
		s := withLarge(t)
		apply(s, [][]byte{command.Encode(command.Set{Key: "big", Value: make([]byte, size)})})
		s.Freeze()
		settle(s)
		updates := make([][]byte, n)
		for i := range updates {
			updates[i] = command.Encode(command.TestAndSet{Key: "big"})
		}
		v := core.EncodeBatch(updates)
		took := allocated(func() {
			for _, r := range applyValue(s, v) {
				require.Equal(t, size, r.(*Pending).Len())
				core.ReleaseResult(r)
			}
		})
		require.Less(t, took, uint64(2*large), "bytes allocated by %d results that nobody has read", n)
		chains[s.Chain()] = true
	}
	require.Len(t, chains, 2)
}

// A result is not built if no client waits for it.
func TestApply_BuildsNoUnwantedResults(t *testing.T) {
	s := withLarge(t)
	results, err := core.ApplyValue(s, s.Applied()+1,
		core.EncodeBatch([][]byte{command.Encode(command.TestAndSet{Key: "big"})}), false)
	require.NoError(t, err)
	require.Nil(t, results)
	require.Zero(t, s.owner.file.views.Load())
}

// A value is not read unless memory is reserved for it, because a short query may name a large
// value many times.
func TestQueryWithin_ReadsOnlyWhatIsReserved(t *testing.T) {
	s := withLarge(t)
	v := view(s)
	defer v.Release()
	names := make([]string, 1000)
	for i := range names {
		names[i] = "big"
	}
	for _, test := range []struct {
		q    command.Query
		left int
	}{
		{command.MultiGet{Keys: names}, 10 * large}, {command.MultiGetOption{Keys: names}, 10 * large}, {command.Get{Key: "big"}, large - 1},
		{command.RangeEntries{First: command.Open(), Last: command.Open(), Max: -1}, large - 1},
	} {
		q, left := test.q, test.left
		took := allocated(func() {
			v.QueryWithin(q, func(bytes int) bool {
				left -= bytes
				return left >= 0
			})
		})
		require.Negative(t, left, "%T reserved no memory", q)
		require.Less(t, took, uint64(large), "bytes allocated by %T without a reservation", q)
	}
}

// longScanReports returns how often a query reports a long scan if the callback returns more.
func longScanReports(s *Store, q command.Query, more bool) (reports int) {
	v := view(s)
	defer v.Release()
	v.QueryWithin(q, func(bytes int) bool {
		if bytes != ReserveLongScan {
			return true
		}
		reports++
		return more
	})
	return reports
}

func TestQueryWithin_ReportsAllWorkAndStopsOnRequest(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 40})
	var sets, deletes, added command.Sequence
	for i := range 10 * LongScanEntries {
		key := fmt.Sprintf("k%05d", i)
		sets.Updates = append(sets.Updates, command.Set{Key: key})
		added.Updates = append(added.Updates, command.Set{Key: "new" + key})
		if i%100 != 0 {
			deletes.Updates = append(deletes.Updates, command.Delete{Key: key})
		}
	}
	apply(s, [][]byte{command.Encode(sets), command.Encode(command.Set{Key: "large", Value: make([]byte, longReadBytes)})})
	s.Freeze()
	settle(s)
	apply(s, [][]byte{command.Encode(deletes), command.Encode(added)})
	for _, q := range []command.Query{
		command.PrefixKeys{Prefix: "k", Max: -1}, // skips many short runs of deleted keys
		command.KeyCount{},
		command.MultiGet{Keys: slices.Repeat([]string{"large"}, 10)},
	} {
		require.GreaterOrEqual(t, longScanReports(s, q, true), 9, "%T", q)
		require.Equal(t, 1, longScanReports(s, q, false), "%T", q)
	}
}

// A query that scans many entries reports this, even if it returns none of them.
func TestQueryWithin_ReportsLongWalks(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 40})
	apply(s, [][]byte{command.Encode(keysOf(10*LongScanEntries, setKey))})
	s.Freeze()
	settle(s)
	apply(s, [][]byte{command.Encode(keysOf(10*LongScanEntries, deleteKey))})
	all := command.Open()
	for _, q := range []command.Query{command.Range{First: all, Last: all, Max: 1}, command.RangeEntries{First: all, Last: all, Max: 1},
		command.RevRangeEntries{High: all, Low: all, Max: 1}, command.PrefixKeys{Prefix: "k", Max: 1}} {
		told := 0
		view(s).QueryWithin(q, func(bytes int) bool {
			told++
			return true
		})
		require.GreaterOrEqual(t, told, 9, "how often %T says that it passes %d deleted keys", q, 10*LongScanEntries)
	}
}

// noTurn is a meter that grants any memory, but stops a read before it handles a large value.
type noTurn struct{}

func (noTurn) Work(n int64) bool  { return n < large }
func (noTurn) Hold(int, int) bool { return true }
func (noTurn) Drop(int, int)      {}

// The value is in no checkpoint yet, so a read can copy it without loading it.
func TestQueryMetered_StoppedReadCopiesNoValue(t *testing.T) {
	s := storeWithKeys()
	applyValue(s, updatesValue(envelope(mvcc.Put{Key: "big", Value: make([]byte, large)})))
	view := s.View().(*View)
	defer view.Release()
	span := mvcc.Span{Key: "big"}
	for _, q := range []mvcc.Request{mvcc.Range{Span: span}, mvcc.Events{Span: span, After: 1}} {
		var result mvcc.Result
		bytes := allocated(func() { result = mvcc.QueryMetered(view.MVCC(), q, 1<<30, noTurn{}) })
		require.Equal(t, mvcc.ErrTooMuchWork, result.Refusal, "%T", q)
		require.Less(t, bytes, uint64(large/2), "%T", q)
	}
}
