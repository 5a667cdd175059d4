package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Requests that a client pipelines on one connection share an instance. With small queues, a
// process rejects a request together with all later requests on its connection.
func TestPipelines_AreBatchedAndRejectedTogether(t *testing.T) {
	var marks cluster.MarkCounts
	for seed := range uint64(8) {
		o := config.FaultFree()
		o.Clients, o.Ops, o.Pipeline, o.MaxPending, o.Think, o.Delay = 4, 100, 16, 10, "busy", "lan"
		r := RunWith(seed, o)
		require.Nil(t, r.Failure, "seed %d", seed)
		require.Greater(t, r.Stats.Updates, uint64(4*100/3))
		marks.AddSeed(r.Marks)
	}
	for _, m := range []cluster.Mark{cluster.MarkTogether, cluster.MarkBusy, cluster.MarkRefusedBehind} {
		require.NotZero(t, marks[m], m.String())
	}
}
