// Package recovery starts a new cluster from the files of one that cannot continue, because it has
// lost its majority or because the same data is damaged on every node. It implements the command
// "arakoon cluster recover", and "arakoon restore", which starts a new cluster from a backup in the same
// way. The package is deterministic and uses files only through disk.Disk, so the simulator runs the
// same code.
//
//	Examine -> Plan -+- Permit(responses of the members)
//	                 +- Rehearse   replays in memory and writes nothing
//	                 +- Execute    writes the new store and log
//
//	Backup -> BeginRestore -> Permit -> Prepare -> Permit -> Commit
//
// # What is kept
//
// The state is rebuilt from a base and from the log entries after it. The base is the newest
// checkpoint that can be read completely. Each of its key ranges may come from any store that is at
// the same instance or can be brought there by replaying the logs. An older checkpoint, or an empty
// store, serves as the base if the logs reach back to it.
//
// For each later instance, the value is one that a log knows to be chosen, or else the value that
// was accepted in the highest ballot. If any value was chosen with the vote of an examined log, it
// is this one, because a later ballot never replaces a chosen value. The result therefore contains
// every acknowledged update that reached one of the logs. It may also contain updates for which the
// client never received a response.
//
// Nothing is given up silently. An entry that cannot be read or applied must be listed in
// Options.Skip, and unreadable keys require Options.DropUnreadable.
//
// # Interruptions
//
// Execute builds the new store under a temporary name, writes an intent file, and renames the old
// files. The first of these renames is the commit point. Before that point the node's files are
// unchanged, and [Resume] discards the recovery. After it, Resume completes the remaining steps. A
// host calls Resume whenever it starts a node. The old files are never deleted.
//
// A restore begins with empty directories, so its commit point is the rename of the intent file. Before
// that point Resume refuses to start the node. A repeated restore discards an interrupted one.
//
// # Reading order
//
//	plan.go      Options, Plan, Examine
//	source.go    opening the files of one node, and checking that all belong to one branch
//	entries.go   choosing the value of each instance, and replaying
//	base.go      choosing the checkpoints to start from
//	doubts.go    whether an acknowledged update can be missing
//	permit.go    whether the responses of the members allow a recovery
//	rejoin.go    whether a node that cannot open its files may give them up instead
//	counters.go  the revision and the term of the new cluster
//	found.go     the identity of the new cluster, for a recovery and a restore alike
//	execute.go   building the new store
//	intent.go    replacing the files, and resuming after a crash
//	restore.go   the steps and the checks of a restore
//	backup.go    the sources of a restore
//	keyspace.go  a source that holds only etcd keys and leases
//	later.go     access that was revoked after the restored point
//	restart.go   discarding an interrupted restore
//	conversion.go  restoring the directories of a stopped etcd cluster in place
//	layout.go      where a node's files are in such a directory, and how etcd is locked out
//	offers.go      whether one of these directories holds everything, and which
package recovery
