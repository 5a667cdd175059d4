package replay

import (
	"slices"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file replaces faults with simpler ones. A reader assumes that everything in a shrunk run is
// necessary, so a disaster is misleading if the failure only needs the restart that the disaster includes.

// simpleFaults lists the faults that may replace others, the simplest first.
var simpleFaults = []config.Fault{
	config.FaultRestart, config.FaultCrash, config.FaultPower, config.FaultLink, config.FaultIsolate, config.FaultPause,
}

// complexity returns the number of simpleFaults that are simpler than the fault that a decision injects.
// It is 0 for a delay, a detail, or a fault of a single message.
func complexity(id choice.Identity) int {
	switch id.Kind {
	case choice.DecideFault:
		if k := slices.Index(simpleFaults, config.Fault(id.A)); k >= 0 {
			return k
		}
		return len(simpleFaults)
	case choice.DecideDisaster, choice.DecideJobCrash, choice.DecideOpenCrash, choice.DecideRenameCrash,
		choice.DecideAimed, choice.DecideAdminRequest, choice.DecideLeaveOut, choice.DecideLoseSite,
		choice.DecideDiverge:
		return len(simpleFaults)
	default:
		return 0
	}
}

// simplifyFaults tries to replace each fault of a short run with a simpler one.
func (s *shrinker) simplifyFaults() {
	if len(s.current.Decisions) > longRun {
		return
	}
	for _, group := range groupDecisions(s.current.Decisions) {
		for _, f := range simpleFaults[:complexity(group[0].Identity)] {
			if s.replaceFault(group, f) {
				break
			}
		}
	}
}

// replaceFault tries to replace a fault and its details with the fault f on each node in turn, and reports
// whether it succeeded. It also tries the following slot, because many faults act with a delay.
func (s *shrinker) replaceFault(old []choice.Decision, f config.Fault) bool {
	present := choice.NewSchedule(s.current.Decisions)
	if present[old[0].Identity] == 0 {
		return false // an earlier replacement has made the fault unnecessary
	}
	rest := withoutGroup(s.current.Decisions, old)
	o := s.current.Options
	o.Faults = o.Faults.With(f)
	first := max(1, uint32(old[0].Time/int64(o.Lease/2)))
	for slot := first; slot <= first+1; slot++ {
		id := choice.Identity{Kind: choice.DecideFault, A: uint8(f), N: slot}
		if present[id] != 0 {
			continue
		}
		o.Leases = max(o.Leases, int(slot)/2+1)
		for node := range uint32(o.Nodes) {
			if s.try(o, slices.Concat(rest, replacement(old, id, node))) {
				return true
			}
		}
	}
	return false
}

// replacement returns the decisions that inject the slot fault id at a node, with the timing of the old fault.
func replacement(old []choice.Decision, id choice.Identity, node uint32) []choice.Decision {
	list := []choice.Decision{{Identity: id, Choice: 1}}
	if node > 0 {
		id.Kind = choice.DecideFaultTarget
		list = append(list, choice.Decision{Identity: id, Choice: node})
	}
	for _, d := range old {
		if d.Kind == choice.DecideFaultAt || d.Kind == choice.DecideFaultDuration {
			id.Kind = d.Kind
			list = append(list, choice.Decision{Identity: id, Choice: d.Choice})
		}
	}
	return list
}

// jitterKinds lists the small delays that nearly every event of a random run has.
var jitterKinds = []choice.DecisionKind{
	choice.DecideDelay, choice.DecideLoopDelay, choice.DecideJobTime, choice.DecideResultDelay, choice.DecideClientDelay,
}

// withoutJitter is a Decider that selects the default for the jitterKinds.
type withoutJitter struct{ choice.Decider }

// Choose implements choice.Decider.
func (d withoutJitter) Choose(id choice.Identity, odds choice.Odds) int {
	if slices.Contains(jitterKinds, id.Kind) {
		return 0
	}
	return d.Decider.Choose(id, odds)
}

// steadyDraws is the maximum number of runs that drawSteady draws.
const steadyDraws = 100

// drawSteady searches for a run without jitter that fails the same check, and makes it the initial run. It
// stops once a third of the budget is spent. Jitter can rarely be removed piece by piece, because each
// removal shifts all later events, and hundreds of delays would hide the faults that matter.
func (s *shrinker) drawSteady() {
	isJitter := func(d choice.Decision) bool { return slices.Contains(jitterKinds, d.Kind) }
	steady := slices.DeleteFunc(slices.Clone(s.current.Decisions), isJitter)
	if len(s.current.Decisions)-len(steady) <= longRun {
		return
	}
	found := s.try(s.current.Options, steady)
	for k := uint64(0); !found && k < steadyDraws && !s.shareSpent(3); k++ {
		found = s.tryBy(withoutJitter{choice.NewRandom(choice.Mix(s.initial.Seed) + k)}, s.current.Options, nil)
	}
	s.initial = s.current
}
