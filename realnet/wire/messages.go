package wire

// Messages of the protocol that are not the state machine's.
const (
	MsgNone           = "None"       // CodeNotMaster: no master is known
	MsgNotMaster      = "Not_Master" // CodeNotMaster, found out after the request was queued
	MsgNoLongerMaster = "lost master role during wait_for_accepteds while handling client request"
	MsgNotASequence   = "should have been a sequence"
	MsgEndOfFile      = "end of file because the client disconnected"
	MsgNotFresh       = "store not fresh enough"
	MsgTooMany        = "too many clients"
	MsgClosing        = "closing socket"
	MsgSingleton      = "drop master not supported for singletons"
	MsgOnWitness      = "Operation not supported on witness nodes"
)
