// Package archive implements full backups and the archive from which a cluster can be restored to any
// point in time. The package is deterministic and reaches storage only through [Bucket], so the
// simulator runs the same code as the server and the command line.
//
// # Layout
//
//	marker                         identifies the archive and the cluster that created it
//	histories/000001               where timeline 1 starts, and why (the commands call a timeline a "history")
//	full/000001/<instance>         a full backup: the whole state after that instance
//	verified/000001/<instance>     the result of reading that backup back
//	log/000001/<first instance>    a segment: consecutive chosen entries
//
// A timeline is an unbroken sequence of chosen entries together with the full backups of states along
// it. A gap in the log, a rollback or a successor cluster starts the next timeline, and the timeline
// with the highest number is the current one. A point can be restored if its timeline has a full
// backup at or before the point, and all the segments in between.
//
// Objects are never overwritten. The name of a segment contains only its first instance, so two
// masters that extend the same timeline compete for one name, and exactly one of them succeeds. A
// timeline can therefore neither branch nor overlap, even if a deposed master's write arrives late.
//
// # The archiver
//
// Every node that has a destination runs an [Archiver], which its Replica drives through
// core.Archiver. The master writes the archive, followers only check the marker, and witnesses do
// nothing. All access to the destination happens in jobs, on two workers that do not wait for each other:
//
//	log worker    check the marker -> find the end -> compare it -> append a segment every second
//	                  ^                                 | gap, rollback or successor
//	                  | failure, or every 10 s          v
//	                                               start the next timeline
//
//	bulk worker   list the archive -> write a full backup -> verify it -> delete expired objects
//
// A job has a time limit and can be interrupted. It never uses the log, and it reads the store only
// through a checkpoint that the node can withdraw. A hanging destination therefore delays neither
// clients nor repairs. All nodes keep the entries that are not archived yet, as far as their disks
// allow.
//
// The Archiver keeps no state on the node. A new master learns everything from the destination, and
// so does a master after any failure. These rules keep every advertised point restorable:
//
//   - Every job that changes the archive first checks the marker, whose ID the cluster has recorded.
//   - A master appends only after it has found the end of the archive in its own branch. It needs its
//     lease to decide that and to delete, and the confirmation of a quorum to start a timeline. It needs
//     no lease to append chosen entries, so a master that has stepped down spends up to a second on its
//     last ones.
//   - A full backup is published only once the segments have reached its instance.
//   - A verification reads a full backup and the segments since the previous one. Its record marks
//     any damage for all readers. Another full backup follows if the damage affects the latest point.
//   - A segment is written only if its predecessor still exists, and the full backups are listed every
//     minute. The master writes again what the destination has lost.
//   - A cluster starts a timeline after that of another cluster only if it descends from that cluster,
//     or if an operator requests it with Init.
//   - Retention measures age by the log in the archive, never by the present time. It keeps the two
//     newest verified backups, and deletes a backup before the segments that follow it.
//
// # Reading order
//
//	bucket.go     the storage interface and the names of objects
//	container.go  the framing, compression and checksums that all objects share
//	records.go    the marker, the start of a timeline, and verification records
//	backup.go     full backups, which have the same format in a file and in the archive
//	segment.go    log segments
//	catalog.go    the contents of an archive, and the ranges that can be restored
//	route.go      rebuilding the state at one point
//	timecheck.go  refusing a time at which the clocks were wrong
//	verify.go     reading everything
//	archiver.go   the Archiver: options, terms, and the timestamps of an idle cluster
//	worker.go     jobs with time limits
//	marker.go     checking, creating and adopting the marker
//	tail.go       finding the end of the archive
//	appender.go   the log worker
//	keeper.go     the bulk worker: the order of its work, and requests for a full backup
//	upload.go     writing a full backup
//	check.go      verifying a full backup
//	retention.go  choosing and deleting expired objects
//	status.go     the restorable ranges and the lag
//	memory.go     a Bucket for tests and the simulator
package archive
