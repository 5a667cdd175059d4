package cluster

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// noChecks ignores the only event that a tap reports.
type noChecks struct{ Observer }

func (noChecks) SyncingDir(*Node) {}

// Each disk operation of a rewrite fails in turn. The rewrite writes the only copy of an entry.
func TestTap_CountsAnEntryOfANewSegmentOnlyIfRecoveryFindsIt(t *testing.T) {
	failed := false
	for failing := 1; ; failing++ {
		w := New(1, config.FaultFree(), choice.Schedule{}, nil)
		w.Checks = noChecks{}
		n := w.Nodes[0]
		random := choice.NamedStream(1, "log")
		options := tlog.Options{Dir: LogDir, ClusterID: oracle.ClusterID, Node: "n0", Rand: random.Fill}
		log, _, err := tlog.Open(n.tap(), options)
		require.NoError(t, err)
		ballot := core.Ballot{Round: 1, Member: 1}
		entry := core.Record{Kind: core.RecordAccepted, Instance: 1, Ballot: ballot, Bytes: oracle.Set("a")}
		log.Append([]core.Record{entry}, core.HardState{Promised: ballot}, 1)

		n.Replica = &replica.Replica{} // an error during startup would need room in the loss budget
		n.ioErrorIn = failing
		job := log.NextRewrite(0, nil, nil)
		job.Run()
		_, rewriteErr := log.FinishRewrite(job)
		failed = failed || rewriteErr != nil

		opened, err := tlog.Inspect(n.DurableImage(), options)
		require.NoError(t, err)
		counted := slices.ContainsFunc(n.Tap.Synced, func(b oracle.Batch) bool { return len(b.Records) > 0 })
		require.Equal(t, len(opened.Restored.Entries) > 0, counted, "operation %d, error %v", failing, rewriteErr)
		if n.ioErrorIn > 0 { // the job has fewer operations
			require.True(t, counted)
			require.True(t, failed, "no error was injected")
			return
		}
	}
}
