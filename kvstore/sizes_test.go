package kvstore

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// A key that exactly fills the part of a key that a page stores must be distinguished from a longer
// key with that prefix.
func TestStore_KeyThatIsAPrefixOfALongKey(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{})
	short := strings.Repeat("k", 512)
	long := short + "long"
	apply(s, [][]byte{command.Encode(command.Set{Key: long, Value: []byte("of the long one")})})
	require.True(t, s.Freeze())
	settle(s)
	require.Equal(t, command.Refused(command.CodeNotFound, command.NotFoundText), view(s).Query(command.Get{Key: short}))
	apply(s, [][]byte{command.Encode(command.Set{Key: short, Value: []byte("of the short one")})})
	s.Freeze()
	settle(s)
	got, found, err := view(s).Get(long)
	require.NoError(t, err)
	require.True(t, found, "a set of the short key has removed the long one")
	require.Equal(t, "of the long one", string(got))
}

// The cost of a sequence is linear in its length. With a quadratic cost, this test would time out.
func TestSequence_ManyDeletePrefixes(t *testing.T) {
	n := 150_000
	if testing.Short() {
		n = 10_000
	}
	var replace, again command.Sequence
	for i := range n {
		p := fmt.Sprintf("obj/%07d/", i)
		replace.Updates = append(replace.Updates, command.DeletePrefix{Prefix: p}, command.Set{Key: p + "a", Value: []byte("v")})
		again.Updates = append(again.Updates, command.Set{Key: p + "b", Value: []byte("v")}, command.DeletePrefix{Prefix: "obj/"})
	}
	for _, u := range []command.Sequence{replace, again} {
		s := New(Options{})
		v := core.EncodeBatch([][]byte{command.Encode(u)})
		_, err := core.ApplyValue(s, 1, v, true)
		require.NoError(t, err)
		require.Equal(t, n, keyCount(view(s)))
	}
}

// A range assertion that fails reads no more keys than its error message shows.
func TestAssertRange_OverManyKeys(t *testing.T) {
	s := New(Options{})
	n := 1_000_000
	if testing.Short() {
		n = 20_000 // still more keys than the message shows
	}
	keys := make([]string, n)
	var u command.Sequence
	for i := range keys {
		keys[i] = fmt.Sprintf("%08d", i)
		u.Updates = append(u.Updates, command.Set{Key: keys[i]})
	}
	_, err := core.ApplyValue(s, 1, core.EncodeBatch([][]byte{command.Encode(u)}), true)
	require.NoError(t, err)
	u = command.Sequence{}
	v := core.EncodeBatch([][]byte{command.Encode(command.AssertRange{Keys: []string{"x"}})})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	results, err := core.ApplyValue(s, 2, v, true)
	runtime.ReadMemStats(&after)
	require.NoError(t, err)
	require.Equal(t, command.Failed(command.CodeAssertionFailed, command.RangeMismatch([]string{"x"}, keys)), results[0])
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(32<<20))
}
