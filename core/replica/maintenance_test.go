package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// small configures logs that roll, frequent checkpoints, and no retention.
func small(freeze int) func(*bench) {
	return func(b *bench) {
		b.freeze = freeze
		b.configure = func(_ int, c *Config) {
			c.TLogMaxEntries, c.LogCacheBytes = 5, 1
			c.Retention = tlog.Retention{}
		}
	}
}

func (b *bench) write(m, from, count int) {
	for k := from; k < from+count; k++ {
		require.NoError(b.t, b.submit(m, fmt.Sprintf("u%04d", k)).Err)
	}
}

func (b *bench) pass(d time.Duration) {
	for end := b.now.Add(d); b.now < end; {
		b.iterate()
	}
}

func (b *bench) status(k int) Status { return b.nodes[k].Status(b.now) }

func TestReplica_ARestartReplaysFromTheCheckpointOnly(t *testing.T) {
	b := newBench(t, 1, small(10))
	b.elect()
	b.write(0, 0, 35)
	b.until("a checkpoint", func() bool { return b.status(0).Checkpoint >= 30 })
	b.kill(0)
	b.open(0)
	st := b.status(0)
	require.GreaterOrEqual(t, st.ReplayFrom, core.Instance(30))
	b.elect()
	require.Equal(t, 36, b.submit(0, "last").Result)
}

func TestReplica_TheMasterProposesAFreezePointForOldChanges(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.write(m, 0, 3)
	b.until("a checkpoint on every node", func() bool {
		return !slices.ContainsFunc(b.nodes, func(r *Replica) bool { return r.Status(b.now).Checkpoint == 0 })
	})
	at := b.status(m).Checkpoint
	for k := range b.nodes {
		require.Equal(t, at, b.status(k).Checkpoint, "freeze points are the same everywhere")
	}
	b.pass(2 * DefaultCheckpointPeriod)
	require.Equal(t, at, b.status(m).Checkpoint, "nothing changed, so nothing is written")
}

func TestReplica_TheLogIsCutBelowTheOlderCheckpoint(t *testing.T) {
	b := newBench(t, 3, small(10))
	m := b.elect()
	b.write(m, 0, 100)
	b.until("a short log", func() bool { return b.status(m).Log.First > 50 })
	st := b.status(m)
	require.LessOrEqual(t, st.Log.First, st.OlderCheckpoint+1, "a restart from the older checkpoint needs the rest")
}

func TestReplica_ANodeThatWasAwayTooLongGetsASnapshot(t *testing.T) {
	b := newBench(t, 3, small(10))
	m := b.elect()
	b.write(m, 0, 10)
	away := (m + 1) % 3
	b.kill(away)
	b.write(m, 10, 100)
	b.pass(2 * feedHold)
	b.write(m, 110, 30)
	b.until("a short log", func() bool { return b.status(m).Log.First > 60 })
	b.open(away)
	b.until("caught up", func() bool { return len(b.sms[away].Updates) == 140 })
	require.True(t, b.sms[away].imported)
	require.Equal(t, uint64(1), b.status(away).Install.Done)
	for range 3 { // the node votes, restarts and leads like any other
		b.kill(away)
		b.open(away)
		b.until("caught up again", func() bool { return len(b.sms[away].Updates) >= 140 })
	}
	b.kill(m)
	require.NoError(t, b.submit(b.elect(), "more").Err)
}

// A wiped node asks for the first instance until it has a snapshot, which may never reach it.
func TestReplica_APeerThatAsksForRemovedEntriesPinsNoLog(t *testing.T) {
	b := newBench(t, 3, small(10))
	m := b.elect()
	away := core.Seat((m + 1) % 3)
	b.kill(int(away))
	b.write(m, 0, 60)
	b.until("a short log", func() bool { return b.status(m).Log.First > 20 })
	asks := core.Envelope{From: away, To: core.Seat(m), Cluster: b.nodes[m].node.Cluster(), Msg: &core.Fetch{From: 1, Through: 1}}
	for k := range 60 {
		b.nodes[m].Deliver(b.now, asks)
		b.write(m, 60+k, 1)
		b.pass(50 * time.Millisecond)
	}
	require.Greater(t, b.status(m).Log.First, core.Instance(60))
}

// The requested entries may have been removed while they were being read.
func TestReplica_APeerThatIsOfferedASnapshotPinsNoLog(t *testing.T) {
	b := newBench(t, 3, small(10))
	m := b.elect()
	b.write(m, 0, 30)
	b.until("a checkpoint", func() bool { return b.status(m).Checkpoint > 5 })
	r, peer := b.nodes[m], core.Seat((m+1)%3)
	r.feeder.noteFeed(peer, 5, b.now)
	r.feeder.offerSnapshot(core.Feed{Envelope: core.Envelope{To: peer}, From: 5})
	require.Zero(t, r.feeder.fed[peer])
}

func TestReplica_ASnapshotResumesFromAnotherSource(t *testing.T) {
	b := newBench(t, 3, small(10))
	m := b.elect()
	away := (m + 1) % 3
	b.kill(away)
	b.write(m, 0, 120)
	b.until("short logs", func() bool {
		return b.status(m).Log.First > 20 && b.status((m+2)%3).Log.First > 20
	})
	b.open(away)
	b.until("a part of it", func() bool { return b.status(away).Install.Chunks > 30 })
	from := (m + 1 + 1) % 3
	if b.status(away).Install.From == fmt.Sprintf("n%d", m) {
		from = m
	}
	b.kill(from)
	b.pass(20 * time.Second)
	b.open(from)
	b.until("caught up", func() bool { return len(b.sms[away].Updates) == 120 })
	require.LessOrEqual(t, b.status(away).Install.Chunks, uint64(120), "one chunk is one update here: none is fetched twice")
}

// A partly imported snapshot can be as large as a store.
func TestReplica_APartialSnapshotIsDiscardedWhenTheLogOvertakesIt(t *testing.T) {
	b := newBench(t, 1)
	b.elect()
	in := &b.nodes[0].installer
	in.incoming = &journalImport{j: b.sms[0], want: kept{At: b.nodes[0].applier.applied + 1}}
	b.iterate()
	require.NotNil(t, in.incoming, "another source may have the rest")
	b.write(0, 0, 1)
	require.Nil(t, in.incoming)
}

func TestReplica_AManualCollapseReportsItsProgress(t *testing.T) {
	b := newBench(t, 1, func(b *bench) {
		b.configure = func(_ int, c *Config) { c.TLogMaxEntries, c.Retention.Bytes = 5, 1<<30 }
	})
	b.elect()
	b.write(0, 0, 60)
	before := b.status(0).Log.Segments
	require.Greater(t, before, 5)
	b.nodes[0].Collapse(2, "collapse")
	b.until("collapsed", func() bool { _, ok := b.responses["collapse"]; return ok })
	require.NoError(t, b.responses["collapse"].Err)
	require.Equal(t, 1+2+before-2, b.progress["collapse"])
	require.Equal(t, 2, b.status(0).Log.Segments)
	b.nodes[0].Collapse(0, "none")
	b.until("refused", func() bool { return b.responses["none"].Err != nil })
}

// Concurrent requests collapse the log once, to the smallest requested size. Each request receives
// all progress steps, regardless of when it arrived.
func TestReplica_ConcurrentCollapseRequestsRunOnce(t *testing.T) {
	b := newBench(t, 1, func(b *bench) {
		b.configure = func(_ int, c *Config) { c.TLogMaxEntries, c.Retention.Bytes = 5, 1<<30 }
	})
	b.elect()
	b.write(0, 0, 60)
	segments := b.status(0).Log.Segments
	steps := map[string]int{}
	request := func(name string, leave int) {
		steps[name] = 1 + 2 + max(0, b.status(0).Log.Segments-leave)
		b.nodes[0].Collapse(leave, name)
	}
	for k := range 9 {
		request(fmt.Sprint("at once ", k), 4+k%3)
	}
	b.until("removing", func() bool { return b.progress["at once 0"] > 3 })
	request("late", 2)
	b.until("collapsed", func() bool { _, ok := b.responses["late"]; return ok })
	for name, n := range steps {
		require.Contains(t, b.responses, name)
		require.NoError(t, b.responses[name].Err, name)
		require.Equal(t, n, b.progress[name], name)
	}
	require.Equal(t, 2, b.status(0).Log.Segments, "of %d", segments)
	require.Nil(t, b.nodes[0].admin.collapse)
}

func TestReplica_StopLeavesNothingToReplay(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.write(m, 0, 20)
	b.nodes[m].Stop(b.now, "stop")
	b.until("stopped", func() bool { _, ok := b.responses["stop"]; return ok })
	require.False(t, b.nodes[m].Reads().Leased(func() core.Time { return b.now }))
	require.NotEmpty(t, b.status(m).Master, "it has heard from its successor")
	applied := b.status(m).Applied
	require.NoError(t, b.nodes[m].Close())
	require.Zero(t, b.sms[m].live, "views that nobody released")
	b.kill(m)
	b.open(m)
	require.GreaterOrEqual(t, b.status(m).ReplayFrom, applied-1)
}

func TestReplica_ALateCheckpointHoldsApplyBack(t *testing.T) {
	b := newBench(t, 1, small(10))
	b.elect()
	b.hold[0] = true
	for k := range 60 {
		b.nodes[0].Submit(Request{Update: fmt.Appendf(nil, "u%d", k), Tag: k})
		b.iterateWithout(JobCheckpoint, 0, 10)
	}
	st := b.status(0)
	require.True(t, st.Full)
	require.Len(t, b.sms[0].Updates, 30, "one table is frozen, the other is full")
	b.iterateWithout(JobCheckpoint, 0, 3000)
	for k := range 60 { // no update waits for a checkpoint for longer than a lease period
		require.Contains(t, b.responses, k)
		require.Equal(t, k >= 30, b.responses[k].Err != nil, "%d: %v", k, b.responses[k].Err)
	}
	b.hold[0] = false
	b.until("free memory", func() bool { return !b.status(0).Full })
	require.NoError(t, b.submit(0, "more").Err)
}

// An update that was proposed before the node noticed the lack of space also gets a response in
// time. Its outcome is unknown to the client, because it is chosen and applied later.
func TestReplica_ALateCheckpointLeavesTheOutcomeOfAProposalUnknown(t *testing.T) {
	b := newBench(t, 1, small(10))
	b.elect()
	b.hold[0] = true
	submit := func(k int) { b.nodes[0].Submit(Request{Update: fmt.Appendf(nil, "u%d", k), Tag: k}) }
	for k := range 29 {
		submit(k)
		b.iterateWithout(JobCheckpoint, 0, 10)
	}
	for _, k := range []int{29, 30} { // both in flight before the one that fills the table is applied
		submit(k)
		b.iterate()
	}
	b.iterateWithout(JobCheckpoint, 0, 1000)
	require.Contains(t, b.responses, 29)
	require.NotContains(t, b.responses, 30, "it may have space yet")
	b.iterateWithout(JobCheckpoint, 0, 2000)
	require.ErrorIs(t, b.responses[30].Err, ErrOutcomeUnknown)
	require.Len(t, b.sms[0].Updates, 30)
	b.hold[0] = false
	b.until("free memory", func() bool { return len(b.sms[0].Updates) == 31 })
}

func TestReplica_AnUnreadSnapshotIsReleased(t *testing.T) {
	b := newBench(t, 3, small(10))
	m := b.elect()
	away := (m + 1) % 3
	b.kill(away)
	b.write(m, 0, 120)
	b.until("short logs", func() bool { return b.status(m).Log.First > 20 && b.status((m+2)%3).Log.First > 20 })
	b.open(away)
	exports := func() int { return b.status(m).Exports + b.status((m+2)%3).Exports }
	b.until("a part of it", func() bool { return exports() > 0 })
	b.until("caught up", func() bool { return len(b.sms[away].Updates) == 120 })
	b.pass(2 * exportIdle)
	require.Zero(t, exports(), "it would keep pages and log for ever")
}

// After a restart, both checkpoints may hold the current state although this process wrote neither.
// Nothing can be removed then, and the request reports this.
func TestReplica_CollapseCompletesEvenIfNothingCanBeRemoved(t *testing.T) {
	b := newBench(t, 2)
	m := b.elect()
	b.write(m, 0, 3)
	other := 1 - m
	for range 2 {
		b.nodes[other].Collapse(1, b.now)
		tag := b.now
		b.until("collapsed", func() bool { _, ok := b.responses[tag]; return ok })
	}
	st := b.status(other)
	require.Equal(t, st.Checkpoint, st.OlderCheckpoint)
	b.kill(m)
	b.kill(other)
	b.open(other) // alone, so it applies nothing
	b.nodes[other].Collapse(1, "again")
	b.until("a response", func() bool { _, ok := b.responses["again"]; return ok })
	require.NoError(t, b.responses["again"].Err)
}

// Under load, the free space is checked while entries are being applied.
func TestReplica_ADiskThatFillsUnderLoadIsNoticedInTime(t *testing.T) {
	b := newBench(t, 1)
	b.elect()
	b.write(0, 0, 3)
	b.disks[0].SetCapacity(b.disks[0].Used() + 1<<20) // less than a segment
	b.nodes[0].Submit(Request{Update: []byte("x"), Tag: "x"})
	b.hold[0] = true
	for k := 0; !b.nodes[0].applier.busy() && k < 100; k++ { // finish the sync, and hold the apply job
		b.iterate()
		b.runHeld(0, JobSync)
	}
	require.True(t, b.nodes[0].applier.busy())
	b.pass(2 * spaceCheckInterval)
	b.runHeld(0, JobMaintenance)
	require.False(t, b.nodes[0].space.low, "the state machine can't be asked what it needs")
	b.runHeld(0, JobApply)
	require.True(t, b.nodes[0].space.low)
	b.hold[0] = false
	b.nodes[0].Submit(Request{Update: []byte("grows"), Tag: "grows"})
	b.nodes[0].Submit(Request{Update: []byte("-key"), Tag: "shrinks"})
	b.until("both responses", func() bool { return len(b.responses) >= 6 })
	require.ErrorIs(t, b.responses["grows"].Err, ErrDiskFull)
	require.NoError(t, b.responses["shrinks"].Err)
}

// The log and the store may be on separate disks. The free space of each is compared with its own
// expected growth.
func TestReplica_GrowthNeedsSpaceOnBothDisks(t *testing.T) {
	b := newBench(t, 1)
	b.elect()
	store := simdisk.NewMem(0)
	b.sms[0].d, b.sms[0].needs = store, 10*DefaultTLogMaxSize
	for _, c := range []struct {
		log, store int64 // free space, in segments
		low        bool
	}{{2, 20, false}, {2, 5, true}, {2, 20, false}, {0, 20, true}} {
		b.disks[0].SetCapacity(b.disks[0].Used() + c.log*DefaultTLogMaxSize + 1)
		store.SetCapacity(c.store * DefaultTLogMaxSize)
		b.pass(2 * spaceCheckInterval)
		require.Equal(t, c.low, b.status(0).DiskLow, "%+v", c)
	}
}

// After a checkpoint, the space that it has used is neither needed nor free.
func TestReplica_FreeSpaceIsMeasuredAfterACheckpoint(t *testing.T) {
	b := newBench(t, 1, small(10))
	b.elect()
	b.write(0, 0, 9)
	next := b.nodes[0].space.checkAt
	b.until("a look at the disk", func() bool { return b.nodes[0].space.checkAt != next })
	b.disks[0].SetCapacity(b.disks[0].Used() + 1<<20) // less than a segment
	b.write(0, 9, 1)
	b.pass(spaceCheckInterval / 10)
	require.Positive(t, b.status(0).Checkpoint)
	require.True(t, b.status(0).DiskLow)
}

// The other nodes may have space for the updates that the master has to reject.
func TestReplica_AMasterShortOfSpaceHandsOver(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.write(m, 0, 3)
	b.disks[m].SetCapacity(b.disks[m].Used() + 1<<20) // less than a segment
	b.until("another leads", func() bool { return b.nodes[m].node.Role() != core.RoleMaster && b.elect() != m })
	require.True(t, b.nodes[m].space.low)
}

// An installation that fails may nevertheless have replaced the store file.
func TestReplica_ASnapshotThatCannotBeInstalledStopsTheNode(t *testing.T) {
	for _, c := range []struct {
		err   error
		stops bool
	}{{core.ErrSnapshot, false}, {disk.ErrFull, false}, {simdisk.ErrSync, true}} {
		b := newBench(t, 1)
		b.elect()
		r := b.nodes[0]
		r.installer = installer{activityBase: activityBase{r: r}, phase: installFinishing, incoming: &journalImport{j: b.sms[0]},
			retryAt: core.Never}
		if r.node.Role() == core.RoleMaster { // a master never installs a snapshot, so it must step down
			r.step(b.now, core.DropMaster{})
		}
		r.installer.finishInstall(b.now, c.err)
		require.Equal(t, c.stops, r.phase == exiting, "%v", c.err)
		require.Equal(t, c.stops, r.installer.phase != installIdle)
	}
}

// The file under a view occupies space until the view is released, and an idle node takes no new
// view.
func TestReplica_NoViewIsKeptOfTheStateThatASnapshotReplaces(t *testing.T) {
	b := newBench(t, 1)
	r, j := b.nodes[0], b.sms[0]
	r.publishView(j.View(), 0)
	r.installer = installer{activityBase: activityBase{r: r}, phase: installFinishing, incoming: &journalImport{j: j}}
	r.installer.finishInstall(b.now, nil)
	require.EqualValues(t, 1, r.Status(b.now).Install.Done)
	require.Zero(t, j.viewed)
}

func TestReplica_AHandOverIsTriedUntilSomebodyIsReady(t *testing.T) {
	b := newBench(t, 2)
	m := b.elect()
	b.kill(1 - m)
	b.pass(b.nodes[m].handOverTimeout() + 100*time.Millisecond)
	b.nodes[m].HandOver(b.now, "", "over")
	b.pass(200 * time.Millisecond)
	require.NotContains(t, b.responses, "over", "nobody is heard of, yet")
	b.open(1 - m)
	b.until("handed over", func() bool { _, ok := b.responses["over"]; return ok })
	require.NoError(t, b.responses["over"].Err)
	require.Equal(t, 1-m, b.elect())
	b.nodes[m].HandOver(b.now, "nobody", "wrong")
	b.nodes[m].HandOver(b.now, "", "follower")
	b.until("refused", func() bool { return b.responses["wrong"].Err != nil && b.responses["follower"].Err != nil })
}

func TestReplica_HandsOverToTheNamedNode(t *testing.T) {
	b := newBench(t, 3)
	for _, to := range []int{0, 1, 2, 0} {
		m := b.elect()
		if m == to {
			continue
		}
		b.nodes[m].HandOver(b.now, fmt.Sprintf("n%d", to), to)
		b.until("a response", func() bool { _, ok := b.responses[to]; return ok })
		require.NoError(t, b.responses[to].Err)
		require.Equal(t, to, b.elect())
		delete(b.responses, to)
	}
}

func TestReplica_DropMasterStepsDownThoughNobodyTakesOver(t *testing.T) {
	b := newBench(t, 2)
	m := b.elect()
	b.kill(1 - m)
	b.pass(b.nodes[m].handOverTimeout() + 100*time.Millisecond)
	b.nodes[m].HandOver(b.now, "", "over")
	b.nodes[m].DropMaster(b.now, "drop")
	b.until("both ended", func() bool { return len(b.responses) == 2 })
	require.Error(t, b.responses["over"].Err)
	require.NoError(t, b.responses["drop"].Err)
	require.False(t, b.nodes[m].Reads().Leased(func() core.Time { return b.now }))
}

func TestReplica_ANewBallotOfTheSameMasterIsNoChangeOfMaster(t *testing.T) {
	b := newBench(t, 2, func(b *bench) { b.configure = func(_ int, c *Config) { c.Core.Seats[1].Witness = true } })
	m := b.elect()
	ballot := b.status(m).Ballot
	b.nodes[m].DropMaster(b.now, "drop")
	b.until("it leads again", func() bool { return b.status(m).Serving && b.status(m).Ballot != ballot })
	for k := range b.nodes {
		require.EqualValues(t, 1, b.status(k).MastersSeen)
	}
}

func TestReplica_QueuedUpdatesFailWhenTheMasterStepsDown(t *testing.T) {
	b := newBench(t, 2, func(b *bench) { b.configure = func(_ int, c *Config) { c.Core.Seats[1].Witness = true } })
	m := b.elect()
	b.hold[1-m] = true
	for k := range core.DefaultAlpha + 1 {
		b.nodes[m].Submit(Request{Update: []byte("u"), Tag: k})
		b.iterate()
	}
	b.nodes[m].DropMaster(b.now, "drop")
	b.until("it steps down", func() bool { _, ok := b.responses["drop"]; return ok })
	require.ErrorIs(t, b.responses[core.DefaultAlpha].Err, ErrNotMaster, "in the same iteration: the next may be far")
}

func TestReplica_AFollowersLateCheckpointHoldsItsApplyBackOnly(t *testing.T) {
	b := newBench(t, 3, small(10))
	m := b.elect()
	late := (m + 1) % 3
	b.hold[late] = true
	for k := range 60 {
		b.nodes[m].Submit(Request{Update: fmt.Appendf(nil, "u%d", k), Tag: k})
		b.iterateWithout(JobCheckpoint, late, 10)
	}
	require.Len(t, b.responses, 60)
	require.Len(t, b.sms[late].Updates, 30)
	require.Greater(t, b.status(late).Commit, b.status(late).Applied+20)
	b.hold[late] = false
	b.until("caught up", func() bool { return len(b.sms[late].Updates) == 60 })
}

// Moving pages in the store file pauses after a checkpoint, because under load the next checkpoint
// soon reuses them. That next checkpoint does not wait.
func TestReplica_StoreMaintenancePausesAfterACheckpoint(t *testing.T) {
	b := newBench(t, 1, small(10))
	b.elect()
	b.hold[0] = true
	fill := func(name string) {
		for k := range 10 {
			b.nodes[0].Submit(Request{Update: fmt.Appendf(nil, "%s%d", name, k), Tag: name + fmt.Sprint(k)})
			b.iterateWithout(JobCheckpoint, 0, 10)
		}
	}
	for _, name := range []string{"a", "b"} { // the second falls into the pause after the first
		fill(name)
		require.True(t, b.holds(JobCheckpoint, 0), name)
		b.iterateWithout(JobCheckpoint, 0, 300)
		b.sms[0].chores = 1
		b.runHeld(0, JobCheckpoint)
		b.iterateWithout(JobCheckpoint, 0, 500)
		require.False(t, b.holds(JobCheckpoint, 0), "it rests")
	}
	b.iterateWithout(JobCheckpoint, 0, 2000)
	require.True(t, b.holds(JobCheckpoint, 0), "and goes on")
}

// Under load, each slice of a checkpoint is followed by a pause of the same length. There are no
// pauses if the memory is full, even if each slice frees a little.
func TestReplica_ACheckpointThatUpdatesWaitForMakesNoPauses(t *testing.T) {
	for updates, pauses := range map[int]bool{10: true, 60: false} { // the cases are independent
		b := newBench(t, 1, small(10))
		b.elect()
		b.hold[0], b.sms[0].parts = true, 3
		for k := range updates {
			b.nodes[0].Submit(Request{Update: fmt.Appendf(nil, "u%d", k), Tag: k})
			b.iterateWithout(JobCheckpoint, 0, 2)
		}
		b.iterateWithout(JobCheckpoint, 0, 40) // the duration of the slice
		require.Equal(t, !pauses, b.status(0).Full, "%d updates", updates)
		b.runHeld(0, JobCheckpoint)
		b.flush(0)
		require.Equal(t, pauses, !b.holds(JobCheckpoint, 0), "%d updates", updates)
		b.iterateWithout(JobCheckpoint, 0, 200)
		require.True(t, b.holds(JobCheckpoint, 0), "it goes on")
	}
}

// Offering a snapshot for a few entries would make the peer replace its whole state.
func TestReplica_AFeedIsRetriedWhenItsEntriesMovedDuringTheRead(t *testing.T) {
	b := newBench(t, 3, small(1000))
	m := b.elect()
	b.write(m, 0, 30)
	r := b.nodes[m]
	feed := core.Feed{Envelope: core.Envelope{From: core.Seat(m), To: core.Seat((m + 1) % 3)}, From: 20, Through: 25}
	read := r.log.NextRead(feed.From, feed.Through, feedBytes)
	before := b.status(m).Log.Segments
	install := r.log.NextInstall(10, nil)
	install.Run()
	require.NoError(t, r.log.FinishInstall(install))
	b.until("the old segments are gone", func() bool { return b.status(m).Log.Segments < before })
	read.Run()
	r.feeder.finishFeed(b.now, feed, read)
	require.Empty(t, r.output.Send, "no offer")
	require.Len(t, r.output.Jobs, 1, "it is read again")
	r.output.Jobs[0].run()
	r.output.Jobs[0].finish(b.now)
	require.Len(t, r.output.Send, 1)
	require.IsType(t, &core.Entries{}, r.output.Send[0].Msg)
	require.Equal(t, feed.From, r.output.Send[0].Msg.(*core.Entries).Entries[0].Instance)
}

// The age of changes counts from when they were made, regardless of which node is master when their
// checkpoint is due.
func TestReplica_AFollowerRemembersHowLongChangesHaveWaited(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.write(m, 0, 1)
	r := b.nodes[(m+1)%3]
	b.until("a change", func() bool { return r.freezer.dirtySince != core.Never })
	since := r.freezer.dirtySince
	r.freezer.tick(since.Add(DefaultCheckpointPeriod))
	require.Equal(t, since, r.freezer.dirtySince)
}

// Entries that arrive at regular intervals could otherwise coincide with every attempt.
func TestReplica_APeriodicCheckpointWaitsOnlyUntilTheRunningApplyEnds(t *testing.T) {
	b := newBench(t, 1)
	m := b.elect()
	b.write(m, 0, 1)
	r := b.nodes[m]
	b.hold[m] = true
	r.Submit(Request{Update: []byte("late"), Tag: "late"})
	b.iterateWithout(JobApply, m, 20)
	require.True(t, r.applier.busy())
	r.freezer.dirtySince = b.now.Add(-DefaultCheckpointPeriod)
	b.iterateWithout(JobApply, m, 1)
	require.Greater(t, r.freezer.due(b.now), b.now, "the wait must not be a busy loop")

	b.hold[m] = false
	b.pass(time.Second)
	require.Positive(t, b.status(m).Checkpoint)
}

// Each backup requests a checkpoint, which only its own node writes.
func TestReplica_RequestedCheckpointsOfTheMasterDoNotPostponeThoseOfFollowers(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	for k := range 3 {
		b.write(m, k, 1)
		b.nodes[m].Checkpoint(k)
		b.pass(DefaultCheckpointPeriod * 2 / 5)
		require.NoError(t, b.await(k).Err)
	}
	require.Positive(t, b.status((m+1)%3).Checkpoint)
}

func TestReplica_DropMasterCompletesWhenTheNextMasterServes(t *testing.T) {
	b := newBench(t, 3, func(b *bench) { b.configure = func(_ int, c *Config) { c.Core.Preferred = 0b001 } })
	b.until("the preferred node leads", func() bool { return b.master() == 0 })
	b.pass(time.Second)
	b.nodes[0].DropMaster(b.now, "drop")
	b.until("the response", func() bool { _, ok := b.responses["drop"]; return ok })
	require.Positive(t, b.master(), "another node serves")
	b.until("the preferred node is back", func() bool { return b.master() == 0 })
}

func TestReplica_TheMasterKnowsTheProgressOfAllNodes(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.pass(time.Second)
	gone, before := (m+1)%3, b.status(m).Commit
	b.kill(gone)
	b.write(m, 0, 5)
	for k, heard := range b.status(m).Protocol.LastKnown {
		require.Equal(t, map[bool]core.Instance{true: before, false: before + 5}[k == gone], heard.Instance, heard.Name)
	}
	require.Len(t, b.status(m).Protocol.LastKnown, 3)
}

func TestReplica_OnlyAMostlyUnusedStoreShrinksDuringTheCooldown(t *testing.T) {
	for _, c := range []struct {
		used, unused int64
		shrinks      bool
	}{
		{used: 1 << 30, unused: 2 << 30, shrinks: true},
		{used: 3 << 30, unused: 2 << 30},
		{used: 1 << 20, unused: 100 << 20},
	} {
		b := newBench(t, 1)
		b.sms[0].size = c.used
		b.sms[0].unused = c.unused
		b.sms[0].chores = 3
		b.pass(maxCooldown / 10)
		require.Equal(t, c.shrinks, b.sms[0].chores == 0, "%+v", c)
	}
}

func TestReplica_AShrinkCompletesWhenTheStoreHasNoMoreToDo(t *testing.T) {
	b := newBench(t, 1)
	b.write(b.elect(), 0, 3)
	began := b.now
	b.nodes[0].Shrink("shrink")
	b.until("the response", func() bool { _, ok := b.responses["shrink"]; return ok })
	require.Zero(t, b.sms[0].chores)
	require.EqualValues(t, 4, b.status(0).Slices, "the checkpoint, and what the store had to move")
	require.Less(t, b.now.Sub(began), time.Second, "without a rest")
}

func TestReplica_AShrinkDoesNotWaitForTheCooldownAfterARebuild(t *testing.T) {
	b := newBench(t, 3)
	master := b.elect()
	b.write(master, 0, 3)
	r := b.nodes[(master+1)%3]
	r.admin.beginShrinking(b.now, "shrink")
	r.rebuild(b.now)
	b.pass(maxCooldown / 10)
	require.Contains(t, b.responses, "shrink")
}

// A collapse keeps the entries of a silent peer only briefly. That shorter limit must no longer apply once
// the collapse has ended.
func TestCollapse_DoesNotShortenTheHoldForAPeerAfterItsEnd(t *testing.T) {
	b := newBench(t, 3, small(10))
	m := b.elect()
	r := b.nodes[m]
	r.feeder.fed[(m+1)%3] = feedProgress{from: 1, sentAt: b.now, advancedAt: b.now}
	b.write(m, 0, 100)
	b.pass(r.node.DiskTimeout())
	r.Collapse(1000, "collapse")
	require.NoError(t, b.await("collapse").Err)
	b.pass(time.Second)
	require.EqualValues(t, 1, b.status(m).Log.Base)
}

func TestMaintenance_CompressionPausesUnlessSpaceIsShort(t *testing.T) {
	const jobTime = 20 * time.Millisecond
	for short, pause := range map[bool]time.Duration{false: compressionPauseFactor * jobTime, true: 0} {
		b := newBench(t, 1, func(b *bench) {
			b.freeze = 10
			b.configure = func(_ int, c *Config) {
				c.TLogMaxEntries = 5
				c.Compress = true
				c.Retention = tlog.DefaultRetention
			}
		})
		b.elect()
		b.write(0, 0, 40)
		r := b.nodes[0]
		var job *tlog.MaintenanceJob
		for job == nil || job.Kind() != tlog.MaintenanceCompress {
			job = r.log.NextMaintenance(r.maintenance.logNeededFrom(b.now), r.cfg.Retention)
			require.NotNil(t, job)
			job.Run()
			r.space.short = short
			r.maintenance.finish(b.now, job, jobTime)
		}
		require.Equal(t, b.now.Add(pause), r.maintenance.dueAt)
	}
}
