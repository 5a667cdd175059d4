package ocamlimport

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/ocaml"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func TestReplay_RefusesAnEntryThatNoClusterWouldAccept(t *testing.T) {
	state, err := newScratch(2 * ocaml.MaxEntryBytes)
	require.NoError(t, err)
	defer state.close()
	state.put("k", command.Some(make([]byte, command.MaxUpdateBytes)))
	require.ErrorContains(t, (&Content{state: state}).sum(t.Context()), `key "k" is too large to import`)
}

func TestScratch_LeavesNoFile(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	state, err := newScratch(1 << 10)
	require.NoError(t, err)
	defer state.close()
	state.put("k", command.Some(make([]byte, 2<<10)))
	require.Zero(t, state.changes.Len(), "what exceeds the memory goes to the file")
	require.Len(t, state.get("k").Bytes, 2<<10)
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, files)
}

func TestScratch_APrefixCoversLongerOnes(t *testing.T) {
	state, err := newScratch(changesBytes)
	require.NoError(t, err)
	defer state.close()
	state.put("ac", command.Some(nil))
	state.spill()
	for _, prefix := range []string{"aa", "a", "ab"} {
		state.deletePrefix(prefix)
	}
	require.Equal(t, command.None, state.get("ac"))
}
