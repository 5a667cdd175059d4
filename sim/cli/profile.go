package cli

import (
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// A profile is a named set of defaults for the fuzz command. It determines the duration, the seeds,
// the length of each run, how many seeds are run twice, and the coverage targets.
type profile struct {
	name     string
	duration time.Duration
	// fixed is the number of seeds, starting at 1, that run before the randomly chosen seeds. They
	// are the same for every commit, so a new failure among them was caused by the commit.
	fixed      uint64
	rerunEvery uint64 // one in this many seeds is run twice (at most 100)
	// stretch multiplies the length of each run. Short runs mostly exercise first boot, while long
	// runs find bugs that need several events to coincide.
	stretch int
	limit   time.Duration // CPU time per seed after which a worker counts as hung
	// targetsFrom is the minimum number of seeds that must have run before coverage targets are
	// enforced. With fewer seeds, a target could be missed by chance.
	targetsFrom uint64
	// classes is the number of seeds after which every class of fault must have been injected at
	// least once, and every kind of message and update must have occurred.
	classes uint64
	// marks is true if each situation that is tracked for coverage must occur at its expected rate.
	// These rates assume long runs.
	marks  bool
	events uint64 // minimum median number of events per seed
	// unbudgeted selects config.SwarmWithoutBudget.
	unbudgeted bool
}

var profiles = []profile{
	// smoke is for a quick check before a push.
	{name: "smoke", duration: 20 * time.Second, rerunEvery: 25, stretch: 1,
		limit: time.Minute, targetsFrom: 4000, classes: 4000},
	// ci runs on every change.
	{name: "ci", duration: time.Minute, fixed: 100, rerunEvery: 50, stretch: 10,
		limit: 5 * time.Minute, targetsFrom: 400, classes: 1500, marks: true, events: 20_000},
	// soak runs for hours.
	{name: "soak", duration: time.Hour, rerunEvery: 100, stretch: 40,
		limit: 20 * time.Minute, targetsFrom: 400, classes: 600, marks: true, events: 20_000, unbudgeted: true},
}

func profileOf(name string) (*profile, error) {
	for i := range profiles {
		if profiles[i].name == name {
			return &profiles[i], nil
		}
	}
	return nil, usagef("invalid --profile %s: expected one of %s", name, profileNames())
}

func profileNames() string {
	var names []string
	for i := range profiles {
		names = append(names, profiles[i].name)
	}
	return strings.Join(names, ", ")
}

// isFixed reports whether a seed is one of the fixed seeds, or one of their focused runs.
func (p *profile) isFixed(seed uint64) bool { return seed-config.SameFocus(seed, 0) <= p.fixed }

// optionsOf returns the options for a seed under this profile, with the user's overrides in changes
// applied. It multiplies the length of the run by p.stretch, unless the seed selects a short run
// with a single kind of fault.
func (p *profile) optionsOf(seed uint64, changes string) (config.Options, error) {
	o := config.Swarm(seed)
	if p.unbudgeted {
		o = config.SwarmWithoutBudget(seed)
	}
	if !config.IsFocused(seed) {
		o = o.Stretched(p.stretch)
	}
	return o.With(changes)
}
