package wire

// Error messages that originate in the server rather than in the state machine. Clients may match
// on this text, so it must not change.
const (
	MsgNone           = "None"       // sent with CodeNotMaster if no master is known
	MsgNotMaster      = "Not_Master" // sent with CodeNotMaster for a request that was already queued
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

// MsgBusy is sent if the node's request queues are full. For a read or an update its code is
// CodeNotMaster, because the clients of the OCaml Arakoon expect to wait for a busy master and retry
// after no other code. For an admin command, and in releases up to 0.4.0, its code is
// CodeMaxConnections. Clients match on this text, so it must not change.
const MsgBusy = "too many requests are waiting: nothing was done, try again later"

// MsgUnknownToken ends the message of a denial if the token of the connection is invalid. Clients match on this
// text, so it must not change.
const MsgUnknownToken = "the token does not belong to any user"

// MsgTLSOnly is sent with CodeNotSupported when a client connects without TLS to a port that
// requires it. Clients match on this text, so it must not change.
const MsgTLSOnly = "this port speaks TLS only: give the client the cluster's CA (tls_ca_cert)"

// MsgNoCertificate is like MsgTLSOnly for a client that lacks a required certificate, on a port whose TLS
// handshake also admits etcd clients without one.
const MsgNoCertificate = "this port requires a client certificate: create one with arakoon tls issue NAME"

// deniedTag is the message prefix that marks a permission error. Existing Arakoon clients have no
// error code for this case, so it is sent as CodeBadInput, the closest code that all of them
// support and that leaves the connection open. The prefix is part of the wire format.
const deniedTag = "denied: "
