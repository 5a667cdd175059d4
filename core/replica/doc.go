// Package replica is the one effect loop: a core.Node, its TLog and its state
// machine. Both hosts drive it, so what the simulator breaks is what production
// runs; a host adds sockets, clocks and goroutines, and no logic.
//
//	host:  Deliver, Submit, Read, Finish(job)  ->  Replica  ->  Flush: Send, Jobs, Answers, Wake
//
// Nothing here blocks or starts anything. What may take time is a Job, which the
// host runs where it likes and brings back through Finish:
//
//	JobSync        append what waits as one batch, sync     then: Durable, deferred messages leave
//	JobApply       execute chosen instances, make a view    then: publish, Applied, answers
//	JobRead        read old entries for apply or a peer     then: apply them, or Entries leave
//	JobCheckpoint  write a slice of the immutable state     then: the log may be cut sooner
//	JobMaintenance      compress or remove a piece of the log    then: the next piece
//	JobExport      read a chunk of a snapshot for a peer    then: SnapshotChunk leaves
//	JobImport      import a chunk, or install the file      then: ask for the next, Installed
//
// Many Steps share one batch and one sync (group commit): appends gather while a sync runs,
// and the next batch has all of them, up to its size limit. Such a batch of the log holds records;
// the value in one record is itself a batch, of clients' updates.
//
// # The way of an update
//
//	Submit -> queue -> propose -> Node.Step -> Send: Accept to the peers
//	                                  |                      |
//	                         log.Append, JobSync     Deliver: Accepted
//	                                  |                      |
//	                               Durable -> Node.Step <----+
//	                                              | Commit
//	                                              v
//	                                          JobApply -> publish to readers -> Answer
//
// On a follower, Accepted waits in afterSync until its entries are durable.
//
// # Checkpoints and the log
//
// The state machine makes its state immutable at freeze points, which are the same on all
// nodes: they follow from its counters, or from a control entry that the master proposes when
// changes are older than CheckpointPeriod. Once the log is durable through a freeze point,
// that state is written as a checkpoint, in slices with pauses between them. A restart may
// find only the older of two checkpoints, so the log is kept from there on. It is also kept
// for peers that are being fed (sent chosen entries to catch up), and for the configured
// retention.
//
// # Snapshots
//
// A node that is asked for entries that its log no longer has offers its newest checkpoint.
// So it does, once, if the peer would take longer to replay them than to install that.
// The lagging node pulls it chunk by chunk into a file beside its store, and can resume from
// another source that has the same snapshot. Then the running jobs drain, and four steps
// follow: the file is verified and durably put in place; the state machine adopts it; the node
// gets Installed; the log begins a segment above it. After a crash between any two, a restart
// finds either the old state, or the new one and a log that is told to begin there.
//
// # Reading order
//
//	api.go         what a host sees: Output, Job, Answer
//	replica.go     the loop: step, Flush, the next wake-up, the invariants
//	propose.go     an update from Submit until it is proposed
//	sync.go        syncs of the log, and the messages that wait for them
//	apply.go       from chosen to answered
//	readview.go    reads on other goroutines, under the lease
//	read.go        reads that must wait, and the publishing of views
//	freshness.go   whether the published state follows the cluster's, for watchers
//	duties.go      what a master does for the state machine by its clock, such as ending leases
//	open.go        Config, recovery and Close
//	checkpoint.go  freeze points and checkpoints
//	upkeep.go      compression and removal of old log
//	space.go       disks that fill up
//	feed.go        catch-up of a peer by log
//	offer.go       whether a snapshot is faster
//	export.go      catch-up by snapshot: the sender
//	install.go     catch-up by snapshot: the receiver
//	diverged.go    replacing a store whose digest differs
//	handover.go    transfer of mastership
//	stop.go        shutdown, clean or after an error
//	admin.go       operators' orders: members, checkpoint, collapse
//	status.go      what the node reports about itself
package replica
