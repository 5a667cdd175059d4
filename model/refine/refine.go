// Package refine checks that core.Node refines the specification in model/spec. It translates each
// core.Event into an action of the specification, executes that action, and compares the resulting
// state with the state that the node reports. The simulator does this for every step of every run
// (the spec-step check), and the explorer does it for every transition.
package refine

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/spec"
)

// actions maps each type of event to the corresponding action of the specification, or to nil if
// there is none.
var actions = [...]*spec.Action{
	core.ActStart: spec.StartElection, core.ActPromise: spec.Promise, core.ActMaster: spec.BecomeMaster,
	core.ActPropose: spec.Propose, core.ActAccept: spec.Accept, core.ActSync: spec.Sync, core.ActCommit: spec.Commit,
	core.ActLearn: spec.LearnCommit, core.ActCatchUp: nil, // catch-up is checked per entry, through ActTake
	core.ActLeaseReq: spec.LeaseRequest, core.ActGrant: spec.LeaseGrant, core.ActHold: spec.LeaseHold,
	// no action, as disks identify the voters
	core.ActStepDown: spec.StepDown, core.ActGenesis: nil, core.ActAdopt: nil,
	core.ActRestart: spec.Restart, core.ActInstall: spec.Install, core.ActRelease: spec.Release,
	core.ActHandOver: spec.HandOver, core.ActSetting: nil, // a setting is covered by its log entry
	core.ActFollow: spec.Follow, core.ActTake: spec.Take, core.ActHeld: nil, // ActHeld is part of Restart
	core.ActDrop: spec.Drop, core.ActSwitch: spec.Switch,
}

// Step executes the specification action that corresponds to event e, at time now on the node's
// clock. It returns "" on success. Otherwise it returns a message explaining why the action is not
// enabled or how the resulting states differ.
func Step(s *spec.State, seat core.Seat, now core.Time, e *core.Event) string {
	if act := actions[e.Action]; act != nil {
		a := args(seat, now, e)
		if reason := s.Step(act, &a); reason != "" {
			return fmt.Sprintf("n%d %s. Spec action %s is not enabled: %s", seat, describeEvent(e), act.Name, s.Explain(act, reason, &a))
		}
	}
	if e.Action == core.ActSetting { // skip the comparison, because the commit index is still advancing
		return ""
	}
	return compareState(s, seat, e)
}

// Restart executes the Restart action for a node that has just started. The events in found are the
// result of core.Node.Restarted and describe the state recovered from disk. The damaged flag
// indicates that the disk has lost durable data, which the protocol's fault model does not allow.
// The return value is as for [Step].
func Restart(s *spec.State, seat core.Seat, damaged bool, now core.Time, found []core.Event) string {
	e := &found[0]
	a := args(seat, now, e)
	a.Epoch = spec.Inst(e.Instance)
	a.I = spec.Inst(e.Commit)
	a.Pro = Ballot(e.Promised)
	a.Damaged = damaged
	for k := range found[1:] {
		h := &found[1+k]
		for a.I+spec.Inst(len(a.Restored))+1 < spec.Inst(h.Instance) {
			a.Restored = append(a.Restored, spec.Entry{}) // a chosen entry that the node has yet to recover
		}
		a.Restored = append(a.Restored, spec.Entry{B: Ballot(h.Ballot), V: spec.Value(h.ValueHash)})
	}
	if reason := s.Step(spec.Restart, &a); reason != "" {
		return fmt.Sprintf("n%d restarted with promised ballot %v, commit index %d and %d entries above it. Spec action Restart is not enabled: %s",
			seat, e.Promised, e.Commit, len(found)-1, s.Explain(spec.Restart, reason, &a))
	}
	return compareState(s, seat, e)
}

func args(seat core.Seat, now core.Time, e *core.Event) spec.Args {
	a := spec.Args{N: int(seat), S: int(e.From), B: Ballot(e.Ballot), I: spec.Inst(e.Instance), V: value(e.ValueHash),
		Q: spec.Set(e.Quorum), R: e.Round, Pos: spec.Pos(e.Position), Now: int64(now), Period: int64(e.Period)}
	if e.Action == core.ActSync {
		a.Pos = spec.Pos(e.Durable)
	}
	return a
}

// Ballot converts a ballot of package core to a ballot of the specification. It relies on the
// initial voters having member IDs equal to their node index plus one.
func Ballot(b core.Ballot) spec.Ballot {
	if b.IsZero() {
		return 0
	}
	return spec.MakeBallot(b.Round, int(b.Member)-1)
}

// AddConfiguration records a membership change that was chosen at instance at and takes effect at
// instance from. The slice ids contains the member ID of each node, or 0 for a node that does not
// vote.
func AddConfiguration(s *spec.State, at, from core.Instance, ids []core.MemberID) {
	c := spec.Configuration{At: spec.Inst(at), From: spec.Inst(from), Members: make([]int, len(ids))}
	for seat, id := range ids {
		c.Members[seat] = int(id)
	}
	s.AddConfiguration(c)
}

// value converts a digest to a spec.Value, avoiding 0, which means "no value".
func value(digest uint64) spec.Value { return spec.Value(max(digest, 1)) }

// compareState compares the role, promise and commit index that a node reports after a step with
// the state of the specification. It returns "" if they match, and a description of the difference
// otherwise.
func compareState(s *spec.State, seat core.Seat, e *core.Event) string {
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
	return fmt.Sprintf("n%d %s and is now a %v with promised ballot %v and commit index %d, but the spec expects a %v with promised ballot %v and commit index %d",
		seat, describeEvent(e), phase, e.Promised, e.Commit, s.Phase(n), s.Promised(n), s.Commit(n))
}
