// Package guard prevents remote clients from exhausting a node's memory, file descriptors or log
// space. It is used by the client, messaging, admin and etcd ports.
//
//	new connection --> Slots.Acquire ------> Slot: busy or idle --> Release, or eviction
//	input -----------> Pacer --------------> a turn, if the caller has no role
//	request ---------> Gate, Account, Claim -> memory and a turn (see package admission)
//	bad input -------> Warnings.Warn ------> at most one log line per cause per minute
//	admin request ---> Audit.Record -------> one log line
//
// Reading order: limits, slots, gate, meter, pacer, login, warnings, audit, socket.
package guard
