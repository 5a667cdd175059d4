package oracle

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// A cached digest of a key is never used for a newer value.
func TestDigestCacheScansLikeTheStore(t *testing.T) {
	chosen := func(u command.Update) core.Value { return core.EncodeBatch([][]byte{command.Encode(u)}) }
	put := func(key, value string) core.Value { return chosen(command.Set{Key: key, Value: []byte(value)}) }
	r := Reference{Log: ChosenValues(put("a", "long"), put("b", ""), put("a", "new"), chosen(command.Delete{Key: "a"}), put("a", "long"))}
	h := DigestCache{}
	for _, i := range []core.Instance{5, 1, 3, 0, 4, 2, 5} {
		v := r.At(i).View().(*kvstore.View)
		wantEntries, want, err := v.Scan()
		require.NoError(t, err)
		entries, content, err := h.Scan(v)
		require.NoError(t, err)
		require.Equal(t, wantEntries, entries, "instance %d", i)
		require.Equal(t, want, content, "instance %d", i)
		v.Release()
	}
}
