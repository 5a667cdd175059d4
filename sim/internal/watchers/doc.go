// Package watchers has the simulator's clients that follow a prefix. They run the code of production on both
// sides (changefeed.Index, changefeed.Watcher, watch.Receiver), on any node, in messages of any size. They are
// slow at times, lose their connections, and go on elsewhere. Check told-once judges what they hear.
//
// A node does nothing for a watcher, and so a run is the same with and without them: they act between its
// events, and their choices are a named stream of the seed.
//
//	crowd.go     the watchers of a run, and when they act
//	watcher.go   one of them, and its connection
package watchers
