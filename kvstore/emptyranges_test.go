package kvstore

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
)

// After large deletions, a scan skips the ranges that earlier scans found empty, but sees every key
// that was written there since.
func TestEmptyRanges_HideNoVisibleKey(t *testing.T) {
	const n = 400
	key := rapid.Custom(func(t *rapid.T) string { return fmt.Sprintf("%03d", rapid.IntRange(0, n-1).Draw(t, "key")) })
	prefix := rapid.Custom(func(t *rapid.T) string { return key.Draw(t, "of")[:rapid.IntRange(0, 3).Draw(t, "bytes")] })
	step := rapid.Custom(func(t *rapid.T) command.Update {
		switch rapid.IntRange(0, 5).Draw(t, "step") {
		case 0:
			return command.Set{Key: key.Draw(t, "set")}
		case 1:
			return command.Replace{Key: key.Draw(t, "delete")}
		case 2:
			return command.DeletePrefix{Prefix: prefix.Draw(t, "delete prefix")}
		default:
			return command.AssertRange{Prefix: prefix.Draw(t, "assert")}
		}
	})
	var all, gone command.Sequence
	for i := range n {
		all.Updates = append(all.Updates, command.Set{Key: fmt.Sprintf("%03d", i)})
		gone.Updates = append(gone.Updates, command.Replace{Key: fmt.Sprintf("%03d", i)})
	}
	rapid.Check(t, func(t *rapid.T) {
		store, twin := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 40}), model.New(nil)
		applyBoth(t, store, twin, []command.Update{all})
		store.Freeze()
		settle(store) // so that the deletions leave tombstones
		applyBoth(t, store, twin, []command.Update{gone})
		for _, steps := range rapid.SliceOfN(rapid.SliceOfN(step, 1, 6), 1, 20).Draw(t, "sequences") {
			applyBoth(t, store, twin, append([]command.Update{command.Sequence{Updates: steps}}, steps...))
		}
	})
}
