package oracle

import "github.com/openvstorage/arakoon-go/core"

// Check bounded-backlog: what is held back doesn't pile up. A node whose disk is slow or full keeps
// what may only be said after a sync. If a peer asks again meanwhile, or the node itself
// tries again, one message will do for all, and not hundreds at once when the disk is back.

// maxRepeats is how often a peer may get the same message from one turn, beside once for
// each input of the turn: it may answer each, and may try anew after each.
const maxRepeats = 4

// Repeats judges what a turn sends that took in so many inputs.
func CheckRepeats(sent []core.Envelope, inputs int) *Violation {
	if len(sent) <= maxRepeats+inputs {
		return nil
	}
	type messageKey struct {
		to   core.Seat
		text string
		life uint64 // of the process that asked who this is: each wants its own answer
	}
	times := map[messageKey]int{}
	for i := range sent {
		if _, vote := sent[i].Msg.(*core.Accepted); vote {
			continue // small, and of several in a row the last says it all
		}
		m := messageKey{to: sent[i].To, text: Describe(sent[i].Msg)}
		if id, ok := sent[i].Msg.(*core.Identity); ok {
			m.life = id.ProcessID
		}
		times[m]++
		if times[m] > maxRepeats+inputs {
			return Violated("bounded-backlog", "n%d sent n%d the same message %d times in one turn, of at most %d: %s", sent[i].From, m.to, times[m], maxRepeats+inputs, m.text)
		}
	}
	return nil
}
