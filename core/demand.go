package core

// Demand describes an update to the master's scheduler (see package admission). It never enters the
// log, and it affects only the order in which concurrent updates are proposed.
type Demand struct {
	// Client names the user or the address that the update is charged to. It has at most
	// MaxClientBytes bytes.
	Client string
	Conn   uint64 // identifies the client's connection on the node that received the update
	// Cost is the known cost of the update in addition to its encoded size, in bytes. It accounts
	// for the steps of a transaction.
	Cost uint32
	// MaxWork is the most work, in bytes, that a potentially expensive update can cause when it is
	// applied. It is 0 for an update that accesses only single keys.
	MaxWork uint32
}

// MaxClientBytes is the maximum length of Demand.Client.
const MaxClientBytes = 255

// UpdateWork is the work, in bytes, that was measured while one update of a batch was applied. See
// admission.EntryWork for the unit.
type UpdateWork struct {
	Index int // position of the update in its batch
	Work  int64
}
