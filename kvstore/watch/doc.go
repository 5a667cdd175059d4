// Package watch defines the parts of a prefix watch that nodes and clients share: resume tokens,
// changes, their wire encoding, and the client-side logic. It depends only on the standard library.
// The server side is in package changefeed.
//
//	node: changefeed.Watcher --messages of parts--> Receiver --Batch--> the application
//
// # Reading order
//
//	token.go     resume tokens
//	change.go    sets, deletes and prefix deletions, and their encoding
//	part.go      the framing of messages
//	receiver.go  assembling parts into batches, across reconnects
package watch
