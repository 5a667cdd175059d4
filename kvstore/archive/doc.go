// Package archive implements full backups and the archive from which a cluster can be restored to any
// point in time. The package is deterministic and reaches storage only through [Bucket], so the
// simulator runs the same code as the server and the command line.
//
// # Layout
//
//	marker                         identifies the archive and the cluster that created it
//	histories/000001               where history 1 starts, and why
//	full/000001/<instance>         a full backup: the whole state after that instance
//	verified/000001/<instance>     the result of reading that backup back
//	log/000001/<first instance>    a segment: consecutive chosen entries
//
// A history is an unbroken sequence of chosen entries together with the full backups of states along
// it. A gap in the log, a rollback or a successor cluster starts the next history, and the history
// with the highest number is the current one. A point can be restored if its history has a full
// backup at or before the point, and all the segments in between.
//
// Objects are never overwritten. The name of a segment contains only its first instance, so two
// masters that extend the same history compete for one name, and exactly one of them succeeds. A
// history can therefore neither branch nor overlap, even if a deposed master's write arrives late.
//
// # Reading order
//
//	bucket.go     the storage interface and the names of objects
//	container.go  the framing, compression and checksums that all objects share
//	records.go    the marker, the start of a history, and verification records
//	backup.go     full backups, which have the same format in a file and in the archive
//	segment.go    log segments
//	catalog.go    the contents of an archive, and the ranges that can be restored
//	route.go      rebuilding the state at one point
//	verify.go     reading everything
//	memory.go     a Bucket for tests and the simulator
package archive
