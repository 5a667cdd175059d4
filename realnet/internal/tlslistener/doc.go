// Package tlslistener terminates TLS for the ports of a node. Accept returns a TLS connection only
// after its handshake has succeeded, so a client that cannot complete the handshake never occupies
// a connection slot needed by a client, peer or operator.
//
//	socket --> handshake slot --> first byte --TLS--> CPU-limited handshake --> Accept: Conn with Identity
//	                                  +--plaintext--> error response and close, or Accept if allowed
//
// Three limits bound the resources that unauthenticated clients can consume: the number of
// concurrent handshakes, the time to complete a handshake, and the number of CPUs that compute
// handshakes. When the first limit is reached, a new connection evicts a handshake from the address
// that has the most. Addresses from which a node or a user with a role has authenticated are protected
// from eviction and wait for a CPU in a separate queue, as long as they hold at most a quarter of
// the handshake slots. Within a queue, addresses take turns.
//
// The client ports also use their free connection slots for handshakes, so that a burst of
// thousands of clients waits for the CPU instead of being evicted.
//
// # Reading order
//
//	port.go       the settings and statistics of one port
//	handshake.go  detecting TLS, and the handshake
//	conn.go       an admitted connection, and the identity of its client
//	semaphore.go  the limit on concurrent handshakes
//	revoked.go    closing the connections whose certificates have been revoked
package tlslistener
