// Package peer transports consensus messages between nodes over TCP. Each pair of nodes uses two
// connections. A node writes to the connection that it dialled and reads from the connection that
// it accepted.
//
//	loop --Send--> Peer: queue of frames --> dialled connection ---> other node
//	loop <--deliver-- reader <-- handshake <-- accepted connection <-- other node
//	loop --SetDirectory, SetVersion--> peer table and minimum protocol version
//
// Send never blocks. If there is no connection or the queue is full, the message is counted and
// dropped, which the consensus protocol tolerates.
//
// All lanes (see core.Lane) share the connection. A frame.Queue interleaves them in fragments of
// 64 KiB, and the kernel may buffer only 128 KiB of unsent data, so an urgent message waits for
// little more than the bytes that are already in the network.
//
// An accepted connection is "unproven" until it delivers a message addressed to this node's
// incarnation, which outsiders do not know. Unproven connections are throttled and are the first to
// be evicted.
//
// With TLS, both ends present certificates before the handshake, and each certificate must belong
// to the node named in the hello message.
//
// Packages handshake and core/frame define the wire format. Package route chooses among a peer's
// addresses.
//
// # Reading order
//
//	config.go, transport.go   configured nodes, Start, Send and Close
//	directory.go              adding and removing peers to match the Replica's peer table
//	peer.go, dialer.go        outgoing connections: send queue, writer, dialling and handshake
//	moved.go                  closing an outgoing connection when an IP address changes
//	listener.go, incoming.go  incoming connections: handshake, reader and throttling
//	callers.go                detecting two processes that use the same node name
//	called.go                 informing a node that a cluster lists it as a member
//	recovered.go              informing the members of a replaced cluster during the handshake
//	probe.go                  asking what runs at an address, before a node has files
//	program.go                recognizing the programs that embed the nodes
//	version.go                protocol version negotiation
//	status.go                 connection status for the admin port
package peer
