// Package handshake defines the messages that two nodes exchange on a new connection before any
// consensus messages. Each message consists of the magic bytes and one frame of version 0. Strings
// are encoded as a u16 length followed by the bytes.
//
//	dialler   hello         oldest and newest supported version (u8 each), cluster id, sender, addressee
//	listener  welcome       version u8 (0 if refused), reason
//
// If the nodes agree on a version, they continue with:
//
//	dialler   introduction  0 u8, disk, proof, address
//	                        or 128 u8, disk, proof, address, listener's recorded address, has master u8
//	listener  introduction  refusal u8 (0 if accepted), disk, zeros, address,
//	                        a hash of 32 bytes only if embedded in a program, 1 u8 only if recovered
//
// A listener that belongs to a recovered cluster continues even after a refusal:
//
//	dialler   origin        proof of its cluster, fingerprint of a cluster whose branch it exceeds
//	listener  successor     0 u8, or 1 u8 (2 without updates) and its genesis if the dialler belongs to an ancestor
//
// The side that refuses closes the connection. The handshake contains only hashes of incarnations,
// so a node can identify the process at an address without revealing its own incarnation. Only a
// dialler that proves that it belongs to an ancestor receives a genesis.
//
// The handshake protects against misconfigured nodes. Protection against attackers requires TLS.
// The safety of consensus does not depend on the handshake, but on the incarnations in every
// envelope.
//
// # Reading order
//
//	handshake.go     the hello and the welcome
//	introduction.go  the fingerprints of incarnations
//	origin.go        identifying a cluster to a node of a recovered cluster
package handshake
