package oracle

import "github.com/openvstorage/arakoon-go/core"

// Check bounded-backlog: what is held back doesn't pile up. A node whose disk is slow or full keeps
// what may only be said after a sync. If a peer asks again meanwhile, or the node itself
// tries again, one message will do for all, and not hundreds at once when the disk is back.

// sameAtMost is how often a peer may get the same message from one turn, beside once for
// each input of the turn: it may answer each, and may try anew after each.
const sameAtMost = 4

// Repeats judges what a turn sends that took in so many inputs.
func Repeats(sent []core.Envelope, inputs int) *Violation {
	if len(sent) <= sameAtMost+inputs {
		return nil
	}
	type saying struct {
		to   core.Seat
		text string
		life uint64 // of the process that asked who this is: each wants its own answer
	}
	times := map[saying]int{}
	for i := range sent {
		if _, vote := sent[i].Msg.(*core.Accepted); vote {
			continue // small, and of several in a row the last says it all
		}
		m := saying{to: sent[i].To, text: Describe(sent[i].Msg)}
		if id, ok := sent[i].Msg.(*core.Identity); ok {
			m.life = id.ProcessID
		}
		times[m]++
		if times[m] > sameAtMost+inputs {
			return Violated("bounded-backlog", "n%d sent n%d the same message %d times in one turn, of at most %d: %s", sent[i].From, m.to, times[m], sameAtMost+inputs, m.text)
		}
	}
	return nil
}
