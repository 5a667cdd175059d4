package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

func TestReplica_FlushPanicsOnABrokenInvariant(t *testing.T) {
	for message, corrupt := range map[string]func(*Replica){
		"appended through":   func(r *Replica) { r.durable = r.appended + 1 },
		"which is durable":   func(r *Replica) { r.afterSync = []deferredSend{{position: r.durable}} },
		"is published":       func(r *Replica) { r.applier.applied, r.applier.busy = r.applier.applied+1, true },
		"queued updates":     func(r *Replica) { r.queue.bytes = 1 },
		"reads for peers":    func(r *Replica) { r.feeder.runningReads = -1 },
		"a chunk is awaited": func(r *Replica) { r.installer.awaitingChunk = true },
		"without a snapshot": func(r *Replica) { r.installer.phase = installFinishing },
	} {
		t.Run(message, func(t *testing.T) {
			b := newBench(t, 1)
			r := b.nodes[b.elect()]
			r.nodeWake = core.Never // a step would publish again
			corrupt(r)
			defer func() { require.Contains(t, recover(), message) }()
			r.Flush(b.now)
		})
	}
}
