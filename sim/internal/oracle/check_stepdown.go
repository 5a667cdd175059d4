package oracle

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// StepDownBackoff implements the part of the liveness check that applies after a master steps down
// for lack of progress. The node must not campaign for two lease periods. Otherwise the nodes that
// granted its lease could keep re-electing it, although another node can reach a quorum.
type StepDownBackoff struct {
	last [config.MaxNodes]stepDown
}

// stepDown records when a process last stepped down, according to its own clock.
type stepDown struct {
	life uint32 // identifies the process, or 0 if no step-down is recorded
	at   core.Time
}

// backoffLeases is the number of lease periods for which a node must not campaign after stepping
// down.
const backoffLeases = 2

// Traced checks that a process does not campaign too soon after stepping down. period is the node's
// lease period. The backoff does not apply after a leadership transfer, or if alone is true because
// no other node may be master.
func (a *StepDownBackoff) Traced(seat core.Seat, life uint32, now core.Time, period time.Duration, alone bool, e *core.Event) *Violation {
	g := &a.last[seat]
	switch e.Action {
	case core.ActDrop:
		*g = stepDown{life, now}
	case core.ActRelease, core.ActMaster:
		*g = stepDown{}
	case core.ActStart:
		if since := now.Sub(g.at); g.life == life && since < backoffLeases*period && !alone {
			return Violated("liveness", "n%d campaigned %s after stepping down, but must wait for two lease periods of %s", seat, since, period)
		}
	default: // irrelevant to this check
	}
	return nil
}
