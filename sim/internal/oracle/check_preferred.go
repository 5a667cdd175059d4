package oracle

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// PreferredBackoff implements the part of the liveness check that applies to preferred masters.
// Each time a preferred node starts a ballot but commits nothing, it must wait twice as long before
// requesting leadership again. Otherwise it would keep interrupting a working master every few
// lease periods.
type PreferredBackoff [config.MaxNodes]struct {
	life     uint32
	failures int         // ballots started since the node last committed a value
	last     core.Time   // start of the latest ballot, on the node's clock
	ballot   core.Ballot // latest ballot that the node started
}

// maxBackoffShift is the maximum number of times that the backoff doubles.
const maxBackoffShift = 6

// Traced updates the backoff state of a node from one of its trace events.
func (w *PreferredBackoff) Traced(seat core.Seat, life uint32, now core.Time, e *core.Event) {
	s := &w[seat]
	if s.life != life {
		s.life = life
		s.failures = 0
	}
	switch e.Action {
	case core.ActStart:
		s.failures++
		s.last = now
		s.ballot = e.Ballot
	case core.ActCommit:
		s.failures = 0
	default: // irrelevant to this check
	}
}

// Resigned records that an operator has made the node give up leadership, which ends its backoff.
func (w *PreferredBackoff) Resigned(seat core.Seat) { w[seat].failures = 0 }

// CheckReply verifies that a preferred node does not request leadership in a heartbeat reply while
// it should be backing off. Replies that were created before the node's latest campaign are
// ignored. They are recognized by an older ballot, or by being sent at the same instant as the
// campaign. stable is the configured wait before any ballot has failed.
func (w *PreferredBackoff) CheckReply(seat core.Seat, now core.Time, stable time.Duration,
	m *core.HeartbeatReply) *Violation {
	s := &w[seat]
	since := now.Sub(s.last)
	wait := stable << min(s.failures, maxBackoffShift)
	if m.WantsToLead && s.failures > 0 && since > 0 && !m.B.Less(s.ballot) && since < wait {
		return Violated("liveness", "n%d requested leadership %s after its last ballot, but must wait %s after "+
			"%d failed ballots", seat, since, wait, s.failures)
	}
	return nil
}
