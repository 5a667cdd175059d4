package cli

import (
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// A target is a counter of a seed sweep, and the minimum that it must reach.
type target struct {
	Name    string `json:"name"`
	Meaning string `json:"meaning"`
	Got     uint64 `json:"got"`
	Want    uint64 `json:"want"`
}

// targetResults holds the outcome of the coverage targets of a seed sweep.
type targetResults struct {
	Targets []target `json:"targets"` // the targets that were checked
	Misses  []string `json:"targets_missed"`
	// Skipped describes the targets that were not checked, each with the reason.
	Skipped []string `json:"targets_skipped"`
}

// substantialSeeds counts the seeds that did enough work. Unlike medians, the counts of several shards can be added.
type substantialSeeds struct {
	Events    uint64 `json:"events"`       // seeds with at least profile.events events
	Elections uint64 `json:"elections"`    // seeds with an election
	Powers    uint64 `json:"power_losses"` // seeds with a power loss
}

func requireCoverageFlag(flags *pflag.FlagSet, required *bool) {
	flags.BoolVar(required, "require-coverage", false, "exit with status 13 if a coverage target was skipped")
}

// checkTargets compares the counters of s with the coverage targets of p. skipBecause, if not empty, is a reason
// to skip all targets. If required is true, a skipped target counts as a miss.
func (s *sweepResults) checkTargets(p *profile, skipBecause string, required bool) {
	s.targetResults = targetResults{Targets: []target{}, Misses: []string{}, Skipped: []string{}}
	skip := func(format string, args ...any) { s.Skipped = append(s.Skipped, fmt.Sprintf(format, args...)) }
	switch {
	case skipBecause != "":
		skip("all, because %s", skipBecause)
	case s.Options != "" || s.Inject != "":
		skip("all, because --options or --inject changes the runs")
	case s.Seeds < p.targetsFrom:
		skip("all, because they need at least %d seeds and %d ran", p.targetsFrom, s.Seeds)
	case s.Seeds < p.classes:
		skip("fault classes and kinds of messages, because they need at least %d seeds and %d ran", p.classes, s.Seeds)
		s.Targets = append(s.Targets, s.seedTargets(p)...)
	default:
		s.Targets = append(s.faultTargets(), s.seedTargets(p)...)
		s.checkKinds()
	}
	if skipBecause == "" && s.Options == "" {
		s.Targets = append(s.Targets, s.recoveryTargets()...)
	}
	for _, t := range s.Targets {
		if t.Got < t.Want {
			s.Misses = append(s.Misses, fmt.Sprintf("%s: %d, want at least %d (%s)", t.Name, t.Got, t.Want, t.Meaning))
		}
	}
	if required && len(s.Skipped) > 0 {
		s.Misses = append(s.Misses, "--require-coverage is set, but targets were skipped")
	}
}

// faultTargets requires one injection of each class of fault.
func (s *sweepResults) faultTargets() (all []target) {
	for _, f := range config.Faults() {
		if !f.Idle() {
			all = append(all, target{"injections of " + f.String(), f.Class().Description, s.Faults[f.String()], 1})
		}
	}
	return all
}

// seedTargets requires that each mark is reached at its usual rate, and that half of the seeds do enough work.
func (s *sweepResults) seedTargets(p *profile) (all []target) {
	if p.marks {
		for _, m := range cluster.Marks() {
			all = append(all, target{"seeds with the mark " + m.String(), m.Meaning(), s.Marks[m.String()], m.Required(s.Seeds)})
		}
	}
	if p.events > 0 {
		const meaning = "half of the seeds"
		half := (s.Seeds + 1) / 2
		all = append(all,
			target{fmt.Sprintf("seeds with %d events", p.events), meaning, s.Substantial.Events, half},
			target{"seeds with an election", meaning, s.Substantial.Elections, half},
			target{"seeds with a power loss", meaning, s.Substantial.Powers, half})
	}
	return all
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
