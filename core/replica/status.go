package replica

import (
	"fmt"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// Status describes a Replica at one moment, for people and tools.
type Status struct {
	Name            string
	Role            core.Role
	Serving         bool   // master, past its barrier, lease held
	AcceptsRequests bool   // updates are queued, not refused: the node is master, or about to be again
	Master          string // as far as known; "" if none
	Ballot          core.Ballot
	Promised        core.Ballot
	Commit          core.Instance
	Applied         core.Instance
	Last            core.Instance // last accepted
	InFlight        int
	Queued          int
	LeaseLeft       time.Duration
	StallTimeout    time.Duration // how long it waits, as a master, for an update to be chosen
	LagBackoff      time.Duration // how long it stays master, though the others learn nothing from it
	Waiting         string        // why this node doesn't vote, lead or get updates chosen, and which nodes are missing
	Incarnation     core.Incarnation
	Cluster         core.Incarnation
	Voter           bool
	HeardCommit     core.Instance     // highest instance that any node has reported as chosen
	Vote            core.Vote         // of this node
	Votes           []VoterStatus     // what it knows of all voters, itself included; empty until the cluster is founded
	Members         core.Membership   // as far as this node knows what is chosen
	Joining         map[string]string // on a master: what each node that is to get a vote waits for

	Counters
	// ReplayFrom and ReplayThrough are what this start had to execute again.
	ReplayFrom, ReplayThrough   core.Instance
	Checkpoint, OlderCheckpoint core.Instance // of the two checkpoints on disk
	Immutable                   core.Instance // instance of the immutable state that is being written; 0: none
	Slices                      uint64        // slices of checkpoints and of the store's upkeep since the start
	Full                        bool          // apply waits for the running checkpoint
	Log                         tlog.Stats
	LogNeededFrom               core.Instance // the log is needed from here on
	UpkeepError                 string
	DiskFree                    uint64 // bytes, for the log or the store, whichever has less; 0: not known
	DiskLow, DiskFull           bool   // growth is refused; a write failed for lack of space
	Verdict                     core.Verdict
	Diverged                    uint64 // how often this node was found to differ
	Rebuilding                  bool
	Install                     InstallStatus
	Exports                     int    // snapshots that peers are reading
	ChunksSent                  uint64 // of snapshots
	Collapsing                  bool
	Protocol                    ProtocolStatus
	// Refused counts refused messages and identities by reason.
	Refused map[string]uint64
}

// Counters count since the start: elections won, batches and updates proposed, syncs of the log.
type Counters struct{ Elections, Batches, Syncs, Updates uint64 }

// NodeInstance is the last instance that a node was heard to hold.
type NodeInstance struct {
	Name     string
	Instance core.Instance
}

// VoterStatus is what a node knows of the vote of one of the voters.
type VoterStatus struct {
	Name string
	Vote core.Vote
}

// InstallStatus is the progress of installing a snapshot.
type InstallStatus struct {
	Running  bool
	From     string
	Instance core.Instance
	Chunks   uint64 // taken in since the start
	Done     uint64 // snapshots installed since the start
	Error    string // why the last try ended
}

// Status describes the replica at now.
func (r *Replica) Status(now core.Time) Status {
	n := r.node
	s := Status{Name: r.cfg.nodeName(), Role: n.Role(), AcceptsRequests: n.AcceptsRequests(), Ballot: n.Ballot(), Promised: n.Promised(),
		Commit: n.Commit(), Applied: r.applier.applied, Last: n.Last(), InFlight: n.InFlight(),
		Queued: len(r.queue.requests), StallTimeout: n.StallTimeout(), LagBackoff: n.LagBackoff(), Incarnation: r.cfg.Core.Incarnation, Cluster: n.Cluster(), Voter: n.Voter(), HeardCommit: n.HeardCommit(), Vote: n.Vote(),
		Counters: Counters{Elections: r.counts.elections, Batches: r.counts.batches, Syncs: r.counts.syncs, Updates: r.counts.updates},
		Members:  n.Membership(), Joining: n.Joining(), Waiting: r.waitingFor(), Refused: map[string]uint64{}}
	r.stateStatus(now, &s)
	if m := n.Master(); m != core.NoSeat {
		s.Master = r.node.NameOf(m)
	}
	if left := n.LeaseEnd().Sub(now); left > 0 {
		s.Serving = true
		s.LeaseLeft = left
	}
	for _, seat := range n.Voters() {
		s.Votes = append(s.Votes, VoterStatus{r.node.NameOf(seat), n.VoteOf(seat)})
	}
	for reason, count := range n.Refused() { // a copy; order doesn't matter
		s.Refused[reason] = count
	}
	return s
}

// lastHeard lists how far the nodes are. A member that a master hasn't heard of is listed with 0,
// so that its lag shows.
func (r *Replica) lastHeard() (all []NodeInstance) {
	for seat, p := range r.node.Peers() {
		if i := r.node.LastHeard(core.Seat(seat)); i > 0 || p.Member && r.Leads() || core.Seat(seat) == r.cfg.Core.Self {
			all = append(all, NodeInstance{p.Name, i})
		}
	}
	return all
}

// stateStatus fills in the fields about store, log and disk.
func (r *Replica) stateStatus(now core.Time, s *Status) {
	s.ReplayFrom = r.replay.from
	s.ReplayThrough = r.replay.through
	s.Checkpoint, s.OlderCheckpoint = r.sm.Checkpoints()
	s.Immutable = r.checkpointer.immutable
	s.Slices = r.checkpointer.slices
	s.Full = r.memoryFull
	s.Log, s.LogNeededFrom, s.UpkeepError = r.log.Stats(), r.logNeededFrom(now), r.upkeep.lastError
	s.DiskFree = min(r.space.logFree, r.space.storeFree)
	s.DiskLow = r.space.low
	s.DiskFull = r.space.full
	s.Verdict = r.verdict
	s.Diverged = r.counts.diverged
	s.Rebuilding = r.rebuilding
	in := &r.installer
	s.Install = InstallStatus{Running: in.phase != installIdle, Instance: in.instance, Chunks: in.chunks, Done: in.completed, Error: in.lastError}
	if s.Install.Running {
		s.Install.From = r.node.NameOf(in.source)
	}
	s.Protocol = r.protocolStatus()
	s.Exports = len(r.exports)
	s.ChunksSent = r.counts.chunks
	s.Collapsing = r.orders.collapse != nil
}

// waitingFor says in a sentence why this node can't take part fully.
func (r *Replica) waitingFor() string {
	missing := strings.Join(r.node.Missing(), ", ")
	awaited := strings.Join(r.node.Awaited(), ", ")
	switch {
	case r.verdict == core.VerdictDiverged || r.resetLabel != "":
		return "its state differs from the others': it is set aside, and a snapshot will replace it"
	case r.verdict == core.VerdictUnverified:
		return "the nodes' states differ and no majority agrees: nobody serves"
	case r.rebuilding:
		return "the store is behind the log's beginning: a snapshot must come"
	case r.node.Forked():
		return "this disk is a copy from when the node was the only voter, and the cluster has gone on without it: what it acknowledged since it was put back is not in the cluster. Start it with empty directories and the cluster's present file"
	case r.node.Vote() == core.VoteForgotten:
		return "this disk is an older copy of itself and has forgotten what it promised: the node learns, and then votes again by itself if a majority of the voters is left"
	case r.node.Vote() == core.VoteRetired:
		return "another disk has taken this one's vote: the node only learns. If the other is gone: arakoon member promote " + r.cfg.nodeName()
	case r.node.Vote() == core.VoteDamaged:
		return "the log is damaged: the node votes again when it has learned from the others what is gone"
	case r.node.Exhausted():
		return "no ballot is left in which this node could be elected: move the data to a new cluster"
	case r.node.Role() == core.RoleBlank && r.cfg.Core.ClusterIncarnation != "":
		return "this node's log directory is empty, though cluster_incarnation says that the cluster exists: look whether its disk is mounted. It joins as soon as a member that its file lists is up (arakoon member ls -o ini prints the present file); a new member after arakoon member add"
	case r.node.LacksLog():
		return "this node has a store and an empty log directory: look whether that disk is mounted. It joins as soon as a node of the store's cluster is up; to found a new one, move the store away, and head.db if there is one"
	case r.node.Role() == core.RoleBlank && missing != "":
		return "first boot: waiting to hear from " + missing + ". To begin without, start the other nodes with --bootstrap-without " +
			strings.Join(r.node.Missing(), ",") + ", if they are a majority; a voter that comes later gets its vote by itself"
	case r.node.Role() == core.RoleBlank:
		return "first boot: waiting for the first voter to found the cluster"
	case r.node.Vote() == core.VoteNewDisk:
		return "this directory is not the voter's (a wiped or new disk): the node learns, and then votes again by itself if a majority of the voters is left"
	case missing != "":
		return "first boot: waiting for the word of " + missing + ". If that is lost, start this node with --bootstrap-without " + strings.Join(r.node.Missing(), ",")
	case r.node.Master() == core.NoSeat && r.node.Refused()[core.RefusedHistory] > 0:
		return "some node has the directories of another history of this cluster, such as one before it was made anew: these don't work together"
	case awaited != "":
		return "updates wait for datacentre " + awaited + ": bring a voter of it back, or waive it"
	case r.node.Lags():
		return "more is chosen than this node has, and nobody gives it: look at its links, and at the other nodes' stores and disks"
	default:
		return ""
	}
}

// ProtocolStatus is what the node knows of the cluster's rules and of the others'
// progress and digests.
type ProtocolStatus struct {
	Rule        core.Rule
	Datacentres []string // of the voters
	Setting     core.Setting
	// Version is the cluster's protocol version, and Since the instance that introduced it (0: the
	// cluster was founded with it). Speaks is the newest version that this node supports.
	Version, Speaks byte
	Since           core.Instance
	Functions       []string       // this node's user functions
	Awaited         []string       // datacentres whose votes are missing for a value that a majority has accepted
	ProgressUntil   core.Time      // before this time an update can be expected to be chosen
	LastHeard       []NodeInstance // how far the nodes are: all members on a master, else those heard of
	// Differences lists where the configuration file disagrees with the cluster, one sentence
	// each.
	Differences []string
	// ChainsCompared and DigestsCompared count the comparisons of peers' digests with this node's.
	// Divergence describes a mismatch.
	ChainsCompared, DigestsCompared uint64
	// TooFar names the last node that used an implausibly high ballot; "" if none did.
	TooFar     string
	Divergence string
}

func (r *Replica) protocolStatus() ProtocolStatus {
	n := r.node
	s := ProtocolStatus{Rule: n.Rule(), Setting: n.Setting(), Awaited: n.Awaited(), Differences: n.Differences(), Divergence: n.Divergence()}
	s.Speaks, s.Functions = n.Speaks(), r.sm.Functions()
	s.ProgressUntil, s.LastHeard = n.ProgressUntil(), r.lastHeard()
	s.Version, s.Since = n.Version()
	s.Datacentres = n.Membership().Datacentres()
	s.ChainsCompared, s.DigestsCompared = n.Compared()
	if from, b := n.TooFar(); !b.IsZero() {
		s.TooFar = fmt.Sprintf("ballot %v, in which %s or somebody in its name spoke, is too far above this node's own: refused", b, r.node.NameOf(from))
	}
	return s
}
