package oracle

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Abstains is the part of check liveness about a master that gave up since it got nothing
// done: for two lease periods it leaves the others the way. Nodes that granted it a lease
// would elect it again and again, while one that reaches a quorum waits.
type StepDownBackoff struct {
	last [config.MaxNodes]stepDown
}

// stepDown is when a process last did, by its own clock.
type stepDown struct {
	life uint32 // 0: never
	at   core.Time
}

// abstention is for how many lease periods.
const backoffLeases = 2

// Traced judges an action of a process with such a lease period. One that hears of a
// hand-over may stand at once, and so may one that alone may lead.
func (a *StepDownBackoff) Traced(seat core.Seat, life uint32, now core.Time, period time.Duration, alone bool, e *core.Event) *Violation {
	g := &a.last[seat]
	switch e.Action {
	case core.ActDrop:
		*g = stepDown{life, now}
	case core.ActRelease, core.ActMaster:
		*g = stepDown{}
	case core.ActStart:
		if since := now.Sub(g.at); g.life == life && since < backoffLeases*period && !alone {
			return Violated("liveness", "n%d stood for election %s after it gave up its mastership; it should leave that to others for two lease periods of %s", seat, since, period)
		}
	default: // says nothing about it
	}
	return nil
}
