package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// runBeside runs the held apply jobs, and advances the replica by a millisecond before it returns
// their results. In production, the jobs and the replica run concurrently.
func (b *bench) runBeside(k int) {
	var applied, rest []*Job
	for _, j := range b.jobs[k] {
		if j.Kind == JobApply {
			j.Run()
			applied = append(applied, j)
		} else {
			rest = append(rest, j)
		}
	}
	b.jobs[k] = rest
	b.iterate()
	for _, j := range applied {
		b.nodes[k].Finish(b.now, j)
	}
}

// Store maintenance requests slices continuously, even when a running job has just frozen a state.
// If that state were written before the log is synced, a crash would leave a log that ends below
// the store, and the node could never start again.
func TestReplica_AStateFrozenByARunningApplyJobWaitsForTheLogSync(t *testing.T) {
	b := newBench(t, 3, func(b *bench) { b.freeze = 10 })
	m := b.elect()
	f := (m + 1) % 3
	b.hold[f], b.sms[f].chores = true, 1<<30
	b.iterateWithout(jobKinds, f, int((maxCooldown+time.Second)/time.Millisecond))
	for k := range 11 { // the last one carries the commit index of its predecessor
		b.nodes[m].Submit(Request{Update: fmt.Appendf(nil, "u%d", k), Tag: k})
		for range 5 {
			b.runBeside(f)
			b.runHeld(f, JobCheckpoint)
		}
	}
	require.GreaterOrEqual(t, len(b.sms[f].Updates), 10)
	b.kill(f)
	b.open(f)
}

// The view of an apply job must not reach readers if the node has learned in the meantime that its
// state cannot be trusted.
func TestReplica_AViewTakenBeforeADivergenceIsNotPublished(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	f := (m + 1) % 3
	b.write(m, 0, 3)
	b.hold[f], b.sms[f].spoil = true, true
	r := b.nodes[f]
	for k := 0; r.divergence.verdict == core.VerdictNone; k++ {
		require.Less(t, k, 1000)
		b.nodes[m].Submit(Request{Update: fmt.Appendf(nil, "u%d", k), Tag: k})
		for range 200 {
			if view, _, ok := r.Reads().Local(); ok {
				view.Release()
			}
			b.iterateWithout(JobApply, f, 1)
		}
		if r.divergence.verdict == core.VerdictNone {
			b.runHeld(f, JobApply)
		}
	}
	require.True(t, b.holds(JobApply, f))
	b.runHeld(f, JobApply)
	b.iterate()
	_, _, ok := r.Reads().Local()
	require.False(t, ok, "verdict %v", r.divergence.verdict)
}
