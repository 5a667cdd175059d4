package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/refine"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// Steps implements the spec-step check, which verifies that the run refines the proved specification
// (see package refine). Each trace event names an action of the specification. The action must be enabled,
// and the resulting state must match the state that the node reports. A node may only serve consistent
// reads while the Read action is enabled.
type Steps struct {
	run  *refine.Run
	uses exception.Uses
	// Ended is true once a step was rejected or a majority was rolled back. No further steps are checked.
	Ended bool
	taken uint64
}

// invariantInterval is the number of steps between two evaluations of the invariants, except in a replay.
const invariantInterval = 256

// The replay of a scenario evaluates the invariants after each of the first unsampledSteps steps, and then at
// scenarioInterval. That interval divides invariantInterval, so that a replay finds every sampled violation.
const (
	unsampledSteps   = 4096
	scenarioInterval = invariantInterval / 4
)

// specExceptions holds the exception for each kind of violation that package refine accepts.
var specExceptions = [...]*exception.Exception{
	refine.LossyRestart:   exception.LossyRestart,
	refine.ForgetfulVoter: exception.ForgetfulVoter,
}

// NewSteps returns a check that starts in the initial state of the specification. It counts the
// violations that it accepts in uses.
func NewSteps(o *config.Options, uses exception.Uses) *Steps {
	members := make([]core.MemberID, o.Nodes)
	for seat := range core.Seat(o.Nodes) {
		if o.Voters().Has(seat) {
			members[seat] = core.MemberID(seat) + 1
		}
	}
	waived := func(w refine.Waiver) { uses.Waive(specExceptions[w], true) }
	run := refine.NewRun(refine.Config{Members: members, Delta: config.DefaultDelta, Drifting: o.Drift, Waived: waived})
	return &Steps{run: run, uses: uses}
}

// RolledBack ends the check, because a majority of the disks was rolled back. The specification has no state for
// such a cluster.
func (s *Steps) RolledBack() { s.Ended = s.uses.Waive(exception.RolledBackMajority, true) }

// Founded records the bootstrap record of the cluster.
func (s *Steps) Founded(g *core.Genesis) { s.run.SetDelta(g.ChangeDelay()) }

// Changed records a chosen membership change. at is the instance of its log entry, and from is the
// first instance that the new voters decide. ids holds the member ID of each node, or 0 for a
// non-voter.
func (s *Steps) Changed(at, from core.Instance, ids []core.MemberID) {
	if !s.Ended {
		s.run.AddConfiguration(at, from, ids)
	}
}

// Epoch returns the first instance of the node's current configuration in the specification.
func (s *Steps) Epoch(seat core.Seat) core.Instance { return max(1, s.run.Epoch(seat)) }

// CheckStep verifies one trace event of a node. voter is true if the node's disk belongs to a voter
// of the node's current configuration. now is the time on the node's clock.
func (s *Steps) CheckStep(seat core.Seat, voter bool, now core.Time, e *core.Event) *Violation {
	if s.Ended {
		return nil
	}
	s.taken++
	return s.report(s.run.Step(seat, voter, now, e))
}

// InvariantsDue reports whether the latest step is one of those after which the invariants are sampled.
func (s *Steps) InvariantsDue() bool { return s.taken%invariantInterval == 0 }

// InvariantsDueInScenario is like InvariantsDue for the replay of a run with handwritten steps. It selects all
// steps at first. It samples the later ones, because the invariants would otherwise take nine tenths of the time
// of a scenario with writers.
func (s *Steps) InvariantsDueInScenario() bool {
	return s.taken <= unsampledSteps || s.taken%scenarioInterval == 0
}

// Observe records whether a node has a running process, and the time on the clock of that process. It
// must be called for each node before CheckInvariants.
func (s *Steps) Observe(seat core.Seat, running bool, now core.Time) {
	if running {
		s.run.Observe(seat, now)
	} else {
		s.run.Stopped(seat)
	}
}

// CheckInvariants evaluates the inductive invariant of the proof after the given step.
func (s *Steps) CheckInvariants(seat core.Seat, e *core.Event) *Violation {
	if s.Ended {
		return nil
	}
	return s.report(s.run.CheckInvariants(refine.Sample{Seat: seat, Event: e, Number: s.taken}))
}

// StartedFrom describes the disk from which a process has started.
type StartedFrom = refine.Disk

// Restarted verifies the state that a node recovered from its disk. That state is given as a list
// of trace events in found.
func (s *Steps) Restarted(seat core.Seat, disk StartedFrom, now core.Time, found []core.Event) *Violation {
	if s.Ended {
		return nil
	}
	return s.report(s.run.Restart(seat, disk, now, found))
}

func (s *Steps) report(reason string) *Violation {
	if reason == "" {
		return nil
	}
	s.Ended = true
	return Violated("spec-step", "%s", reason)
}

// WithUnsynced adds the node's unsynced writes to v, which may be nil. They distinguish a missing sync from a
// missing write.
func (s *Steps) WithUnsynced(seat core.Seat, v *Violation) *Violation {
	if v != nil && !s.Ended {
		v.Text += "\nAppended to its log and waiting for a sync: " + s.run.DescribeUnsynced(seat)
	}
	return v
}

// Wiped records that a node's disk was replaced.
func (s *Steps) Wiped(seat core.Seat) {
	if !s.Ended {
		s.run.Wipe(seat)
	}
}

// CheckReply verifies that a node has accepted every instance that its heartbeat reply claims, in
// the master's ballot or a higher one. first is the first instance of that ballot. A false claim
// would stop the master from retransmitting the missing entries.
func (s *Steps) CheckReply(seat core.Seat, m *core.HeartbeatReply, first core.Instance) *Violation {
	for i := max(first, m.Commit+1); i <= m.Last && !s.Ended; i++ {
		if !s.run.Holds(seat, i, m.B) {
			return Violated("spec-step", "n%d sent %s, but has not accepted instance %d in that ballot", seat, Describe(m), i)
		}
	}
	return nil
}

// CheckServing verifies that the specification allows a node to serve consistent reads at time now
// on its clock.
func (s *Steps) CheckServing(seat core.Seat, now core.Time) *Violation {
	if s.Ended {
		return nil
	}
	return s.report(s.run.Read(seat, now))
}
