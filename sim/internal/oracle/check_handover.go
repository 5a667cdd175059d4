package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// HandOvers is check clean-handover: a hand-over costs nobody anything. Reads and agreement are
// safe without it, by leases and promises, so no other check would see that a master
// leaves updates in doubt, or that a grant comes back which holds its successor up.
type HandOvers struct {
	proposed    map[core.Ballot]core.Instance // the last one of each ballot
	transferred map[core.Ballot]core.Instance // what was chosen when its master handed it over
	released    [config.MaxNodes]releasedBallot
}

// releasedBallot is the highest ballot that a process was told is handed over: it need
// not remember that when it restarts.
type releasedBallot struct {
	life   uint32
	ballot core.Ballot
}

// NewHandOvers begins with a run.
func NewHandOvers() *HandOvers {
	return &HandOvers{proposed: map[core.Ballot]core.Instance{}, transferred: map[core.Ballot]core.Instance{}}
}

// Sent wants no proposal in a ballot that was handed over, beyond what was chosen.
func (h *HandOvers) Sent(env *core.Envelope) *Violation {
	m, ok := env.Msg.(*core.Accept)
	if !ok || len(m.Values) == 0 {
		return nil
	}
	last := m.From + core.Instance(len(m.Values)) - 1
	h.proposed[m.B] = max(h.proposed[m.B], last)
	return h.inDoubt(env.From, m.B)
}

// Traced judges what a process did in its life.
func (h *HandOvers) Traced(seat core.Seat, life uint32, e *core.Event) *Violation {
	r := &h.released[seat]
	switch {
	case e.Action == core.ActHandOver:
		h.transferred[e.Ballot] = e.Instance
		return h.inDoubt(seat, e.Ballot)
	case e.Action == core.ActRelease:
		if r.life != life || r.ballot.Less(e.Ballot) {
			*r = releasedBallot{life, e.Ballot}
		}
	case e.Action == core.ActGrant && r.life == life && !r.ballot.Less(e.Ballot):
		return Violated("clean-handover", "n%d granted a lease in ballot %v, after it had heard that ballot %v was handed over for good", seat, e.Ballot, r.ballot)
	}
	return nil
}

func (h *HandOvers) inDoubt(seat core.Seat, b core.Ballot) *Violation {
	chosen, left := h.transferred[b]
	if !left || h.proposed[b] <= chosen {
		return nil
	}
	return Violated("clean-handover", "n%d handed ballot %v over with instances through %d chosen, and has proposed instance %d in it: that update is in doubt", seat, b, chosen, h.proposed[b])
}
