// Package tlslistener puts TLS in front of a port. A connection reaches the port's own code only once its
// handshake has succeeded, so a stranger takes no slot of a client, a peer or an operator.
//
//	socket --> slot for handshakes --> first byte --TLS--> handshake, in turns --> Accept: Conn with Identity
//	                                       +--clear text--> a sentence and the end, or Accept if allowed
//
// What strangers can take is bounded: the slots for handshakes, which a newcomer gets from the address
// that holds most; the time to finish one; and the processors that compute them. Addresses that have
// shown a valid certificate before keep their slots, and wait in a queue of their own.
//
// Reading order: port, handshake, conn, turns.
package tlslistener
