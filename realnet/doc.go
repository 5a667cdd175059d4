// Package realnet is the production host: it gives one replica.Replica sockets, files, a clock and
// goroutines, and adds nothing to what the protocol decides. The simulator is the other host.
//
// This package has the node's loop and its workers. Each of the three ports has a package of its
// own, which doesn't import this one:
//
//	clients   --> native ---calls-----> +---------+
//	peers     --> peer ----messages---> | mailbox | <--finished jobs--+
//	operators --> admin ---orders-----> +---------+                   |
//	                                         |                        |
//	              native <---answers--- +----v----+                   |
//	              peer <----messages--- |  loop   | --jobs--> workers (sync, apply, ...)
//	              admin <---status----- +---------+
//
// The ports share package guard (limits, connection slots, warnings, the audit) and package metrics
// (histograms). Under TLS package tlslistener stands in front of each, and tells it the caller's identity.
// Package epoll lets a few goroutines serve the small requests of all clients.
// A fourth port, for etcd's clients, is optional: the program hands package etcd in through package backend.
//
// # The way of a write
//
//	realnet/native    handleUpdate, or queueUpdate           from the socket to the mailbox
//	realnet           passInputs                             from the mailbox to the Replica
//	core/replica      Submit, propose                        many updates become one value
//	core              onPropose                              a record for the log, Accept for the peers
//	core/tlog         Append, NextSync, writeAndSync         to the disk, on each voter
//	core              onDurable, onAccepted, advanceCommit   a quorum has it: it is chosen
//	kvstore           Apply                                  executed in memory; a checkpoint comes later
//	core/replica      finishApply                            published to readers, then answered
//	realnet/native    DeliverAnswers, or writeLoop           back to the socket
//
// # Goroutines
//
// One goroutine, the loop, owns the Replica. In each turn it drains the mailbox, reads the clock
// once after that, passes the inputs to the Replica, flushes once, and carries out the Output in its
// order. It never blocks on a socket or on the disk.
//
// Each kind of job has its own worker. So a sync that takes a second delays votes but no heartbeats,
// and a checkpoint delays neither.
//
// # Bounds
//
// Every queue has a bound (guard.Limits). A full mailbox refuses a client's call with
// replica.ErrBusy, and blocks a peer's reader, so that TCP slows the peer down.
//
// # Failures
//
// Malformed input closes its connection, with a reason in the log and a counter in the status.
// A failed sync stops the server: Done is closed, Err says why, and nothing more is sent.
//
// # Reading order
//
//	config, server, listen        the configuration; start and stop
//	protection, protectionlog     TLS on the ports; what the node says of certificates and users
//	mailbox, loop, workers        the way of every input
//	backend, orders, backup, head what packages native and admin ask of the node
//	etcd                          what package etcd asks of it
//	disks, splitdisk, resources   directories, disk space and memory
//	lag, hanging, jobmeter        how a slow node or a slow job is noticed
//	planted                       switches for planted bugs, in test builds only
package realnet
