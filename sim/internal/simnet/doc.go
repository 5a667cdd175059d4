// Package simnet simulates the network between the nodes of a cluster.
//
// Messages are encoded and decoded with the production codec, so corrupted frames exercise the real
// validation code. Each direction between two nodes is a [Link], which can delay, drop, duplicate,
// reorder and corrupt frames, and reset its connection. A [Cut] is a network partition.
//
// The simulator provides time, random choices and message delivery through the [Run] interface.
//
// # Reading order
//
//	run.go         the interface to the rest of the simulator
//	network.go     sending and delivery of messages, partitions
//	link.go        loss, delay and duplication
//	lanes.go       bandwidth limits, send queues and priorities
//	connection.go  connection resets
//	damage.go      frame corruption
//	coalesce.go    simultaneous delivery of two frames
//	replay.go      replay of old messages
//	version.go     protocol version negotiation
package simnet
