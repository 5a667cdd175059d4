// Package realnet is the production host. It runs a replica.Replica with real sockets, files,
// goroutines and a real clock, and makes no protocol decisions of its own. The simulator is the
// other host.
//
// This package contains the node's event loop and its workers. Each of the three ports is served by
// a separate package that does not import this one:
//
//	clients   --> native ---calls-----> +---------+
//	peers     --> peer ----messages---> | mailbox | <--finished jobs--+
//	operators --> admin ---requests---> +---------+                   |
//	                                         |                        |
//	              native <--responses-- +----v----+                   |
//	              peer <----messages--- |  loop   | --jobs--> workers (sync, apply, ...)
//	              admin <---status----- +---------+
//
// The ports share package guard (admission control, connection slots, rate-limited warnings and the
// audit log) and package metrics (histograms).
// Package tlslistener wraps each port that uses TLS and
// provides the caller's identity. Package epoll allows a few goroutines to serve the small requests
// of all clients. Package watchers wakes the watchers of all ports.
//
// An optional fourth port serves the etcd API. The main program supplies its
// implementation, package etcd, through the interfaces in package backend.
//
// # Write path
//
//	realnet/native    handleUpdate, or queueUpdate           from the socket to the mailbox
//	realnet           passInputs                             from the mailbox to the Replica
//	core/replica      Submit, propose                        updates are batched into one value
//	core              onPropose                              log record, Accept messages for peers
//	core/tlog         Append, NextSync, writeAndSync         written to disk on each voter
//	core              onDurable, onAccepted, advanceCommit   chosen once a quorum has accepted it
//	kvstore           Apply                                  applied in memory, checkpointed later
//	core/replica      finishApply                            published to readers, then acknowledged
//	realnet/native    DeliverResponses, or writeLoop         response written to the socket
//
// # Goroutines
//
// A single goroutine, the event loop, owns the Replica. Each iteration drains the mailbox, reads
// the clock once, passes the inputs to the Replica, calls Flush, and handles the resulting Output.
// The event loop never blocks on network or disk I/O.
//
// Each kind of job has its own worker goroutine. A slow fsync therefore delays votes but not
// heartbeats, and a checkpoint delays neither.
//
// # Limits
//
// Every queue is bounded (see guard.Limits). When the mailbox is full, client requests fail with
// replica.ErrBusy and the goroutines that read from peers block, so that TCP flow control slows the
// peers down.
//
// # Failures
//
// Malformed input closes the connection. For a peer, the node logs a warning and increments a
// counter in the status. For a client, it logs the reason at debug level. A failed fsync stops the
// server: no more messages are sent, the Done channel is closed, and Err returns the cause.
//
// # Reading order
//
//	config, server, listen        configuration, startup and shutdown
//	environment                   the clock, connections and randomness that a simulation replaces
//	protection, protectionlog     TLS setup, and warnings about certificates and users
//	mailbox, loop, workers        input processing
//	backend, admin, backup, head  the methods used by packages native and admin
//	archive                       continuous backup, whose destinations are in package bucket
//	etcd                          the methods used by package etcd
//	disks, splitdisk, resources   directories, disk space and memory
//	lag, hanging, jobmeter        detecting slow nodes and slow jobs
//	mutants                       enabling injected bugs, in test builds only
package realnet
