// Package peer carries the core's messages between nodes over TCP. Two nodes have two connections:
// each node writes on the one that it dialled, and reads from the one that it accepted.
//
//	loop --Send--> Peer: queue of frames --> dialled connection ---> other node
//	loop <--deliver-- reader <-- handshake <-- accepted connection <-- other node
//	loop --SetDirectory, SetVersion--> which peers exist, and what they must speak
//
// Send never blocks. Without a connection, or with a full queue, it drops the message and counts it:
// consensus tolerates loss. An accepted connection is unproven until it brings a message for this
// node's incarnation; until then it is throttled, and is among the first to be evicted.
//
// Under TLS both ends have shown certificates before the handshake, and each must be that of the node
// that the hello names.
//
// Packages handshake and core/frame define the bytes; package route chooses among a peer's addresses.
//
// # Reading order
//
//	config, transport     the nodes of the file; start, Send and Close
//	directory             peers come and go with the Replica's table of seats
//	peer, dialer          outgoing: the queue and its writer; dialling and the handshake
//	moved                 an outgoing connection ends when an address at its ends is gone
//	listener, incoming    incoming: the handshake and the reader; unproven connections
//	callers               two processes that use one name
//	version               which protocol version a connection speaks
//	status                what the admin port reads
package peer
