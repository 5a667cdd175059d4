package simnet

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// A stale response is most dangerous just after a node starts a new ballot and is counting the
// responses to it. Random replay hits this window only once in thousands of runs. The network
// therefore keeps the most recent responses to each node, including dropped ones, and replays them
// at that moment.

// keptResponses is the number of recent responses that are kept for each node.
const keptResponses = 12

// pastResponses is a ring buffer of the most recent responses sent to one node.
type pastResponses struct {
	kept   [keptResponses]core.Envelope
	next   int
	starts uint32 // number of times the node has started or won a ballot
}

// recordResponse saves env for later replay if it is a response that belongs to a particular
// ballot.
func (net *Network) recordResponse(env *core.Envelope) {
	if net.opts.StaleResponse == 0 {
		return
	}
	switch env.Msg.(type) {
	case *core.PreVoteGranted, *core.Promise, *core.Behind, *core.Nack, *core.Accepted, *core.Chosen, *core.HeartbeatReply, *core.Renewed:
		a := &net.responses[env.To]
		a.kept[a.next%keptResponses] = *env
		a.next++
	default: // not a response
	}
}

// ReplayStaleResponses randomly replays recent responses to a node that has just started or won a
// ballot.
func (net *Network) ReplayStaleResponses(seat core.Seat) {
	a := &net.responses[seat]
	if net.opts.StaleResponse == 0 || net.run.Healed() {
		return
	}
	a.starts++
	odds := choice.Odds{PPM: net.opts.StaleResponse, Outcomes: len(net.times.StaleResponse)}
	for k := range a.kept {
		env := &a.kept[k]
		if env.Msg == nil || net.replays == maxReplays {
			continue
		}
		if c := net.run.Choose(choice.Identity{A: uint8(seat), N: a.starts, M: uint32(k)}, choice.DecideStaleResponse, odds); c != 0 {
			net.run.Count(config.FaultStaleResponse)
			net.Links[env.From][env.To].scheduleReplay(env, net.times.StaleResponse[c-1])
		}
	}
}
