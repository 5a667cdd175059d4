package cli

import (
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/pflag"
)

// targetResults holds the outcome of the coverage targets of a seed sweep.
type targetResults struct {
	Misses []string `json:"targets_missed"`
	// Skipped describes the targets that were not checked, each with the reason.
	Skipped []string `json:"targets_skipped"`
}

func newTargetResults() targetResults { return targetResults{Misses: []string{}, Skipped: []string{}} }

func requireCoverageFlag(flags *pflag.FlagSet, required *bool) {
	flags.BoolVar(required, "require-coverage", false, "exit with status 13 if a coverage target was skipped")
}

// checkTargets compares the results of the fuzzer with the coverage targets of its profile.
func (h *fuzzer) checkTargets(interrupted bool) targetResults {
	r := newTargetResults()
	p := h.profile
	skip := func(format string, args ...any) { r.Skipped = append(r.Skipped, fmt.Sprintf(format, args...)) }
	switch {
	case h.options != "" || h.inject != "":
		skip("all, because --options or --inject changes the runs")
	case interrupted:
		skip("all, because the command was interrupted")
	case h.seeds < p.targetsFrom:
		skip("all, because they need at least %d seeds and %d ran", p.targetsFrom, h.seeds)
	default:
		r.Misses = append(r.Misses, h.misses(p)...)
		if h.seeds < p.classes {
			skip("fault classes, because they need at least %d seeds and %d ran", p.classes, h.seeds)
		}
	}
	if h.requireCoverage {
		r.requireAll()
	}
	return r
}

// requireAll counts it as a miss if any target was skipped.
func (r *targetResults) requireAll() {
	if len(r.Skipped) > 0 {
		r.Misses = append(r.Misses, "--require-coverage is set, but targets were skipped")
	}
}

// uncovered returns the number of missed targets for a summary line. It returns "skipped" unless all
// targets were checked.
func (r *targetResults) uncovered() string {
	if len(r.Skipped) > 0 {
		return "skipped"
	}
	return strconv.Itoa(len(r.Misses))
}

func (r *targetResults) printTargets(out io.Writer) {
	for _, skipped := range r.Skipped {
		fmt.Fprintf(out, "Coverage targets skipped: %s\n", skipped)
	}
	for _, miss := range r.Misses {
		fmt.Fprintf(out, "Coverage target missed: %s\n", miss)
	}
}
