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
	run   *refine.Run
	seats int
	// cluster identifies the genesis whose voters the run has, or is zero.
	cluster core.Incarnation
	uses    exception.Uses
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
	waived := func(w refine.Waiver) { uses.Waive(specExceptions[w], true) }
	run := refine.NewRun(refine.Config{Seats: o.Nodes, Drifting: o.Drift, Waived: waived})
	return &Steps{run: run, seats: o.Nodes, uses: uses}
}

// RolledBack ends the check, because a majority of the disks was rolled back. The specification has no state for
// such a cluster.
func (s *Steps) RolledBack() { s.Ended = s.uses.Waive(exception.RolledBackMajority, true) }

// Founded records the bootstrap record of the cluster. It must be called before the first election.
func (s *Steps) Founded(g *core.Genesis) {
	if s.cluster != g.Cluster {
		s.cluster = g.Cluster
		m := g.Membership()
		s.run.Bootstrap(s.voters(configurationOf(m.Voters), m.LastID), g.ChangeDelay())
	}
}

// Changed records that the chosen membership m results in the configuration c.
func (s *Steps) Changed(c *Configuration, m *core.Membership) {
	if !s.Ended {
		s.run.AddConfiguration(c.At, m.Change.From, s.voters(c, m.LastID))
	}
}

func (s *Steps) voters(c *Configuration, lastID core.MemberID) refine.Voters {
	voters := refine.Voters{LastID: lastID}
	for seat := range core.Seat(s.seats) {
		voters.BySeat = append(voters.BySeat, c.Voter(seat))
	}
	return voters
}

// CheckStep verifies one trace event of a node. disk is the identity of the node's disk, and now is the time on its
// clock.
func (s *Steps) CheckStep(seat core.Seat, disk core.Incarnation, now core.Time, e *core.Event) *Violation {
	if s.Ended {
		return nil
	}
	s.taken++
	return s.report(s.run.Step(seat, disk, now, e))
}

// Took reports whether the run has executed the action with the given index in proved.ActionNames.
func (s *Steps) Took(action int) bool { return s.run.Took(action) }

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
