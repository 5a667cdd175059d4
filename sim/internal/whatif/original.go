package whatif

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/page"
	"github.com/openvstorage/arakoon-go/sim/internal/replay"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

// An original is a run before any edit.
type original struct {
	run      string // name in the address
	rec      replay.Recording
	faults   []replay.Fault  // the faults that consist of decisions
	outcomes []steps.Outcome // one for each step

	introduction string // the first comment of a guided scenario

	// faultsEnd is the end of the fault injection phase. A later fault would prolong that phase, and so would
	// change the events before the fault.
	faultsEnd int64
	effective choice.Schedule // the decisions that had an effect
}

// newOriginal prepares a recording for editing. The result of its run supplies the times of the faults.
func newOriginal(run string, rec replay.Recording, result *cluster.Result) *original {
	o := &original{run: run, rec: rec, outcomes: steps.Of(result).Outcomes, effective: effectiveIn(result)}
	recorded := replay.Recorded(result)
	if rec.Random {
		if rec.Scenario != "" && !slices.ContainsFunc(recorded.Faults(), o.isNotable) {
			return o
		}
		// A fault that is drawn from the seed can be cleared only if all decisions are listed.
		o.rec.Random = false
		o.rec.Optional = recorded.Optional
	}
	// An edit may let the run reach decisions that the original has not reached.
	o.rec.Decisions = recorded.Decisions
	made := choice.NewSchedule(recorded.Decisions)
	for _, d := range rec.Decisions {
		if made[d.Identity] == 0 {
			d.Time = result.Virtual
			o.rec.Decisions = append(o.rec.Decisions, d)
		}
	}
	o.faults = slices.DeleteFunc(o.rec.Faults(), func(f replay.Fault) bool { return len(f.Decisions) == 0 })
	return o
}

// incidentalKinds lists the decisions that every random run makes, or that only follow from another fault.
// A scenario without other random faults keeps drawing from its seed, and has switches only for its steps.
var incidentalKinds = []choice.DecisionKind{
	choice.DecideClockRate, choice.DecideClockRateDuration, choice.DecideDown, choice.DecideCrashOps,
	choice.DecideImage, choice.DecideTimersFirst, choice.DecideRedial,
	// The recovery checks make these decisions for copies of the disks.
	choice.DecideImages, choice.DecideCorrupt, choice.DecideCorruptFile, choice.DecideCorruptOffset,
	choice.DecideCorruptBit, choice.DecideMisread,
}

func (o *original) isNotable(f replay.Fault) bool {
	if len(f.Decisions) == 0 || f.Ordinary {
		return false
	}
	first := f.Decisions[0]
	return o.effective[first.Identity] != 0 && !slices.Contains(incidentalKinds, first.Kind)
}

// bugSwitch is the ID of the switch for the injected bugs.
const bugSwitch = "bug"

// A switchboard collects the switches of a run.
type switchboard struct {
	cleared  []string
	switches []page.Switch
}

// add adds a switch, and reports whether that switch is on.
func (b *switchboard) add(id, text string, at int64) bool {
	on := !slices.Contains(b.cleared, id)
	b.switches = append(b.switches, page.Switch{ID: id, Text: text, At: at, On: on})
	return on
}

// edit returns the recording with the edits of an address, and its switches in chronological order.
func (o *original) edit(a address) (replay.Recording, []page.Switch, error) {
	board := switchboard{cleared: a.clear}
	rec := o.rec
	if rec.Inject != "" && !board.add(bugSwitch, "injected bug "+rec.Inject, -1) {
		rec.Inject = ""
	}
	for _, f := range o.faults {
		if !board.add(f.Decisions[0].String(), f.Text, f.At) {
			rec = rec.Without(f)
		}
	}
	var err error
	if rec.Steps, err = o.editSteps(&board, a.add); err != nil {
		return rec, nil, err
	}
	for _, id := range a.clear {
		if !slices.ContainsFunc(board.switches, func(s page.Switch) bool { return s.ID == id }) {
			return rec, nil, fmt.Errorf("this run has no fault %.80q. The link may belong to another version", id)
		}
	}
	if a.edited() { // these headers describe the result of the original
		rec.Check = ""
		rec.Message = ""
		rec.Cause = ""
		rec.Needs = ""
	}
	slices.SortStableFunc(board.switches, func(a, b page.Switch) int { return cmp.Compare(a.At, b.At) })
	return rec, board.switches, nil
}

// editSteps returns the original and the added steps, without those whose switches are off.
func (o *original) editSteps(board *switchboard, added []string) ([]steps.Step, error) {
	all := slices.Clone(o.rec.Steps)
	for k, step := range slices.Backward(o.rec.Steps) { // a removal shifts the later steps
		at := int64(-1)
		if o.outcomes[k].Began {
			at = o.outcomes[k].At
		}
		if step.IsFault() && !board.add(fmt.Sprintf("%d. %s", k+1, step.Text), step.Text, at) {
			all = steps.Without(all, k)
		}
	}
	if len(all) == 0 && o.rec.Scenario != "" {
		// A scenario needs a step. This one cannot change the run before the first cleared step.
		all = []steps.Step{{Text: fmt.Sprintf("at %v: wait 0s", time.Duration(o.outcomes[0].At))}}
	}
	for _, text := range added {
		step, err := steps.Parse(text, 0, nil)
		if err != nil {
			return nil, fmt.Errorf("the address adds %q: %w", text, err)
		}
		if int64(step.At) >= o.faultsEnd {
			return nil, fmt.Errorf("the address adds %q, but faults end at %v", text, time.Duration(o.faultsEnd))
		}
		if board.add(text, text, int64(step.At)) {
			all = append(all, step)
		}
	}
	return all, nil
}

// excuse marks the faults of rec that have lost their effect through an edit as optional, because the command
// line would otherwise reject the saved file. That does not change the run. It returns the affected faults.
func (o *original) excuse(rec *replay.Recording, result *cluster.Result) (lost []string) {
	listed := choice.NewSchedule(rec.Decisions)
	effective := effectiveIn(result)
	rec.Optional = maps.Clone(rec.Optional)
	for _, f := range o.faults {
		before := len(rec.Optional)
		for _, d := range f.Decisions {
			lostEffect := o.effective[d.Identity] == d.Choice && effective[d.Identity] != d.Choice
			if !f.Ordinary && listed[d.Identity] != 0 && lostEffect {
				rec.Optional[d.Identity] = true
			}
		}
		if len(rec.Optional) > before {
			lost = append(lost, f.Text)
		}
	}
	return lost
}

// effectiveIn returns the decisions that had an effect in a run.
func effectiveIn(result *cluster.Result) choice.Schedule {
	unapplied := func(d choice.Decision) bool { return result.Unapplied[d.Identity] != "" }
	return choice.NewSchedule(slices.DeleteFunc(slices.Clone(result.Decisions), unapplied))
}
