package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// CheckSegmentAfterSnapshot judges what a log makes durable next after a snapshot was put in place: a
// new segment, above it. Else it has a gap that nobody sees until the next start.
func CheckSegmentAfterSnapshot(seat core.Seat, synced []Batch) *Violation {
	if !slices.ContainsFunc(synced, func(b Batch) bool { return b.Header }) {
		return Violated("no-log-gap", "n%d has installed a snapshot; its log should go on behind that, and goes on behind what it held before", seat)
	}
	return nil
}
