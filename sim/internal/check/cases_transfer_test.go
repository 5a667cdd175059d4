package check

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// Cases of liveness that concern snapshots, and masters that have stepped down.
var transferCases = []oracle.Case{
	{Flaw: "a follower that needs a snapshot leaves an offer", Run: func(flawed bool) *oracle.Violation {
		before := replica.Status{Role: core.RoleFollower, Applied: 3}
		after := before
		after.Install.Running = !flawed
		return checkOfferAccepted(0, &core.SnapshotOffer{Instance: 9}, &before, &after)
	}},
	{Flaw: "a halted node ignores an offer after its own data has failed it", Run: func(flawed bool) *oracle.Violation {
		s := replica.Status{Role: core.RoleFollower, Rebuilding: true}
		s.Repair.Store.Damage = "a corrupt page"
		s.Repair.NeedsSnapshot = flawed
		return checkOfferAccepted(0, &core.SnapshotOffer{Instance: 9}, &s, &s)
	}},
	{Flaw: "a peer that has no snapshot it can read is asked again", Run: func(flawed bool) *oracle.Violation {
		var t snapshotTransfer
		first := t.CheckRequest(0, 1, &core.SnapshotFetch{})
		t.Unavailable = t.AskedNewest
		return oracle.FirstOf(first, t.CheckRequest(0, oracle.Pick[core.Seat](flawed, 1, 2), &core.SnapshotFetch{}))
	}},
	{Flaw: "a source that has long been silent is asked again", Run: func(flawed bool) *oracle.Violation {
		return checkSourceWait(0, oracle.Pick(flawed, 3*time.Second, 1400*time.Millisecond), 3*time.Second, false)
	}},
	{Flaw: "likewise, by a process that ran all the time", Run: func(flawed bool) *oracle.Violation {
		return checkSourceWait(0, 4*time.Second, 3*time.Second, !flawed)
	}},
	{Flaw: "likewise, for what hasn't come in the same turn", Run: func(flawed bool) *oracle.Violation {
		return fetchFromSilentSource(1, oracle.Pick(flawed, nil, []*replica.Job{{Kind: replica.JobImport}}))
	}},
	{Flaw: "likewise, where no other was asked before", Run: func(flawed bool) *oracle.Violation {
		return fetchFromSilentSource(oracle.Pick[core.Seat](flawed, 1, 2), nil)
	}},
	{Flaw: "a peer whose snapshot came to nothing is asked next", Run: func(flawed bool) *oracle.Violation {
		s := snapshotSource{From: 1}
		s.TransferEnded(0, &replica.Status{})
		return s.CheckFetch(0, oracle.Pick[core.Seat](flawed, 1, 2), &replica.Status{}, 3)
	}},
	{Flaw: "likewise, one that has given no entries since", Run: func(flawed bool) *oracle.Violation {
		s := snapshotSource{From: 1}
		s.TransferEnded(0, &replica.Status{Commit: 7})
		return s.CheckFetch(0, 1, &replica.Status{Commit: oracle.Pick[core.Instance](flawed, 7, 8)}, 3)
	}},
	{Flaw: "likewise, when the others have their turn", Run: func(flawed bool) *oracle.Violation {
		return fetchFromFailedSource(1, oracle.Pick(flawed, 0, nextPeerDelay), oracle.Pick(flawed, 0, nextPeerDelay))
	}},
	{Flaw: "likewise, by a process that ran when it was their turn", Run: func(flawed bool) *oracle.Violation {
		return fetchFromFailedSource(1, oracle.Pick(flawed, nextPeerDelay, 2*nextPeerDelay))
	}},
	{Flaw: "likewise, by a process that lacked entries", Run: func(flawed bool) *oracle.Violation {
		return fetchFromFailedSource(oracle.Pick[core.Instance](flawed, 1, 0), nextPeerDelay)
	}},
	{Flaw: "likewise, before the turn of the others", Run: func(flawed bool) *oracle.Violation {
		return fetchFromFailedSource(0, oracle.Pick(flawed, nextPeerDelay-1, nextPeerDelay))
	}},
	{Flaw: "likewise, one whose snapshot was not installed", Run: func(flawed bool) *oracle.Violation {
		s := snapshotSource{From: 1}
		st := replica.Status{}
		st.Install.Done = oracle.Pick[uint64](flawed, 0, 1)
		s.TransferEnded(0, &st)
		return s.CheckFetch(0, 1, &st, 3)
	}},
	{Flaw: "likewise, after it gave one at once", Run: func(flawed bool) *oracle.Violation {
		s := snapshotSource{From: 1}
		s.Requested(1, 1)
		st := replica.Status{}
		st.Install.Done = oracle.Pick[uint64](flawed, 1, 2)
		s.TransferEnded(0, &st)
		return s.CheckFetch(0, 1, &st, 3)
	}},
	{Flaw: "likewise, though no snapshot was asked for since", Run: func(flawed bool) *oracle.Violation {
		s := snapshotSource{From: 1}
		s.TransferEnded(0, &replica.Status{})
		if !flawed {
			s.Requested(1, 0)
		}
		return s.CheckFetch(0, 1, &replica.Status{}, 3)
	}},
	{Flaw: "likewise, one of several", Run: func(flawed bool) *oracle.Violation {
		s := snapshotSource{From: 1}
		s.TransferEnded(0, &replica.Status{})
		return s.CheckFetch(0, 1, &replica.Status{}, oracle.Pick(flawed, 3, 2))
	}},
	{Flaw: "a peer that is gone is awaited", Run: func(flawed bool) *oracle.Violation {
		const period, fifth = 2 * time.Second, 400 * time.Millisecond
		var a pendingChunk
		first, second := a.NextTimeout(7, core.Time(period), period, 0), a.NextTimeout(7, core.Time(period+fifth), period, 0)
		return oracle.FirstOf(checkRetryTimer(0, fifth, first), checkRetryTimer(0, oracle.Pick(flawed, 3*fifth, 2*fifth), second))
	}},
	{Flaw: "a new transfer from the same peer begins with a long timeout", Run: func(flawed bool) *oracle.Violation {
		const period, fifth = 2 * time.Second, 400 * time.Millisecond
		var a pendingChunk
		a.NextTimeout(7, core.Time(period), period, 0)
		a.NoteFailures(replica.InstallStatus{Failures: 1})
		return checkRetryTimer(0, oracle.Pick(flawed, 2*fifth, fifth), a.NextTimeout(7, core.Time(period+fifth), period, 0))
	}},
	{Flaw: "a node whose log has all it needs waits for a snapshot", Run: func(flawed bool) *oracle.Violation {
		s := replica.Status{Rebuilding: true, Applied: 9}
		s.Log.Base = oracle.Pick[core.Instance](flawed, 10, 11)
		return checkSnapshotNeeded(0, s)
	}},
	{Flaw: "a master ends with its store, and lets nobody lead first", Run: func(flawed bool) *oracle.Violation {
		return checkStepsDownFirst(0, flawed, 3)
	}},
	{Flaw: "likewise, where others may lead", Run: func(flawed bool) *oracle.Violation {
		return checkStepsDownFirst(0, true, oracle.Pick(flawed, 3, 1))
	}},
	{Flaw: "a master that gave up stands at once", Run: func(flawed bool) *oracle.Violation {
		a, period := new(oracle.StepDownBackoff), time.Second
		at := core.Time(oracle.Pick(flawed, time.Second, 2*time.Second))
		return oracle.FirstOf(a.Traced(0, 1, 0, period, false, &core.Event{Action: core.ActDrop}), a.Traced(0, 1, at, period, false, &core.Event{Action: core.ActStart}))
	}},
	{Flaw: "a preferred node that gets nothing done wants to lead as soon as ever", Run: func(flawed bool) *oracle.Violation {
		w := &oracle.PreferredBackoff{}
		for at := range core.Time(2) {
			w.Traced(0, 1, at, &core.Event{Action: core.ActStart})
		}
		if !flawed {
			w.Traced(0, 1, 2, &core.Event{Action: core.ActCommit})
		}
		return w.CheckReply(0, core.Time(3*time.Second), 2*time.Second, &core.HeartbeatReply{WantsToLead: true})
	}},
}

// fetchFromSilentSource checks a request to n1 for a chunk that has been awaited for ten lease periods.
func fetchFromSilentSource(before core.Seat, jobs []*replica.Job) *oracle.Violation {
	s := newStage(stage.Options(3))
	m := s.Boot()
	now := m.Clk.At(s.Now)
	inspect(m).snapshots.chunk = pendingChunk{FirstRequest: now, FirstRequestTrue: s.Now}
	inspect(m).snapshots.source.From = before
	out := &replica.Output{Jobs: jobs, Send: []core.Envelope{{To: 1, Msg: &core.SnapshotFetch{Instance: 7}}}}
	return inspect(m).checkSnapshotRequests(now.Add(10*m.Period()), out)
}

// fetchFromFailedSource simulates a process whose snapshot transfer has failed, and which lacks lag
// chosen entries. The process runs an iteration at each of the given times after the failure, and in the
// last one asks the same peer for entries.
func fetchFromFailedSource(lag core.Instance, turns ...time.Duration) (found *oracle.Violation) {
	s := newStage(stage.Options(3))
	m := s.Boot()
	now := m.Clk.At(s.Now)
	st := m.Replica.Status(now)
	st.HighestKnownCommit += lag
	inspect(m).snapshots.source.From = 1
	inspect(m).snapshots.source.TransferEnded(now, &st)
	for k, after := range turns {
		out := &replica.Output{}
		if k == len(turns)-1 {
			out.Send = []core.Envelope{{To: 1, Msg: &core.Fetch{}}}
		}
		found = oracle.Earlier(found, inspect(m).checkFetchTarget(now.Add(after), out))
	}
	return found
}

// A node ignores messages for its previous disk, so only a refusal for its current disk obliges it to
// ask another peer.
func TestARefusedSnapshotCountsOnlyForTheDiskThatAskedForIt(t *testing.T) {
	s := newStage(stage.Options(3))
	m := inspect(s.Boot())
	m.Ledger.Incarnation = core.Incarnation{1}
	transfer := &m.snapshots.transfer
	transfer.AskedNewest = core.SeatSet(0).With(1)
	refusal := &core.Envelope{From: 1, ToInc: core.Incarnation{2}, Msg: &core.SnapshotChunk{Gone: true}}
	m.beforeMessage(m.Clk.At(s.Now), refusal)
	require.Zero(t, transfer.Unavailable)

	refusal.ToInc = m.Ledger.Incarnation
	m.beforeMessage(m.Clk.At(s.Now), refusal)
	require.Equal(t, transfer.AskedNewest, transfer.Unavailable)
}
