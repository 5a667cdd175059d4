package oracle

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Wishes is the part of check liveness about preferred nodes: one that led, or tried to, and got
// nothing chosen asks for mastership again after twice as long each time. It would else
// interrupt a master that does its work every few lease periods, for ever.
type PreferredBackoff [config.MaxNodes]struct {
	life     uint32
	failures int         // ballots since it last got something chosen
	last     core.Time   // when the last one began, by its own clock
	ballot   core.Ballot // the last one
}

// maxBackoffShift bounds, as a power of two, how much longer it waits.
const maxBackoffShift = 6

// Traced takes in an action of a process.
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
	default: // says nothing about it
	}
}

// Says judges an answer to a heartbeat. One may leave in the turn in which its sender stands, or
// later, after the sync that it waits for: it is to an older ballot then.
func (w *PreferredBackoff) CheckReply(seat core.Seat, now core.Time, period time.Duration, m *core.HeartbeatReply) *Violation {
	s := &w[seat]
	if since := now.Sub(s.last); m.WantsToLead && s.failures > 0 && since > 0 && !m.B.Less(s.ballot) && since < 2*period<<min(s.failures, maxBackoffShift) {
		return Violated("liveness", "n%d asked for mastership %s after its last ballot; after %d ballots that failed it should wait longer, with a lease period of %s", seat, since, s.failures, period)
	}
	return nil
}
