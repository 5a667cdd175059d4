package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

func TestReplica_FlushPanicsOnABrokenInvariant(t *testing.T) {
	for message, corrupt := range map[string]func(*Replica){
		"beyond appended position":      func(r *Replica) { r.syncer.durable = r.syncer.appended + 1 },
		"still deferred":                func(r *Replica) { r.syncer.afterSync = []deferredSend{{position: r.syncer.durable}} },
		"published instance":            func(r *Replica) { r.applier.applied, r.applier.jobs = r.applier.applied+1, 1 },
		"inconsistent queue size":       func(r *Replica) { r.proposer.queue.bytes = 1 },
		"reads for peers":               func(r *Replica) { r.feeder.jobs = -1 },
		"outstanding chunk request":     func(r *Replica) { r.installer.retryAt = core.Never - 1 },
		"no snapshot is being imported": func(r *Replica) { r.installer.phase = installFinishing },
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

func TestReplica_StartingAForbiddenJobPanics(t *testing.T) {
	b := newBench(t, 1)
	r := b.nodes[b.elect()]
	r.divergence.resetLabel = "diverged"
	defer func() { require.Contains(t, recover(), `"apply" is forbidden`) }()
	r.applier.startJob(applyEntries, JobApply, func() {}, func(core.Time) {})
}

func TestReplica_APhaseCannotBeSkippedOrReversed(t *testing.T) {
	b := newBench(t, 1)
	r := b.nodes[b.elect()]
	require.Panics(t, func() { r.installer.enter(installFinishing) })
	require.Panics(t, func() { r.enter(awaitingReopen) })
	r.enter(stoppingOnRequest)
	require.Panics(t, func() { r.enter(inService) })
}
