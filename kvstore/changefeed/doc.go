// Package changefeed records the changes made by recent instances and delivers them to watchers. It
// contains all of the server-side watch logic, and the server and the simulator add only
// connections and timers. The client side is in package watch.
//
//	apply --> Recorder --> Feed -----+--> Index: finds the watchers affected by an instance
//	                                 |      | Progress
//	                                 |      v
//	                                 +--> Watcher.Next --> a message
//	                  the newest view --------^
//
// The log cannot be used for this purpose, because it contains requests rather than their effects.
// For example, it does not show whether a test-and-set succeeded or which keys a user function
// wrote.
//
// A Watcher consists of a prefix and a cursor. It has no queue, and holds neither a Feed nor a
// view between messages, so a client that stops reading costs only one buffered message. If the
// feed no longer reaches back to the cursor, the watcher sends the full contents of the prefix
// again.
//
// # Reading order
//
//	feed.go      the immutable changes of a range of instances
//	recorder.go  recording changes within a memory limit
//	watcher.go   building the next message of changes for one watcher
//	content.go   building messages while the contents of the prefix are sent
//	index.go     the index of a node's watchers by prefix
package changefeed
