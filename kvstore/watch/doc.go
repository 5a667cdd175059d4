// Package watch is what a node and a client that follows a prefix have in common: places, changes, the
// bytes that carry them, and the client's rules. It needs the standard library only. The node's side is
// package changefeed.
//
//	node: changefeed.Watcher --messages of parts--> Receiver --Batch--> the application, or its Copy
//
// # Reading order
//
//	place.go      how far a client has been told
//	change.go     a set, a delete or a delete-prefix, and its encoding
//	part.go       what a message is made of
//	receiver.go   from parts to batches, across nodes
//	copy.go       a map that follows the batches
package watch
