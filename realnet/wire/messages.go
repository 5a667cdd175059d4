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
	MsgOnMaster       = "Operation cannot be performed on master node"
	MsgOnWitness      = "Operation not supported on witness nodes"
)

// MsgTLSOnly, with CodeNotSupported, is the answer of a port that speaks TLS to clear text. Clients compare
// it, so it can't change.
const MsgTLSOnly = "this port speaks TLS only: give the client the cluster's CA (tls_ca_cert)"

// Arakoon's clients know no code for a denial. It travels as CodeBadInput, the nearest that all of them
// know and that keeps the connection, with this tag before its message. The tag is part of the format.
const deniedTag = "denied: "
