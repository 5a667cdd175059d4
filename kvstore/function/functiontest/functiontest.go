// Package functiontest checks that user functions are deterministic. Every node executes each call
// independently, and may execute it again after a restart. If the outcomes differ, the data on the
// nodes diverges.
//
//	func TestAdd(t *testing.T) {
//		functiontest.Check(t, function.All(Add), nil, Add.With(2), Add.With(3))
//	}
//
// The check covers only the branches that the given calls take, and only sources of nondeterminism
// that vary within one process. It does not detect a function that reads a file, the environment,
// the host name or the time zone.
package functiontest

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// replays is the number of times that each call is repeated to detect a dependence on map iteration
// order. Go iterates over a two-key map in the less common order one time in eight, so the
// probability of never seeing that order is below 1 in 10^11.
const replays = 200

const year = 365 * 24 * time.Hour

// pauses lists the amounts by which the virtual clock advances between replays, to detect functions
// that read the clock. Together they change every unit of time, from nanoseconds to years. They
// move the clock from the year 2000 to beyond any date that a test is likely to store.
var pauses = []time.Duration{1, time.Microsecond, time.Millisecond, time.Second, time.Minute, time.Hour, 24 * time.Hour, year / 11, 30 * year, 200 * year}

// Check executes the calls in order against a real store that initially holds content. It then
// replays each call against the content that the call originally saw: many times, in a different
// order, and at different clock times. The test fails unless every replay returns the same result
// and leaves the same content. A call may return an error, provided that the message is always the
// same.
//
// Check returns the content of the store after the last call. It must not be called inside
// synctest.Test or simtest.Run.
func Check(t *testing.T, functions command.Functions, content map[string]string, calls ...command.UserFunction) map[string]string {
	t.Helper()
	after, err := check(t, functions, content, calls)
	if err != nil {
		t.Fatal(err)
	}
	return after
}

func check(t *testing.T, functions command.Functions, content map[string]string, calls []command.UserFunction) (after map[string]string, err error) {
	synctest.Test(t, func(*testing.T) {
		h := firstOutcomes{functions: functions}
		after, err = h.record(content, calls)
		if err == nil {
			err = h.replayAll()
		}
	})
	return after, err
}

// firstOutcomes records the outcome of the first execution of each call.
type firstOutcomes struct {
	functions command.Functions
	steps     []step
}

type step struct {
	number int // position in the list of calls, starting at 1
	update command.UserFunction
	before map[string]string
	first  outcome
}

func (h *firstOutcomes) record(content map[string]string, calls []command.UserFunction) (map[string]string, error) {
	for k, call := range calls {
		if h.functions[call.Name] == nil {
			return nil, fmt.Errorf("call %d uses the unknown function %q (registered functions: %q)", k+1, call.Name, h.functions.Names())
		}
		first := execute(h.functions, content, call)
		h.steps = append(h.steps, step{k + 1, call, content, first})
		content = first.content
	}
	return maps.Clone(content), nil
}

// replayAll replays all calls in two phases, first with a frozen clock and then with an advancing
// clock. A difference in the second phase can therefore be attributed to the clock.
//
// Each round of the first phase reverses the order of the calls, to detect state that is passed
// between calls in a variable. A node that restarts would lose such state.
func (h *firstOutcomes) replayAll() error {
	for range replays {
		slices.Reverse(h.steps)
		if err := h.replay(); err != nil {
			return fmt.Errorf("%w\nThe clock did not advance. Look for iteration over a map (sort its keys), random numbers (pass them in the argument), "+
				"or a variable that outlives the call (keep it in the store)", err)
		}
	}
	for _, pause := range pauses {
		time.Sleep(pause)
		if err := h.replay(); err != nil {
			return fmt.Errorf("%w\nOnly the time changed, so the function reads the clock. Pass the time in the argument instead", err)
		}
	}
	return nil
}

func (h *firstOutcomes) replay() error {
	for _, s := range h.steps {
		if difference := s.first.difference(execute(h.functions, s.before, s.update)); difference != "" {
			return fmt.Errorf("user function %q is not deterministic: call %d, with argument %s, was replayed on the same content and %s",
				s.update.Name, s.number, show(s.update.Arg), difference)
		}
	}
	return nil
}
