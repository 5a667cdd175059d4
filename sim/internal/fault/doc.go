// Package fault implements the faults that the nemesis injects into a node or its network links,
// such as crashes, partitions and disk corruption. [Table] has one entry per fault class. Package
// config names and describes the classes, and nemesis.go in package cluster decides when they are
// injected.
//
// # Reading order
//
//	faults.go      the table of fault classes, and faults such as crashes and pauses
//	partitions.go  network partitions
//	disks.go       lost disks and lost logs
//	rollback.go    disks that are restored from an older image
//	members.go     membership changes by an operator
//	transfers.go   bursts of leadership transfers
//	revive.go      entries of an old ballot that are chosen after a newer barrier
//
// Faults that affect a single message, sync or read are implemented next to those operations, in
// packages simnet, simdisk and cluster.
package fault
