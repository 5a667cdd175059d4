// Package changefeed keeps what the newest instances have changed, and tells it to watchers. It has all of a
// watch's logic on the node; the hosts add connections and clocks. The client's side is package watch.
//
//	apply --> Recorder --> History --+--> Index: which watchers does an instance concern?
//	                                 |      | Progress
//	                                 |      v
//	                                 +--> Watcher.Next --> a message
//	                  the newest view --------^
//
// The log can't serve instead: it has what was asked for, not whether a test-and-set held or what a user
// function wrote.
//
// A Watcher is a prefix and a cursor. Nothing is queued for it, and it holds neither a History nor a view
// between two messages, so a client that doesn't read costs one message. If the history no longer reaches
// back to the cursor, the watcher gets the content anew.
//
// # Reading order
//
//	history.go    the changes of a range of instances, immutable
//	recorder.go   how they are noted, within a bound
//	watcher.go    the next message for one watcher: changes
//	content.go    the same while the content is sent
//	index.go      the watchers of a node by prefix
package changefeed
