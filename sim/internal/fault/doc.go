// Package fault has the faults that strike a node or its links for a while: a crash, a partition, a
// damaged disk. [Table] has a line for each; package config names and describes them, and package
// cluster decides when they strike (nemesis.go there).
//
// shapes.go has the partitions, disks.go disks that are lost, rollback.go an old image of one that
// comes back, members.go an operator's changes of members. Faults that
// strike single messages, syncs or reads are where these are made: in simnet, simdisk and cluster.
package fault
