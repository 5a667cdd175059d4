// Package core implements Arakoon's consensus protocol: Multi-Paxos over a transaction log (the
// TLog), with a single master that holds a lease. The protocol is a deterministic function of the
// current state, the current time and one input.
//
//	          Input                         Effects
//	message, client's value,   +------+   records to append (Append, Save)
//	tick, "durable up to P",   | Node |   messages to send now (Send)
//	"applied up to i"     ---> | Step | -> messages to send after the fsync (SendAfterSync)
//	                           +------+   commit index (State.Commit), entries for peers (Feed)
//	                                      failed requests, time of the next tick
//
// # The contract
//
// Apart from the test support in explorer.go, a [Node] changes only through [Node.Step]. Step
// performs no I/O, reads no clock, starts no goroutines, never depends on map iteration order, and
// never blocks. Byte slices passed to Step must not be modified afterwards. The returned [Effects]
// are valid until the next Step. Invalid input from a peer is counted and ignored. A violation of
// the node's own invariants, which are checked at the end of every Step, causes a panic.
//
// The program that drives a Node is called its host. Package core/replica executes the Effects,
// using the same code for both hosts: the simulator and the production server (package realnet/server).
// Package sim/simtest runs the production server itself on simulated machines.
//
// # Terminology
//
//   - An update is a client's write.
//   - A ballot is one attempt by one proposer to become master.
//   - An instance is a position in the log. It decides one value, which is either a batch of
//     updates or a control entry.
//   - A value is chosen once a quorum has durably accepted it in the same ballot.
//   - The commit index is the end of the longest chosen prefix that this node holds. The applied
//     index is the last instance that the state machine has executed.
//   - The master is the proposer whose ballot a majority has promised. Before any new update, it
//     proposes a control entry called the barrier. The master serves a read once a quorum has
//     confirmed it as master, while it holds a lease, and only after the barrier has been applied.
//   - The genesis is the record that bootstraps the cluster. A node without a genesis is blank.
//   - The set of voters changes through log entries. An epoch is the range of instances that one
//     set of voters decides, and a boundary is the first instance of the next epoch. Every ballot
//     belongs to a single epoch.
//   - A freeze point is an instance at which every node starts a checkpoint of its state machine,
//     unless it is still writing the previous one. The master can propose a freeze point as a
//     control entry, and the state machine adds others based on the volume of updates.
//
// The corresponding terms in Raft are:
//
//	here                     in Raft
//	master                   leader
//	ballot                   term, but owned by a single node
//	instance, chosen         log index, committed
//	Prepare, Promise         RequestVote and its response, which here carries the undecided entries
//	Accept, Accepted         AppendEntries and its response (entries are replaced, never truncated)
//	promise                  vote in an election
//	vote                     acknowledgement of an entry
//	alpha                    limit on entries in flight
//	barrier                  empty entry of a new leader
//	Fetch, Entries           log catch-up, which here the follower drives
//	Heartbeat                empty AppendEntries, which here also requests the lease
//	grant                    a follower's part of a leader lease
//	HandOver                 leadership transfer
//	epoch                    lifetime of one configuration
//	Seat                     index of a peer, local to one process
//	incarnation, member ID   node ID: of one disk, and of the promises recorded on it
//
// Unlike in Raft, a candidate only needs to hold the entries that its voters have seen chosen. It
// receives the remaining entries in their promises and proposes them again in its own ballot.
//
// # Reading order
//
// Paxos itself, after the types that it needs:
//
//	ids.go, value.go, message.go            basic types, and the messages between nodes
//	acceptor.go                             promises and votes (Paxos Made Simple 2.2, 2.3)
//	election.go                             pre-vote, and the proposer's side of phase 1
//	proposer.go                             the proposer's side of phase 2, and pipelining
//	learner.go                              the commit index, and catch-up from the log
//	quorum.go                               quorum rules, and the check that quorums intersect
//
// The contract with the host:
//
//	effects.go, node.go, deliver.go         inputs and outputs, Step, validation of incoming messages
//	record.go, genesis.go                   the records of the log, and the one that bootstraps the cluster
//	config.go                               configuration that the host provides
//	logstate.go                             the fence, the setting and the clock, which each entry advances
//	stamp.go                                the time in the log
//	statemachine.go, leadertasks.go         the roles of the state machine that the host provides
//	statemachine_checkpoint.go              the roles that move applied updates to the disk
//	statemachine_replace.go                 the roles that replace the store file
//	bugerror.go                             the error for a state machine that panics or finds its state inconsistent
//	demand.go                               the description of an update for the master's scheduler
//
// Leadership, reads and followers:
//
//	lease.go                                holding and granting leases, restart quarantine
//	confirm.go                              linearizable reads that do not depend on clocks
//	stepdown.go                             the master's timers, and its reasons to step down
//	leap.go                                 rejection of implausible ballots and lease periods
//	handover.go, preferred.go               leadership transfer, eligible and preferred masters
//	forward.go                              the messages and the log entry with which any node can serve clients
//	snapshot.go                             catch-up from a snapshot
//
// Membership:
//
//	identity.go                             bootstrap, wiped disks
//	membership.go, seats.go, boundary.go    membership, the peer table, changes of the voters
//	promotion.go, member_requests.go        adding voters: automatically, on request, or by configuration
//	reservation.go, member_calls.go         adding a node by its address, and requests to any node
//	obstacle.go                             the reasons for refusing or delaying such a change
//	relocation.go                           copies of a cluster, and moves of all machines
//	places.go                               which disk may act under a member's name
//	removal.go                              refusing a node that was removed or is not admitted
//	solitary.go                             a node that lists only itself, and the cluster that calls it
//	setting.go, locality.go                 datacentre-aware quorums and waivers
//	version.go, functions.go                clusters whose nodes run different binaries
//
// Damage, disasters and backup:
//
//	rollback.go, damage.go, undecided.go    disks that have lost promises or entries
//	lineage.go, window.go, branch.go        stopping the cluster when a rollback has created two branches
//	ancestor.go, succession.go              recovered clusters, and stopping the members of the old one
//	founding.go                             the voters for which a recovered cluster waits before it serves
//	yield.go                                which nodes stop when two histories meet
//	startup.go                              what a starting voter learns from its peers before it votes or campaigns
//	digests.go, dispute.go                  detection of diverged state machines
//	space.go                                limiting old MVCC versions and discarding data when a disk is full
//	archive.go                              the ID of the archive, and messages about unarchived entries
//	archiver.go                             the interface of the component that takes continuous backups
//
// Supporting code:
//
//	logtracker.go, pace.go, rng.go          durability tracking, pipeline window, random numbers
//	codec.go, codec_snapshot.go, decode.go  message encoding
//	lane.go                                 the priority classes of messages
//	status.go, votes.go, trace.go           status accessors, roles, trace of spec actions
//	explorer.go, mutants.go                 test support: state encoding, builds with injected bugs
//
// # Following a write and an election
//
// A write passes through onPropose, a follower's onAccept, onAccepted and advanceCommit. The
// master's own vote is counted in onDurable. realnet/server/doc.go describes the full path from socket to
// socket.
//
// When the master fails, onHeartbeat no longer resets the election timeout, which expires shortly
// after the last grant. The election passes through tickFollower, startPreVote, a voter's
// onPreVote, startCandidacy, a voter's onPrepare, onPromise and becomeMaster. The new master
// proposes updates once its barrier is chosen ([Node.FreeSlots]) and serves reads once the barrier
// is applied ([Node.LeaseEnd]).
//
// In comments, "spec: X" names an action of the TLA+ specification in tla/. Names such as
// TLogLive/bug-lead-behind refer to models in tla/models that omit the rule being described and
// therefore fail. "TLogProof rule X" names a guard in tla/TLogProof.tla that the proof needs.
//
// tour_test.go shows how a single node responds to each input. testdata/conversations contains
// message transcripts of several scenarios. DESIGN.md explains the design decisions and the
// differences from the papers.
//
// Sources: Lamport, "The Part-Time Parliament" (1998) and "Paxos Made Simple" (2001). Leases and
// the handling of disk corruption follow Chandra, Griesemer and Redstone, "Paxos Made Live" (2007).
package core
