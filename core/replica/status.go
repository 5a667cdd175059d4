package replica

import (
	"cmp"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// Status is a point-in-time description of a Replica for operators and monitoring tools. It states
// facts, which package kvstore/advice turns into explanations and next steps.
type Status struct {
	Name string
	Role core.Role
	// Serving is true if this node is the master and can serve reads. This requires that it has
	// applied the first entry of its ballot (the barrier), holds the lease and has no unresolved
	// digest mismatch.
	Serving bool
	// LeaseReads is true if this node, as master, serves reads without the confirmation of a quorum.
	LeaseReads bool
	// AcceptsRequests is true if updates are queued instead of rejected, because this node is the
	// master or expects to be re-elected shortly. It is false on a master whose recent elections
	// failed to commit anything.
	AcceptsRequests bool
	Master          string // name of the master, or empty if unknown and while the cluster is forming
	MastersSeen     uint64 // number of changes of master that this node has seen since startup, including the first master
	Ballot          core.Ballot
	Promised        core.Ballot
	Commit          core.Instance
	Applied         core.Instance
	Last            core.Instance // last accepted instance
	InFlight        int
	Queued          int
	// Lag is the time by which this node's state trails that of the master. Behind is true from the start of
	// the node, and from a lag of a few seconds, until the node has caught up.
	Lag    time.Duration
	Behind bool
	// Forwarding is the number of unfinished updates from Forward, and ForwardingBytes is their
	// total size. Resent counts the updates that were forwarded again after a change of master.
	Forwarding, ForwardingBytes int
	Resent                      uint64
	LeaseLeft                   time.Duration
	StallTimeout                time.Duration // how long the master waits for an update to be chosen
	// Wait is the reason why this node cannot vote, lead or get updates chosen. It is zero if there
	// is no such problem.
	Wait               Wait
	Incarnation        core.Incarnation
	Cluster            core.Incarnation
	Voter              bool
	HighestKnownCommit core.Instance // highest instance that a node has credibly reported as chosen
	Vote               core.Vote     // this node's voting state
	// Votes holds the last known voting state of each voter, including this node. It is empty until
	// the cluster has been bootstrapped.
	Votes []VoterStatus
	// Undecided is the instance that log damage keeps the cluster from deciding, or nil.
	Undecided *core.Undecided
	Members   core.Membership // latest membership known to be chosen
	// Joining maps each node that is about to become a voter to the condition that it is waiting
	// for. It is set only on the master.
	Joining map[string]core.Obstacle
	// WasRemoved is true if this node was removed from the cluster. Members may not show that,
	// because a removed node receives no entries.
	WasRemoved bool
	// RemovedForGood is true once the removal is certain. A node with etcd's flags then exits, as etcd does.
	RemovedForGood bool
	// Places describes the members and reservations to a node that wants to join (see core.Node.Places).
	Places []core.Place
	// RefusedNodes lists the removed nodes that have recently contacted this node.
	RefusedNodes []string
	Ancestry     Ancestry
	// Starting is true while this node is a voter that waits for the other voters before it votes.
	Starting bool
	// Relocated is true if the addresses in Members must not be used or passed to clients. See
	// core.Node.Relocated.
	Relocated bool

	Counters
	// ReplayFrom and ReplayThrough delimit the instances that had to be reapplied at startup.
	ReplayFrom, ReplayThrough   core.Instance
	Checkpoint, OlderCheckpoint core.Instance // instances of the two checkpoints on disk
	Immutable                   core.Instance // instance being checkpointed, or 0 if none
	Slices                      uint64        // checkpoint and compaction jobs run since startup
	Full                        bool          // true if applying is blocked until a checkpoint frees memory
	Log                         tlog.Stats
	LogNeededFrom               core.Instance // first log instance that is still needed
	// LogHeldFrom is the first instance that is kept for the archive, or 0 if none is.
	LogHeldFrom      core.Instance
	MaintenanceError string
	// DiskFree is the number of free bytes on the log disk or the store disk, whichever has fewer,
	// or 0 if unknown.
	DiskFree uint64
	// DiskNeeded is the number of bytes that must be free on the store disk for DiskLow to be false.
	DiskNeeded uint64
	// DiskLow is true if updates that grow the store are being rejected. DiskFull is true from the
	// time a write fails because the disk is full until a log write succeeds or none is pending.
	DiskLow, DiskFull bool
	Size              SizeStatus
	// KeptHistory is the size of the history if automatic compaction is off and the history is large
	// enough to matter. Otherwise it is 0.
	KeptHistory uint64
	Discards    uint64 // number of times since startup that the store was deleted for lack of space
	// Stuck is true if the node cannot catch up for lack of disk space.
	Stuck      bool
	Verdict    core.Verdict
	Diverged   uint64 // number of times since startup that this node's state was found to have diverged
	Rebuilding bool
	Install    InstallStatus
	Exports    int    // number of snapshots open for peers
	ChunksSent uint64 // number of snapshot chunks sent
	Protocol   ProtocolStatus
	Scrub      ScrubStatus
	Repair     RepairStatus
	Clock      ClockStatus
	Archive    core.ArchiveStatus
	// ConflictingPeers lists the peers whose branch conflicts with that of this obsolete node.
	ConflictingPeers []string
	// Incidents lists the incidents that no operator has acknowledged yet, oldest first.
	Incidents []Incident
	// Reopening is the reason why the node is about to be reopened, or empty if it is in service.
	Reopening string
	// Refused counts rejected messages and peer identities by reason.
	Refused map[string]uint64
}

// Counters holds the number of elections won, batches proposed, log syncs and updates proposed
// since startup.
type Counters struct{ Elections, Batches, Syncs, Updates uint64 }

// mastersSeen counts the changes of master. A master that returns after a period of silence does not count
// again. Neither does one that starts another ballot, as it does for each change of the voters.
type mastersSeen struct {
	count uint64
	seat  core.Seat
}

func (m *mastersSeen) note(n *core.Node) {
	seat := n.Master()
	if seat == core.NoSeat || m.count > 0 && seat == m.seat {
		return
	}
	*m = mastersSeen{count: m.count + 1, seat: seat}
}

// NodeInstance is the last committed instance that a node is known to hold.
type NodeInstance struct {
	Name     string
	Instance core.Instance
}

// VoterStatus is the last known voting state of one voter.
type VoterStatus struct {
	Name string
	Vote core.Vote
}

// InstallStatus describes the progress of snapshot installation.
type InstallStatus struct {
	Running  bool
	From     string
	Instance core.Instance
	Chunks   uint64 // chunks imported since startup
	Done     uint64 // snapshots installed since startup
	// Declined is the number of offers that were declined, because another peer keeps the log after the
	// last snapshot or because recent attempts have failed.
	Declined uint64
	Error    string // reason why the last attempt was abandoned
	// Failures is the number of consecutive attempts that have failed, or 0 if the node needs no snapshot.
	Failures int
	// Entries is the number of imported entries of an unfinished snapshot, which has TotalEntries in
	// all. Both are 0 if there is no such snapshot.
	Entries, TotalEntries uint64
}

// persistentFailures is the number of failed attempts from which a snapshot transfer or a repair is reported as
// failing. One or two failures are normal while a peer restarts.
const persistentFailures = 3

// Failing reports whether the attempts to fetch a snapshot keep failing.
func (s *InstallStatus) Failing() bool { return s.Failures >= persistentFailures }

// Node returns the state of the consensus protocol, which is cheaper to query than Status. The caller must not call its Step.
func (r *Replica) Node() *core.Node { return r.node }

// Status returns the current status of the Replica.
func (r *Replica) Status(now core.Time) Status {
	n := r.node
	s := Status{Name: r.cfg.nodeName(), Role: n.Role(), AcceptsRequests: n.AcceptsRequests(), Ballot: n.Ballot(),
		Promised: n.Promised(), Commit: n.Commit(), Applied: r.applier.applied, Last: n.Last(), InFlight: n.InFlight(),
		StallTimeout: n.StallTimeout(), Incarnation: r.cfg.Core.Incarnation,
		Cluster: n.Cluster(), Voter: n.Voter(), HighestKnownCommit: n.HighestKnownCommit(), Vote: n.Vote(),
		Members: n.Membership(), Joining: n.Joining(), Wait: r.waitingFor(now), Refused: map[string]uint64{}}
	s.Elections = r.elections
	s.MastersSeen = r.masters.count
	s.WasRemoved = n.WasRemoved()
	if s.Vote == core.VoteCounts && n.NotifiedOfRemoval() { // its own log ends before the removal
		s.Vote = core.VoteRetired
	}
	s.RemovedForGood = n.RemovedForGood()
	s.Places = n.Places()
	s.RefusedNodes = n.RefusedNodes()
	s.Starting = n.Starting()
	s.LeaseReads = n.LeaseReads()
	s.Undecided = n.Undecided()
	s.Relocated = n.Relocated()
	s.ConflictingPeers = n.ConflictingPeers()
	s.Full = r.memoryFull()
	s.Rebuilding = r.rebuilding
	s.Protocol = r.protocolStatus()
	for _, a := range r.activities {
		a.describe(now, &s)
	}
	if m := n.Master(); m != core.NoSeat && !n.Forming() {
		s.Master = r.node.NameOf(m)
	}
	if left := n.LeaseEnd().Sub(now); left > 0 {
		s.Serving = true
		s.LeaseLeft = left
	}
	if r.Reopening() {
		s.Reopening = cmp.Or(r.reopening.request.Reason, "no reason was given")
		s.Serving = false
		s.AcceptsRequests = false
	}
	for _, seat := range n.Voters() {
		s.Votes = append(s.Votes, VoterStatus{r.node.NameOf(seat), n.VoteOf(seat)})
	}
	for reason, count := range n.Refused() { // map order does not affect the copy
		s.Refused[reason] = count
	}
	return s
}

// lastKnown returns the last committed instance that each node is known to hold. On the master, a
// member that has not reported an instance is listed with instance 0 so that its lag is visible.
func (r *Replica) lastKnown() (all []NodeInstance) {
	for seat, p := range r.node.Peers() {
		if i := r.node.LastKnown(core.Seat(seat)); i > 0 || p.Member && r.Leads() || core.Seat(seat) == r.cfg.Core.Self {
			all = append(all, NodeInstance{p.Name, i})
		}
	}
	return all
}

// ProtocolStatus describes the cluster's replication settings and the progress and digests of the
// other nodes, as known to this node.
type ProtocolStatus struct {
	Rule        core.Rule
	Datacentres []string // datacentres that contain voters
	Setting     core.Setting
	// Version is the cluster's protocol version, and Since is the instance that introduced it, or 0
	// if the cluster was bootstrapped with that version. MaxVersion is the newest version that this
	// node supports.
	Version, MaxVersion byte
	Since               core.Instance
	HeldVersion         byte     // see core.Config.HeldVersion
	Functions           []string // names of the user functions registered on this node
	// Awaited lists the datacentres without which the master cannot commit an update, although a majority
	// responds.
	Awaited []string
	// ProgressUntil is the time until which updates can be expected to commit, judging by recent
	// heartbeats.
	ProgressUntil core.Time
	// LastKnown holds the last committed instance that each node is known to hold. The master lists
	// all members. Any other node lists itself and the nodes that have reported an instance to it.
	LastKnown []NodeInstance
	// Differences describes, in one sentence each, the settings for which this node's configuration
	// file differs from the values that the cluster uses.
	Differences []string
	// ChainsCompared and DigestsCompared count how often digests from peers have been compared with
	// this node's digests. Divergence describes a mismatch, if one was found.
	ChainsCompared, DigestsCompared uint64
	// RejectedBallot describes the last message that was rejected for having an implausibly high
	// ballot. It is empty if there was none.
	RejectedBallot string
	Divergence     string
	// Dissenters holds the names of the voters that core.Node.Dissenters returns. UnverifiedCopy is the
	// result of core.Node.UnverifiedCopy.
	Dissenters     []string
	UnverifiedCopy bool
}

func (r *Replica) protocolStatus() ProtocolStatus {
	n := r.node
	s := ProtocolStatus{Rule: n.Rule(), Setting: n.Setting(), Awaited: n.Awaited(), Differences: n.Differences(),
		Divergence: n.Divergence(), UnverifiedCopy: n.UnverifiedCopy(), HeldVersion: r.cfg.Core.HeldVersion}
	for _, v := range n.Dissenters() {
		s.Dissenters = append(s.Dissenters, v.Name)
	}
	s.MaxVersion = n.MaxVersion()
	s.Functions = r.sm.Functions()
	s.ProgressUntil = n.ProgressUntil()
	s.LastKnown = r.lastKnown()
	s.Version, s.Since = n.Version()
	s.Datacentres = n.Membership().Datacentres()
	s.ChainsCompared, s.DigestsCompared = n.Compared()
	if from, b := n.RejectedBallot(); !b.IsZero() {
		s.RejectedBallot = fmt.Sprintf("refused ballot %v from %s (or a process using that name) because it is too far above this node's ballot", b, r.node.NameOf(from))
	}
	return s
}
