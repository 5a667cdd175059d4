// Package native implements the server side of the Arakoon client protocol (see package wire). It
// accesses the local node through the Backend interface.
//
// Each connection is represented by a session. A session has a reader goroutine, and starts a
// writer goroutine the first time that the response to an update cannot be written directly. In
// this package, "the node loop" is the goroutine that drives the node's replica.Replica.
//
//	socket --> reader -----------updates--------> Backend.Submit --> node loop: Call.HandTo
//	             |                                                     |
//	             | reads: evaluated on a view from Backend.Reads       | chosen, applied
//	socket <-----+                                                     v
//	socket <-- writer <---------------------------------------- DeliverResponses
//
// The reader writes to the socket only after the responses to all earlier updates have been
// written, so responses are always in request order. Reads are evaluated on views, which are
// reference-counted snapshots that pin pages of the store. The reader releases its views before it
// writes to the socket.
//
// # Admission
//
// The Server has no limits of its own on memory or work. Each session has an account at the node's
// guard.Gate, and claims from it whatever exceeds a few KiB. The order of updates from different
// connections is decided by the replica, from the core.Demand of each Call.
//
// # Fast path
//
// Waking two goroutines costs more than serving a small request. A session whose receive buffer is
// empty is therefore parked in an epoll event loop, which serves small updates and single-key reads
// for many sessions. DeliverResponses writes directly to the socket of a parked session. If a
// request is large, incomplete, rejected or would block, the session is unparked and the request
// takes the slow path shown above.
//
// # Reading order
//
//	backend.go, server.go, session.go  the node interface, the listener, and per-connection state
//	identify.go                        reporting the cluster ID to a client that lacks it
//	shared.go                          serving the native protocol on the listeners of the etcd port
//	reader.go, requests.go             decoding requests and submitting updates
//	call.go, writer.go                 returning responses from the node loop to the socket
//	fastpath.go, eventloop.go          the fast path for small requests
//	reads.go                           consistent and local reads
//	access.go, token.go                authorization, audit logging, and clients that present a token
//	commands.go, maintenance.go        informational commands such as PING, and collapse
//	backup.go                          the backup commands
//	watch.go, watcher.go               the WATCH command, and the generation of its messages
//	large.go, memory.go, buffers.go    memory for large requests, for updates and their responses, and for output
//	departure.go                       noticing that a client has left during a read
//	counters.go, statistics.go         the STATISTICS command and metrics
package native
