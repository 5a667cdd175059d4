// Package refine translates what core.Node says of its steps (core.Event) into actions
// of the spec (model/spec), takes them there, and compares what the node reports with
// the spec's state. The simulator does so for every step of every run (check spec-step), the
// explorer for every transition of every world.
package refine

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/spec"
)

// actions says which action of the spec an event is; nil: none.
var actions = [...]*spec.Action{
	core.ActStart: spec.StartElection, core.ActPromise: spec.Promise, core.ActMaster: spec.BecomeMaster,
	core.ActPropose: spec.Propose, core.ActAccept: spec.Accept, core.ActSync: spec.Sync, core.ActCommit: spec.Commit,
	core.ActLearn: spec.LearnCommit, core.ActCatchUp: nil, // its entries were told one by one
	core.ActLeaseReq: spec.LeaseRequest, core.ActGrant: spec.LeaseGrant, core.ActHold: spec.LeaseHold,
	core.ActStepDown: spec.StepDown, core.ActGenesis: nil, core.ActAdopt: nil, // the disks tell which nodes vote
	core.ActRestart: spec.Restart, core.ActInstall: spec.Install, core.ActRelease: spec.Release,
	core.ActHandOver: spec.HandOver, core.ActSetting: nil, // what it says is in the entry
	core.ActFollow: spec.Follow, core.ActTake: spec.Take, core.ActHeld: nil, // part of Restart
	core.ActDrop: spec.Drop, core.ActSwitch: spec.Switch,
}

// Step takes the step that an event tells of, at an instant of the node's clock. It
// returns "" or what the spec has against it.
func Step(s *spec.State, seat core.Seat, now core.Time, e *core.Event) string {
	if act := actions[e.Action]; act != nil {
		a := args(seat, now, e)
		if no := s.Step(act, &a); no != "" {
			return fmt.Sprintf("n%d %s. Spec action %s is not enabled: %s", seat, did(e), act.Name, s.Against(act, no, &a))
		}
	}
	if e.Action == core.ActSetting { // in the midst of a move of the commit index
		return ""
	}
	return same(s, seat, e)
}

// Restart takes the step of a process that starts, with what it has found on its disk:
// core.Node.Restarted. Damaged: the disk lost more than the protocol survives.
func Restart(s *spec.State, seat core.Seat, damaged bool, now core.Time, found []core.Event) string {
	e := &found[0]
	a := args(seat, now, e)
	a.Epoch = spec.Inst(e.Instance)
	a.I, a.Pro, a.Damaged = spec.Inst(e.Commit), Ballot(e.Promised), damaged
	for k := range found[1:] {
		h := &found[1+k]
		a.Restored = append(a.Restored, spec.Entry{B: Ballot(h.Ballot), V: value(h.ValueHash)})
	}
	if no := s.Step(spec.Restart, &a); no != "" {
		return fmt.Sprintf("n%d restarted with promised ballot %v, commit index %d and %d entries above it. Spec action Restart is not enabled: %s",
			seat, e.Promised, e.Commit, len(found)-1, s.Against(spec.Restart, no, &a))
	}
	return same(s, seat, e)
}

func args(seat core.Seat, now core.Time, e *core.Event) spec.Args {
	a := spec.Args{N: int(seat), S: int(e.From), B: Ballot(e.Ballot), I: spec.Inst(e.Instance), V: value(e.ValueHash),
		Q: spec.Set(e.Quorum), R: e.Round, Pos: spec.Pos(e.Position), Now: int64(now), Period: int64(e.Period)}
	if e.Action == core.ActSync {
		a.Pos = spec.Pos(e.Durable)
	}
	return a
}

// Ballot translates a ballot: the founders are numbered by their seats, from 1 on.
func Ballot(b core.Ballot) spec.Ballot {
	if b.IsZero() {
		return 0
	}
	return spec.MakeBallot(b.Round, int(b.Member)-1)
}

// Changed tells the spec of a change of voters that is chosen at an instance and in force from
// another one on: ids are by seat, and 0 where there is no vote.
func Changed(s *spec.State, at, from core.Instance, ids []core.MemberID) {
	c := spec.Configuration{At: spec.Inst(at), From: spec.Inst(from), Members: make([]int, len(ids))}
	for seat, id := range ids {
		c.Members[seat] = int(id)
	}
	s.Changed(c)
}

// value is a digest that is never that of nothing.
func value(digest uint64) spec.Value { return spec.Value(max(digest, 1)) }

// same compares what a node reports after a step with the spec's state.
func same(s *spec.State, seat core.Seat, e *core.Event) string {
	n := int(seat)
	phase := spec.Follower
	switch {
	case e.Role == core.RoleMaster:
		phase = spec.Master
	case e.Role == core.RoleCandidate:
		phase = spec.Candidate
	}
	if s.Promised(n) == Ballot(e.Promised) && s.Commit(n) == spec.Inst(e.Commit) && s.Phase(n) == phase {
		return ""
	}
	return fmt.Sprintf("n%d %s, and is a %v with promised ballot %v and commit index %d now. By the spec it is a %v with promised ballot %v and commit index %d",
		seat, did(e), phase, e.Promised, e.Commit, s.Phase(n), s.Promised(n), s.Commit(n))
}
