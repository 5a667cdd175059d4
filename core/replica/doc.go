// Package replica combines a core.Node, its TLog and its state machine, and executes the effects
// that the Node produces. Both the simulator and the production server (the hosts) drive this
// package, so the simulator tests the same code that runs in production. A host adds only sockets,
// clocks and goroutines.
//
//	host:  Deliver, Submit, Read, Finish(job)  ->  Replica  ->  Flush: Send, Jobs, Responses, Wake
//
// A running Replica never blocks and starts no goroutines. It returns slow work as a Job, which the
// host runs on any goroutine and then passes to Finish:
//
//	Job             Work                                     On completion
//	JobSync         write pending appends as a batch, fsync  Durable, send deferred messages
//	JobApply        apply chosen instances, create a view    publish, Applied, responses
//	JobRead         read old entries to apply or to send     apply them, or send Entries
//	JobCheckpoint   write a slice of the immutable state     more log may become removable
//	JobMaintenance  compress, remove or create log files     start the next maintenance job
//	JobExport       read a snapshot chunk for a peer         send SnapshotChunk
//	JobImport       import a chunk, or install the file      request the next chunk, or Installed
//	JobScrub        verify part of the log or the store      schedule the next step, or repair
//	JobArchive      check the destination, write a segment   advance the end of the archive
//	JobBackup       write, verify or delete part of a backup continue with the next part
//
// Many Steps share one write and one fsync (group commit). Appends accumulate while an fsync is
// running, and the next log batch contains all of them, up to a size limit. A log batch contains
// records, and the value in each record is itself a batch of client updates.
//
// # Activities
//
// The Replica itself only steps the Node and runs a loop over its activities. An activity is a type
// that owns one part of the work and its state, such as the checkpointer, the scrubber or the installer
// of snapshots. Each Flush makes three passes over the list of activities:
//
//	tick   handle deadlines, and conditions that the activity has been waiting for
//	start  start the jobs that are due
//	due    report when the next Flush is needed
//
// To add an activity, write a file with a type that embeds activityBase and has those of the methods
// init, tick, start, due and describe that it needs. activity.go specifies them, and scrub.go is a good
// model. Then add one line to listActivities, after the activities that it waits for. It needs a field
// in Replica only if other code refers to it. Its jobs are counted for it, so the store file is not
// replaced while one is running. While a reopen is pending, only the activities that tickReopen calls
// run, so an activity that holds requests of clients must also fail them in failAllRequests.
//
// # Permitted work
//
// An activity does not combine the flags of the others to decide whether it may act. It asks Replica.may,
// which consults the table in lifecycle.go. Every job names its kind of work, and starting a forbidden one is a
// failed assertion. After a fatal error, no activity runs at all.
//
// # Write path
//
//	Submit -> queue -> propose -> Node.Step -> Send: Accept to the peers
//	                                  |                      |
//	                         log.Append, JobSync     Deliver: Accepted
//	                                  |                      |
//	                               Durable -> Node.Step <----+
//	                                              | Commit
//	                                              v
//	                                          JobApply -> publish to readers -> Response
//
// A follower holds each Accepted message in afterSync until the acknowledged entries are durable.
//
// # Requests to any node
//
// Submit and Read work only on the master, as Arakoon's protocol requires. Forward, ReadAnywhere and
// QueryLeader work on every node and wait during a change of master. They send batches of updates,
// read index requests and queries to the master over the peer transport. A forwarded update runs
// exactly once. The comment at the top of forward.go explains why.
//
// # Checkpoints and the log
//
// The state machine makes its state immutable at freeze points, which are the same on all nodes. A
// freeze point is triggered by the state machine's counters, or by a control entry that the master
// proposes when changes are older than CheckpointPeriod. Once the log is durable through a freeze
// point, the immutable state is written as a checkpoint, in slices separated by pauses. A restart
// may find only the older of the two most recent checkpoints, so the log is retained from that
// checkpoint onward. The log is also retained for peers that are being fed (sent chosen entries so
// that they can catch up), for snapshots that are being sent, for the archive, and for the
// configured retention.
//
// A node also freezes its state on its own, without a freeze point, for a shutdown, at an
// operator's request, or when disk space is short.
//
// # Snapshots
//
// When a peer requests entries that are no longer in the log, the node offers its newest checkpoint
// as a snapshot. It also makes this offer, once per catch-up, if replaying the entries would take
// longer than installing the snapshot. The lagging node fetches the snapshot in chunks into a file
// next to its store file, from a follower if possible, and resumes an interrupted transfer (see
// download.go). It then waits for its running jobs to finish and performs four steps:
//
//   - The file is verified and durably renamed into place.
//   - The state machine adopts the file.
//   - The Node receives the Installed input.
//   - The log starts a new segment after the snapshot.
//
// After a crash between any two steps, recovery finds either the old state or the new state. In the
// second case it makes the log start after the snapshot.
//
// A node on whose disk the snapshot or the log does not fit beside the store deletes the store
// first, with the master's permission (see discard.go).
//
// # Reading order
//
//	api.go             types used by hosts: Output, Job, Response
//	replica.go         the main loop: step, Flush, the next wake-up, invariants
//	activity.go        the activity interface, and the ordered list of all activities
//	lifecycle.go       the phases and conditions of a Replica, and the work that they permit
//	queue.go           the fair order of updates, and the window of updates in flight
//	propose.go         batching and proposing updates
//	sync.go            log syncs and the messages that wait for them
//	apply.go           applying chosen entries and responding to clients
//	readview.go        reads on other goroutines that need no confirmation
//	read.go            reads that must wait, and publishing views
//	forward.go         updates from any node: the origin's side
//	forward_master.go  the master's side of those updates
//	forward_health.go  detecting that those updates do not reach the master
//	readindex.go       confirmation by a quorum, and linearizable reads on any node
//	query.go           queries for the master from any node, such as lease keep-alives
//	lag.go             flow control for followers that apply more slowly than the master
//	replay.go          holding reads back after a restart
//	freshness.go       tracking whether the published state is current, for watchers
//	leadertasks.go     timer-driven work of the master, such as expiring client leases
//	clock.go           choosing the stamps of entries from the voters' wall clocks
//	open.go            Config, recovery and Close
//	bootstrap.go       the one-time permission to bootstrap a cluster
//	freeze.go          proposing freeze points, and freezing the state on request
//	checkpoint.go      writing checkpoints and compacting the store file
//	maintenance.go     compressing and removing old log segments
//	space.go           handling low disk space
//	sizelimit.go       the limit on the size of the live data
//	discard.go         starting again from a snapshot when the disk is too full to catch up
//	feed.go            sending log entries to lagging peers
//	loghold.go         keeping the entries that are not archived yet, on all nodes
//	logread.go         reading those entries from the log of any node
//	offer.go           choosing between log replay and a snapshot
//	export.go          sending snapshots
//	backup.go          opening a checkpoint that is recent enough for a backup
//	download.go        requesting snapshots: the source, flow control, and resuming
//	install.go         importing and installing snapshots
//	rebuild.go         taking the state machine out of service until its store is replaced
//	diverged.go        replacing a state machine whose digest differs from its peers'
//	uncompared.go      keeping a store whose history cannot be compared with that of the peers
//	scrub.go           verifying the log and the store in the background
//	repair.go          repairing damaged or lost files while the node runs
//	repair_log.go      writing the log again from memory
//	repair_store.go    replacing the store from the node's own data or from a peer
//	salvage.go         reading the intact entries of a log that was corrupt at startup
//	archiver.go        continuous backup: the services that the Archiver uses
//	handover.go        leadership transfer
//	diskhealth.go      transferring leadership away from a slow or hung disk
//	stop.go            shutdown, graceful or after an error
//	reopen.go          asking the host to close the Replica and open it again
//	succession.go      joining a recovered cluster, or keeping the files that it lacks
//	setaside.go        keeping the log and the store under other names
//	incident.go        events that are reported until an operator acknowledges them
//	admin.go           admin requests: membership, checkpoint, collapse, shrink
//	status.go          status reporting
//	wait.go            the reasons why a node cannot take part in its cluster
package replica
