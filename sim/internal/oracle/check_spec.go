package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/refine"
	"github.com/openvstorage/arakoon-go/model/spec"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Steps implements the spec-step check, which verifies that the run refines the protocol
// specification. Each trace event names an action of the specification. The action must be enabled,
// and the resulting state must match the state that the node reports (see package refine). A node
// may only serve consistent reads while the Read action is enabled.
//
// The recovered state of a non-voter, or of a node whose disk lost more data than the protocol
// tolerates, is adopted without verification.
//
// Each epoch is checked as a separate cluster, whose voters are supplied through [Steps.Changed].
type Steps struct {
	spec   *spec.State
	Failed bool // whether a step was rejected, after which checking stops
	taken  uint64
	read   spec.Args // reused across calls of CheckServing, which runs after every event
}

// NewSteps returns a check that starts in the initial state of the specification.
func NewSteps(o *config.Options) *Steps {
	window := spec.Inst(core.DefaultAlpha)
	// Widen the proposal window, because entries that exempt a datacentre from quorums may be
	// proposed beyond the normal window.
	if o.Rule == core.RuleLocality.String() {
		window = 3*core.DefaultAlpha + core.MaxSeats
	}
	return &Steps{spec: spec.Init(&spec.Config{Nodes: o.Nodes, Voters: spec.Set(o.Voters()), Window: window, HoleFree: true, Runs: true})}
}

// Changed records a chosen membership change. at is the instance of its log entry, and from is the
// first instance that the new voters decide. ids holds the member ID of each node, or 0 for a
// non-voter.
func (s *Steps) Changed(at, from core.Instance, ids []core.MemberID) {
	refine.AddConfiguration(s.spec, at, from, ids)
}

// Epoch returns the first instance of the node's current configuration in the specification.
func (s *Steps) Epoch(seat core.Seat) core.Instance {
	return core.Instance(max(1, s.spec.Epoch(int(seat))))
}

// CheckStep verifies one trace event of a node. voter is true if the node's disk belongs to a voter
// of the node's current configuration. now is the time on the node's clock.
func (s *Steps) CheckStep(seat core.Seat, voter bool, now core.Time, e *core.Event) *Violation {
	if s.Failed {
		return nil
	}
	s.taken++
	s.spec.SetVoter(int(seat), voter)
	s.spec.ExpireTimers(int(seat), int64(now))
	return s.report(refine.Step(s.spec, seat, now, e))
}

// Restarted verifies the state that a node recovered from its disk. That state is given as a list
// of trace events in found.
func (s *Steps) Restarted(seat core.Seat, voter, damaged bool, now core.Time, found []core.Event) *Violation {
	if s.Failed {
		return nil
	}
	s.spec.SetVoter(int(seat), voter)
	return s.report(refine.Restart(s.spec, seat, damaged, now, found))
}

func (s *Steps) report(reason string) *Violation {
	if reason == "" {
		return nil
	}
	s.Failed = true
	return Violated("spec-step", "%s", reason)
}

// Wiped records that a node's disk was replaced by an empty disk.
func (s *Steps) Wiped(seat core.Seat) { s.spec.WipeDisk(int(seat)) }

// CheckReply verifies that a node has accepted every instance that its heartbeat reply claims, in
// the master's ballot or a higher one. first is the first instance of that ballot. A false claim
// would stop the master from retransmitting the missing entries.
func (s *Steps) CheckReply(seat core.Seat, m *core.HeartbeatReply, first core.Instance) *Violation {
	n := int(seat)
	for i := max(first, m.Commit+1); i <= m.Last && !s.Failed; i++ {
		if spec.Inst(i) > s.spec.Commit(n) && s.spec.Accepted(n, spec.Inst(i)) < refine.Ballot(m.B) {
			return Violated("spec-step", "n%d sent %s, but has not accepted instance %d in that ballot", seat, Describe(m), i)
		}
	}
	return nil
}

// CheckServing verifies that the specification allows a node to serve consistent reads at time now
// on its clock.
func (s *Steps) CheckServing(seat core.Seat, now core.Time) *Violation {
	if s.Failed {
		return nil
	}
	s.spec.ExpireTimers(int(seat), int64(now))
	s.read.N = int(seat)
	if reason := s.spec.Enabled(spec.Read, &s.read); reason != "" {
		return Violated("spec-step", "n%d would serve consistent reads, but spec action Read is not enabled: %s", seat, s.spec.Explain(spec.Read, reason, &s.read))
	}
	return nil
}
