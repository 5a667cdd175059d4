package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// HandOvers implements the clean-handover check. A master must not leave undecided proposals when
// it transfers leadership, and a voter must not grant a lease in a released ballot, which would
// delay the successor. Neither mistake affects safety, so no other check would detect them.
type HandOvers struct {
	proposed    map[core.Ballot]core.Instance // last instance proposed in each ballot
	transferred map[core.Ballot]core.Instance // commit index at each ballot's leadership transfer
	released    [config.MaxNodes]releasedBallot
}

// releasedBallot is the highest ballot for which a process has received a Release. The node is not
// required to remember it after a restart.
type releasedBallot struct {
	life   uint32
	ballot core.Ballot
}

// NewHandOvers returns a HandOvers with no recorded ballots.
func NewHandOvers() *HandOvers {
	return &HandOvers{proposed: map[core.Ballot]core.Instance{}, transferred: map[core.Ballot]core.Instance{}}
}

// Sent checks that a master proposes no undecided instance in a ballot after transferring
// leadership.
func (h *HandOvers) Sent(env *core.Envelope) *Violation {
	m, ok := env.Msg.(*core.Accept)
	if !ok || len(m.Values) == 0 {
		return nil
	}
	last := m.From + core.Instance(len(m.Values)) - 1
	h.proposed[m.B] = max(h.proposed[m.B], last)
	return h.inDoubt(env.From, m.B)
}

// Traced checks a trace event of a node. life identifies the node's process lifetime.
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
		return Violated("clean-handover", "n%d granted a lease in ballot %v after ballot %v was released", seat, e.Ballot, r.ballot)
	}
	return nil
}

func (h *HandOvers) inDoubt(seat core.Seat, b core.Ballot) *Violation {
	chosen, left := h.transferred[b]
	if !left || h.proposed[b] <= chosen {
		return nil
	}
	return Violated("clean-handover", "n%d transferred leadership in ballot %v with instances through %d chosen, leaving its proposal for instance %d undecided", seat, b, chosen, h.proposed[b])
}
