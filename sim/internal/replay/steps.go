package replay

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

// This file holds the parts of the format that are specific to scenarios. Package steps parses their steps.

var scenarioHeader = header{"scenario",
	func(r *Recording) string { return r.Scenario },
	func(r *Recording, s string) error {
		r.Scenario = s
		r.Random = true
		r.Seed = 1
		r.Options = r.defaultOptions()
		return nil
	}}

// choicesHeader turns off the random decisions of a scenario.
var choicesHeader = header{"choices",
	func(r *Recording) string {
		if r.Scenario == "" || r.Random {
			return ""
		}
		return "listed"
	},
	func(r *Recording, s string) error {
		if withoutComment(s) != "listed" {
			return errors.New(`sim: expected "choices listed". Without it, a scenario draws its choices from the seed`)
		}
		r.Random = false
		return nil
	}}

// scenarioOps keeps the random clients of a scenario busy for about 50 lease periods.
const scenarioOps = 200

// defaultOptions returns the options that the header "options" modifies.
func (r *Recording) defaultOptions() config.Options {
	o := config.FaultFree()
	if r.Scenario != "" {
		o.Ops = scenarioOps
		o.Ranges = false // a range would include the keys that the steps write
	}
	return o
}

func withoutComment(line string) string {
	line, _, _ = strings.Cut(line, "#")
	return strings.TrimSpace(line)
}

// errNoScenario prevents a weak pass. Without the header, the run would have no random choices, so that even
// a power loss would lose nothing.
var errNoScenario = errors.New(`sim: a file with expectations must begin with a line such as "scenario my first test"`)

// addStep parses a line as a step. hasSeed is true if the file has the header "seed", as every recorded run does.
func (r *Recording) addStep(line string, number int, hasSeed bool) error {
	step, err := steps.Parse(line, number, r.Steps)
	if err != nil {
		return unknownLine(line, err)
	}
	if step.IsExpectation() && r.Scenario == "" && !hasSeed {
		return errNoScenario
	}
	r.Steps = append(r.Steps, step)
	return nil
}

// unknownLine returns the error for a line that is neither a decision nor, because of stepErr, a step.
func unknownLine(line string, stepErr error) error {
	if h := headerOf(line); h != nil {
		return fmt.Errorf("sim: move the header %q above the first step or decision", h.name)
	}
	if !errors.Is(stepErr, steps.ErrUnknown) || strings.Contains(line, ":") {
		return fmt.Errorf("sim: %w", stepErr)
	}
	option := strings.Join(strings.Fields(line), "=")
	if _, err := config.ParseOptions(config.FaultFree(), option); err == nil {
		return fmt.Errorf("sim: unknown line %q: did you mean %q?", line, "options "+option)
	}
	forms := slices.Concat(steps.Templates(), []string{"scenario TEXT", "options LIST", "seed COUNT"}, Phrases())
	return fmt.Errorf(`sim: unknown line %q: did you mean %q? "arakoon-sim phrases" lists all forms`,
		line, steps.Closest(line, forms))
}
