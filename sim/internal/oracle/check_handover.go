package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// HandOvers implements the clean-handover check. A master must not leave undecided proposals when
// it transfers leadership. A voter must not grant a lease in a ballot that the master has given up,
// because that would delay the successor. Neither mistake affects safety, so no other check would
// detect them.
type HandOvers struct {
	proposed    map[core.Ballot]core.Instance // last instance proposed in each ballot
	transferred map[core.Ballot]core.Instance // commit index at each ballot's leadership transfer
	released    [config.MaxNodes]releasedBallot
}

// releasedBallot records the highest ballot for which a process has received a Release message,
// with which a master gives up its lease. A node may forget this ballot when it restarts.
type releasedBallot struct {
	life   uint32
	ballot core.Ballot
}

// NewHandOvers returns a HandOvers with no recorded ballots.
func NewHandOvers() *HandOvers {
	return &HandOvers{proposed: map[core.Ballot]core.Instance{}, transferred: map[core.Ballot]core.Instance{}}
}

// Sent checks an outgoing proposal. Once a master has transferred leadership, it must not propose
// undecided instances in the same ballot.
func (h *HandOvers) Sent(env *core.Envelope) *Violation {
	m, ok := env.Msg.(*core.Accept)
	if !ok || len(m.Values) == 0 {
		return nil
	}
	last := m.From + core.Instance(len(m.Values)) - 1
	h.proposed[m.B] = max(h.proposed[m.B], last)
	return h.inDoubt(env.From, m.B)
}

// Traced checks a trace event of a node. life distinguishes the node's current process from its
// earlier ones.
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
