package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/fault"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// The source of a snapshot crashes once during the transfer.
func TestSourceOfASnapshotCrashesDuringTheTransfer(t *testing.T) {
	w := NewWorld(1, stage.Options(3), choice.Schedule(nil))
	w.StartAll()
	w.RunUntil(int64(w.Opts.Lease))
	n := w.Nodes[1]
	more, last := &core.SnapshotChunk{Instance: 5}, &core.SnapshotChunk{Instance: 5, Done: true}

	w.Nemesis.ObserveSend(n, more)
	w.RunUntil(w.Now + 1)
	require.True(t, n.Up, "nothing was to die")

	fault.KillSource(w, nil, 0)
	w.Nemesis.ObserveSend(n, last)
	w.Nemesis.ObserveSend(n, &core.Fetch{})
	w.RunUntil(w.Now + 1)
	require.True(t, n.Up, "nothing more was to come")

	w.Nemesis.ObserveSend(n, more)
	w.Nemesis.ObserveSend(w.Nodes[2], more)
	w.RunUntil(w.Now + 1)
	require.False(t, n.Up)
	require.True(t, w.Nodes[2].Up, "one source dies")
	require.EqualValues(t, 1, w.Counts[config.FaultKillSource])

	fault.KillSource(w, nil, 2*int64(w.Opts.Lease))
	w.Nemesis.ObserveSend(w.Nodes[2], more)
	w.Nemesis.ObserveSend(w.Nodes[0], more)
	w.RunUntil(w.Now + 1)
	require.False(t, w.Nodes[0].Up || w.Nodes[2].Up, "so does the next")
}
