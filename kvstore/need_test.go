package kvstore

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// An entry that is slightly too large for a leaf takes a whole page.
func TestNeed_BoundsTheGrowthOfACheckpoint(t *testing.T) {
	keys := 1000
	if testing.Short() {
		keys = 250
	}
	for _, size := range []struct{ key, value int }{{20, 100}, {20, 1260}, {20, 1261}, {20, 4053}, {512, 768}, {512, 769}, {513, 0}, {4700, 0}} {
		d := simdisk.NewMem(0)
		s := onDisk(d, Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 30})
		for round := range 2 { // the keys of the second round lie between those of the first
			var updates [][]byte
			for i := range keys {
				key := strings.Repeat("k", size.key-5) + fmt.Sprintf("%04d%d", i, round)
				updates = append(updates, command.Encode(command.Set{Key: key, Value: make([]byte, size.value)}))
			}
			before := d.Used()
			applyValue(s, core.EncodeBatch(updates))
			need := s.Need()
			require.True(t, s.Freeze())
			settle(s)
			require.LessOrEqual(t, d.Used()-before, need, "%+v, round %d", size, round)
		}
	}
}
