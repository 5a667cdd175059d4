package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// runBeside runs the apply jobs that are held back, and lets the owner go on for a
// millisecond before it has them back: in production both happen at once.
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

// Maintenance of the store's file asks for slices all the time, also when a job has just
// frozen a state and is not back. Were it written before the log has it, a node that
// crashes then would find a log that ends below its store, and never start again.
func TestReplica_AStateFrozenByARunningApplyJobWaitsForTheLogSync(t *testing.T) {
	b := newBench(t, 3, func(b *bench) { b.freeze = 10 })
	m := b.elect()
	f := (m + 1) % 3
	b.hold[f], b.sms[f].chores = true, 1<<30
	b.iterateWithout(jobKinds, f, int((maxCooldown+time.Second)/time.Millisecond))
	for k := range 11 { // the last one tells that the one before is chosen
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

// The view of an apply job shows what is applied to readers, also if this node has learnt
// meanwhile that its state is not to be trusted.
func TestReplica_AViewThatWasTakenBeforeTheVerdictIsShownToNobody(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	f := (m + 1) % 3
	b.write(m, 0, 3)
	b.hold[f], b.sms[f].spoil = true, true
	r := b.nodes[f]
	for k := 0; r.verdict == core.VerdictNone; k++ {
		require.Less(t, k, 1000)
		b.nodes[m].Submit(Request{Update: fmt.Appendf(nil, "u%d", k), Tag: k})
		for range 200 {
			if view, _, ok := r.Reads().Local(); ok {
				view.Release()
			}
			b.iterateWithout(JobApply, f, 1)
		}
		if r.verdict == core.VerdictNone {
			b.runHeld(f, JobApply)
		}
	}
	require.True(t, b.holds(JobApply, f))
	b.runHeld(f, JobApply)
	b.iterate()
	_, _, ok := r.Reads().Local()
	require.False(t, ok, "verdict %v", r.verdict)
}
