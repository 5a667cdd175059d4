package check

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

func TestExceptions_AcceptOnlyTheirCases(t *testing.T) {
	for _, c := range exceptionCases {
		t.Run(c.Exception.Name+"/"+c.Limit, func(t *testing.T) { require.Empty(t, c.Verify()) })
	}
}

func TestFailedRead_ExcusesOnlyReadErrorsOfACorruptDisk(t *testing.T) {
	n := newStage(stage.Options(1)).Boot()
	require.False(t, n.ExcusesFailedRead(command.CodeUnknownFailure))
	n.Exempt(cluster.ExemptNeedsRepair)
	n.SetDamaged(true)
	require.True(t, n.ExcusesFailedRead(command.CodeUnknownFailure))
	require.False(t, n.ExcusesFailedRead(command.CodeNotFound))
}

func TestFaultyPeer_ExcusesOnlyAReservationThatAFaultyMasterHasNotAdmittedInTime(t *testing.T) {
	s := newStage(stage.Options(3))
	master := s.Boot()
	l := inspect(master).checker.liveness
	reservation := &core.Member{Address: "10.0.1.0"}
	l.Deadline = s.Now - 1
	joiner := s.Others(master)[0].Seat
	other := s.Others(master)[1]
	cut := simnet.Between("left out", core.SeatSet(0).With(joiner), master.Self())
	s.Net.Begin(cut)
	other.Excluded = true
	require.False(t, l.lacksAdmissionByFaultyMaster(joiner, reservation), "only a follower is faulty")

	master.Excluded = true
	require.True(t, l.lacksAdmissionByFaultyMaster(joiner, reservation))
	require.False(t, l.lacksAdmissionByFaultyMaster(other.Seat, reservation), "the fault does not affect that node")
	require.False(t, l.lacksAdmissionByFaultyMaster(joiner, &core.Member{Name: "n3"}), "a member can catch up from a follower")
	require.False(t, l.lacksAdmissionByFaultyMaster(joiner, nil))
	l.Deadline = s.Now
	require.False(t, l.lacksAdmissionByFaultyMaster(joiner, reservation), "the master may still admit the node")
}

func TestFailedRead_RequiresThatTheUpdateWasExecuted(t *testing.T) {
	update := command.Encode(command.Replace{Key: "a"})
	r := &cluster.Request{Encoded: update, Instance: 1}
	require.Nil(t, checkExecuted(oracle.ChosenValues(core.EncodeBatch([][]byte{update})), r))
	require.NotNil(t, checkExecuted(oracle.ChosenValues(oracle.Set("a"), core.EncodeBatch([][]byte{update})), r))
	require.NotNil(t, checkExecuted(oracle.ChosenValues(), r))
}

func TestFairTurns_CountsFromTheEndOfTheFirstCatchUp(t *testing.T) {
	s := newStage(stage.Options(3))
	master := s.Boot()
	s.Wait(10)
	follower := inspect(s.Others(master)[0])
	caughtUp := follower.start.until
	require.Positive(t, caughtUp)
	require.Less(t, caughtUp, s.Now)

	s.Crash(master)
	s.Crash(s.Others(master)[1])
	s.Wait(100)
	require.Equal(t, caughtUp, follower.start.until, "a stale node is not excused")
	follower.start.observe(s.Now, false)
	require.Equal(t, caughtUp, follower.start.until, "a node that loses its state is not excused")
}

func TestFlowControl_MeasuresAgainstTheCommitIndexOnlyUntilANodeHasKeptUp(t *testing.T) {
	for _, c := range []struct {
		name              string
		keptUp            bool
		chosen, published bool // whether the next instance reached that stage long ago
		mayRefuse         bool
	}{
		{name: "a starting node trails the commit index", chosen: true, mayRefuse: true},
		{name: "a starting node trails nothing"},
		{name: "a node that has kept up trails only the commit index", keptUp: true, chosen: true},
		{name: "a node that has kept up trails the master", keptUp: true, chosen: true, published: true, mayRefuse: true},
	} {
		s := newStage(stage.Options(3))
		master := inspect(s.Boot())
		follower := inspect(s.Others(master.Node)[0])
		follower.start.keptUp = c.keptUp
		longAgo := s.Now
		s.Now += int64(follower.DiskTimeout())
		next := int(follower.Replica.Reads().Applied()) + 1
		master.checker.overload = overloadState{
			master:    master,
			chosen:    slices.Repeat(arrivals{oracle.Pick(c.chosen, longAgo, s.Now)}, next),
			published: slices.Repeat(arrivals{oracle.Pick(c.published, longAgo, s.Now)}, next),
		}
		follower.checkOverloadError(justArrived(follower), replica.ErrBehind)
		require.Equal(t, c.mayRefuse, s.Found() == nil, c.name)
	}
}

func TestFlowControl_AProcessThatHasKeptUpIsNotExcusedAgain(t *testing.T) {
	s := newStage(stage.Options(3))
	master := s.Boot()
	s.Opts.Greedy = 1 // the bounds on delays apply only under overload
	s.Opts.HeavyWork = 1
	s.Opts.Ranges = false
	s.Wait(10)
	follower := inspect(s.Others(master)[0])
	require.True(t, follower.start.keptUp)

	s.CutOff(follower.Node)
	s.Wait(100)
	require.True(t, follower.Status().Behind)
	require.True(t, follower.start.keptUp)
}

func TestFairTurns_ExcusesOnlyANodeWithAPromiseAboveTheMastersBallot(t *testing.T) {
	s := newStage(stage.Options(3))
	master := inspect(s.Boot())
	s.Wait(10)
	master.checker.overload.master = master
	loser := inspect(s.Others(master.Node)[0])
	loser.Ledger.Hard.Promised.Round++
	absent := inspect(s.Others(master.Node)[1])
	absent.Ledger.Hard.Promised = core.Ballot{}
	for _, n := range master.checker.nodes {
		n.observePromise()
	}

	require.False(t, loser.followsSince(s.Now))
	require.True(t, loser.followsSince(s.Now+1), "later requests are not excused")
	require.True(t, master.followsSince(s.Now))
	require.True(t, absent.followsSince(s.Now), "a node that has missed the election is not excused")
}

func TestExactRecovery_AllowsANewIncarnationOnlyForAnUnusedLogWithACorruptStore(t *testing.T) {
	for _, joined := range []bool{false, true} {
		for _, path := range []string{cluster.IdPath, cluster.StorePath} {
			n := newStage(stage.Options(1)).Boot()
			if !joined {
				*n.Ledger = *oracle.NewLedger(n.Seat)
				n.Ledger.Incarnation = core.Incarnation{1}
			}
			n.MarkCorrupted(false)
			n.MarkFileCorrupted(path)
			n.Tap.Synced = []oracle.Batch{{Header: true, Segment: 9, Incarnation: core.Incarnation{2}}}
			require.Equal(t, !joined && path == cluster.StorePath, n.Scan() == nil, "joined=%v path=%s", joined, path)
		}
	}
}

// followerAfterLostLog returns a follower that had two checkpoints when it lost its log, and has restarted.
// Recovery uses the newer checkpoint only if its sync marker is durable.
func followerAfterLostLog(durableMarker bool) *cluster.Node {
	s := newStage(stage.Options(3))
	follower := s.Others(s.Boot())[0]
	// A store records its cluster only after a change of members, and is refused without its log until then.
	s.WipeDisk(follower)
	s.StartNode(follower)
	s.Wait(100)
	writeCheckpoint(follower)
	writeCheckpoint(follower)
	if durableMarker {
		store, err := follower.Disk.Open(cluster.StorePath)
		must(err)
		must(store.Sync())
		must(store.Close())
	}
	s.Crash(follower)
	follower.LoseLog()
	s.StartNode(follower)
	s.Wait(1)
	return follower
}

func writeCheckpoint(n *cluster.Node) {
	s := stage.Of(n.W)
	s.WriteMany(3)
	s.Wait(5)
	s.SendAdmin(n, cluster.CheckpointNow, nil)
	s.Wait(5)
}

func TestLostLog_EndsWithTheNextCheckpoint(t *testing.T) {
	follower := followerAfterLostLog(true)
	require.True(t, follower.OlderCheckpointLacksLog())

	stage.Of(follower.W).Wait(100)
	writeCheckpoint(follower)
	require.Nil(t, follower.W.Found())
	require.False(t, follower.OlderCheckpointLacksLog())
	require.True(t, follower.BothMetas())
	require.Nil(t, checkOlderCheckpoint(inspect(follower)))
}

func TestLostLog_DoesNotApplyIfTheNewLogBeginsAtTheOlderCheckpoint(t *testing.T) {
	require.False(t, followerAfterLostLog(false).OlderCheckpointLacksLog())
}

func TestPreferredBackoff_EndsOnlyWithARequestToResign(t *testing.T) {
	n := inspect(newStage(stage.Options(1)).Boot())
	n.Waiting = []*cluster.Request{{}, {Admin: cluster.CheckpointNow}}
	require.False(t, n.askedToResign())
	n.Waiting = append(n.Waiting, &cluster.Request{Admin: cluster.DropMaster, Resigns: true})
	require.True(t, n.askedToResign())
}

func TestMaxQueued_ExceedsTheWaitingRequestsOnlyAfterAForwardedUpdate(t *testing.T) {
	for _, forwarded := range []bool{false, true} {
		n := inspect(newStage(stage.Options(1)).Boot())
		r := &cluster.Request{}
		r.AnyNode = forwarded
		r.Op.Update = command.Nop{}
		n.Waiting = append(n.Waiting, r)
		n.noteForwardsToSelf()
		require.Equal(t, forwarded, n.maxQueued() > 1)
		n.W.Now += responseTimeout*longestDiskTimeout(n.W) + 1
		require.Equal(t, 1, n.maxQueued())

		n.responses.queueAdvancedAt = []int64{n.W.Now}
		require.Equal(t, forwarded, n.maxQueued() > 1, "the queue advances")
		n.responses.queueAdvancedAt = slices.Repeat([]int64{n.W.Now}, maxWaiting(n.W))
		require.Equal(t, 1, n.maxQueued(), "every update has had its turn")
	}
}

func TestOnlyRecentProgressOfAnAdminRequestDelaysTheIdlePhase(t *testing.T) {
	s := newStage(stage.Options(1))
	m := inspect(s.Boot())
	s.RunUntil(s.Now + 2*longestPeriod(s.World))
	awaits := func(progressAt int64) bool {
		m.Waiting = []*cluster.Request{{ProgressAt: progressAt}}
		return m.checker.liveness.awaitsAdminRequest()
	}
	require.True(t, awaits(s.Now-longestPeriod(s.World)+1))
	require.False(t, awaits(s.Now-longestPeriod(s.World)), "the request has stalled")
	require.False(t, awaits(0), "the request has never reported progress")
}

// Every exception is described completely, applies to registered checks, and is named by a test.
func TestExceptions_HaveCases(t *testing.T) {
	var tests []byte
	for _, pattern := range []string{"../../*_test.go", "../*/*_test.go"} {
		files, err := filepath.Glob(pattern)
		require.NoError(t, err)
		for _, f := range files {
			text, err := os.ReadFile(f)
			require.NoError(t, err)
			tests = append(tests, text...)
		}
	}
	table, err := os.ReadFile("../exception/table.go")
	require.NoError(t, err)
	variables := regexp.MustCompile(`(\w+) += define\(`).FindAllStringSubmatch(string(table), -1)
	require.Len(t, variables, len(exception.All()))
	names := map[string]bool{}
	for k, e := range exception.All() {
		require.False(t, names[e.Name], "two exceptions are named %s", e.Name)
		names[e.Name] = true
		require.NotContains(t, []string{e.Name, e.Rule, e.Period, e.Reason, strings.Join(e.Checks, "")}, "", e.Name)
		for _, id := range e.Checks {
			require.NotEmpty(t, Explain(id), "%s applies to the unknown check %s", e.Name, id)
		}
		named := regexp.MustCompile(`exception\.` + variables[k][1] + `\b`).Match(tests)
		require.True(t, named, "no test shows what %s accepts", e.Name)
	}
}

// expireDuringCatchUp runs a probe after the deadline for recovery. The nodes have caught up by earlier entries before
// the previous probe, and by recent entries since then.
func expireDuringCatchUp(m *node, segment int, earlier, recent core.Instance) *oracle.Violation {
	l := m.checker.liveness
	l.W.Opts.Segment = segment
	l.caughtUp = earlier
	l.backlog = recent
	l.Deadline = l.W.Now - 1
	l.Probe()
	return nil
}

// addAgain removes a follower of the master m, adds it again, and returns it.
func addAgain(s *stage.Stage, m *node) *node {
	follower := s.Others(m.Node)[0]
	for _, op := range []core.MemberOp{core.MemberOpRemove, core.MemberOpAdd} {
		s.ChangeMembers(follower.NewMemberChange(op, nil))
		s.Until("the change", 50, func() bool { return s.Nemesis.PendingChange == nil })
	}
	return inspect(follower)
}

// onStage returns a case whose histories start with the master of a new cluster.
func onStage(e *exception.Exception, limit, message string, nodes int,
	run func(s *stage.Stage, m *node, within bool) *oracle.Violation) oracle.ExceptionCase {
	return oracle.ExceptionCase{Exception: e, Limit: limit, Message: message,
		Run: func(within bool) (*oracle.Violation, exception.Uses) {
			s := newStage(stage.Options(nodes))
			return oracle.FirstOf(run(s, inspect(s.Boot()), within), s.Found()), s.Exceptions
		}}
}

// onNode returns a case whose histories start with the node that prepare returns.
func onNode(e *exception.Exception, limit, message string, prepare func() *cluster.Node,
	run func(n *node, within bool) *oracle.Violation) oracle.ExceptionCase {
	return oracle.ExceptionCase{Exception: e, Limit: limit, Message: message,
		Run: func(within bool) (*oracle.Violation, exception.Uses) {
			n := prepare()
			clear(n.W.Exceptions)
			return oracle.FirstOf(run(inspect(n), within), n.W.Found()), n.W.Exceptions
		}}
}

// exceptionCases holds the cases of the exceptions that need a node or a cluster. Package oracle has the others.
var exceptionCases = []oracle.ExceptionCase{
	onStage(exception.OverlappingLeases, "the clocks keep their bound", "have already observed", 3,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			s.Opts.Drift = within
			m.Truth.Serving.Responded(100)
			s.Checks.AfterEvent()
			return nil
		}),
	onStage(exception.LeaseReads, "a backup is stale although the clocks keep their bound", "instance", 1,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			s.Opts.LeaseReads = true
			s.Opts.Drift = within
			file, applied := backUp(m.Node)
			return m.checkBackupFile(file, applied+1, nil)
		}),
	onStage(exception.LeaseReads, "a backup is stale although a quorum confirms reads", "instance", 1,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			s.Opts.LeaseReads = within
			s.Opts.Drift = true
			file, applied := backUp(m.Node)
			return m.checkBackupFile(file, applied+1, nil)
		}),
	onStage(exception.WrongClocks, "the clocks keep their bound", "has the stamp", 3,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			s.Opts.Drift = within
			s.Now += int64(time.Hour)
			return stampAt(m, -time.Hour)
		}),
	onStage(exception.WrongClocks, "the stamp is later than any clock", "has the stamp", 1,
		func(_ *stage.Stage, m *node, within bool) *oracle.Violation {
			return stampWithClockAhead(m, oracle.Pick(within, time.Hour, 2*time.Hour))
		}),
	onStage(exception.WrongClocks, "the stamp is earlier than any clock", "has the stamp", 1,
		func(_ *stage.Stage, m *node, within bool) *oracle.Violation {
			return stampWithClockAhead(m, oracle.Pick(within, time.Hour, -time.Hour))
		}),
	onStage(exception.WrongClocks, "two of three clocks are right", "has the stamp", 3,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			s.WallClocks.CommonError = oracle.Pick(within, time.Hour, 0)
			return stampWithClockAhead(m, time.Hour)
		}),
	onStage(exception.WrongClocks, "the jump of all clocks is on probation", "has the stamp", 3,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			s.WallClocks.CommonError = time.Hour
			s.WallClocks.CommonBelievedAt = oracle.Pick(within, s.Now, s.Now+1)
			return stampAt(m, time.Hour)
		}),
	onStage(exception.WrongClocks, "other voters can correct the stopped clock", "has the stamp", 3,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			s.Now += int64(time.Hour)
			s.Checks.ClockResumed(m.Node)
			m.checker.logTime.blind = m.checker.logTime.blind || within
			return stampAt(m, -time.Hour)
		}),
	{Exception: exception.DamagedArchive, Limit: "a verified backup follows the damage", Message: "its restore failed",
		Run: func(within bool) (*oracle.Violation, exception.Uses) {
			a := newTestArchive(0)
			a.Exceptions = exception.Uses{}
			a.Damage(archive.SegmentName(1, 3), nil, oracle.Pick[core.Instance](within, 4, 3))
			return a.restoreFailed(1, 5, "its restore failed", errUnforeseen), a.Exceptions
		}},
	onStage(exception.RefusedStart, "the disk was repaired", "exited unexpectedly", 1,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			s.Crash(m.Node)
			m.Exempt(cluster.ExemptNeedsRepair)
			m.SetDamaged(within)
			return m.checkFatalError(errDamagedSegment, false)
		}),
	onStage(exception.RefusedStart, "the process is running", "exited unexpectedly", 1,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			if within {
				s.Crash(m.Node)
			}
			m.Exempt(cluster.ExemptNeedsRepair)
			m.SetDamaged(true)
			return m.checkFatalError(errDamagedSegment, false)
		}),
	onNode(exception.FailedRead, "the disk has an intact copy", "from its disk", collapsed,
		func(n *node, within bool) *oracle.Violation {
			s := stage.Of(n.W)
			s.Crash(n.Node)
			corruptText(n.Node, cluster.StorePath, "w000003")
			n.Exempt(oracle.Pick(within, cluster.ExemptNeedsRepair, cluster.NotExempt))
			n.Start()
			return nil
		}),
	onStage(exception.NeedsRepair, "healthy nodes campaign", "election campaigns", 3,
		func(_ *stage.Stage, m *node, within bool) *oracle.Violation {
			m.Exempt(cluster.ExemptNeedsRepair)
			m.SetDamaged(within)
			l := m.checker.liveness
			before := l.Campaigns
			for range idleCampaigns + 1 {
				l.noteCampaign(m)
			}
			return l.checkCampaigns(l.Campaigns-before, l.lossyCampaigns)
		}),
	onStage(exception.NeedsRepair, "only log records are lost", "is down", 3,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			n := s.Others(m.Node)[0]
			n.Exempt(oracle.Pick(within, cluster.ExemptNeedsRepair, cluster.ExemptLostRecords))
			s.Heal()
			n.StaysDown = true
			s.Crash(n)
			s.RunUntil(s.Now + 2*recoveryTime(s.World))
			return nil
		}),
	onStage(exception.ReusedName, "the log records disks", "exits as a removed member", 3,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			n := addAgain(s, m)
			n.ClusterVersion = oracle.Pick[byte](within, config.PlacesVersion-1, config.PlacesVersion)
			n.Ledger.Last = 1
			return n.checkRemovalIsTrue()
		}),
	onStage(exception.ReusedName, "the log holds the admission", "exits as a removed member", 3,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			n := addAgain(s, m)
			n.ClusterVersion = config.PlacesVersion - 1
			n.Ledger.Last = n.Truth.Log.AddedAgainAt(n.Name()) - oracle.Pick[core.Instance](within, 1, 0)
			return n.checkRemovalIsTrue()
		}),
	onStage(exception.ReusedName, "the log is empty", "exits as a removed member", 3,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			n := addAgain(s, m)
			n.ClusterVersion = config.PlacesVersion - 1
			n.Ledger.Last = 0
			n.Ledger.Genesis = oracle.Pick(within, n.Ledger.Genesis, nil)
			return n.checkRemovalIsTrue()
		}),
	onStage(exception.ReusedName, "the name is not reused", "exits as a removed member", 3,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			n := oracle.Pick(within, addAgain(s, m), m)
			n.ClusterVersion = config.PlacesVersion - 1
			n.Ledger.Last = 1
			return n.checkRemovalIsTrue()
		}),
	onStage(exception.TinyFetches, "the segments are larger", "did not recover", 1,
		func(_ *stage.Stage, m *node, within bool) *oracle.Violation {
			return expireDuringCatchUp(m, oracle.Pick(within, tinySegment, 2*tinySegment), 5000, 100)
		}),
	onStage(exception.TinyFetches, "the backlog does not shrink", "did not recover", 1,
		func(_ *stage.Stage, m *node, within bool) *oracle.Violation {
			return expireDuringCatchUp(m, tinySegment, 5000, oracle.Pick[core.Instance](within, 100, 0))
		}),
	onStage(exception.TinyFetches, "the backlog shrinks too slowly", "did not recover", 1,
		func(_ *stage.Stage, m *node, within bool) *oracle.Violation {
			return expireDuringCatchUp(m, tinySegment, oracle.Pick[core.Instance](within, 900, 800), 100)
		}),
	onStage(exception.OverBudget, "a lagging node reports no reason", "should report why", 1,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			s.Budget.Exceeded = true
			m.Exempt(cluster.ExemptNeedsRepair)
			s.Crash(m.Node)
			m.checker.liveness.acked = true
			m.checker.liveness.expired("n1 is down", oracle.Pick(within, "", "n2 reports no reason"))
			return nil
		}),
	onStage(exception.OverBudget, "no node reports a loss", "did not recover", 1,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			s.Budget.Exceeded = true
			m.Exempt(cluster.ExemptNeedsRepair)
			if within {
				s.Crash(m.Node)
			}
			m.checker.liveness.expired("no update was committed", "")
			return nil
		}),
	onStage(exception.DivergedMajority, "the diverged master keeps serving", "still serves", 2,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			s.Wait(10)
			m.Diverged = true // no digest shows this, as if the nodes had ignored the mismatch
			if within {
				s.Crash(s.Others(m.Node)[0])
			}
			m.checker.liveness.expired("the states differ", "")
			return nil
		}),
	{Exception: exception.ArchiveGap, Limit: "another voter is intact", Message: "should have kept it",
		Run: func(within bool) (*oracle.Violation, exception.Uses) {
			uses := exception.Uses{}
			keepers := []logKeeper{{LostData: true}, {Seat: 1, MayLack: within}}
			return checkArchiveGap(0, newTestArchive(0).Newest(), keepers, uses), uses
		}},
	onStage(exception.DiskError, "the disk has had no error", "exited unexpectedly", 1,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			m.MayStop = within
			m.FullUntil = s.Now + 1 // a running process must tolerate a full disk
			return m.checkFatalError(errUnforeseen, false)
		}),
	onNode(exception.KeptFiles, "the disk was repaired", "retains log segment",
		func() *cluster.Node { _, m := nodeWithWholeLog(); return m },
		func(n *node, within bool) *oracle.Violation {
			n.W.Opts.Retain = 8
			n.MarkCorrupted(false)
			n.SetDamaged(within)
			return n.checkRetention()
		}),
	onNode(exception.KeptFiles, "a segment was started after the promises were lost", "retains log segment",
		func() *cluster.Node { _, m := nodeWithWholeLog(); return m },
		func(n *node, within bool) *oracle.Violation {
			n.W.Opts.Retain = 8
			n.Ledger.VoidedIn = n.NewestSegment() - oracle.Pick[uint64](within, 0, 1)
			return n.checkRetention()
		}),
	onNode(exception.KeptFiles, "recovery has not reported the segment with a corrupt magic number", "retains log segment",
		func() *cluster.Node { _, m := nodeWithWholeLog(); return m },
		func(n *node, within bool) *oracle.Violation {
			n.W.Opts.Retain = 8
			n.SetDamaged(within)
			for _, s := range n.segments() {
				must(n.Disk.Flip(cluster.SegmentPath(s.Number), 0, 1))
			}
			return n.checkRetention()
		}),
	onStage(exception.DivergedState, "an instance is skipped", "right after instance", 1,
		func(_ *stage.Stage, m *node, within bool) *oracle.Violation {
			m.Diverged = true
			m.checkApplied(m.Machine.Applied()+oracle.Pick[core.Instance](within, 1, 2), oracle.Set("a"), [32]byte{}, false)
			return nil
		}),
	onNode(exception.LostLog, "a page of the older checkpoint is corrupt", "store is damaged",
		func() *cluster.Node { return followerAfterLostLog(true) },
		func(n *node, within bool) *oracle.Violation {
			if !within {
				corruptText(n.Node, cluster.StorePath, "w000001")
				n.SetDamaged(false) // as if the node itself had overwritten the page
			}
			return checkOlderCheckpoint(n)
		}),
	onNode(exception.DiscardedStore, "the store has not diverged", "no longer holds", collapsed,
		func(n *node, within bool) *oracle.Violation {
			n.Disk = n.DurableImage()
			must(n.Disk.Lose(cluster.StorePath))
			n.Diverged = within
			return checkChosenKept(n)
		}),
	onStage(exception.FaultyPeer, "there are more campaigns than it explains", "election campaigns", 5,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			s.Nodes[0].Excluded = true
			s.Nodes[1].Excluded = true
			return m.checker.liveness.checkCampaigns(idleCampaigns+campaignsPerFaultyMaster+oracle.Pick[uint64](within, 0, 1), 0)
		}),
	onStage(exception.BusyQueue, "the update is starved", "has not responded", 1,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			return waitInQueue(s, m, maxWaiting(s.World)-oracle.Pick(within, 1, 0), 0)
		}),
	onStage(exception.BusyQueue, "the queue has stopped", "has not responded", 1,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			return waitInQueue(s, m, 1, s.Lease(oracle.Pick[int64](within, 30, 40)))
		}),
	onStage(exception.LostResult, "the store was replaced before the update", "before its timeout", 3,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			m.responses.installedAt = s.Now - oracle.Pick[int64](within, 0, 1)
			m.checkForwardError(justArrived(m), replica.ErrOutcomeUnknown)
			return nil
		}),
	onStage(exception.LostResult, "the error is another one", "before its timeout", 3,
		func(s *stage.Stage, m *node, within bool) *oracle.Violation {
			m.responses.installedAt = s.Now
			err := oracle.Pick(within, replica.ErrOutcomeUnknown, replica.ErrNoMaster)
			m.checkForwardError(justArrived(m), err)
			return nil
		}),
}

var errDamagedSegment = fmt.Errorf("%s: %w", cluster.SegmentPath(1), tlog.ErrDamaged)

// stampWithClockAhead checks a stamp with the given error, from a node that has started with its clock an
// hour ahead.
func stampWithClockAhead(n *node, offset time.Duration) *oracle.Violation {
	n.JumpClock(time.Hour)
	n.W.WallClocks.StartedWrong = true
	return stampAt(n, offset)
}

// stampAt checks a timestamp of the node that differs from the true time by offset.
func stampAt(n *node, offset time.Duration) *oracle.Violation {
	bounds := n.timestampBounds()
	v := core.TimestampValue(bounds.Now.Add(offset))
	var l oracle.LogTimes
	l.Proposed(1, v.Hash(), bounds)
	return l.Applied(0, 1, v, core.LogClock{}.After(v))
}

func justArrived(n *node) *cluster.Request {
	r := &cluster.Request{Taken: n.W.Now}
	r.Arrived = n.ClockFn()
	return r
}

// waitInQueue checks an update that has waited beyond its deadline, while the master has applied the given
// number of batches. The last of them was applied stalled nanoseconds ago.
func waitInQueue(s *stage.Stage, m *node, batches int, stalled int64) *oracle.Violation {
	m.Waiting = []*cluster.Request{{Taken: s.Now, Op: workload.Operation{Update: command.Nop{}}}}
	s.Now += s.Lease(100)
	m.responses.queueAdvancedAt = slices.Repeat([]int64{s.Now - stalled}, batches)
	return m.checkOverdue()
}

// corruptText flips a bit in every copy of the text in one of the node's files.
func corruptText(n *cluster.Node, path, text string) {
	size, _ := n.Disk.DurableSize(path)
	content, err := n.Disk.DurableBytes(path, 0, int(size))
	must(err)
	for at := bytes.Index(content, []byte(text)); at >= 0; at = bytes.Index(content, []byte(text)) {
		content[at] ^= 1
		must(n.Disk.Damage(path, int64(at), 1, func(b []byte) { b[0] ^= 1 }))
	}
	n.MarkCorrupted(false)
}

func TestExceptions_AnEarlierDivergenceExcusesNothingWithoutADispute(t *testing.T) {
	s := newStage(stage.Options(3))
	followers := s.Others(s.Boot())
	s.Counts[config.FaultDiverge] = 1
	followers[0].Exemption = cluster.ExemptRolledBack
	followers[1].Excluded = true
	require.False(t, s.DisputeUndecidable())
}

func TestExceptions_ADisputeOutlastsTheDivergedStoreOnlyIfItsNodeStaysFaulty(t *testing.T) {
	o := stage.Options(3)
	o.FreezeEntries = 1
	s := newStage(o)
	master := s.Boot()
	s.Wait(10)
	follower, away := s.Others(master)[0], s.Others(master)[1]
	s.Crash(away)
	master.WillDiverge = true
	s.Write(master, nil)
	require.True(t, s.Until("the dispute", 100, func() bool { return s.Status(follower).Verdict == core.VerdictUnverified }))

	master.Diverged = false // as if a snapshot had replaced the store
	away.Excluded = true
	follower.Excluded = true
	require.False(t, s.DisputeUndecidable(), "the node can withdraw its digest")
	follower.Excluded = false
	master.Excluded = true
	require.True(t, s.DisputeUndecidable())
}

func TestSizeLimit_AwaitsNoMeasurementOnlyDuringAnUndecidableDispute(t *testing.T) {
	o := stage.Options(3)
	o.SizeLimit = 1
	o.FreezeEntries = 1
	s := newStage(o)
	master := inspect(s.Boot())
	s.Wait(10)
	away := s.Nodes[2] // has no limit
	require.NotEqual(t, away.Seat, master.Seat)
	s.Crash(away)
	master.WillDiverge = true
	s.Write(master.Node, nil)
	s.Until("both nodes stop serving", 100, func() bool {
		return s.Status(s.Nodes[0]).Verdict == core.VerdictUnverified && s.Status(s.Nodes[1]).Verdict == core.VerdictUnverified
	})
	require.Nil(t, s.Failure)

	l := liveness{W: s.World, checker: master.checker}
	require.True(t, l.awaitsSizes(), "the third node can still decide the dispute")
	away.Excluded = true
	require.False(t, l.awaitsSizes())
}

func TestCheckpointDelay_StartsAgainOnlyAfterACheckpointOfTheChanges(t *testing.T) {
	o := stage.Options(1)
	o.Period = 20
	s := newStage(o)
	n := inspect(s.Boot())
	writeAndObserve := func() int64 {
		s.WriteMany(1)
		n.recordDirty()
		return n.retention.dirtySince
	}
	first := writeAndObserve()
	require.Positive(t, first)
	s.Wait(1)
	require.Equal(t, first, writeAndObserve())
	s.Wait(30)
	require.Greater(t, writeAndObserve(), first)
}

func TestExceptions_AnEstimateExcusesOnlyIfItIsOldAndAClockIsWrong(t *testing.T) {
	for _, c := range []struct {
		age            time.Duration
		wrong, excused bool
	}{{2 * time.Minute, true, true}, {time.Minute / 2, true, false}, {2 * time.Minute, false, false}} {
		s := newStage(stage.Options(3)) // without wall clocks, no node knows the time
		n := inspect(s.Boot())
		if c.wrong {
			s.WallClocks.Wrong = n.Node
		}
		n.noteEstimate(&core.Envelope{Msg: &core.Renew{}, Clock: core.WallTimeOf(s.TrueTime()).Add(-c.age)})
		require.False(t, n.checker.logTime.blind, "the estimate does no harm until the process proposes a value")
		n.timestampBounds()
		require.Equal(t, c.excused, n.checker.logTime.blind, "%+v", c)
	}
}

// A copy of a diverged store ends the run only if every voter has one. A cluster of three may then wait for an operator, but
// a cluster of five must repair both stores.
func TestExceptions_ADivergedSnapshotIsExcusedOnlyWithoutACorrectQuorum(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		s := newStage(stage.Options(nodes))
		followers := s.Others(s.Boot())
		s.WriteMany(5)
		s.Wait(10)
		followers[0].Diverged = true
		followers[1].InheritDivergence()
		require.True(t, followers[1].Diverged)
		require.False(t, s.Done)
		require.Equal(t, nodes == 3, s.DisputeUndecidable())
		s.Nodes[s.Truth.Leases.Holder].InheritDivergence()
		require.Equal(t, nodes == 3, s.Done)
		require.Equal(t, nodes == 3, s.Exceptions[exception.DivergedMajority.Name] > 0)
	}
}

func TestExceptions_ACorrectLearnerMayBeOutvotedOnlyIfAllVotersHaveDiverged(t *testing.T) {
	for _, diverged := range []int{2, 3} {
		o := stage.Options(4)
		o.Learners = core.SeatSet(0).With(3)
		s := newStage(o)
		s.Boot()
		for _, n := range s.Nodes[:diverged] {
			n.Diverged = true
		}
		learner := s.Nodes[3]
		require.NoError(t, learner.Machine.Reset("diverged"))
		require.Equal(t, diverged == 3, learner.Diverged)
		require.Equal(t, diverged == 3, s.Exceptions[exception.DivergedMajority.Name] > 0)
	}
}

func TestExceptions_ARestoredStoreCountsAsDivergedOnlyIfItsImageDoes(t *testing.T) {
	for _, diverged := range []bool{false, true} {
		s := newStage(stage.Options(1))
		n := s.Boot()
		n.Diverged = diverged
		image := n.TakeImage()
		n.Diverged = !diverged
		s.Crash(n)
		s.RollBack(image)
		require.Equal(t, diverged, n.Diverged)
	}
}

// A node's own disk is never a reason to set its files aside.
func TestTrueConflict_HasNoExceptionForDiskFaults(t *testing.T) {
	n := inspect(newStage(stage.Options(3)).Boot())
	n.MarkCorrupted(false)
	n.Exempt(cluster.ExemptNeedsRepair)
	n.Diverged = true
	n.MayStop = true
	fires(t, n.checkSetAside(&replica.Reopen{SetAside: true}), "true-conflict", "no operator has chosen")
}

// The exceptions for a corrupt disk end when the node has replaced the corrupt data, and no sooner.
func TestDamageEndsWithTheRepair(t *testing.T) {
	for _, scrubs := range []bool{false, true} {
		o := stage.Options(3)
		o.Scrub = oracle.Pick(scrubs, 5, 0)
		s := newStage(o)
		n := s.Others(s.Boot())[0]
		s.WriteMany(10)
		s.Wait(10)
		corruptText(n, cluster.SegmentPath(n.NewestSegment()), "w000003")
		n.Exempt(cluster.ExemptLostRecords)
		s.Converge()
		require.True(t, s.OK(), s.Problem)
		require.Equal(t, !scrubs, n.Damaged)
	}
}

func TestInterruptedInstall_ExcusesOnlyASnapshotWithAnEntryThatTheNodeNeverHeld(t *testing.T) {
	o := stage.Options(3)
	o.MaxEntries = 8
	o.FreezeEntries = 20
	o.Retain = 0
	o.Hold = 1
	s := newStage(o)
	master := s.Boot()
	away := s.Others(master)[0]
	s.LeaveBehind(away)
	s.StartNode(away)
	require.True(t, s.Until("a snapshot is installed", 100, func() bool { return s.Stats.Snapshots > 0 }), s.Problem)

	// excusedThrough returns what the checks would record if the node started now, and had reported no snapshot before.
	excusedThrough := func(of *cluster.Node) core.Instance {
		n := inspect(of)
		n.archiving.installedThrough = 0
		n.noteInterruptedInstall()
		return n.archiving.installedThrough
	}
	reported := inspect(away).archiving.installedThrough
	require.Positive(t, reported)
	require.Equal(t, reported, excusedThrough(away))

	away.Ledger.Accepted = master.Ledger.Accepted
	away.Ledger.Last = master.Ledger.Last
	require.Zero(t, excusedThrough(away), "a node that has rebuilt its store from its own log is not excused")

	checkpoint, _ := master.Machine.Checkpoints()
	require.Positive(t, checkpoint)
	master.Ledger.Accepted[checkpoint] = nil
	require.Zero(t, excusedThrough(master), "a node with an ordinary checkpoint is not excused")
}
