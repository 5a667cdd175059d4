// Package handshake is the format of what two nodes say on a new connection, before any envelope.
// Each message is the magic and one frame of version 0; strings are a u16 and bytes.
//
//	dialler   hello         oldest u8, newest u8 (versions spoken), cluster id, sender, addressee
//	listener  welcome       version u8 (0: refused), reason
//
// If they have agreed on a version:
//
//	dialler   introduction  0 u8, disk, proof, address
//	listener  introduction  refusal u8 (0: none), disk, zeros, address
//
// The side that refuses closes the connection. No incarnation is told, only hashes: a node can find out
// which process is at an address and give nothing away. The handshake stops misconfigured nodes,
// not attackers, which only TLS below it does; safety rests on the incarnations in every envelope.
//
// Read handshake.go (hello, welcome), then introduction.go.
package handshake
