// Package guard keeps connections from exhausting a node's memory, file descriptors or log.
// The client, messaging and admin ports all use it.
//
//	new connection --> Admission.Acquire --> Slot: busy or idle --> Release, or eviction
//	bad input -------> Warnings.Warn ------> one log line per cause and minute
//	order -----------> Audit.Record -------> one log line
//
// Reading order: limits, admission, warnings, audit, socket.
package guard
