package oracle

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/refine"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// Cases of spec-step. Each is a short run of three nodes, in which one event or one of its fields
// violates the specification.

// scriptedRun is a run that consists of reported events.
type scriptedRun struct {
	s     *Steps
	now   core.Time
	disks [3]core.Incarnation
	pos   [3]core.Position
	state [3]core.Event // as last reported
	found *Violation
	uses  exception.Uses

	requestedAt core.Time // time of the latest lease request
}

func enact() *scriptedRun { return enactWithDelta(config.DefaultDelta) }

// enactWithDelta returns a run of three voters, in which a change of voters takes effect after delta instances.
func enactWithDelta(delta core.Instance) *scriptedRun {
	uses := exception.Uses{}
	p := &scriptedRun{s: NewSteps(&config.Options{Nodes: 3}, uses), now: 1000, uses: uses}
	g := &core.Genesis{Cluster: core.Incarnation{9}, Delta: uint32(delta)}
	for seat := range core.Seat(3) {
		p.disks[seat] = core.Incarnation{byte(seat + 1)}
		p.restarts(seat, core.Ballot{})
		g.Voters = append(g.Voters, core.Voter{Name: config.NodeName(seat), Member: core.MemberID(seat) + 1, Incarnation: p.disks[seat]})
	}
	p.s.Founded(g)
	return p
}

// changes records a chosen change of voters. ids holds the member ID of each node's current disk, or 0.
func (p *scriptedRun) changes(at, from core.Instance, lastID core.MemberID, ids ...core.MemberID) {
	var voters []core.Member
	for seat, id := range ids {
		if id != 0 {
			voters = append(voters, core.Member{Name: config.NodeName(core.Seat(seat)), ID: id, Incarnation: p.disks[seat]})
		}
	}
	c := configurationOf(voters)
	c.At = at
	p.s.Changed(c, &core.Membership{LastID: lastID, Change: core.Change{From: from}})
}

// takes lets a node take a step. The function change modifies the state that the node reports
// afterwards.
func (p *scriptedRun) takes(seat core.Seat, e core.Event, change func(*core.Event)) *scriptedRun {
	p.now++
	state := &p.state[seat]
	if change != nil {
		change(state)
	}
	e.Promised, e.Commit, e.Role = state.Promised, state.Commit, state.Role
	e.GrantEnd, e.LeaseEnd = state.GrantEnd, state.LeaseEnd
	e.Position, e.Durable = p.pos[seat]+1, p.pos[seat]
	if e.Action == core.ActSync {
		p.pos[seat]++
		e.Durable = p.pos[seat]
	}
	p.found = Earlier(p.found, p.s.CheckStep(seat, p.disks[seat], p.now, &e))
	return p
}

func (p *scriptedRun) syncs(seats ...core.Seat) *scriptedRun {
	for _, seat := range seats {
		p.takes(seat, core.Event{Action: core.ActSync}, nil)
	}
	return p
}

// campaigns lets a node win a ballot with the promise of another node. The named nodes sync.
func (p *scriptedRun) campaigns(seat, voter core.Seat, b core.Ballot, synced ...core.Seat) *scriptedRun {
	p.takes(seat, core.Event{Action: core.ActStart, Ballot: b}, func(e *core.Event) { e.Promised, e.Role = b, core.RoleCandidate })
	p.syncs(seat)
	p.takes(voter, core.Event{Action: core.ActPromise, Ballot: b, From: seat}, func(e *core.Event) { e.Promised, e.Role = b, core.RoleFollower })
	return p.syncs(synced...)
}

func (p *scriptedRun) leads(seat core.Seat, b core.Ballot, q core.SeatSet) *scriptedRun {
	return p.takes(seat, core.Event{Action: core.ActMaster, Ballot: b, Instance: p.state[seat].Commit + 1, Quorum: q}, func(e *core.Event) { e.Role = core.RoleMaster })
}

func (p *scriptedRun) proposes(seat core.Seat, b core.Ballot, i core.Instance, v uint64) *scriptedRun {
	return p.takes(seat, core.Event{Action: core.ActPropose, Ballot: b, Instance: i, ValueHash: v}, nil)
}

func (p *scriptedRun) accepts(seat core.Seat, b core.Ballot, i core.Instance, v uint64) *scriptedRun {
	if p.state[seat].Promised.Less(b) {
		p.takes(seat, core.Event{Action: core.ActFollow, Ballot: b}, func(e *core.Event) { e.Promised = b })
	}
	return p.takes(seat, core.Event{Action: core.ActAccept, Ballot: b, Instance: i, ValueHash: v}, nil)
}

func (p *scriptedRun) commits(seat core.Seat, b core.Ballot, i core.Instance) *scriptedRun {
	return p.takes(seat, core.Event{Action: core.ActCommit, Ballot: b, Instance: i}, func(e *core.Event) { e.Commit = i })
}

func (p *scriptedRun) leased(seat core.Seat, b core.Ballot, asks core.Action, round uint64) *scriptedRun {
	return p.takes(seat, core.Event{Action: asks, Ballot: b, Round: round, Period: time.Second}, func(e *core.Event) {
		if asks == core.ActLeaseReq {
			p.requestedAt = p.now
		}
		if asks == core.ActHold {
			e.LeaseEnd = p.requestedAt.Add(time.Second)
		} else {
			e.GrantEnd = p.now.Add(time.Second + 2*core.Drift(time.Second))
		}
	})
}

func (p *scriptedRun) restarts(seat core.Seat, promised core.Ballot, held ...core.Event) *scriptedRun {
	p.pos[seat], p.state[seat] = 0, core.Event{Promised: promised, Role: core.RoleFollower}
	found := append([]core.Event{{Action: core.ActRestart, Promised: promised, Role: core.RoleFollower}}, held...)
	p.found = Earlier(p.found, p.s.Restarted(seat, refine.Disk{ID: p.disks[seat]}, p.now, found))
	return p
}

// elected is a run in which node 0 leads in ballot 1.1 with node 1's promise.
func elected() (*scriptedRun, core.Ballot) {
	b := Ballot(1, 1)
	return enact().campaigns(0, 1, b, 1).leads(0, b, 0b011), b
}

// atBoundary is a run in which node 0 has committed all instances before a boundary. After the
// boundary, node 1 has no vote and node 2 is member 4. Node 2 has caught up.
func atBoundary() (*scriptedRun, core.Ballot) {
	b := Ballot(1, 1)
	p := enactWithDelta(2).campaigns(0, 1, b, 1).leads(0, b, 0b011)
	p.changes(1, 3, 4, 1, 0, 4)
	for i := core.Instance(1); i < 3; i++ {
		p.proposes(0, b, i, 7).syncs(0).accepts(1, b, i, 7).syncs(1).commits(0, b, i)
		p.takes(2, core.Event{Action: core.ActTake, Ballot: b, Instance: i, ValueHash: 7}, func(e *core.Event) { e.Commit = i })
	}
	return p, b
}

// afterBoundary is that run when nodes 0 and 2 have entered the new configuration.
func afterBoundary() *scriptedRun {
	p, b := atBoundary()
	enters := core.Event{Action: core.ActSwitch, Instance: 3}
	p.takes(0, core.Event{Action: core.ActStepDown, Ballot: b}, func(e *core.Event) { e.Role = core.RoleFollower })
	return p.takes(0, enters, nil).takes(2, enters, nil)
}

// restartsCorrupt restarts a node with commit index 0, from a corrupt log that claims to be chosen up to the given
// instance. The node has not read any of its entries yet.
func (p *scriptedRun) restartsCorrupt(seat core.Seat, chosen core.Instance) *scriptedRun {
	e := core.Event{Action: core.ActRestart, Promised: p.state[seat].Promised, Role: core.RoleFollower, Chosen: chosen}
	p.pos[seat] = 0
	p.state[seat] = e
	p.found = Earlier(p.found, p.s.Restarted(seat, refine.Disk{ID: p.disks[seat], Damaged: true}, p.now, []core.Event{e}))
	return p
}

// repairs lets a node take a step of a repair for instance 1 and the value 7.
func (p *scriptedRun) repairs(seat core.Seat, action core.Action, b core.Ballot) *scriptedRun {
	return p.takes(seat, core.Event{Action: action, Ballot: b, Instance: 1, ValueHash: 7}, nil)
}

// copies lets a node commit the value 7 for instance 1 from an entry of the given ballot.
func (p *scriptedRun) copies(seat core.Seat, b core.Ballot) *scriptedRun {
	take := core.Event{Action: core.ActTake, Ballot: b, Instance: 1, ValueHash: 7}
	return p.takes(seat, take, func(e *core.Event) { e.Commit = 1 })
}

// chosenInSecondBallot is a run in which node 0 has proposed the value 7 for instance 1 in the first ballot, and
// only has that entry. Node 1 has committed the value in the second ballot, with the vote of node 2.
func chosenInSecondBallot() (p *scriptedRun, first, second core.Ballot) {
	p, first = elected()
	second = Ballot(2, 2)
	p.proposes(0, first, 1, 7).syncs(0)
	p.takes(0, core.Event{Action: core.ActStepDown, Ballot: first}, func(e *core.Event) { e.Role = core.RoleFollower })
	p.campaigns(1, 2, second, 2).leads(1, second, 0b110)
	p.proposes(1, second, 1, 7).syncs(1).accepts(2, second, 1, 7).syncs(2).commits(1, second, 1)
	return p, first, second
}

var stepCases = []Case{
	{Flaw: "a ballot goes on behind its boundary", Run: func(flawed bool) *Violation {
		p, b := atBoundary()
		if !flawed {
			b = Ballot(2, 1)
			p = afterBoundary().campaigns(0, 2, b, 2).leads(0, b, 0b101)
		}
		return p.proposes(0, b, 3, 8).found
	}},
	{Flaw: "an old voter promises a ballot of the new ones", Run: func(flawed bool) *Violation {
		return afterBoundary().campaigns(0, Pick[core.Seat](flawed, 1, 2), Ballot(2, 1)).found
	}},
	{Flaw: "a node campaigns under the member id that it had before", Run: func(flawed bool) *Violation {
		return afterBoundary().campaigns(2, 0, Pick(flawed, Ballot(2, 3), Ballot(2, 4))).found
	}},
	{Flaw: "a promise counts before it is durable", Run: func(flawed bool) *Violation {
		p := enact().campaigns(0, 1, Ballot(1, 1))
		if !flawed {
			p.syncs(1)
		}
		return p.leads(0, Ballot(1, 1), 0b011).found
	}},
	{Flaw: "a master that no majority promised", Run: func(flawed bool) *Violation {
		b := Ballot(1, 1)
		return enact().campaigns(0, 1, b, 1).leads(0, b, Pick[core.SeatSet](flawed, 0b001, 0b011)).found
	}},
	{Flaw: "a report of a promise is not proposed again", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.proposes(0, b, 1, 7).syncs(0).accepts(1, b, 1, 7).syncs(1)
		next := Ballot(2, 3)
		return p.campaigns(2, 1, next, 1).leads(2, next, 0b110).proposes(2, next, 1, Pick[uint64](flawed, 8, 7)).found
	}},
	{Flaw: "a value is accepted that nobody proposed", Run: func(flawed bool) *Violation {
		p, b := elected()
		return p.proposes(0, b, 1, 7).accepts(1, b, 1, Pick[uint64](flawed, 8, 7)).found
	}},
	{Flaw: "an accept below the promise", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.proposes(0, b, 1, 7)
		if flawed {
			p.campaigns(2, 1, Ballot(2, 3), 1)
		}
		return p.accepts(1, b, 1, 7).found
	}},
	{Flaw: "an instance is committed before the second vote is durable", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.proposes(0, b, 1, 7).syncs(0).accepts(1, b, 1, 7)
		if !flawed {
			p.syncs(1)
		}
		return p.commits(0, b, 1).found
	}},
	{Flaw: "a report that differs from the spec's state", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.proposes(0, b, 1, 7).syncs(0).accepts(1, b, 1, 7).syncs(1)
		return p.takes(0, core.Event{Action: core.ActCommit, Ballot: b, Instance: 1}, func(e *core.Event) { e.Commit = Pick[core.Instance](flawed, 2, 1) }).found
	}},
	{Flaw: "a promise against a grant that still counts", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.leased(0, b, core.ActLeaseReq, 1).leased(1, b, core.ActGrant, 1)
		p.now += core.Time(Pick(flawed, time.Second, 2*time.Second))
		return p.campaigns(2, 1, Ballot(2, 3), 1).found
	}},
	{Flaw: "the master's clock stops, which breaks an invariant but no guard", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.leased(0, b, core.ActLeaseReq, 1).leased(1, b, core.ActGrant, 1)
		later := p.now.Add(time.Second / 2)
		p.s.Observe(0, true, Pick(flawed, p.now, later))
		p.s.Observe(1, true, later)
		return FirstOf(p.found, p.s.CheckInvariants(1, &core.Event{Action: core.ActSync}))
	}},
	{Flaw: "a read uses the index of an earlier request", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.leased(0, b, core.ActLeaseReq, 1).leased(1, b, core.ActGrant, 1).syncs(0, 1).leased(0, b, core.ActHold, 1)
		p.proposes(0, b, 1, 7).syncs(0).accepts(1, b, 1, 7).syncs(1).commits(0, b, 1)
		read := func(action core.Action, request uint64) {
			p.takes(0, core.Event{Action: action, Process: 8, Round: request, Instance: 1}, nil)
		}
		read(core.ActAwaitIndex, 1)
		read(core.ActAskIndex, 1)
		read(core.ActAnswerIndex, 1)
		read(core.ActAwaitIndex, 2)
		read(core.ActUseIndex, Pick[uint64](flawed, 2, 1))
		return p.found
	}},
	{Flaw: "a lease that a minority granted", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.leased(0, b, core.ActLeaseReq, 1).syncs(0)
		if !flawed {
			p.leased(1, b, core.ActGrant, 1).syncs(1)
		}
		return p.leased(0, b, core.ActHold, 1).found
	}},
	{Flaw: "reads after the lease", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.leased(0, b, core.ActLeaseReq, 1).leased(1, b, core.ActGrant, 1).syncs(0, 1).leased(0, b, core.ActHold, 1)
		p.proposes(0, b, 1, 7).syncs(0).accepts(1, b, 1, 7).syncs(1).commits(0, b, 1)
		return FirstOf(p.found, p.s.CheckServing(0, p.now+core.Time(Pick(flawed, 2*time.Second, time.Millisecond))))
	}},
	{Flaw: "a node says that it holds what it holds in an older ballot", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.proposes(0, b, 1, 7).syncs(0).accepts(1, b, 1, 7).syncs(1)
		next := Ballot(2, 3)
		p.campaigns(2, 1, next, 1).leads(2, next, 0b110).proposes(2, next, 1, 7)
		if !flawed {
			p.accepts(1, next, 1, 7)
		}
		return FirstOf(p.found, p.s.CheckReply(1, &core.HeartbeatReply{B: next, Last: 1}, 1))
	}},
	{Flaw: "a node copies a chosen value with a ballot in which no peer has committed it", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.proposes(0, b, 1, 7).syncs(0).accepts(1, b, 1, 7).syncs(1).commits(0, b, 1)
		next := Ballot(2, 2)
		p.campaigns(1, 2, next, 2).leads(1, next, 0b110).proposes(1, next, 1, 7)
		copies := core.Event{Action: core.ActTake, Ballot: Pick(flawed, next, b), Instance: 1, ValueHash: 7}
		return p.takes(2, copies, func(e *core.Event) { e.Commit = 1 }).found
	}},
	{Flaw: "a repair takes an entry that is not chosen", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.proposes(0, b, 1, 7).syncs(0).accepts(1, b, 1, 7).syncs(1)
		if !flawed {
			p.commits(0, b, 1)
		}
		return p.restarts(1, b, heldAt(1, b)).copies(1, b).found
	}},
	{Flaw: "a corrupt log records a commit index that its node never had", Run: func(flawed bool) *Violation {
		p, _, _ := chosenInSecondBallot()
		return p.restartsCorrupt(Pick[core.Seat](flawed, 2, 1), 1).found
	}},
	{Flaw: "a node salvages an entry above the recorded commit index", Run: func(flawed bool) *Violation {
		p, _, second := chosenInSecondBallot()
		p.restartsCorrupt(1, Pick[core.Instance](flawed, 0, 1))
		return p.repairs(1, core.ActSalvage, second).copies(1, second).found
	}},
	{Flaw: "a node salvages an entry that a higher ballot has replaced", Run: func(flawed bool) *Violation {
		p, first, second := chosenInSecondBallot()
		return p.restartsCorrupt(1, 1).repairs(1, core.ActSalvage, Pick(flawed, first, second)).found
	}},
	{Flaw: "a node salvages a value that its ballot has not proposed", Run: func(flawed bool) *Violation {
		p, _, second := chosenInSecondBallot()
		salvage := core.Event{Action: core.ActSalvage, Ballot: second, Instance: 1, ValueHash: Pick[uint64](flawed, 8, 7)}
		return p.restartsCorrupt(1, 1).takes(1, salvage, nil).found
	}},
	{Flaw: "a disk that counts as a new node salvages an entry below the committing ballot", Run: func(flawed bool) *Violation {
		p, first, second := chosenInSecondBallot()
		p.s.Wiped(1)
		p.state[1].Promised = core.Ballot{}
		return p.restartsCorrupt(1, 1).repairs(1, core.ActSalvage, Pick(flawed, first, second)).found
	}},
	{Flaw: "a node reports the loss of an entry above the recorded commit index", Run: func(flawed bool) *Violation {
		p, _, second := chosenInSecondBallot()
		return p.restartsCorrupt(1, Pick[core.Instance](flawed, 0, 1)).repairs(1, core.ActSendLoss, second).found
	}},
	{Flaw: "a node reports a loss with a bound below the ballot of its entry", Run: func(flawed bool) *Violation {
		p, first, second := chosenInSecondBallot()
		return p.restartsCorrupt(1, 1).repairs(1, core.ActSendLoss, Pick(flawed, first, second)).found
	}},
	{Flaw: "a node acts on a loss that no peer has reported", Run: func(flawed bool) *Violation {
		p, _, second := chosenInSecondBallot()
		p.restartsCorrupt(1, 1)
		if !flawed {
			p.repairs(1, core.ActSendLoss, second)
		}
		return p.repairs(2, core.ActHearLoss, second).copies(2, second).found
	}},
	{Flaw: "a peer's loss makes a node commit an entry that it has lost too", Run: func(flawed bool) *Violation {
		p, _, second := chosenInSecondBallot()
		p.restartsCorrupt(1, 1).repairs(1, core.ActSendLoss, second)
		p.restarts(2, second, core.Event{Action: core.ActHeld, Ballot: second, Instance: 1, ValueHash: Pick[uint64](flawed, 0, 7)})
		return p.repairs(2, core.ActHearLoss, second).found
	}},
	{Flaw: "a peer's loss makes a node commit an entry below the bound", Run: func(flawed bool) *Violation {
		p, _, second := chosenInSecondBallot()
		p.restartsCorrupt(1, 1).repairs(1, core.ActSendLoss, second)
		return p.repairs(Pick[core.Seat](flawed, 0, 2), core.ActHearLoss, second).found
	}},
	{Flaw: "a node changes the ballot of an entry that it has not committed", Run: func(flawed bool) *Violation {
		p, _, second := chosenInSecondBallot()
		if !flawed {
			p.copies(0, second)
		}
		return p.repairs(0, core.ActMend, second).found
	}},
	{Flaw: "a node stores a chosen value with a ballot that has not proposed it", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.proposes(0, b, 1, 7).syncs(0).accepts(1, b, 1, 7).syncs(1).commits(0, b, 1)
		next := Ballot(2, 2)
		p.campaigns(1, 2, next, 2).leads(1, next, 0b110).proposes(1, next, 1, 7).syncs(1)
		p.restarts(1, next, heldAt(1, next)).copies(1, b)
		return p.repairs(1, core.ActMend, Pick(flawed, Ballot(3, 2), next)).copies(2, next).found
	}},
	{Flaw: "the barrier of the promised ballot ends the repair of a lost batch", Run: func(flawed bool) *Violation {
		p, first, second := chosenInSecondBallot()
		restart := core.Event{Action: core.ActRestart, Promised: first, Role: core.RoleFollower, LostThrough: core.MaxInstance}
		p.found = Earlier(p.found, p.s.Restarted(0, refine.Disk{ID: p.disks[0]}, p.now, []core.Event{restart}))
		return p.repairs(0, core.ActHeal, Pick(flawed, first, second)).found
	}},
	{Flaw: "a wiped disk promises before a change of voters has admitted it", Run: func(flawed bool) *Violation {
		p := enact()
		p.s.Wiped(1)
		p.disks[1] = core.Incarnation{4}
		return p.restarts(1, core.Ballot{}).campaigns(0, Pick[core.Seat](flawed, 1, 2), Ballot(1, 1)).found
	}},
	{Flaw: "a wiped disk takes the identity of a voter", Run: func(flawed bool) *Violation {
		p := enact()
		p.s.Wiped(1)
		empty := refine.Disk{ID: Pick(flawed, p.disks[2], core.Incarnation{4})}
		return p.s.Restarted(1, empty, p.now, []core.Event{{Action: core.ActRestart, Role: core.RoleBlank}})
	}},
	{Flaw: "a restart has forgotten a vote", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.proposes(0, b, 1, 7).accepts(1, b, 1, 7).syncs(1)
		held := []core.Event{{Action: core.ActHeld, Ballot: b, Instance: 1, ValueHash: 7}}
		return p.restarts(1, b, Pick(flawed, nil, held)...).found
	}},
	{Flaw: "a restart commits an entry that its checkpoint does not cover", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.proposes(0, b, 1, 7).syncs(0).accepts(1, b, 1, 7).syncs(1).commits(0, b, 1)
		found := []core.Event{{Action: core.ActRestart, Promised: b, Commit: 1, Role: core.RoleFollower}}
		return FirstOf(p.found, p.s.Restarted(1, refine.Disk{Checkpoint: Pick[core.Instance](flawed, 0, 1)}, p.now, found))
	}},
	{Flaw: "a grant is dropped without a Release", Run: func(flawed bool) *Violation {
		p, b := elected()
		p.leased(0, b, core.ActLeaseReq, 1).leased(1, b, core.ActGrant, 1)
		p.takes(0, core.Event{Action: core.ActStepDown, Ballot: b}, func(e *core.Event) { e.Role = core.RoleFollower })
		if !flawed {
			p.takes(0, core.Event{Action: core.ActHandOver, Ballot: b, From: 1}, nil)
		}
		return p.takes(1, core.Event{Action: core.ActRelease, Ballot: b}, nil).found
	}},
}
