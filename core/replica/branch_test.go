package replica

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

func (b *bench) submitMany(prefix string, count int) {
	for k := range count {
		require.NoError(b.t, b.submit(b.elect(), fmt.Sprint(prefix, k)).Err)
	}
}

func (b *bench) idleFor(milliseconds int) {
	for range milliseconds {
		b.iterate()
	}
}

func TestSyncMarker_RecordsTheCommitIndexOfAnIdleNode(t *testing.T) {
	b := newBench(t, 3)
	b.submitMany("u", 3)
	b.idleFor(1500)
	for k := range b.nodes {
		commit := b.nodes[k].node.Commit()
		b.kill(k)
		b.open(k)
		require.Equal(t, commit, b.nodes[k].node.Commit())
	}
}

// distantLineage overlaps with no other lineage, as after very many elections.
const distantLineage = core.Lineage("\x01" + "\x00\x00\x00\x00\x01\x00\x00\x00" + "\x07\x00\x00\x00")

func TestFeed_APeerWithAnotherLastEntryGetsNothing(t *testing.T) {
	b := newBench(t, 3)
	b.submitMany("shared", 2)
	b.idleFor(1500)
	images := b.cloneMajority()
	b.submitMany("abandoned", 3)
	b.idleFor(1500)
	b.rollBack(images)
	b.submitMany("new", 200) // more than the checksums that a node keeps in memory

	b.open(2)
	b.until("all nodes stop", func() bool {
		for k := range b.mail {
			b.mail[k].Branch.Lineage = distantLineage
		}
		mixed := slices.Contains(b.sms[2].Updates, "abandoned0") && slices.Contains(b.sms[2].Updates, "new199")
		require.False(t, mixed)
		return !slices.ContainsFunc(b.nodes, func(r *Replica) bool { return r.Status(b.now).Wait.Reason != WaitConflict })
	})
	require.Empty(t, b.reopens)
}

// The bench gives no entry a stamp, so the same update has the same value in both histories.
func TestFeed_APeerWithTheSameLastEntryAfterDifferentOnesGetsNothing(t *testing.T) {
	b := newBench(t, 3)
	b.submitMany("shared", 2)
	b.idleFor(1500)
	images := b.cloneMajority()
	b.submitMany("abandoned", 3)
	b.submitMany("equal", 5)
	b.idleFor(1500)
	end := b.nodes[2].node.Commit()
	b.rollBack(images)
	b.submitMany("new", 2) // follows the barrier
	b.submitMany("equal", 5)
	b.idleFor(1500)
	require.Equal(t, end, b.nodes[0].node.Commit())
	b.submitMany("later", 200) // more than the checksums that a node keeps in memory

	b.open(2) // the node must read its window from the log
	b.until("all nodes stop", func() bool {
		for k := range b.mail {
			b.mail[k].Branch.Lineage = distantLineage
		}
		require.NotContains(t, b.sms[2].Updates, "later0")
		return !slices.ContainsFunc(b.nodes, func(r *Replica) bool { return r.Status(b.now).Wait.Reason != WaitConflict })
	})
}

// cloneMajority returns the disks of a bench of three nodes, with copies in place of the first two.
func (b *bench) cloneMajority() []*simdisk.Mem {
	return []*simdisk.Mem{b.disks[0].Clone(), b.disks[1].Clone(), b.disks[2]}
}

// rollBack kills all nodes, and starts the first two from the result of cloneMajority.
func (b *bench) rollBack(images []*simdisk.Mem) {
	for k := range b.nodes {
		b.kill(k)
		images[k].Crash()
	}
	b.mail = nil
	clear(b.responses)
	b.disks = images
	b.open(0)
	b.open(1)
}
