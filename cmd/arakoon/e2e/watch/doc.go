// Package watch tries watches on real processes.
//
//	arakoon-lab watch        200 watchers beside 16 writers, while masters are killed and a follower is cut off
//	arakoon-lab watch-cost   what 10,000 idle watchers take, and what one that never reads costs the writers
//
// Each writer's changes are numbered, and follow from how far it has come. So what a watcher should hear is
// known without asking any node for it. The last line of watch is
//
//	watchers=200 missed=0 twice=0 out_of_order=0 copies_wrong=0
//
// and it fails unless all of these are 0, and no change came more than three lease periods after its
// acknowledgement. With --control it fails unless they are not.
//
// The nodes of watch are this very program, which adds a user function and a way to cut a node off.
//
//	run.go       the flags, the faults and the verdict
//	writer.go    the updates, and the changes that they must make
//	watcher.go   one watcher, and what it counts
//	node.go      the nodes; cut_*.go drops their packets
//	cost.go      watch-cost
package watch
