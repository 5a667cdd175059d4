package replay

import (
	"cmp"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

// A Fault is one way in which a run differs from the default run: an injected fault with its details, a
// delay, or a choice of a client.
type Fault struct {
	At int64 // simulated time in nanoseconds
	// Text consists of the fault's lines in the schedule, and of a description of its class.
	Text string
	// Ordinary is true for a usual delay or a choice of a client.
	Ordinary bool
	// Decisions holds the decision that injects the fault, followed by those that select its details.
	// It is empty for a handwritten step.
	Decisions []choice.Decision
	step      int // index in Recording.Steps, if Decisions is empty
}

// maxShrunkFaults is the number of faults and delays up to which a run is treated as shrunk.
const maxShrunkFaults = 100

// Faults lists the faults of a recording in chronological order. The terminal and the page both show this
// list. It includes the ordinary ones only for a shrunk run, in which the failure needs each of them.
//
// The recording must come from [Recorded] or [Shrink], because a parsed one has no times.
func (r *Recording) Faults() []Fault {
	g := newWording(r.Options)
	faults := r.stepFaults()
	groups := groupDecisions(r.Decisions)
	for _, group := range groups {
		first := group[0]
		f := Fault{At: first.Time, Ordinary: !namesFault(first.Identity), Decisions: group}
		if f.Ordinary && len(groups) > maxShrunkFaults {
			continue
		}
		var lines []string
		for _, d := range group {
			if d.Kind == choice.DecideFaultAt {
				f.At += int64(d.Choice) * int64(r.Options.Lease) / 2000
			}
			line := g.format(d)
			if r.Optional[d.Identity] {
				line += " (no effect)"
			} else if description := describeClass(line); description != "" && d == first {
				line += " (" + description + ")"
			}
			lines = append(lines, line)
		}
		f.Text = strings.Join(lines, "; ")
		faults = append(faults, f)
	}
	slices.SortStableFunc(faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
	return faults
}

// stepFaults lists the steps that inject faults.
func (r *Recording) stepFaults() (faults []Fault) {
	var at int64 // a step that has not begun is listed at the last known time of its sequence
	for k, s := range r.Steps {
		var outcome steps.Outcome
		if k < len(r.outcomes) {
			outcome = r.outcomes[k]
		}
		if outcome.Began {
			at = outcome.At
		} else if s.Timed {
			at = int64(s.At)
		}
		f := Fault{At: at, Text: s.Text, step: k}
		if outcome.Unapplied != "" {
			f.Text += " (no effect)"
		}
		if s.IsFault() {
			faults = append(faults, f)
		}
	}
	return faults
}

// Without returns a copy of the recording that lacks the fault and its details.
func (r *Recording) Without(f Fault) Recording {
	rest := *r
	rest.Decisions = withoutGroup(r.Decisions, f.Decisions)
	if len(f.Decisions) == 0 {
		rest.Steps = steps.Without(r.Steps, f.step)
		rest.outcomes = nil
	}
	return rest
}

func withoutGroup(all, group []choice.Decision) []choice.Decision {
	removed := choice.NewSchedule(group)
	return slices.DeleteFunc(slices.Clone(all), func(d choice.Decision) bool { return removed[d.Identity] != 0 })
}

// groupDecisions joins each decision with the later ones that select its details.
func groupDecisions(all []choice.Decision) (groups [][]choice.Decision) {
	index := map[choice.Identity]int{}
	for _, d := range all {
		key := groupKey(d.Identity)
		if k, ok := index[key]; ok {
			groups[k] = append(groups[k], d)
			continue
		}
		index[key] = len(groups)
		groups = append(groups, []choice.Decision{d})
	}
	return groups
}

// groupKey returns a value that a fault has in common with its details, and with no other decision.
func groupKey(id choice.Identity) choice.Identity {
	switch id.Kind {
	case choice.DecideFaultAt, choice.DecideFaultTarget, choice.DecideFaultDuration:
		id.Kind = choice.DecideFault
	case choice.DecideDisaster, choice.DecideDisasterPart:
		return choice.Identity{Kind: choice.DecideDisaster, N: id.N}
	case choice.DecideAdminTarget, choice.DecideBackupHold:
		id.Kind = choice.DecideAdminRequest
	case choice.DecideOutageTarget:
		id.Kind = choice.DecideOutage
	case choice.DecideCopyDelay:
		id.Kind = choice.DecideDuplicate
	case choice.DecideMisreadAt, choice.DecideMisreadAgain:
		id.Kind = choice.DecideMisread
	case choice.DecideCorruptFile, choice.DecideCorruptOffset, choice.DecideCorruptBit,
		choice.DecideCorruptBatchHeader, choice.DecideCorruptFileHeader, choice.DecideAfterCorruption:
		id.Kind = choice.DecideCorrupt
	default:
	}
	return id
}
