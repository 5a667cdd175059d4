// Package functiontest checks that user functions are deterministic. Every node executes each call by
// itself, and again after a restart; where the outcomes differ, the nodes' data do.
//
//	func TestAdd(t *testing.T) {
//		functiontest.Check(t, function.All(Add), nil, Add.With(2), Add.With(3))
//	}
//
// It sees only the branches that the given calls take, and only what varies inside one process: not a
// function that reads a file, the environment, the host's name or its time zone.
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

// replays is how often each call is repeated at one time. A map of two keys shows its rarer order once in
// eight loops, so one check in 10^11 misses it.
const replays = 200

const year = 365 * 24 * time.Hour

// pauses lie between further replays, in virtual time, which begins in the year 2000. They change every
// unit of the clock, and end beyond any date that a test will store.
var pauses = []time.Duration{1, time.Microsecond, time.Millisecond, time.Second, time.Minute, time.Hour, 24 * time.Hour, year / 11, 30 * year, 200 * year}

// Check executes the calls in order, in a real store that holds content at first. Then it replays each on
// the content that it met: many times, after other calls than at first, and at other times of the
// clock. The test fails unless each gives the same result and leaves the same content every time. A call may
// fail, if it always does so in the same words.
//
// It returns the content after the last call. It must not be called inside synctest.Test or simtest.Run.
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
		h := history{functions: functions}
		if after, err = h.record(content, calls); err == nil {
			err = h.replayAll()
		}
	})
	return after, err
}

// history is what the calls did the first time.
type history struct {
	functions command.Functions
	steps     []step
}

type step struct {
	number int // from 1
	update command.UserFunction
	before map[string]string
	first  outcome
}

func (h *history) record(content map[string]string, calls []command.UserFunction) (map[string]string, error) {
	for k, call := range calls {
		if h.functions[call.Name] == nil {
			return nil, fmt.Errorf("call %d is of %q, which is not among the functions %q", k+1, call.Name, h.functions.Names())
		}
		first := execute(h.functions, content, call)
		h.steps = append(h.steps, step{k + 1, call, content, first})
		content = first.content
	}
	return maps.Clone(content), nil
}

// replayAll keeps the clock still at first, so that what differs only afterwards is due to the clock.
// Each round has the opposite order of the one before: what a call leaves in a variable for the next one is
// missing on a node that has restarted between the two.
func (h *history) replayAll() error {
	for range replays {
		slices.Reverse(h.steps)
		if err := h.replay(); err != nil {
			return fmt.Errorf("%w\nThe clock stood still. Look for a loop over a map (sort its keys), random numbers (pass them in the argument), "+
				"or a variable that outlives the call (keep it in the store)", err)
		}
	}
	for _, pause := range pauses {
		time.Sleep(pause)
		if err := h.replay(); err != nil {
			return fmt.Errorf("%w\nOnly the time was another: it reads the clock. Let the caller pass the time in the argument", err)
		}
	}
	return nil
}

func (h *history) replay() error {
	for _, s := range h.steps {
		if difference := s.first.difference(execute(h.functions, s.before, s.update)); difference != "" {
			return fmt.Errorf("user function %q is not deterministic: call %d, with argument %s, was replayed on the same content, and %s",
				s.update.Name, s.number, show(s.update.Arg), difference)
		}
	}
	return nil
}
