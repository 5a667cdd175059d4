// Package server assembles a production node: the log and the store on real files, the thin adapter
// that runs the Replica (package host), and the ports. It makes no protocol decisions of its own.
//
// This package is not a supported API. Programs that run a node use package node, which also reopens
// a Server that has stopped in order to repair itself.
//
// Each port is served by a separate package that does not import this one:
//
//	clients   <--> native <--calls, responses--> +------+
//	peers     <--> peer   <------messages------> | host | <--> Replica
//	operators <--> admin  <--requests, status--> +------+
//
// The ports share package guard (admission control, connection slots, rate-limited warnings and the
// audit log) and package metrics (histograms). Package tlslistener wraps each port that uses TLS and
// provides the caller's identity. Package epoll allows a few goroutines to serve the small requests
// of all clients. Package watchers wakes the watchers of all ports.
//
// An optional fourth port serves the etcd API. The main program supplies its
// implementation, package etcd, through the interfaces in package backend.
//
// # Write path
//
//	realnet/server/native    handleUpdate, or queueUpdate           from the socket to the mailbox
//	realnet/host      passInputs                             from the mailbox to the Replica
//	core/replica      Submit, propose                        updates are batched into one value
//	core              onPropose                              log record, Accept messages for peers
//	core/tlog         Append, NextSync, writeAndSync         written to disk on each voter
//	core              onDurable, onAccepted, advanceCommit   chosen once a quorum has accepted it
//	kvstore           Apply                                  applied in memory, checkpointed later
//	core/replica      finishApply                            published to readers, then acknowledged
//	realnet/server/native    DeliverResponses, or writeLoop         response written to the socket
//
// # Limits
//
// Every queue is bounded (see guard.Limits).
//
// # Failures
//
// Malformed input closes the connection. For a peer, the node logs a warning and increments a
// counter in the status. For a client, it logs the reason at debug level. A failed fsync stops the
// server: no more messages are sent, the Done channel is closed, and Err returns the cause.
//
// # Reading order
//
//	config.go, server.go, listen.go           configuration, startup and shutdown
//	startup.go                                the decision how to start, and the log position to reach afterwards
//	reopen.go                                 stopping in order to be reopened, and the files of a stopped node
//	configfile.go                             the conversion of a configuration file
//	environment.go                            the clock, connections and randomness that a simulation replaces
//	protection.go, protectionlog.go           TLS setup, and warnings about certificates and users
//	probe.go                                  the messaging port of a node that has not opened its files
//	network.go, handler.go                    the connection of the host to the peer transport and the ports
//	backend.go, admin.go, backup.go, head.go  the methods used by packages native and admin
//	archive.go                                continuous backup, whose destinations are in package bucket
//	etcd.go                                   the methods used by package etcd
//	backup_convert.go                         converting a backup for package etcd
//	disks.go, splitdisk.go, resources.go      directories, disk space and memory
//	collector.go                              the pace of the garbage collector
//	monitor.go                                the published status and statistics
//	hanging.go, jobmeter.go                   detecting hung jobs, and measuring the progress of background work
//	mutants.go                                enabling injected bugs, in test builds only
package server
