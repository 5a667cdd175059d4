package kvstore

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// hashesOfLargeValues writes large values in each of the given protocol versions, and overwrites some of those that
// the previous version has written. It returns a hash of the resulting snapshot, which includes both digests.
func hashesOfLargeValues(t *testing.T, reopen bool, versions ...byte) string {
	d := simdisk.NewMem(0)
	s := rarelyFrozen(d)
	for round, version := range versions {
		applyValue(s, core.VersionValue(version))
		if reopen {
			s = reopened(t, s, d)
		}
		for k, size := range []int{100, 1300, 3000, 20_000} {
			value := []byte(strings.Repeat(fmt.Sprint(k), size))
			revise(t, s, mvcc.Put{Key: fmt.Sprint("overwritten", k), Value: value})
			revise(t, s, mvcc.Put{Key: fmt.Sprint("kept", round, k), Value: value})
		}
	}
	s = reopened(t, s, d)
	report, err := tree.Check(d, "node.db", nil)
	require.NoError(t, err)
	require.Empty(t, report.Findings)
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(hashOfSnapshot(t, s))))
}

// The hash for version 7 is that of release 0.3.0, whose nodes would otherwise report a divergence during a rolling
// upgrade. The other hashes show that every processor computes the same XXH3.
func TestFastHash_BeginsWithVersion8(t *testing.T) {
	for _, reopen := range []bool{false, true} {
		require.Equal(t, []string{"3e50cf18a9e7c307", "4fab0afbf297070f", "f9c7e4bbe2c16a9f"}, []string{
			hashesOfLargeValues(t, reopen, 7), hashesOfLargeValues(t, reopen, 8), hashesOfLargeValues(t, reopen, 7, 8)})
	}
}
