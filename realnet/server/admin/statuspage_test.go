package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// A store with few keys may have large values, and a status request must not take seconds.
func TestStatusPage_ReadsOnlyASmallStoreForItsDigest(t *testing.T) {
	require.True(t, cheapToScan(maxScan, &kvstore.Stats{MutableBytes: maxScanBytes}))
	require.False(t, cheapToScan(maxScan+1, &kvstore.Stats{}))
	require.False(t, cheapToScan(1, &kvstore.Stats{ImmutableBytes: maxScanBytes, MutableBytes: 1}))
	require.False(t, cheapToScan(1, &kvstore.Stats{Tree: tree.Stats{Pages: 20_000, FreePages: 3_000}}))
}
