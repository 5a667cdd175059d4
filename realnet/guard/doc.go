// Package guard prevents remote clients from exhausting a node's memory, file descriptors or log
// space. It is used by the client, messaging, admin and etcd ports.
//
//	new connection --> Slots.Acquire ------> Slot: busy or idle --> Release, or eviction
//	input -----------> Pacer --------------> a turn, if the caller has no role
//	request ---------> Gate, Account, Claim -> memory and a turn (see package admission)
//	response --------> Account.Record -----> counters for its client, and a log line if it was slow
//	bad input -------> Warnings.Warn ------> at most one log line per cause per minute
//	admin request ---> Audit.Record -------> one log line
//
// # Reading order
//
//	limits.go                          the limits on connections, memory and time
//	slots.go                           the connections that a port accepts
//	gate.go                            the admission controller, with its lock and its clock
//	meter.go                           charging the work and the memory of one read
//	usage.go                           the load of each client, and the log of slow requests
//	pacer.go                           pacing the input of callers without a role
//	login.go                           password checks
//	warnings.go, audit.go              rate-limited warnings, and the audit log
//	connqueue.go                       passing connections to an HTTP server
//	iomutex.go                         a mutex that may be held during I/O
//	socket.go                          access to the socket of a connection
//	socket_linux.go, socket_darwin.go  detecting that the remote end has closed a socket
package guard
