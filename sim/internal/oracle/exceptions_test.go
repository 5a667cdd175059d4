package oracle

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/refine"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

func TestExceptions_AcceptOnlyTheirCases(t *testing.T) {
	for _, c := range exceptionCases {
		t.Run(c.Exception.Name+"/"+c.Limit, func(t *testing.T) { require.Empty(t, c.Verify()) })
	}
}

// exceptionCases holds the cases of the exceptions that need no simulated node. Package check has the others.
var exceptionCases = []ExceptionCase{
	{exception.LossyRestart, "the disk is intact", "at least that of the node's checkpoint", func(within bool) (*Violation, exception.Uses) {
		return lossyRestart(within, nil).result()
	}},
	{exception.LossyRestart, "the promise is lower", "The recovered promise", func(within bool) (*Violation, exception.Uses) {
		return lossyRestart(true, func(e *core.Event) { e.Promised = Pick(within, e.Promised, core.Ballot{}) }).result()
	}},
	{exception.LossyRestart, "a vote is forgotten", "Each synced entry is recovered", func(within bool) (*Violation, exception.Uses) {
		return lossyRestart(true, func(e *core.Event) { e.LostThrough = Pick(within, e.LostThrough, 0) }).result()
	}},
	{exception.LossyRestart, "the quarantine is skipped", "The quarantine outlasts", func(within bool) (*Violation, exception.Uses) {
		return lossyRestart(true, func(e *core.Event) {
			e.Period = time.Second
			e.GrantEnd = core.Time(Pick(within, 2*time.Second, 0))
		}).result()
	}},
	{exception.LossyRestart, "the commit index is too high", "has committed the recovered", func(within bool) (*Violation, exception.Uses) {
		return lossyRestart(true, func(e *core.Event) { e.Commit = Pick[core.Instance](within, 0, 2) }).result()
	}},
	{exception.LossyRestart, "the commit index exceeds the lost one", "has committed the recovered", func(within bool) (*Violation, exception.Uses) {
		p := lossyRestart(true, nil)
		e := p.state[1]
		e.Commit = Pick[core.Instance](within, 1, 2)
		p.found = Earlier(p.found, p.s.Restarted(1, refine.Disk{ID: p.disks[1], Damaged: true}, p.now, []core.Event{e}))
		return p.result()
	}},
	{exception.LossyRestart, "an entry was never proposed", "entry was proposed in", func(within bool) (*Violation, exception.Uses) {
		held := core.Event{Action: core.ActHeld, Ballot: Ballot(1, 1), Instance: 2, ValueHash: Pick[uint64](within, 0, 9)}
		return lossyRestart(true, nil, held).result()
	}},
	{exception.ForgetfulVoter, "an invariant about clocks is false", "proved property", func(within bool) (*Violation, exception.Uses) {
		return lossyRestart(true, nil).grantsWithStoppedClock(!within).result()
	}},
	{exception.LossyRestart, "a later restart forgets a vote", "Each synced entry is recovered", func(within bool) (*Violation, exception.Uses) {
		p := lossyRestart(true, nil)
		held := []core.Event{heldAt(1, Ballot(1, 1)), heldAt(2, Ballot(1, 1))}
		return p.restarts(1, Ballot(1, 1), Pick(within, held, held[:1])...).result()
	}},
	{exception.ForgetfulVoter, "the disk was not rolled back", "names this disk", func(within bool) (*Violation, exception.Uses) {
		p, _ := elected()
		p.s.Wiped(1)
		p.pos[1] = 0
		p.state[1] = core.Event{Action: core.ActRestart, Role: core.RoleFollower}
		p.found = Earlier(p.found, p.s.Restarted(1, refine.Disk{ID: p.disks[1], RolledBack: within}, p.now, p.state[1:2]))
		return p.campaigns(2, 1, Ballot(2, 3)).result()
	}},
	{exception.RolledBackMajority, "no majority was rolled back", "proved property", func(within bool) (*Violation, exception.Uses) {
		p, _ := elected()
		if within {
			p.s.RolledBack()
		}
		return p.grantsWithStoppedClock(true).result()
	}},
	{exception.RolledBackMajority, "both values follow the rollback", "is now chosen", func(within bool) (*Violation, exception.Uses) {
		_, g, ledgers := forked()
		return FirstOf(logValues(g, ledgers[:2], Ballot(2, 1), 3, Set("y")),
			logValues(g, ledgers[:2], Ballot(3, 2), 3, Set(Pick(within, "y", "z")))), g.Exceptions
	}},
	{exception.EarlyCompaction, "no disk has been full", "is not 100ns old", func(within bool) (*Violation, exception.Uses) {
		h := HistoryAges{Exceptions: exception.Uses{}, WasFull: within}
		return FirstOf(h.Observe(0, 1, 0, 100), h.Observe(50, 2, 2, 100)), h.Exceptions
	}},
	{exception.EarlyCompaction, "the revision is in the future", "does not exist", func(within bool) (*Violation, exception.Uses) {
		h := HistoryAges{Exceptions: exception.Uses{}, WasFull: true}
		return FirstOf(h.Observe(0, 1, 0, 100), h.Observe(50, 2, Pick[int64](within, 2, 3), 100)), h.Exceptions
	}},
	{exception.LostRecords, "the promise differs", "recovered a promise", func(within bool) (*Violation, exception.Uses) {
		g := ChosenValues(Set("a"))
		l := NewLedger(0)
		l.Damaged = true
		l.Hard = core.HardState{Promised: Ballot(2, 1), Commit: 1}
		restored := new(core.Restored)
		restored.Promised = Pick(within, Ballot(2, 1), Ballot(1, 1))
		return l.CheckRecovery(restored, g), g.Exceptions
	}},
	{exception.RewrittenLog, "no log was rewritten", "before instance 4 was durable", func(within bool) (*Violation, exception.Uses) {
		x, found := voted()
		x.ledgers[1].InStore = 4
		x.ledgers[1].RewrittenThrough = Pick[core.Instance](within, 4, 0)
		return FirstOf(found, x.Sent(From(1, &core.Accepted{B: Ballot(2, 1), Through: 5}), intactDisk)), x.log.Exceptions
	}},
	{exception.RewrittenLog, "the instance follows the checkpoints", "before instance 6 was durable", func(within bool) (*Violation, exception.Uses) {
		x, found := voted()
		x.ledgers[1].RewrittenThrough = 4
		accepted := &core.Accepted{B: Ballot(2, 1), Through: Pick[core.Instance](within, 5, 6)}
		return FirstOf(found, x.Sent(From(1, accepted), intactDisk)), x.log.Exceptions
	}},
	{exception.SupersededVote, "the log was never corrupt", "omits its durable vote", func(within bool) (*Violation, exception.Uses) {
		return omitVote(Ballot(1, 1), 1, within, corruptDisk)
	}},
	{exception.SupersededVote, "the corruption has spared the vote", "omits its durable vote", func(within bool) (*Violation, exception.Uses) {
		return omitVote(Ballot(1, 1), 1, true, Pick(within, corruptDisk, intactDisk))
	}},
	{exception.SupersededVote, "a later vote has replaced an intact one", "omits its durable vote", func(within bool) (*Violation, exception.Uses) {
		disk := Pick[Disk](within, corruptBelow(Ballot(3, 1)), intactDisk)
		return omitVote(Ballot(1, 1), 1, true, disk, Entry(3, Ballot(3, 1), "later"))
	}},
	{exception.SupersededVote, "the vote has the ballot of the barrier", "omits its durable vote", func(within bool) (*Violation, exception.Uses) {
		return omitVote(Pick(within, Ballot(1, 1), Ballot(2, 1)), 1, true, corruptDisk)
	}},
	{exception.SupersededVote, "the node has not committed the barrier", "omits its durable vote", func(within bool) (*Violation, exception.Uses) {
		return omitVote(Ballot(1, 1), Pick[core.Instance](within, 1, 0), true, corruptDisk)
	}},
	{exception.RolledBackDisk, "the node votes again", "must not vote", func(within bool) (*Violation, exception.Uses) {
		x, found := voted()
		x.ledgers[1].RolledBack = true
		held := core.Acknowledged{B: Ballot(2, 1), Through: 4}
		return FirstOf(found, x.CheckAcknowledged(1, 2, core.Acknowledged{B: held.B, Through: 6}, held),
			x.Sent(From(1, &core.Accepted{B: held.B, Commit: 4, Through: Pick[core.Instance](within, 4, 5)}), intactDisk)), x.log.Exceptions
	}},
}

// uniformDisk is a Disk on which either all entries are intact, or none is.
type uniformDisk bool

const (
	intactDisk  uniformDisk = true
	corruptDisk uniformDisk = false
)

func (d uniformDisk) HasIntactEntry(core.Instance, core.Ballot) bool { return bool(d) }

// corruptBelow is a Disk on which only the entries in lower ballots are corrupt.
type corruptBelow core.Ballot

func (d corruptBelow) HasIntactEntry(_ core.Instance, below core.Ballot) bool {
	return core.Ballot(d).Less(below)
}

// omitVote checks a promise that omits a vote for instance 3 in ballot b. Instance 1 holds the barrier of ballot 2.1.
// The later records are appended after that vote.
func omitVote(b core.Ballot, commit core.Instance, damaged bool, d Disk, later ...core.Record) (*Violation, exception.Uses) {
	g := ChosenValues(core.BarrierValue(Ballot(2, 1), 0))
	ledgers := TestLedgers(g)
	found := ledgers[2].Add(&Batch{Hard: Promise(Ballot(3, 1)), Records: append([]core.Record{Entry(3, b, "lost")}, later...)}, g)
	ledgers[2].EverDamaged = damaged
	promise := &core.Promise{B: Ballot(3, 1), From: commit + 1, Commit: commit}
	return FirstOf(found, NewDurableBeforeSend(ledgers, g).Sent(From(2, promise), d)), g.Exceptions
}

func TestLossyRestart_AllowsOnlyTheBallotsOfEntriesThatAreCommittedAgain(t *testing.T) {
	first := Ballot(1, 1)
	second := Ballot(2, 1)
	unelected := Ballot(9, 1)
	damaged := refine.Disk{Damaged: true}
	const copied = core.NoSeat
	const oldEpoch = "an earlier epoch"
	for name, c := range map[string]struct {
		run  *scriptedRun
		rule string // the guard that rejects the run, or empty
	}{
		"copies an entry of the first epoch":  {inThirdEpoch().recovers(damaged, 0).follows(first, copied), ""},
		"copies an entry of the second epoch": {inThirdEpoch().recovers(damaged, 2).follows(second, copied), ""},
		"copies with a ballot that had ended": {inThirdEpoch().recovers(damaged, 2).follows(first, copied), oldEpoch},
		"copies with an unelected ballot": {
			inThirdEpoch().recovers(damaged, 0).follows(unelected, copied), "has had a master"},
		"follows an old master": {inThirdEpoch().recovers(damaged, 0).follows(first, 0), oldEpoch},
		"follows an old master after copying": {
			inThirdEpoch().recovers(damaged, 0).follows(first, copied).follows(second, 0), oldEpoch},
		"has regained its commit index": {
			inThirdEpoch().recovers(damaged, 0).recovers(damaged, 4).follows(second, copied), oldEpoch},
		"regains a lost epoch": {inThirdEpoch().recoversIn(0, damaged, 0).recovers(damaged, 4), ""},
		"regains it from an intact disk": {
			inThirdEpoch().recoversIn(0, damaged, 0).recovers(refine.Disk{}, 4), "The recovered epoch"},
		"copies after an ordinary restart": {
			inThirdEpoch().recovers(refine.Disk{}, 3, heldAt(4, second)).follows(second, copied), oldEpoch},

		"holds an entry of an earlier epoch": {inThirdEpoch().recoversPromise(damaged, heldAt(4, second)), ""},
		"holds it on an intact disk":         {inThirdEpoch().recoversPromise(refine.Disk{}, heldAt(4, second)), oldEpoch},
		"holds a ballot that had ended":      {inThirdEpoch().recoversPromise(damaged, heldAt(4, first)), oldEpoch},
		"holds an entry of its own epoch":    {inThirdEpoch().recoversPromise(damaged, heldAt(5, second)), oldEpoch},
		"holds an unelected ballot": {
			inThirdEpoch().recoversPromise(damaged, heldAt(4, unelected)), "has had a master"},
	} {
		t.Run(name, func(t *testing.T) {
			if c.rule == "" {
				require.Nil(t, c.run.found)
				return
			}
			require.NotNil(t, c.run.found)
			require.Contains(t, c.run.found.Text, c.rule)
		})
	}
}

// thirdEpoch is the first instance of the last epoch of inThirdEpoch.
const thirdEpoch = 5

// inThirdEpoch is a run in which ballot 1.1 has chosen instances 1 and 2, and ballot 2.1 has chosen instances 3
// and 4 in the next epoch. Node 2 has copied them without a promise, and has entered the third epoch. Its
// checkpoint is at instance 3, so a restart with a lower commit index has lost synced data.
func inThirdEpoch() *scriptedRun {
	p := enactWithDelta(2)
	for k, b := range []core.Ballot{Ballot(1, 1), Ballot(2, 1)} {
		start := core.Instance(2*k + 1)
		boundary := start + 2
		p.campaigns(0, 1, b, 1).leads(0, b, 0b011)
		p.changes(start, boundary, 3, 1, 2, 0)
		for i := start; i < boundary; i++ {
			p.proposes(0, b, i, 7).syncs(0).accepts(1, b, i, 7).syncs(1).commits(0, b, i)
			copies := core.Event{Action: core.ActTake, Ballot: b, Instance: i, ValueHash: 7}
			commit := func(e *core.Event) { e.Commit = i }
			p.takes(1, copies, commit)
			p.takes(2, Pick(i == 3, core.Event{Action: core.ActInstall, Instance: i}, copies), commit)
		}
		p.takes(0, core.Event{Action: core.ActStepDown, Ballot: b}, func(e *core.Event) { e.Role = core.RoleFollower })
		for seat := range core.Seat(3) {
			p.takes(seat, core.Event{Action: core.ActSwitch, Instance: boundary}, nil).syncs(seat)
		}
	}
	return p
}

// heldAt describes a recovered entry whose value is lost.
func heldAt(i core.Instance, b core.Ballot) core.Event {
	return core.Event{Action: core.ActHeld, Instance: i, Ballot: b}
}

// recovers restarts node 2 in the third epoch, with the given commit index and entries.
func (p *scriptedRun) recovers(disk refine.Disk, commit core.Instance, held ...core.Event) *scriptedRun {
	return p.recoversIn(thirdEpoch, disk, commit, held...)
}

func (p *scriptedRun) recoversIn(epoch core.Instance, disk refine.Disk, commit core.Instance, held ...core.Event) *scriptedRun {
	e := core.Event{Action: core.ActRestart, Instance: epoch, Promised: p.state[2].Promised, Commit: commit,
		Role: core.RoleFollower}
	p.pos[2] = 0
	p.state[2] = e
	p.found = Earlier(p.found, p.s.Restarted(2, disk, p.now, append([]core.Event{e}, held...)))
	return p
}

// recoversPromise restarts node 2 with commit index 3, and with the ballot of the held entry as its promise.
func (p *scriptedRun) recoversPromise(disk refine.Disk, held core.Event) *scriptedRun {
	p.state[2].Promised = held.Ballot
	return p.recovers(disk, 3, held)
}

// follows raises the promise of node 2. from is the master's seat, or core.NoSeat for a copied entry.
func (p *scriptedRun) follows(b core.Ballot, from core.Seat) *scriptedRun {
	return p.takes(2, core.Event{Action: core.ActFollow, Ballot: b, From: from}, func(e *core.Event) { e.Promised = b })
}

func (p *scriptedRun) result() (*Violation, exception.Uses) { return p.found, p.uses }

// lossyRestart is a run in which node 1 restarts without its snapshot of instance 1, and has lost the batch with its
// synced vote for instance 2. change, if not nil, modifies the state that the node reports.
func lossyRestart(damaged bool, change func(*core.Event), held ...core.Event) *scriptedRun {
	p, b := elected()
	p.proposes(0, b, 1, 7).syncs(0).accepts(1, b, 1, 7).syncs(1).commits(0, b, 1)
	p.takes(1, core.Event{Action: core.ActInstall, Instance: 1}, func(e *core.Event) { e.Commit = 1 })
	p.proposes(0, b, 2, 8).syncs(0).accepts(1, b, 2, 8).syncs(1)
	e := core.Event{Action: core.ActRestart, Promised: b, Role: core.RoleFollower, LostThrough: core.MaxInstance}
	if change != nil {
		change(&e)
	}
	p.pos[1] = 0
	p.state[1] = e
	disk := refine.Disk{ID: p.disks[1], Damaged: damaged}
	p.found = Earlier(p.found, p.s.Restarted(1, disk, p.now, append([]core.Event{e}, held...)))
	return p
}

// grantsWithStoppedClock lets node 1 grant a lease to node 0 in ballot 1.1, and evaluates the invariants half
// a second later. If stopped is true, the master's clock has not advanced by then.
func (p *scriptedRun) grantsWithStoppedClock(stopped bool) *scriptedRun {
	b := Ballot(1, 1)
	p.leased(0, b, core.ActLeaseReq, 1).leased(1, b, core.ActGrant, 1)
	later := p.now.Add(time.Second / 2)
	p.s.Observe(0, true, Pick(stopped, p.now, later))
	p.s.Observe(1, true, later)
	p.found = Earlier(p.found, p.s.CheckInvariants(1, &core.Event{Action: core.ActSync}))
	return p
}

// A disk that replaces another one is a new node, which must start its quarantine like any other.
func TestRestart_OfAReplacedDiskNeedsAQuarantine(t *testing.T) {
	p, _ := elected()
	p.s.Wiped(1)
	found := []core.Event{{Action: core.ActRestart, Role: core.RoleFollower, Period: time.Second}}
	require.Contains(t, p.s.Restarted(1, refine.Disk{ID: p.disks[1]}, p.now, found).Text, "The quarantine outlasts")
}

// A learner derives its promise from the entries that it has copied, and loses it when a snapshot replaces them. That
// is harmless until it has entered the epoch in which it votes, even if its admission is already chosen.
func TestRestart_OnlyAVoterMustKeepThePromiseThatItHasDerived(t *testing.T) {
	for _, votes := range []bool{false, true} {
		b := Ballot(1, 1)
		p := enactWithDelta(2).campaigns(0, 1, b, 1).leads(0, b, 0b011)
		if !votes {
			p.s.Wiped(2)
			p.disks[2] = core.Incarnation{4}
			p.restarts(2, core.Ballot{})
		}
		p.changes(1, 3, 4, 1, 2, 4)
		p.proposes(0, b, 1, 7).syncs(0).accepts(1, b, 1, 7).syncs(1).commits(0, b, 1).copies(2, b)
		p.restarts(2, b, core.Event{Action: core.ActHeld, Ballot: b, Instance: 1, ValueHash: 7})
		require.Nil(t, p.found)
		installed := []core.Event{{Action: core.ActRestart, Commit: 1, Role: core.RoleLearner}}
		found := p.s.Restarted(2, refine.Disk{ID: p.disks[2], Checkpoint: 1}, p.now, installed)
		require.Equal(t, votes, found != nil)
		require.True(t, found == nil || strings.Contains(found.Text, "The recovered promise"))
	}
}
