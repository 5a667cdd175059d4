package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// fill extends a queue to its limit.
func fill[T any](t *testing.T, limit int, queue *[]T) {
	*queue = make([]T, limit)
	t.Cleanup(func() { *queue = nil })
}

// responseTo returns the node's immediate response to a request.
func (b *bench) responseTo(k int, tag any) error {
	for _, a := range b.nodes[k].output.Responses {
		if a.Tag == tag {
			return a.Err
		}
	}
	b.t.Fatalf("no response to %v", tag)
	return nil
}

// A full queue immediately rejects the newest request as busy, and queues nothing beyond its limit.
func TestReplica_FullQueuesReportBusy(t *testing.T) {
	b := newBench(t, 1)
	m := b.elect()
	r := b.nodes[m]
	fill(t, MaxWaitingReads, (*[]waitingRead)(&r.reader.masterReads))
	r.Read("read")
	require.ErrorIs(t, b.responseTo(m, "read"), ErrBusy)
	fill(t, MaxWaitingReads, (*[]waitingRead)(&r.reader.localReads))
	r.ReadLocal("local")
	require.ErrorIs(t, b.responseTo(m, "local"), ErrBusy)
	fill(t, MaxQueuedUpdates, &r.proposer.queue.requests)
	r.Submit(Request{Update: []byte("v"), Tag: "update"})
	require.ErrorIs(t, b.responseTo(m, "update"), ErrBusy)
	require.Len(t, r.proposer.queue.requests, MaxQueuedUpdates)

	r.proposer.queue = queue{bytes: MaxQueuedBytes}
	r.proposer.queue.init(&r.cfg.Limits)
	r.Submit(Request{Update: []byte("v"), Tag: "large"})
	require.ErrorIs(t, b.responseTo(m, "large"), ErrBusy)
	r.proposer.queue.bytes = 0
}

// A smaller update does not overtake an earlier update that was rejected, because the client
// resends both to another node.
func TestReplica_NothingOvertakesARefusal(t *testing.T) {
	b := newBench(t, 1)
	m := b.elect()
	r := b.nodes[m]
	r.cfg.Limits.Bytes = 10
	r.Submit(Request{Update: make([]byte, 11), Tag: "large"})
	r.Submit(Request{Update: []byte("v"), Tag: "after it"})
	require.ErrorIs(t, b.responseTo(m, "large"), ErrBusy)
	require.ErrorIs(t, b.responseTo(m, "after it"), ErrBusy)
	require.Empty(t, r.proposer.queue.requests)
	r.Flush(b.now)
	r.Submit(Request{Update: []byte("v"), Tag: "later"})
	require.Len(t, r.proposer.queue.requests, 1, "the refusal is known by now")
}

func TestReplica_AnUpdateWaitsForItsVersion(t *testing.T) {
	b := newBench(t, 1)
	m := b.elect()
	r := b.nodes[m]
	version, _ := r.node.Version()
	r.Submit(Request{Update: []byte("v"), Tag: "newer", NeedsVersion: version + 1})
	require.ErrorIs(t, b.responseTo(m, "newer"), ErrOldVersion)
	require.Empty(t, r.proposer.queue.requests)
	r.Submit(Request{Update: []byte("v"), NeedsVersion: version})
	require.Len(t, r.proposer.queue.requests, 1)
}

// Capacity may be lacking because the memory is full, the disk lags, or the links are slow.
func TestReplica_NoUpdateWaitsLongerThanALeaseForThePipeline(t *testing.T) {
	b := newBench(t, 1)
	m := b.elect()
	r := b.nodes[m]
	b.sms[m].full = true
	r.Submit(Request{Update: []byte("v"), Tag: "update"})
	r.proposer.failLateQueue(b.now)
	due := b.now.Add(r.cfg.Core.LeasePeriod)
	require.LessOrEqual(t, r.nextWake(b.now), due)
	r.Submit(Request{Update: []byte("v"), Tag: "after it"})
	r.proposer.failLateQueue(due.Add(-1))
	require.Empty(t, r.output.Responses)
	r.proposer.failLateQueue(due)
	require.ErrorIs(t, b.responseTo(m, "update"), ErrBusy)
	require.ErrorIs(t, b.responseTo(m, "after it"), ErrBusy)
	require.Equal(t, core.Never, r.proposer.queueDue())
}

// A new master serves no reads before it has applied its backlog, which may stall repeatedly while
// its memory is full.
func TestReplica_NoReadWaitsLongerThanTwoLeases(t *testing.T) {
	b := newBench(t, 1)
	m := b.elect()
	r := b.nodes[m]
	r.reader.masterReads = append(r.reader.masterReads, waitingRead{tag: "first"})
	r.reader.failLate(b.now)
	due := b.now.Add(2 * r.cfg.Core.LeasePeriod)
	require.LessOrEqual(t, r.nextWake(b.now), due)
	r.reader.masterReads = append(r.reader.masterReads, waitingRead{tag: "second"})
	r.reader.failLate(due.Add(-1))
	require.Empty(t, r.output.Responses)
	r.reader.failLate(due)
	require.ErrorIs(t, b.responseTo(m, "first"), ErrBusy)
	require.Len(t, r.reader.masterReads, 1, "each read has its own deadline")
	r.reader.failLate(r.reader.due(b.now))
	require.ErrorIs(t, b.responseTo(m, "second"), ErrBusy)
	require.Equal(t, core.Never, r.reader.due(b.now))
}

// An unverified state is not served, and the waiting reads receive an error.
func TestReplica_AnUnverifiedStateIsNotRead(t *testing.T) {
	b := newBench(t, 1)
	m := b.elect()
	r := b.nodes[m]
	r.Read("waits")
	r.ReadLocal("waits too")
	r.divergence.verdict = core.VerdictUnverified
	r.reader.serve(b.now)
	r.Read("read")
	r.ReadLocal("local")
	for _, tag := range []any{"waits", "waits too", "read", "local"} {
		require.ErrorIs(t, b.responseTo(m, tag), ErrNoView, "%v", tag)
	}
	require.Empty(t, r.reader.masterReads)
	require.Empty(t, r.reader.localReads)
	require.Equal(t, WaitUnverified, r.waitingFor(0).Reason)
	r.divergence.verdict = core.VerdictDiverged
	require.Equal(t, WaitDiverged, r.waitingFor(0).Reason)
	r.divergence.verdict, r.rebuilding = core.VerdictNone, true
	require.Equal(t, WaitNoSnapshotSource, r.waitingFor(0).Reason)
}

// A stop request gets one response, and a second request does not wait for it.
func TestReplica_ASecondStopCompletesAtOnce(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	k := (m + 1) % 3
	b.nodes[k].rebuilding = true // no state to write
	b.nodes[k].Stop(b.now, "first")
	require.NoError(t, b.responseTo(k, "first"))
	b.nodes[k].Stop(b.now, "second")
	require.NoError(t, b.responseTo(k, "second"))
}

// A stop that waits for its checkpoint completes when the state to be written is discarded.
func TestReplica_AStopDoesNotWaitForTheCheckpointOfADiscardedState(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	k := (m + 1) % 3
	b.write(m, 0, 20)
	b.nodes[k].Stop(b.now, "stop")
	b.nodes[k].rebuild(b.now)
	b.until("a response", func() bool { _, ok := b.responses["stop"]; return ok })
}

func TestReadView_BeforeAnythingIsPublished(t *testing.T) {
	var v ReadView
	_, _, ok := v.Local()
	require.False(t, ok)
	require.Zero(t, v.Applied())

	b := newBench(t, 1)
	m := b.elect()
	b.nodes[m].Submit(Request{Update: []byte("v"), Tag: "tag"})
	b.until("a response", func() bool { _, ok := b.responses["tag"]; return ok })
	r := b.nodes[m].Reads()
	require.Equal(t, b.nodes[m].applier.applied, r.Applied())
}

// The least recently used export is closed to open a new snapshot, unless
// all are being read.
func TestExports_TheLeastRecentlyUsedIsClosedForANewOne(t *testing.T) {
	now := core.Time(100 * chunkWait)
	old, young := &openExport{snapshot: &journalExport{}, openedAt: now}, &openExport{snapshot: &journalExport{}, openedAt: now}
	old.noteProgress(now.Add(-2 * chunkWait))
	young.noteProgress(now)
	x := &exporter{open: []*openExport{young, old}}
	require.True(t, x.closeIdlest(now))
	require.Equal(t, []*openExport{young}, x.open)
	require.False(t, x.closeIdlest(now), "it is being read")
	require.Len(t, x.open, 1)
}

// Each key may be as long as an update, so an entry would not fit in a frame together with the
// preceding key.
func TestExports_AChunkHoldsNoKeyButItsEntries(t *testing.T) {
	b := newBench(t, 1)
	r := b.nodes[0]
	r.exporter.open = []*openExport{{snapshot: &journalExport{kept{At: 7}}}}
	r.exporter.onSnapshotFetch(core.Envelope{Msg: &core.SnapshotFetch{Instance: 7, After: make([]byte, 1<<20)}})
	r.exporter.start(b.now)
	job := r.output.Jobs[len(r.output.Jobs)-1]
	job.Run()
	r.Finish(b.now, job)
	require.Less(t, len(core.AppendEnvelope(nil, &r.output.Send[len(r.output.Send)-1])), 1000)
}

// A value either respects the size limit of a batch or consists of one update.
func TestReplica_QueuedUpdatesAreProposedInBoundedBatches(t *testing.T) {
	r := newBench(t, 1).nodes[0]
	for _, c := range []struct{ sizes, want []int }{
		{[]int{core.MaxBatchBytes / 2, core.MaxBatchBytes / 2, 1, 1}, []int{2, 2}},
		{[]int{core.MaxBatchBytes + 1, 1, core.MaxBatchBytes, 2}, []int{1, 1, 1, 1}},
		{make([]int, core.MaxBatchUpdates+1), []int{core.MaxBatchUpdates, 1}},
	} {
		for _, size := range c.sizes {
			r.proposer.queue.requests = append(r.proposer.queue.requests,
				Request{Update: make([]byte, size), Tag: len(r.proposer.queue.requests)})
			r.proposer.queue.bytes += size
		}
		next := 0
		for _, want := range c.want {
			count, bytes := r.proposer.queue.batch(core.MaxBatchUpdates, core.MaxBatchBytes)
			fl, _ := r.proposer.nextProposal(count, bytes)
			require.Len(t, fl.clients, want)
			require.Equal(t, next, fl.clients[0].tag, "in order")
			next += want
		}
		require.Empty(t, r.proposer.queue.requests)
		require.Zero(t, r.proposer.queue.bytes)
	}
}

// A new master may have to apply a long backlog before the updates of its own clients.
func TestReplica_AProposedUpdateGetsAResponseInTime(t *testing.T) {
	r := newBench(t, 1).nodes[0]
	require.Equal(t, core.Never, r.proposer.proposalsDue())
	r.proposer.lastID = 2
	r.proposer.byID[2] = &proposal{Proposed: core.Proposed{RequestID: 2}, clients: []client{{tag: "a"}}, proposedAt: 100}
	due := core.Time(100).Add(r.cfg.Core.LeasePeriod * 3 / 2)
	r.proposer.failLateProposals(due - 1)
	require.Equal(t, due, r.proposer.proposalsDue())
	r.proposer.failLateProposals(due)
	require.ErrorIs(t, r.output.Responses[len(r.output.Responses)-1].Err, ErrOutcomeUnknown)
	require.Equal(t, core.Never, r.proposer.proposalsDue())
}

// An entry of another ballot may contain an identical update from a client of another node. Both
// clients would otherwise believe that they hold the lock.
func TestReplica_AnEntryOfAnotherBallotLeavesTheOutcomeUnknown(t *testing.T) {
	r := newBench(t, 1).nodes[0]
	proposed := core.Proposed{RequestID: 1, Ballot: core.Ballot{Round: 4, Member: 1}, Instance: 9}
	for _, round := range []uint64{4, 5} {
		r.proposer.byID[1] = &proposal{clients: []client{{tag: "a"}}}
		r.proposer.assignInstance(proposed)
		r.proposer.respondToApplied(0, &appliedInstance{instance: 9, ballot: core.Ballot{Round: round, Member: 1},
			results: []Result{"locked"}})
		got := r.output.Responses[len(r.output.Responses)-1]
		require.Equal(t, round == 4, got.Err == nil, "%v", got)
		require.Empty(t, r.proposer.byInstance)
	}
}

// snapshotGone returns the response of n1 to r's outstanding chunk request if the snapshot at instance 5
// no longer exists.
func snapshotGone(r *Replica) core.Envelope {
	return core.Envelope{From: 1, Msg: &core.SnapshotChunk{Instance: 5, Gone: true, Number: r.installer.window.next()}}
}

// A peer whose snapshot fails at a damaged page would otherwise be asked forever, although other
// peers have an intact snapshot.
func TestReplica_ASnapshotSourceThatFailsTwiceIsAbandoned(t *testing.T) {
	b := newBench(t, 3)
	b.elect()
	r := b.nodes[0]
	r.installer.onInstall(b.now, core.SnapshotSource{From: 1, Instance: 5})
	r.installer.onSnapshotChunk(b.now, snapshotGone(r))
	require.Equal(t, installFetching, r.installer.phase, "it may have a newer one")
	r.installer.instance = 6 // the snapshot that it has started to send
	r.installer.onSnapshotChunk(b.now, snapshotGone(r))
	require.Equal(t, installIdle, r.installer.phase)
}

// No other peer may have the rest of that snapshot, so the next source starts from the beginning.
func TestReplica_APartialImportIsDiscardedWhenItsSnapshotIsGone(t *testing.T) {
	b := newBench(t, 3)
	b.elect()
	r := b.nodes[0]
	for _, instance := range []core.Instance{0, 5} { // any snapshot of the source, or the one that it offered
		r.installer.onInstall(b.now, core.SnapshotSource{From: 1, Instance: instance})
		r.installer.incoming = &journalImport{want: kept{At: 5}}
		r.installer.onSnapshotChunk(b.now, snapshotGone(r))
		require.Nil(t, r.installer.incoming)
	}
}
