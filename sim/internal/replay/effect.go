package replay

import (
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

// ordinaryKinds lists the decisions that select ordinary delays and the requests of clients. All other
// kinds describe faults.
var ordinaryKinds = []choice.DecisionKind{
	choice.DecideDelay, choice.DecideCopyDelay, choice.DecideLoopDelay, choice.DecideJobTime, choice.DecideResultDelay,
	choice.DecideClientOp, choice.DecideClientKey, choice.DecideClientArg, choice.DecideClientNode,
	choice.DecideClientDelay, choice.DecideClientThink, choice.DecideBulk, choice.DecideWeakRead,
	choice.DecideRequestBatch, choice.DecideLateRequests, choice.DecideLockOp, choice.DecideMixed, choice.DecideUsers,
}

// namesFault reports whether a decision injects a fault or selects one of its details.
func namesFault(id choice.Identity) bool { return !slices.Contains(ordinaryKinds, id.Kind) }

// Unapplied returns a message for each step or fault that had no effect in its replay, unless
// it is optional. It adds a message if a replay that passed has not used the exception in Needs. A message
// has the form "file:line: text: reason". The recording must come from [ParseRecording].
func (r *Recording) Unapplied(replayed *cluster.Result) []string {
	made := choice.NewSchedule(replayed.Decisions)
	var messages []string
	for _, message := range steps.Of(replayed).Incomplete() {
		messages = append(messages, r.file+":"+message)
	}
	for _, d := range r.Decisions {
		if reason := whyUnapplied(d, made, replayed); reason != "" && !r.Optional[d.Identity] {
			messages = append(messages, fmt.Sprintf("%s has no effect: %s", r.sources[d.Identity], reason))
		}
	}
	if r.Needs != "" && replayed.Failure == nil && replayed.Exceptions[r.Needs] == 0 {
		messages = append(messages, r.needsSource+" is not met: the run does not use this exception")
	}
	return messages
}

// whyUnused returns the reason why a run has never requested the decision d.
func whyUnused(d choice.Decision, replayed *cluster.Result) string {
	o := &replayed.Options
	text := phrases[slices.IndexFunc(phrases, func(p phrase) bool { return p.kind == d.Kind })].text
	has := func(placeholder string) bool { return strings.Contains(text, placeholder) }
	fault := d.Identity
	fault.Kind = choice.DecideFault
	_, drawn := choice.NewSchedule(replayed.Decisions)[fault]
	lastSlot := 2 * o.Leases
	if has("{fault}") {
		lastSlot-- // the final slot begins when fault injection stops
	}
	switch {
	case has("{A}") && int(d.A) >= o.Nodes:
		return fmt.Sprintf("there is no node n%d", d.A)
	case has("{B}") && int(d.B) >= o.Nodes:
		return fmt.Sprintf("there is no node n%d", d.B)
	case has("{client}") && int(d.A) >= o.Clients:
		return fmt.Sprintf("there is no client c%d", d.A)
	case has("{n}") && (d.N == 0 || int(d.N) > lastSlot):
		return fmt.Sprintf("with leases=%d, the time slots are 1 to %d", o.Leases, lastSlot)
	case has("{fault}") && config.Fault(d.A) >= config.SlotFaults:
		return "this class of faults is not injected in time slots"
	case d.Kind == choice.DecideFault && !o.Faults.Has(config.Fault(d.A)):
		return "the option faults does not enable this class"
	case replayed.Failure != nil:
		return "the run does not reach this point before it fails"
	case has("{fault}") && d.Kind != choice.DecideFault && !drawn:
		return "no line injects this fault in this time slot"
	case d.Kind == choice.DecideFaultTarget && replayed.Unapplied[fault] == "":
		return "this fault always targets the master"
	case d.Kind == choice.DecideFaultDuration && replayed.Unapplied[fault] == "":
		return "this fault has no duration"
	default:
		return "the run does not reach this point while faults are injected, or its options rule the fault out"
	}
}

// MarkOptional marks each fault as optional if it has had no effect in the given replay.
func (r *Recording) MarkOptional(replayed *cluster.Result) {
	made := choice.NewSchedule(replayed.Decisions)
	for _, d := range r.Decisions {
		if whyUnapplied(d, made, replayed) != "" {
			r.Optional[d.Identity] = true
		}
	}
}

// whyUnapplied returns the reason why d names a fault that has had no effect, or else "". The argument made holds
// the decisions of the replay.
func whyUnapplied(d choice.Decision, made choice.Schedule, replayed *cluster.Result) string {
	switch c := made[d.Identity]; {
	case !namesFault(d.Identity):
		return ""
	case c == 0:
		return whyUnused(d, replayed)
	case c != d.Choice:
		return "the value is out of range"
	default:
		return replayed.Unapplied[d.Identity]
	}
}
