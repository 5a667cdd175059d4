package replica

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// uncached makes every node keep its whole log and read entries from the disk.
func uncached(b *bench) {
	b.configure = func(_ int, c *Config) {
		c.LogCacheBytes = 1
		c.Retention = tlog.Retention{Bytes: 1 << 40}
	}
}

// locate returns the segment and the offset at which the log of node k holds text.
func (b *bench) locate(k int, text string) (path string, offset int64) {
	names, err := b.disks[k].List("tlog")
	require.NoError(b.t, err)
	for _, name := range names {
		size, _ := b.disks[k].DurableSize("tlog/" + name)
		content, _ := b.disks[k].DurableBytes("tlog/"+name, 0, int(size))
		if at := bytes.Index(content, []byte(text)); at >= 0 {
			return "tlog/" + name, int64(at)
		}
	}
	b.t.Fatalf("%q is not in the log of node %d", text, k)
	return "", 0
}

func (b *bench) corruptRecord(k int, update string) {
	path, offset := b.locate(k, update)
	require.NoError(b.t, b.disks[k].Flip(path, offset, 1))
}

func (b *bench) awaitLogRepair(k int) {
	b.t.Helper()
	b.until("the repair of the log", func() bool { return b.nodes[k].repair.log.repairs > 0 })
}

func (b *bench) awaitUpdate(k int, update string) {
	b.t.Helper()
	b.until("the update "+update, func() bool { return slices.Contains(b.sms[k].Updates, update) })
}

func TestRepair_ADamagedNodeDoesNotConfirmADiscard(t *testing.T) {
	for name, damaged := range map[string]func(r *Replica) *fileRepair{
		"log":   func(r *Replica) *fileRepair { return &r.repair.log.fileRepair },
		"store": func(r *Replica) *fileRepair { return &r.repair.store.fileRepair },
	} {
		b := newBench(t, 3)
		m := b.elect()
		b.write(m, 0, 3)
		b.pass(1500 * time.Millisecond)
		f := (m + 1) % 3
		confirms := func() bool {
			b.mail = append(b.mail, b.nodes[m].node.Address(core.Seat(f), &core.IntactQuery{Commit: 1}))
			b.iterate()
			return slices.ContainsFunc(b.mail, func(env core.Envelope) bool { return env.Msg.Kind() == core.KindIntactReply })
		}
		require.True(t, confirms(), name)
		r := b.nodes[f]
		damaged(r).noteDamage(b.now, errors.New("damage"), false)
		damaged(r).retryAt = core.Never
		b.flush(f)
		require.False(t, confirms(), name)
	}
}

// The follower has the update "held" and lacks "missed". The master reads the first in order to
// compare branches, and the second in order to send it.
func TestRepair_ARecordThatIsReadForAPeerIsRepaired(t *testing.T) {
	for _, update := range []string{"held", "missed"} {
		t.Run(update, func(t *testing.T) {
			b := newBench(t, 3, uncached)
			m := b.elect()
			f := (m + 1) % 3
			b.submit(m, "held")
			b.pass(1500 * time.Millisecond)
			b.kill(f)
			b.submit(m, "missed")
			b.submitMany("later", 200) // more than the checksums that a node keeps in memory
			b.kill((m + 2) % 3)
			b.corruptRecord(m, update)
			b.open(f)
			b.awaitLogRepair(m)
			b.awaitUpdate(f, "later199")
			require.NoError(t, b.submit(b.elect(), "after").Err)
		})
	}
}

// blockApply has the master m choose three updates, and corrupts the second one before the follower f applies it.
func (b *bench) blockApply(m, f int) {
	b.hold[f] = true
	for _, update := range []string{"first", "damaged", "last"} {
		b.nodes[m].Submit(Request{Update: []byte(update), Tag: update})
		b.iterateWithout(JobApply, f, 300)
	}
	require.Equal(b.t, b.status(m).Commit, b.status(f).Commit)
	b.corruptRecord(f, "damaged")
	b.hold[f] = false
	b.until("the finding", func() bool { return b.nodes[f].repair.log.blocksApply })
}

func TestRepair_AnUnreadableEntryThatIsNotAppliedYetComesFromAPeer(t *testing.T) {
	b := newBench(t, 3, uncached)
	m := b.elect()
	f := (m + 1) % 3
	b.blockApply(m, f)
	b.awaitUpdate(f, "last")
	b.until("the repair", func() bool { return !b.nodes[f].repair.active() })
	b.kill(f)
	b.open(f)
	b.awaitUpdate(f, "last")
	require.Equal(t, []string{"first", "damaged", "last"}, b.sms[f].Updates)
	require.Equal(t, core.VoteCounts, b.status(f).Vote)
}

func TestRepair_AnUnreadableSectorAboveASnapshotIsWrittenAgain(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	f := (m + 1) % 3
	b.write(m, 0, 3)
	b.pass(1500 * time.Millisecond)
	b.nodes[f].Checkpoint("checkpoint")
	b.await("checkpoint")
	b.submit(m, "above")
	b.pass(1500 * time.Millisecond)
	require.NoError(t, b.disks[f].Unreadable(b.locate(f, "above")))
	b.nodes[f].installer.logBase = b.status(f).Checkpoint
	b.awaitLogRepair(f)
	b.kill(m)
	require.NoError(t, b.submit(b.elect(), "after").Err)
	b.kill(f)
	b.open(f)
	require.Equal(t, core.VoteCounts, b.status(f).Vote)
	b.awaitUpdate(f, "after")
	require.Equal(t, []string{"above", "after"}, b.sms[f].Updates[3:])
}

func TestRepair_ACopyThatIsTooOldIsRepeatedOnlyIfANewCheckpointIsPossible(t *testing.T) {
	for _, c := range []struct {
		readOnly, rebuilding bool
		next                 repairSource
	}{{next: fromCopy}, {readOnly: true, next: fromLog}, {rebuilding: true, next: fromLog}} {
		b := newBench(t, 3)
		r := b.nodes[b.elect()]
		r.rebuilding = c.rebuilding
		s := &r.repair.store
		s.noteDamage(b.now, errors.New("damage"), false)
		s.readOnly = c.readOnly
		s.replacementFailed(b.now, errLogMovedOn)
		require.Equal(t, c.next, s.source, "%+v", c)
	}
}

func TestRepair_DamageThatIsFoundAtTheStartIsCounted(t *testing.T) {
	b := newBench(t, 3, uncached)
	m := b.elect()
	k := (m + 1) % 3
	b.submit(m, "damaged")
	b.submit(m, "later")
	b.pass(1500 * time.Millisecond)
	b.kill(k)
	b.open(k)
	require.Zero(t, b.status(k).Repair.Log.Findings)

	b.corruptRecord(k, "damaged")
	b.kill(k)
	b.open(k)
	require.EqualValues(t, 1, b.status(k).Repair.Log.Findings)
	require.Contains(t, b.status(k).Repair.Log.LastDamage, "corrupt records")
	b.until("the repair", func() bool { return b.status(k).Repair.Log.Repairs > 0 })
	require.Equal(t, core.VoteCounts, b.status(k).Vote)
}

// The node cannot rule out that the damaged entry is an update that the recovery lacks. A rewrite of
// its log must not make it forget that, or that it is obsolete.
func TestSuccession_ANodeWithADamagedLogStaysObsoleteAndKeepsItsFiles(t *testing.T) {
	for _, restartFirst := range []bool{false, true} {
		b := newBench(t, 3, uncached)
		m := b.elect()
		kept := b.submit(m, "kept").Instance
		b.submit(m, "damaged")
		b.pass(1500 * time.Millisecond)
		disk := b.status(m).Incarnation
		b.kill((m + 1) % 3)
		b.kill((m + 2) % 3)
		b.corruptRecord(m, "damaged")
		if restartFirst {
			b.kill(m)
			b.open(m)
		}
		for range 2 {
			b.announceRecovery(m, core.Recovery{Through: kept})
			b.pass(3 * time.Second)
			require.Equal(t, disk, b.status(m).Incarnation)
			require.Contains(t, b.status(m).Wait.Detail, "keeps its files, because")
			if !restartFirst {
				b.nodes[m].repair.noteLogError(b.now, tlog.ErrDamaged)
				b.awaitLogRepair(m)
			}
			b.kill(m)
			b.open(m)
			require.Equal(t, core.VoteObsolete, b.status(m).Vote)
		}
		require.Equal(t, restartFirst, !slices.Contains(b.sms[m].Updates, "damaged"))
	}
}

// restartIdle restarts node k with both checkpoints at the applied instance. No entry is chosen afterwards.
func (b *bench) restartIdle(k int) {
	b.pass(1500 * time.Millisecond)
	b.nodes[k].Collapse(1000, "collapse")
	require.NoError(b.t, b.await("collapse").Err)
	b.kill(k)
	b.open(k)
	b.pass(3 * time.Second)
}

func TestRepair_TheDigestsOfAnIdleNodeAreComparedAfterARestart(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.write(m, 0, 3)
	follower := (m + 1) % 3
	b.restartIdle(follower)
	chains, _ := b.nodes[follower].node.Compared()
	require.Positive(t, chains)
}

func TestRepair_TheLogOfAnIdleNodeIsRepairedAfterARestart(t *testing.T) {
	for name, checkpointsHelp := range map[string]bool{"with a checkpoint": true, "with a snapshot": false} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, 3, uncached)
			m := b.elect()
			f := (m + 1) % 3
			b.submit(m, "damaged")
			b.submit(m, "later")
			b.restartIdle(f)
			b.sms[f].wrote = !checkpointsHelp
			b.corruptRecord(f, "damaged")
			b.nodes[f].repair.noteLogError(b.now, tlog.ErrDamaged)
			if !checkpointsHelp {
				b.until("the escalation", func() bool { return b.status(f).Repair.NeedsSnapshot })
				require.True(t, b.status(f).Repair.Log.Failing)
			}
			b.awaitLogRepair(f)
			require.Equal(t, checkpointsHelp, b.status(f).Install.Done == 0)
			require.False(t, b.status(f).Repair.Stuck)
		})
	}
}

func TestRepair_AStoreThatCannotBeRebuiltLocallyComesFromAPeer(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	f := (m + 1) % 3
	b.write(m, 0, 3)
	b.nodes[f].repair.store.noteDamage(b.now, errors.New("damage"), false)
	b.until("the escalation", func() bool { return b.status(f).Repair.Store.Failing })
	b.until("the repair", func() bool { return !b.nodes[f].repair.active() })
	require.EqualValues(t, 1, b.status(f).Install.Done)
}

func TestRepair_ANodeWithoutPeersReportsItsFailuresAndKeepsTrying(t *testing.T) {
	b := newBench(t, 1)
	m := b.elect()
	b.write(m, 0, 3)
	s := &b.nodes[m].repair.store
	s.noteDamage(b.now, errors.New("damage"), false)
	for range 2 {
		b.until("the escalation", func() bool { return s.source == fromPeers })
		require.True(t, b.status(m).Repair.Stuck)
		require.True(t, b.status(m).Repair.Store.Failing)
		b.until("a return to the node's own data", func() bool { return s.source != fromPeers })
	}
	require.NoError(t, b.submit(m, "still served").Err)
}

func TestRepair_WaitingForSpaceOrForPeersIsNoFailure(t *testing.T) {
	b := newBench(t, 3)
	r := b.nodes[b.elect()]
	r.repair.log.noteDamage(b.now, tlog.ErrDamaged, false)
	r.repair.store.noteDamage(b.now, errors.New("damage"), false)
	for range persistentFailures {
		r.repair.log.retryRewrite(b.now, disk.ErrFull)
		r.repair.log.retryRewrite(b.now, tlog.ErrDamaged)
		r.repair.log.retryRewrite(b.now, &tlog.UnavailableError{Instance: r.applier.applied + 1})
		r.repair.store.replacementFailed(b.now, disk.ErrFull)
		r.repair.store.replacementFailed(b.now, errStateInDoubt)
	}
	status := r.repair.status()
	require.False(t, status.Failing())
	require.False(t, status.NeedsSnapshot)

	for range persistentFailures {
		r.repair.log.retryRewrite(b.now, tlog.ErrForeign)
	}
	status = r.repair.status()
	require.True(t, status.Stuck)
	require.False(t, status.NeedsSnapshot, "no snapshot would make the directory writable")
}

// A reopen would discard the entries in memory, and no peer could send the unreadable one afterwards.
func TestRepair_ANodeReopensItsLogOnlyOnceAPeerHasResponded(t *testing.T) {
	b := newBench(t, 3, uncached)
	m := b.elect()
	f := (m + 1) % 3
	b.blockApply(m, f)
	b.drops = func(env core.Envelope) bool { return env.To == core.Seat(f) }
	b.pass(2 * snapshotPatience * b.nodes[f].cfg.Core.LeasePeriod)
	require.True(t, b.status(f).Repair.NeedsSnapshot)
	require.Empty(t, b.reopens)

	b.drops = func(env core.Envelope) bool {
		if chunk, ok := env.Msg.(*core.SnapshotChunk); ok {
			chunk.Gone = true
		}
		return false
	}
	b.awaitUpdate(f, "last")
	require.Len(t, b.reopens, 1)
}

func TestRepair_ANodeThatAwaitsASnapshotFetchesItAfterLosingBothFiles(t *testing.T) {
	b := newBench(t, 3, uncached)
	m := b.elect()
	f := (m + 1) % 3
	b.submit(m, "gone")
	b.submit(m, "later")
	b.pass(1500 * time.Millisecond)
	b.corruptRecord(f, "gone")
	r := b.nodes[f]
	r.repair.noteLogError(b.now, tlog.ErrMissing)
	r.repair.store.noteDamage(b.now, errStoreLost, true)
	r.halt(b.now)
	b.nodes[m].Checkpoint("snapshot")
	b.until("the repair", func() bool { return !r.repair.active() })
	require.EqualValues(t, 1, b.status(f).Install.Done)
}

// A replay of the log can take much longer than the time after which a skipped source is tried again.
func TestRepair_ThePeersAreAskedAfterASlowAttemptHasFailed(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	f := (m + 1) % 3
	b.write(m, 0, 3)
	r := b.nodes[f]
	s := &r.repair.store
	s.noteDamage(b.now, errors.New("damage"), false)
	b.until("the skipping of the copy", func() bool { return s.source == fromLog })
	s.retryAt = core.Never // stands for the running replay
	b.pass(2 * snapshotPatience * r.cfg.Core.LeasePeriod)
	s.retryAt = b.now
	s.replacementFailed(b.now, tlog.ErrDamaged)
	b.flush(f)
	require.True(t, b.status(f).Install.Running)
}

func TestRepair_AStoreReturnsToItsOwnDataOnceTheLostLogIsWrittenAgain(t *testing.T) {
	b := newBench(t, 1)
	m := b.elect()
	b.write(m, 0, 3)
	p := &b.nodes[m].repair
	p.noteLogError(b.now, tlog.ErrMissing)
	p.log.retryRewrite(b.now, disk.ErrFull)
	p.store.noteHalted(b.now, core.ErrStoreDamaged, false)
	b.flush(m)
	require.Equal(t, fromPeers, p.store.source)
	b.awaitLogRepair(m)
	b.until("an attempt with the node's own data", func() bool { return p.store.failure != "" })
}

// The lost log is not written again until the store is moved aside, so the move must not wait for the log.
func TestRepair_ALostLogDoesNotKeepADivergedSnapshotInPlace(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	f := (m + 1) % 3
	b.write(m, 0, 3)
	b.pass(1500 * time.Millisecond)
	r := b.nodes[f]
	r.Checkpoint("checkpoint")
	b.await("checkpoint")
	r.installer.logBase = b.status(f).Checkpoint
	r.repair.noteLogError(b.now, tlog.ErrMissing)
	r.divergence.resetLabel = "diverged"
	b.awaitLogRepair(f)
	require.Equal(t, []string{"diverged"}, b.sms[f].aside)
	b.submit(m, "after")
	b.nodes[m].Checkpoint("snapshot")
	b.awaitUpdate(f, "after")
	b.kill(f)
	b.open(f)
	b.awaitUpdate(f, "after")
	require.Equal(t, core.VoteCounts, b.status(f).Vote)
}
