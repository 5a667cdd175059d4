package cli

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// program is the name under which this command was invoked. Suggested commands in the output begin
// with it.
var program = os.Args[0]

// A runID identifies a run on the command line. "ci:10" is seed 10 under the profile ci, and "10"
// is seed 10 without a profile. These are different runs, because a profile changes the length of
// the run.
type runID struct {
	profile *profile // nil for a plain seed
	seed    uint64
}

// parseRunID parses "SEED" or "PROFILE:SEED" and reports whether text is a valid run ID.
func parseRunID(text string) (runID, bool) {
	name, number, colon := strings.Cut(text, ":")
	if !colon {
		name = ""
		number = text
	}
	seed, err := strconv.ParseUint(number, 10, 64)
	if err != nil {
		return runID{}, false
	}
	if !colon {
		return runID{seed: seed}, true
	}
	p, err := profileOf(name)
	return runID{p, seed}, err == nil
}

func (t runID) String() string {
	if t.profile == nil {
		return strconv.FormatUint(t.seed, 10)
	}
	return fmt.Sprintf("%s:%d", t.profile.name, t.seed)
}

// options returns the options of the run with the user's overrides applied.
func (t runID) options(changes string) (config.Options, error) {
	if t.profile == nil {
		return optionsFrom(config.Swarm(t.seed), changes)
	}
	o, err := t.profile.optionsOf(t.seed, changes)
	if err != nil {
		return o, usagef("%v", err)
	}
	return o, nil
}

// args returns the command-line arguments that reproduce this run with the options o and the given
// injected bugs.
func (t runID) args(o config.Options, inject string) string {
	line := t.String()
	if own, err := t.options(""); err == nil {
		if changes := o.Diff(own); changes != "" {
			line += " --options " + changes
		}
	}
	if inject != "" {
		line += " --inject " + inject
	}
	return line
}
