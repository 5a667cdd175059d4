package cli

import (
	"context"
	"fmt"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// takeSaved returns the next saved failure to replay, or nil if there is none. Neither the time limit nor a failure
// ends the replays, because the report must state the status of every group.
func (h *fuzzer) takeSaved(ctx context.Context) *savedFailure {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.history == nil || h.savedTaken == len(h.history.failures) || h.err != nil || ctx.Err() != nil {
		return nil
	}
	h.savedTaken++
	return h.history.failures[h.savedTaken-1]
}

// replay runs the schedule of a saved failure, and then its seed unless the schedule has reproduced it. A change of the
// code can alter one of the two runs and leave the other intact.
func (c *runner) replay(saved *savedFailure) error {
	id, _ := parseRunID(saved.Run)
	tasks := []seedTask{{Seed: id.seed, Run: saved.Run, Options: saved.Options, Check: saved.Check}}
	if saved.schedule != "" {
		tasks = append([]seedTask{{Seed: id.seed, Schedule: saved.schedule, Check: saved.Check}}, tasks...)
	}
	valid := false
	for _, task := range tasks {
		a, _, err := c.runChecked(task, saved.Check == "deterministic")
		if err != nil {
			return err
		}
		valid = valid || a.Invalid == ""
		if a.Invalid != "" {
			c.h.log(fmt.Sprintf("a run of the saved failure %s is no longer valid: %s", saved.id(), a.Invalid))
		}
		if a.Failure == nil {
			continue
		}
		if err := c.h.addReplayFailure(saved, task, a); err != nil {
			return err
		}
		if saved.matches(a.Failure) {
			break
		}
	}
	c.h.mu.Lock()
	defer c.h.mu.Unlock()
	c.h.replayed[saved.id()] = valid
	return nil
}

// addReplayFailure records that a run of a saved failure has failed. If it has failed in another way than before, the
// failure belongs to a group of its own.
func (h *fuzzer) addReplayFailure(saved *savedFailure, task seedTask, a *seedResult) error {
	id, _ := parseRunID(saved.Run)
	f, err := h.failing(id, saved.Options, a)
	if err != nil {
		return err
	}
	f.saved = saved

	if task.Schedule != "" {
		f.fromSchedule = true
		f.name = h.history.path(saved)
		if h.inject != "" {
			f.name += " --inject " + h.inject
		}
	}
	if a.Later {
		f.name += " --go-on"
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.addFailure(f)
	return nil
}

// matches reports whether a replay has failed in the saved way.
func (f *savedFailure) matches(failure *cluster.Failure) bool {
	return failure.Check == f.Check && messagePattern(failure.Text) == f.Pattern
}
