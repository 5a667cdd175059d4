package core

import "time"

// Demand describes an update to the master's scheduler (see package admission). It never enters the
// log, and it affects only whether and when the update is proposed.
type Demand struct {
	// Client names the user or the address that the update is charged to. It has at most
	// MaxClientBytes bytes.
	Client string
	Conn   uint64 // identifies the client's connection on the node that received the update
	// Cost is the known cost of the update in addition to its encoded size, in bytes. It accounts
	// for the steps of a transaction.
	Cost uint32
	// Work estimates the UpdateWork, from the state of the node that received the update.
	Work uint32
	// VariableSteps is the number of steps whose work grows with the stored data, such as the scan of a
	// range. Other updates can make them more costly than Work suggests.
	VariableSteps uint32
	// Remaining is the time until the client's deadline, or 0 if there is no deadline. Waited is the time
	// since the client's request arrived. Both are durations, because the clocks of two nodes cannot be
	// compared, and both refer to the moment at which the Demand is handed over.
	Remaining, Waited time.Duration
}

// After returns the Demand of the same update after it has waited for a further period.
//
// Time after the deadline does not count, so that Waited and Remaining still add up to the client's timeout.
// Otherwise an update that had waited for a long election would mark its client as overloading for too long.
func (d Demand) After(period time.Duration) Demand {
	if d.Remaining > 0 {
		period = min(period, d.Remaining-1)
		d.Remaining -= period
		d.Waited += period
	}
	return d
}

// MaxClientBytes is the maximum length of Demand.Client.
const MaxClientBytes = 255

// UpdateWork is the work, in bytes, that was measured while one update of a batch was applied. See
// admission.EntryWork for the unit.
type UpdateWork struct {
	Index int // position of the update in its batch
	Work  int64
}
