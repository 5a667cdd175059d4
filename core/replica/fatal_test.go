package replica

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// The log is about to be replaced when a sync in flight fails. The process stops with that error and starts no
// further jobs.
func TestReplica_AFailedSyncStartsNoReplacementOfTheLog(t *testing.T) {
	for name, replace := range map[string]func(*Replica, core.Time){
		"after a snapshot": func(r *Replica, _ core.Time) { r.installer.logBase = 1 },
		"by a repair":      func(r *Replica, now core.Time) { r.repair.log.noteDamage(now, errors.New("damage"), true) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, 1)
			m := b.elect()
			b.hold[m] = true
			b.nodes[m].Submit(Request{Update: []byte("v"), Tag: "tag"})
			b.until("a sync", func() bool { return len(b.jobs[m]) > 0 })
			replace(b.nodes[m], b.now)
			b.disks[m].FailSync(1)
			for _, j := range b.jobs[m] {
				j.Run()
				b.nodes[m].Finish(b.now, j)
			}
			out := b.nodes[m].Flush(b.now)
			require.ErrorContains(t, out.Fatal, "could not be made durable")
			require.Empty(t, out.Jobs)
		})
	}
}

// If it restarted at once, it would win the election and fail again, indefinitely.
func TestReplica_AMasterWhoseStoreFailsLetsAnotherLeadBeforeItStops(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.write(m, 0, 3)
	r, failed := b.nodes[m], b.now
	r.stopping.fail(b.now, errors.New("a damaged page"))
	b.iterate()
	b.until("it has handed over", func() bool { return r.node.Role() != core.RoleMaster })
	b.nodes[m] = nil
	require.NotEqual(t, m, b.elect())
	require.Less(t, b.now.Sub(failed), 100*time.Millisecond, "nobody waits for its lease")
	require.ErrorContains(t, r.Flush(b.now.Add(r.cfg.Core.LeasePeriod)).Fatal, "a damaged page")
}

func TestReplica_ANodeAloneStopsAtOnceWhenItsStoreFails(t *testing.T) {
	b := newBench(t, 1)
	r := b.nodes[b.elect()]
	r.stopping.fail(b.now, errors.New("a damaged page"))
	out := r.Flush(b.now)
	require.ErrorContains(t, out.Fatal, "a damaged page")
	require.Empty(t, out.Jobs)
}

// A failed job has applied the instances before the damaged one.
func TestReplica_AFailedApplyNamesItsInstance(t *testing.T) {
	b := newBench(t, 1)
	r := b.nodes[b.elect()]
	r.applier.finishApply(b.now, &applyJob{done: make([]appliedInstance, 2), err: errors.New("a damaged page")})
	require.ErrorContains(t, r.Flush(b.now).Fatal, fmt.Sprintf("while applying instance %d", r.applier.applied+3))
}

func TestReplica_ABugInApplyIsNotReportedAsAnUnreadableStore(t *testing.T) {
	b := newBench(t, 1)
	r := b.nodes[b.elect()]
	bug := &core.BugError{Instance: r.applier.applied + 1, Err: errors.New("an inconsistency")}
	r.applier.finishApply(b.now, &applyJob{err: bug})
	require.EqualError(t, r.Flush(b.now).Fatal, bug.Error())
}

// The files may be in an unknown state after a fatal error, so nothing may move or delete them.
func TestReplica_NoActivityActsAfterAFatalError(t *testing.T) {
	b := newBench(t, 1)
	m := b.elect()
	r := b.nodes[m]
	r.divergence.resetLabel = "diverged"
	r.exit(errors.New("the first error"))
	r.exit(errors.New("a consequence"))
	for range 2 {
		out := r.Flush(b.now.Add(time.Minute))
		require.EqualError(t, out.Fatal, "the first error")
		require.Empty(t, out.Jobs)
	}
	require.Empty(t, b.sms[m].aside)
}

func TestReplica_EntriesThatWereReadAreNotAppliedOnceTheStoreIsSuspended(t *testing.T) {
	b := newBench(t, 3, uncached)
	m := b.elect()
	f := (m + 1) % 3
	b.hold[f] = true
	for _, update := range []string{"first", "second", "third"} {
		b.nodes[m].Submit(Request{Update: []byte(update), Tag: update})
		b.iterateWithout(JobApply, f, 300)
	}
	b.runHeld(f, JobApply)
	b.until("a read of the log", func() bool { return b.holds(JobRead, f) })
	b.nodes[f].divergence.resetLabel = "diverged"
	b.runHeld(f, JobRead)
	b.flush(f)
	require.False(t, b.holds(JobApply, f))
}
