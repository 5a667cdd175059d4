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

// keptAnswers is how many answers to a node are kept.
const keptAnswers = 12

// answers are the last answers that were sent to one node.
type answers struct {
	kept   [keptAnswers]core.Envelope
	next   int
	starts uint32 // ballots of that node that have begun, or were won
}

// remember keeps an answer to something that was said in a ballot.
func (net *Network) remember(env *core.Envelope) {
	if net.opts.Haunt == 0 {
		return
	}
	switch env.Msg.(type) {
	case *core.PreVoteGranted, *core.Promise, *core.Behind, *core.Nack, *core.Accepted, *core.Chosen, *core.HeartbeatReply:
		a := &net.answers[env.To]
		a.kept[a.next%keptAnswers] = *env
		a.next++
	default: // asks or tells something by itself
	}
}

// Haunt lets answers to earlier ballots come to a node that begins or has won one.
func (net *Network) Haunt(seat core.Seat) {
	a := &net.answers[seat]
	if net.opts.Haunt == 0 || net.run.Healed() {
		return
	}
	a.starts++
	odds := choice.Odds{PPM: net.opts.Haunt, Ways: len(net.laws.Haunt)}
	for k := range a.kept {
		env := &a.kept[k]
		if env.Msg == nil || net.replays == maxReplays {
			continue
		}
		if c := net.run.Choose(choice.Identity{A: uint8(seat), N: a.starts, M: uint32(k)}, choice.DecideHaunt, odds); c != 0 {
			net.run.Count(config.FaultHaunt)
			net.Links[env.From][env.To].keep(env, net.laws.Haunt[c-1])
		}
	}
}
