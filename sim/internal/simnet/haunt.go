package simnet

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Any message that was ever sent may come again at any time. What an old answer could
// do depends on coming right behind the beginning of a ballot, while its owner counts
// answers to the new one: a moment that a late message meets once in thousands of runs.
// So the last answers to each node are kept, also those that got lost, and come again
// just then.

// keptResponses is how many answers to a node are kept.
const keptResponses = 12

// answers are the last answers that were sent to one node.
type responseHistory struct {
	kept   [keptResponses]core.Envelope
	next   int
	starts uint32 // ballots of that node that have begun, or were won
}

// remember keeps an answer to something that was said in a ballot.
func (net *Network) recordResponse(env *core.Envelope) {
	if net.opts.StaleResponse == 0 {
		return
	}
	switch env.Msg.(type) {
	case *core.PreVoteGranted, *core.Promise, *core.Behind, *core.Nack, *core.Accepted, *core.Chosen, *core.HeartbeatReply:
		a := &net.responses[env.To]
		a.kept[a.next%keptResponses] = *env
		a.next++
	default: // asks or tells something by itself
	}
}

// Haunt lets answers to earlier ballots come to a node that begins or has won one.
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
