// Package core is the protocol of Arakoon: Multi-Paxos over a transaction log,
// with one leased master, as a pure function of (state, now, input).
//
//	          Input                         Effects
//	message, client's value,   +------+   records to append (Append, Save)
//	tick, "durable up to P",   | Node |   messages for now (Send)
//	"applied up to i"     ---> | Step | -> messages for after the sync (SendAfterSync)
//	                           +------+   what to apply (Commit), entries for peers (Feed)
//	                                      requests that failed, when to wake
//
// # The contract
//
// Only Step changes a Node. It does no I/O, reads no clock, starts nothing, never
// depends on the order of a map, and never blocks. Bytes passed to it are
// immutable. Effects are valid until the next Step. Foreign input that is wrong
// is counted and ignored; own state that is wrong panics, on the way out of each
// Step. Package core/replica carries Effects out, the same for the simulator and
// for production (package realnet). These two are the hosts; sim/simtest, a third, is
// made of parts of both.
//
// # Words
//
// A ballot is one try of one proposer. An instance decides one value: a batch of
// updates, or a control entry. A value is chosen when a quorum has accepted it
// durably in one ballot. The commit index is the end of the longest chosen prefix
// that this node holds. Applied is what the state machine has executed. The
// master is the proposer whose ballot was promised; it serves reads while it
// holds a lease and after its barrier, its own first control entry, is applied.
// The voters change by entries of the log; an epoch is the instances that one set of
// them decides, and a ballot belongs to one epoch. A boundary is where the next epoch begins.
// An update is a client's write. The genesis is the record that founded the cluster.
//
// For a reader that knows Raft:
//
//	here                     in Raft
//	master                   leader
//	ballot                   term, but with one owner
//	instance, chosen         log index, committed
//	RoleAsking               pre-candidate
//	Prepare, Promise         RequestVote and its answer, which here carries the undecided entries
//	Accept, Accepted         AppendEntries and its answer; entries are replaced, never truncated
//	vote                     the acknowledgement of an entry; Raft's vote is a promise here
//	alpha                    the limit on entries in flight
//	barrier                  a new leader's empty entry
//	Fetch, Entries           catching up, which here the follower drives
//	Heartbeat                an empty AppendEntries, which here also asks for the lease
//	grant                    a follower's part of a leader lease
//	hand-over                leadership transfer
//	epoch                    the span of one configuration
//	seat                     a peer's index, within one process
//	incarnation, member id   node id: of one disk, and of its memory of promises
//
// Unlike in Raft, a candidate needs only the entries that its voters know to be chosen. It gets
// the others from their promises, and proposes them again in its own ballot.
//
// # Reading order
//
//	ids, value, record, genesis     the vocabulary
//	message                         what nodes send
//	effects, node, deliver          inputs and outputs; Step; which messages are let in
//	config, statemachine            what a host brings
//	acceptor                        promises and votes (Paxos Made Simple 2.2, 2.3)
//	election, proposer              pre-vote, phases 1 and 2 as the proposer sees them; pipelining
//	learner, snapshot               commit indexes and catch-up, by log or by state
//	lease                           both sides of a lease; restart quarantine
//	stepdown                        a master's timers, and when it leaves its ballot
//	leap                            ballots and lease periods that no honest node could have
//	handover, preferred             mastership that moves on purpose; which nodes may lead
//	identity                        first boot, wiped disks
//	amnesia, damage                 disks that have forgotten promises, or entries
//	membership, seats, boundary     the voters, and how one set of them follows another
//	admission, orders               how a node gets a vote: by itself, by an operator, or by all files
//	quorum                          the rules, and the proof that they intersect
//	setting, locality               which datacentres count, and an operator's orders about them
//	digests                         which state machine has diverged
//	logtracker, pace, rng           what is durable, how much is in flight, random numbers
//	version, functions              clusters in which nodes run different builds
//	codec, codec_snapshot, decode   how messages are encoded
//	status, votes, trace            what a host may look at; the roles; spec actions
//	explorer, planted               not for servers: copies and fingerprints; builds with planted bugs
//
// A write goes through onPropose, a follower's onAccept, onAccepted and advanceCommit; the master's
// own vote comes from onDurable. realnet/doc.go has the whole way, from socket to socket.
//
// When the master dies, onHeartbeat no longer puts off the election timeout, which ends shortly after
// the last grant. The election goes through tickFollower, startPreVote, a voter's onPreVote,
// startCandidacy, a voter's onPrepare, onPromise and becomeMaster. The new master proposes updates
// once its barrier is chosen (FreeSlots), and serves reads once it is applied (LeaseEnd).
//
// Names like LVMUT_leadbehind are models in tla/models that fail without the rule in question.
//
// A tour, one node and what it does about each input: tour_test.go. What nodes say to
// each other in a few situations: testdata/conversations.
// Decisions and where they leave the papers: DESIGN.md beside this file.
//
// Sources: Lamport, The Part-Time Parliament (1998) and Paxos Made Simple (2001);
// Chandra, Griesemer, Redstone, Paxos Made Live (2007), for leases and the disk;
// the project's own spec under tla/.
package core
