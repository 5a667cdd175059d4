package steps

import (
	"fmt"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file reports the progress of the steps. It schedules no events, so it cannot change a run.

// A Note reports that a step begins, ends or is still waiting.
type Note struct {
	At   int64 // simulated time, in nanoseconds
	Line int   // line number of the step
	Text string
}

// reminderInterval is the number of lease periods between two notes on a step that is waiting.
const reminderInterval = 5

func (t *task) note(format string, args ...any) {
	n := Note{At: t.stage.Now, Line: t.step.Line, Text: fmt.Sprintf(format, args...)}
	t.Notes = append(t.Notes, n)
	if t.OnNote != nil {
		t.OnNote(n)
	}
}

// noteBegin reports the text of the step, and its nodes unless the text names them.
func (t *task) noteBegin() {
	nodes := config.SeatNames(t.outcome.Nodes)
	if t.outcome.Nodes == 0 || strings.Contains(t.step.Text, nodes) {
		t.note("%s", t.step.Text)
		return
	}
	t.note("%s (%s)", t.step.Text, nodes)
}

// noteEnd reports the end of a step whose duration was not known in advance.
func (t *task) noteEnd() {
	s := t.step
	switch {
	case s.IsExpectation() && s.within+s.span > 0:
		t.note("  met after %s", t.since(t.outcome.At))
	case t.waiting != nil && !s.IsExpectation() && !s.sleeps():
		t.note("  done after %s", t.since(t.outcome.At))
	}
}

// remind reports each wait that has lasted for another reminderInterval.
func (r *Run) remind() {
	for _, w := range r.waits {
		if r.stage.Now < w.remindAt {
			continue
		}
		w.remindAt += int64(r.leases(reminderInterval))
		text := fmt.Sprintf("  still waiting after %s of at most %v", r.since(w.began), w.limit)
		if _, actual := w.test(); actual != "" {
			text += ": " + actual
		}
		w.task.note("%s", text)
	}
}

// since formats the simulated time that has passed since the given time.
func (r *Run) since(began int64) string {
	milliseconds := time.Duration(r.stage.Now - began).Milliseconds()
	return fmt.Sprintf("%d.%03ds", milliseconds/1000, milliseconds%1000)
}

// triggerAdvice returns the next step for a user whose trigger has not fired. The usual mistake is to wait for an
// event that an earlier step has caused before it finished.
func (t *task) triggerAdvice() string {
	for k := t.index - 1; k >= 0 && t.step.trigger.event && !t.Steps[k+1].Timed; k-- {
		s := &t.Steps[k]
		if s.background || t.Outcomes[k].Ended == t.Outcomes[k].At {
			continue
		}
		if s.sleeps() {
			break
		}
		return fmt.Sprintf(`Earlier events do not count, and line %d had already waited until %q ended. `+
			`To react to an event during that step, begin line %[1]d with "background:"`, s.Line, s.Text)
	}
	return `Add a step that causes the condition, or see what happens instead with "--trace"`
}
