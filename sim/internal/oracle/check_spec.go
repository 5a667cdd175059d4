package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/refine"
	"github.com/openvstorage/arakoon-go/model/spec"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Steps is check spec-step: every step of every node is one of the spec. A trace event names
// an action; the spec's guards must allow it in the state that the spec is in, and the
// state after it must be the one that the node reports (package refine). Consistent
// reads are held against the spec as well: a node that serves them must be allowed to.
//
// What a node's disk lost beyond what the protocol survives is taken over as it is
// found, and so is what a node finds that is no voter.
//
// The instances between two boundaries are judged as a cluster of their own, whose voters
// are told by Changed.
type Steps struct {
	spec   *spec.State
	Failed bool // a step was refused: what follows is no run of the spec's
	taken  uint64
	read   spec.Args // of the newest read: they come after every event
}

// NewSteps begins with a run.
func NewSteps(o *config.Options) *Steps {
	window := spec.Inst(core.DefaultAlpha)
	if o.Rule == core.RuleLocality.String() { // settings may go beyond it
		window = 3*core.DefaultAlpha + core.MaxSeats
	}
	return &Steps{spec: spec.Init(&spec.Config{Nodes: o.Nodes, Voters: spec.Set(o.Voters()), Window: window, HoleFree: true, Runs: true})}
}

// Changed tells of the next change of voters that the disks hold as chosen: at an instance,
// and in force from another one on. The ids are by seat, and 0 where there is no vote.
func (s *Steps) Changed(at, from core.Instance, ids []core.MemberID) {
	refine.Changed(s.spec, at, from, ids)
}

// Deciding returns the first instance of the configuration that a node is in, by the spec.
func (s *Steps) Epoch(seat core.Seat) core.Instance {
	return core.Instance(max(1, s.spec.Epoch(int(seat))))
}

// Took judges a step of a node, whose disk votes at Deciding or not, at an instant of its clock.
func (s *Steps) CheckStep(seat core.Seat, voter bool, now core.Time, e *core.Event) *Violation {
	if s.Failed {
		return nil
	}
	s.taken++
	s.spec.Vote(int(seat), voter)
	s.spec.Clock(int(seat), int64(now))
	return s.report(refine.Step(s.spec, seat, now, e))
}

// Restarted judges what a process has found on its disk.
func (s *Steps) Restarted(seat core.Seat, voter, damaged bool, now core.Time, found []core.Event) *Violation {
	if s.Failed {
		return nil
	}
	s.spec.Vote(int(seat), voter)
	return s.report(refine.Restart(s.spec, seat, damaged, now, found))
}

func (s *Steps) report(reason string) *Violation {
	if reason == "" {
		return nil
	}
	s.Failed = true
	return Violated("spec-step", "%s", reason)
}

// Wiped tells that a seat's disk is another one, and blank.
func (s *Steps) Wiped(seat core.Seat) { s.spec.Lost(int(seat)) }

// Says judges what an answer to a heartbeat tells its master that the node holds in the
// master's ballot, which began at instance first: what it says without effect is never sent
// again. (By now it may hold it in a higher one.)
func (s *Steps) CheckReply(seat core.Seat, m *core.HeartbeatReply, first core.Instance) *Violation {
	n := int(seat)
	for i := max(first, m.Commit+1); i <= m.Last && !s.Failed; i++ {
		if spec.Inst(i) > s.spec.Commit(n) && s.spec.Accepted(n, spec.Inst(i)) < refine.Ballot(m.B) {
			return Violated("spec-step", "n%d sent %s. That says it holds instance %d in that ballot, and it has accepted nothing there", seat, Describe(m), i)
		}
	}
	return nil
}

// Serves judges that a node would serve consistent reads at an instant of its clock.
func (s *Steps) CheckServing(seat core.Seat, now core.Time) *Violation {
	if s.Failed {
		return nil
	}
	s.spec.Clock(int(seat), int64(now))
	s.read.N = int(seat)
	if reason := s.spec.Enabled(spec.Read, &s.read); reason != "" {
		return Violated("spec-step", "n%d would serve consistent reads. Spec action Read is not enabled: %s", seat, s.spec.Against(spec.Read, reason, &s.read))
	}
	return nil
}
