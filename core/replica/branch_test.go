package replica

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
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

func TestFeed_APeerWithAnotherLastEntryGetsNothing(t *testing.T) {
	b := newBench(t, 3)
	b.submitMany("shared", 2)
	b.idleFor(1500)
	images := slices.Clone(b.disks)
	for k := range 2 {
		images[k] = b.disks[k].Clone()
	}
	b.submitMany("abandoned", 3)
	b.idleFor(1500)
	for k := range b.nodes {
		b.kill(k)
		images[k].Crash()
	}
	b.mail = nil
	b.disks = images
	b.open(0)
	b.open(1)
	b.submitMany("new", 200) // more than the checksums that a node keeps in memory

	// Make the lineages incomparable, as they are after very many elections.
	const distant = core.Lineage("\x01" + "\x00\x00\x00\x00\x01\x00\x00\x00" + "\x07\x00\x00\x00")
	b.open(2)
	b.until("all nodes stop", func() bool {
		for k := range b.mail {
			b.mail[k].Branch.Lineage = distant
		}
		mixed := slices.Contains(b.sms[2].Updates, "abandoned0") && slices.Contains(b.sms[2].Updates, "new199")
		require.False(t, mixed)
		return !slices.ContainsFunc(b.nodes, func(r *Replica) bool { return r.Status(b.now).Wait.Reason != WaitConflict })
	})
	require.Empty(t, b.reopens)
}
