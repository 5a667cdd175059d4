// Package watchers simulates clients that watch a key prefix. They run the production code of both
// server and client (changefeed.Index, changefeed.Watcher and watch.Receiver) against random nodes
// and with random message sizes. Watchers occasionally stall, lose their connection and resume on
// another node. The told-once check verifies the changes that they receive.
//
// Watchers affect the nodes only by requesting views, as other readers do. They run between
// simulator events and use their own random streams.
//
// # Reading order
//
//	group.go    the set of watchers and their scheduling
//	watcher.go  a single watcher and its connection
package watchers
