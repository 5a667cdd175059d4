// Package mvccclients has the simulator's clients of the revised key space. Writers send random
// updates through the log, and read any node at old and new revisions. Lockers take one lock in
// turn, pause while they hold it, and write behind a fence. Watchers follow any node, are slow at
// times, and go on elsewhere. Readers read linearizably at any node.
//
// Package oracle judges what they hear (check_revised.go). Their choices are named streams of the seed.
//
//	crowd.go     the clients of a run, and what they share
//	writer.go    updates and queries
//	reader.go    read indexes
//	locker.go    the lock
//	watcher.go   events
package mvccclients
