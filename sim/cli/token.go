package cli

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// program is this command as it was called: what is printed to be typed begins with it.
var program = os.Args[0]

// token names a run in one word. "ci:10" is seed 10 as profile ci runs it: a profile makes
// the runs of its seeds longer, so the seed alone would be another run. A plain number is the
// seed with its own options.
type runID struct {
	profile *profile // nil: a plain number
	seed    uint64
}

// parseRunID reads a token; false says that the text is none.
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

// options returns those of the run, with what the user changes.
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

// args is what to write behind a verb to have the run: what the token doesn't say is said by flags.
func (t runID) args(o config.Options, inject string) string {
	line := t.String()
	if own, err := t.options(""); err == nil {
		if changes := o.Diff(own); changes != "" {
			line += " --options " + changes
		}
	}
	if inject != "" {
		line += " --plant " + inject
	}
	return line
}
