package oracle

import "github.com/openvstorage/arakoon-go/core"

// This file implements the bounded-backlog check. A node with a slow or full disk holds back the
// messages that must wait for a sync. If requests or retries produce the same message again in the
// meantime, the node must merge the copies instead of sending hundreds of them when the disk
// recovers.

// maxRepeats is the number of identical messages that one event loop iteration may send to a peer.
// The limit grows by one for each input that the iteration processes, because each input can
// trigger a response or a retry.
const maxRepeats = 4

// CheckRepeats verifies that one event loop iteration did not send too many identical messages.
// inputs is the number of inputs that the iteration processed.
func CheckRepeats(sent []core.Envelope, inputs int) *Violation {
	if len(sent) <= maxRepeats+inputs {
		return nil
	}
	type messageKey struct {
		to core.Seat
		// disk is the addressed disk of that peer. A node ignores messages to its other disks, so a reply to a
		// delayed request of an earlier disk cannot be merged with one to the present disk.
		disk core.Incarnation
		text string
		// life is the process ID in an Identity message. Replies to different processes of the same
		// peer do not count as repeats.
		life uint64
	}
	times := map[messageKey]int{}
	for i := range sent {
		if _, vote := sent[i].Msg.(*core.Accepted); vote {
			continue // votes are small and cumulative, so repeats are harmless
		}
		m := messageKey{to: sent[i].To, disk: sent[i].ToInc, text: Describe(sent[i].Msg)}
		if id, ok := sent[i].Msg.(*core.Identity); ok {
			m.life = id.ProcessID
		}
		times[m]++
		if times[m] > maxRepeats+inputs {
			return Violated("bounded-backlog", "n%d sent n%d the same message %d times in one event loop iteration (limit %d): %s", sent[i].From, m.to, times[m], maxRepeats+inputs, m.text)
		}
	}
	return nil
}
