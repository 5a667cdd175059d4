package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// CheckSegmentAfterSnapshot verifies that the first log sync after a snapshot installation starts a
// new segment. Otherwise the log would contain a gap that remains undetected until the next
// restart.
func CheckSegmentAfterSnapshot(seat core.Seat, synced []Batch) *Violation {
	if !slices.ContainsFunc(synced, func(b Batch) bool { return b.Header }) {
		return Violated("no-log-gap", "n%d installed a snapshot, but continued its old log segment instead of starting a new one", seat)
	}
	return nil
}
