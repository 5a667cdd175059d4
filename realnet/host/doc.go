// Package host is the thin adapter that runs a replica.Replica on goroutines and a real clock. The
// simulator is the other way to run the same Replica.
//
// The package makes no decisions, and knows neither the state machine nor any client protocol. It
// passes inputs to the Replica and carries out the resulting Output. The rest of the adapter is
// beside it: package peer sends the messages, and package osdisk provides the files.
//
//	client ports --Submit, Do--> +---------+
//	peer transport --Receive---> | mailbox | <--finished jobs--+
//	                             +---------+                   |
//	                                  |                        |
//	   Handler <---responses---- +----v----+                   |
//	   Network <---messages----- |  loop   | --jobs--> workers (sync, apply, ...)
//	                             +---------+
//
// A single goroutine, the event loop, owns the Replica. Each iteration drains the mailbox, reads the
// clock once, passes the inputs to the Replica, calls Flush, and handles the Output. The event loop
// never blocks on the network or on a disk.
//
// Each kind of job has its own worker goroutine. A slow fsync therefore delays votes but not
// heartbeats, and a checkpoint delays neither.
//
// The mailbox is bounded. When it is full, client requests fail with replica.ErrBusy, and the
// goroutines that read from peers block, so that TCP flow control slows the peers down.
//
// This package is not a supported API. Programs that embed a node use package node.
//
// # Reading order
//
//	host.go     the contracts, and the methods for other goroutines
//	loop.go     the event loop
//	mailbox.go  the queue of inputs
//	workers.go  the goroutines that run jobs
package host
