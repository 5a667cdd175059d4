package steps

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Check is the name of the check that fails if an expectation is not met.
const Check = "expectation"

// These limits are in lease periods.
const (
	maxWait   = 60   // for a trigger, the first master or a workload
	maxLeases = 1000 // for all steps of a scenario
)

// A Script is the handwritten part of a schedule.
type Script struct {
	// Scenario describes a scenario, or is "" for other schedules. The fault injection phase of a scenario
	// lasts until its steps have finished.
	Scenario string
	Steps    []Step
}

// An Outcome records how far a run has executed one step.
type Outcome struct {
	Began     bool
	At, Ended int64        // simulated times, in nanoseconds, at which the step began and finished
	Nodes     core.SeatSet // the nodes that the step's first NODES referred to
	// Unapplied is the reason why the step had no effect or did not finish, or "" if it has finished.
	Unapplied string
	Excused   bool // the step is an optional fault that was due and could not take effect
}

// notReached is the initial value of Outcome.Unapplied.
const notReached = "the run does not reach this step"

// A Run executes a Script in one world. It implements [cluster.Director].
type Run struct {
	Script
	Outcomes []Outcome // one for each step
	Notes    []Note    // the progress so far, oldest first
	Calls    []*Call   // the calls of the steps "set" and "get", in the order in which they began
	// Aftermath is the number of lease periods for which a scenario keeps its faults after its last step.
	Aftermath int
	// OnNote, if not nil, is called with each note as soon as it is made.
	OnNote func(Note)

	stage     *stage.Stage
	names     map[string]core.SeatSet // never iterated, so map order cannot affect a run
	scheduled int                     // number of pending events that the steps must wait for
	busyAt    int64                   // time of the latest event of a step
	waits     []*wait
	faults    []*lastingFault
	writers   []*stage.Writer
	sent      [config.MaxNodes][len(oracle.MessageNames)]int // messages by sender and kind
	acked     []string                                       // keys of the successful writes, except those of the writers
	brokenAt  int                                            // line of a step that could not run, or 0

	wallClockSet bool // a step has set a wall clock, and that fault has not been healed
}

// Install makes w execute the script. The world must be at time 0.
func (s Script) Install(w *cluster.World) {
	if len(s.Steps) == 0 && s.Scenario == "" {
		return
	}
	r := &Run{Script: s, stage: &stage.Stage{World: w}, names: map[string]core.SeatSet{}}
	r.Outcomes = slices.Repeat([]Outcome{{Unapplied: notReached}}, len(s.Steps))
	w.Director = r
	w.Net.Drop = r.drops
	for _, n := range w.Nodes {
		r.names[n.Name()] = n.Self()
	}
	for k, step := range s.Steps {
		w.StepClockError = max(w.StepClockError, step.args.ppm)
		t := r.task(k)
		if step.Timed {
			r.after(step.At, t.arm)
		} else if k == 0 {
			t.await("the first election does not end", hasMaster(t, operands{}), t.arm)
		}
	}
}

// Of returns the execution of the steps in a finished run. It is empty if the run had no steps.
func Of(result *cluster.Result) *Run {
	if r, ok := result.Director.(*Run); ok {
		return r
	}
	return &Run{}
}

// Incomplete returns a message for each step that had to run and did not, in the form "line: text: reason".
// It omits the steps that a failure or an earlier step of their sequence has kept from running.
func (r *Run) Incomplete() (messages []string) {
	for k, o := range r.Outcomes {
		s := r.Steps[k]
		explained := o.Unapplied == notReached && (r.stage.Failure != nil || !s.Timed && messages != nil)
		if o.Unapplied != "" && !o.Excused && !explained {
			messages = append(messages, fmt.Sprintf("%d: %q did not run: %s", s.Line, s.Text, o.Unapplied))
		}
	}
	return messages
}

// Sent implements cluster.Director.
func (r *Run) Sent(env *core.Envelope) {
	if accept, ok := env.Msg.(*core.Accept); ok && len(accept.Values) == 0 {
		return // the message only announces the commit index
	}
	r.sent[env.From][env.Msg.Kind()]++
}

// AfterEvent implements cluster.Director.
func (r *Run) AfterEvent() {
	r.waits = slices.DeleteFunc(r.waits, func(w *wait) bool {
		holds, _ := w.test()
		if holds {
			w.end(true)
		}
		return w.ended
	})
	r.remind()
}

// Prolongs implements cluster.Director.
func (r *Run) Prolongs() bool {
	busy := r.scheduled+len(r.waits) > 0 || r.Aftermath > 0 && r.stage.Now < r.busyAt+int64(r.leases(r.Aftermath))
	return r.Scenario != "" && busy && r.stage.Now < r.horizon()
}

// Healing implements cluster.Director.
func (r *Run) Healing() {
	for _, f := range r.faults {
		f.heal()
	}
	for _, w := range r.waits {
		w.ended = true
		w.task.abandon(r.tooLate())
	}
	r.waits = nil
}

// horizon returns the latest time at which the faults that are now in force will stop.
func (r *Run) horizon() int64 {
	w := r.stage
	if every := int64(r.leases(w.Opts.QuietInterval)); every > 0 {
		if next := (w.Now/every + 1) * every; next+every <= int64(r.leases(w.Opts.Leases)) {
			return next
		}
	}
	if r.Scenario != "" {
		return int64(r.leases(maxLeases))
	}
	return w.End()
}

func (r *Run) tooLate() error {
	switch {
	case r.stage.InQuietPeriod:
		return errors.New("faults have stopped for a quiet period. The option truce=0 disables these periods")
	case r.Scenario != "":
		return fmt.Errorf("faults have stopped by then. A scenario lasts at most %d lease periods", maxLeases)
	default:
		return fmt.Errorf("faults stop at %v. The option leases sets that time", time.Duration(r.stage.End()))
	}
}

func (r *Run) leases(n int) time.Duration { return time.Duration(n) * r.stage.Opts.Lease }

// after calls f in a separate event after d. A scenario does not end before that event.
func (r *Run) after(d time.Duration, f func()) {
	r.scheduled++
	r.stage.Push(cluster.Event{At: r.stage.Now + int64(d), Kind: cluster.EvScript, Run: func() {
		r.scheduled--
		r.busyAt = r.stage.Now
		f()
	}})
}

// A task is the execution of one step. It passes through arm, begin and finish, unless it is abandoned or
// its expectation fails.
type task struct {
	*Run
	index   int
	step    *Step
	outcome *Outcome
	due     bool  // the step has no trigger left to wait for
	waiting *wait // the latest wait, or nil
	// tookEffect is true if the step counts as having run, even if it is abandoned later.
	tookEffect bool
}

func (r *Run) task(k int) *task {
	return &task{Run: r, index: k, step: &r.Steps[k], outcome: &r.Outcomes[k]}
}

// A wait evaluates a test after every event, until the test holds or a deadline passes.
type wait struct {
	task  *task
	test  test
	then  func(held bool, actual string)
	ended bool

	limit           time.Duration
	began, remindAt int64 // simulated times at which the wait began, and at which it is reported next
}

func (w *wait) end(held bool) {
	if w.ended {
		return
	}
	w.ended = true
	_, actual := w.test()
	w.task.after(0, func() { w.then(held, actual) })
}

// watch calls then as soon as the test holds, or else after limit.
func (t *task) watch(test test, limit time.Duration, then func(held bool, actual string)) {
	w := &wait{task: t, test: test, then: then, limit: limit, began: t.stage.Now}
	w.remindAt = w.began + int64(t.leases(reminderInterval))
	t.waiting = w
	t.waits = append(t.waits, w)
	t.stage.Later(int64(limit), func() { w.end(false) })
}

// await calls then as soon as the test holds. If that takes too long, it abandons the step with the problem.
func (t *task) await(problem string, test test, then func()) {
	t.watch(test, t.leases(maxWait), func(held bool, actual string) {
		if !held {
			t.abandon(fmt.Errorf("%s within %v: %s", problem, t.leases(maxWait), actual))
			return
		}
		then()
	})
}

// arm waits for the trigger of the step, if it has one.
func (t *task) arm() {
	if t.step.background {
		t.next()
	}
	if t.step.trigger == nil || t.stage.Healed {
		t.begin()
		return
	}
	t.awaitTrigger()
}

func (t *task) awaitTrigger() {
	fires, err := t.observe(t.step.trigger)
	switch {
	case errors.Is(err, errNoMaster):
		t.await("no master is elected", hasMaster(t, operands{}), t.awaitTrigger)
	case err != nil:
		t.abandon(err)
	default:
		t.note("waiting until %s", t.step.trigger.text)
		t.watch(fires, t.leases(maxWait), t.triggered)
	}
}

// triggered ends the wait for the trigger.
func (t *task) triggered(fired bool, actual string) {
	if !fired {
		t.abandon(fmt.Errorf("its trigger does not fire within %v: %s. %s", t.leases(maxWait), actual, t.triggerAdvice()))
		return
	}
	t.begin()
}

func (t *task) begin() {
	t.due = true
	s := t.step
	args := s.args
	if s.expected != nil {
		args = s.expected.args
	}
	o, err := t.resolve(args)
	if t.stage.Healed {
		err = t.tooLate()
	}
	if err != nil {
		t.noteBegin()
		t.abandon(err)
		return
	}
	t.outcome.Began = true
	t.outcome.At = t.stage.Now
	t.outcome.Nodes = o.nodes
	t.waiting = nil
	t.noteBegin()
	if s.IsFault() {
		t.stage.TraceCluster(trace.Fault, int(t.each(o.nodes)[0].Seat), "step %s", s.Text)
	} else {
		t.stage.TraceCluster(trace.World, -1, "step %s", s.Text)
	}
	if s.expected != nil {
		err = t.expect()
	} else {
		err = s.action.run(t, o)
	}
	if err != nil {
		t.abandon(err)
	} else if t.waiting == nil {
		t.finish()
	}
}

// expect waits for the claim to hold if the step has a deadline. Otherwise it watches for a counterexample.
func (t *task) expect() error {
	s := t.step
	test, err := t.observe(s.expected)
	if err != nil {
		return err
	}
	wanted := s.within > 0
	if !wanted {
		test = not(test)
	}
	t.watch(test, s.within+s.span, func(held bool, actual string) {
		if held == wanted {
			t.finish()
		} else {
			t.fail(actual)
		}
	})
	return nil
}

// fail reports that the expectation is not met. That proves nothing if the run has skipped another step.
func (t *task) fail(actual string) {
	if t.brokenAt > 0 {
		t.abandon(fmt.Errorf("it may depend on line %d", t.brokenAt))
		return
	}
	elapsed := time.Duration(t.stage.Now - t.outcome.At).Round(time.Microsecond)
	t.stage.Fail(Check, "line %d: %q is not met: after %v, %s\n%s",
		t.step.Line, t.step.Text, elapsed, actual, t.describeNodes())
}

func (t *task) finish() {
	t.noteEnd()
	t.complete()
}

// complete records that the step has run, and continues its sequence.
func (t *task) complete() {
	t.outcome.Ended = t.stage.Now
	t.outcome.Unapplied = ""
	if !t.step.background {
		t.next()
	}
}

// abandon records why the step cannot run. That ends its sequence, unless the step is optional and its time
// has come. A step that has already taken effect counts as having run.
func (t *task) abandon(reason error) {
	switch {
	case t.tookEffect:
		t.note("  interrupted after %s: %v", t.since(t.outcome.At), reason)
		t.complete()
		return
	case t.step.optional && t.due && !errors.Is(reason, errNoNode):
		t.note("  skipped: %v", reason)
		t.outcome.Excused = true
		t.complete()
	default:
		t.note("  did not run") // Incomplete gives the reason
		t.brokenAt = cmp.Or(t.brokenAt, t.step.Line)
	}
	t.outcome.Unapplied = reason.Error()
	t.stage.TraceCluster(trace.World, -1, "line %d does not run: %v", t.step.Line, reason)
}

// next schedules the following step of the sequence, if there is one.
func (t *task) next() {
	if k := t.index + 1; k < len(t.Steps) && !t.Steps[k].Timed {
		t.after(0, t.task(k).arm)
	}
}
