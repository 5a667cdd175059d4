package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// cost relates the CPU time of the workers to the work that they have done. It includes the focused
// runs, and the time of the second runs that check determinism.
type cost struct {
	busy     time.Duration
	events   uint64
	virtual  time.Duration            // simulated time
	byPreset map[string]time.Duration // part of busy for each focused preset
}

func (c *cost) add(a *seedResult) {
	c.busy += a.Busy
	c.events += a.Stats.Events
	c.virtual += time.Duration(a.Virtual)
	if config.IsFocused(a.Seed) {
		if c.byPreset == nil {
			c.byPreset = map[string]time.Duration{}
		}
		c.byPreset[config.PresetOf(a.Seed)] += a.Busy
	}
}

// eventRate returns the number of events per second of CPU time.
func (c *cost) eventRate() float64 { return c.perSecond(float64(c.events)) }

// virtualRate returns the simulated seconds per second of CPU time.
func (c *cost) virtualRate() float64 { return c.perSecond(c.virtual.Seconds()) }

func (c *cost) perSecond(amount float64) float64 { return amount / max(c.busy.Seconds(), 0.001) }

// shares formats the percentage of the CPU time that each focused preset has taken.
func (c *cost) shares() string {
	var all []string
	for _, p := range config.FocusedPresets {
		all = append(all, fmt.Sprintf("%s %.0f %%", p.Name, 100*c.perSecond(c.byPreset[p.Name].Seconds())))
	}
	return strings.Join(all, ", ")
}
