package core

import "time"

// Message is what one node says to another. The set is sealed: the codec, the
// role table and the trace each have a place for every one of them.
type Message interface{ Kind() MessageKind }

// MessageKind names a message on the wire and in the tables.
type MessageKind uint8

// The kinds of messages. The numbers are part of the wire format.
const (
	KindProbe MessageKind = 1 + iota
	KindIdentity
	KindPreVote
	KindPreVoteGranted
	KindPrepare
	KindPromise
	KindBehind
	KindNack
	KindAccept
	KindAccepted
	KindChosen
	KindHeartbeat
	KindHeartbeatReply
	KindFetch
	KindEntries
	KindRelease
	KindTimeoutNow
	KindSnapshotOffer
	KindSnapshotFetch
	KindSnapshotChunk
	KindReport
	KindReportReply
	kindEnd
)

// Envelope is a message with everything that identifies its two ends. A frame
// whose identities don't match is answered with Identity and otherwise ignored.
type Envelope struct {
	From, To Seat        // in the table of the node that has the envelope: hosts translate by name
	Cluster  Incarnation // zero while the sender is blank
	FromInc  Incarnation // the sender's TLog directory
	ToInc    Incarnation // the addressee's as far as the sender knows; zero: unknown
	// Epoch is that of the sender's membership. Promises, votes and grants count only within one.
	Epoch Instance
	// Version is the one that it is written in, which both ends speak; 0: OldestVersion.
	Version byte
	// Functions are the sender's user functions, with some kinds of messages (functions.go).
	Functions FunctionSet
	Msg       Message
}

type (
	// Probe asks for the addressee's Identity. Only Probe, Identity, Report, Fetch, Entries and the
	// Snapshot messages pass between nodes that don't share a membership yet. ProcessID tells the
	// sender's process from those before it.
	Probe struct{ ProcessID uint64 }

	// Identity describes the sender: blank, with a hash of the voter list in its configuration; or a
	// holder of a genesis, with the first voters that it knows to have adopted it. In answer to a
	// Probe it repeats the ProcessID, and says what the prober has acknowledged to it: see
	// amnesia.go.
	Identity struct {
		Blank     bool
		Voters    uint64
		Genesis   *Genesis
		Adopted   SeatSet // by the seats that the genesis gives
		ProcessID uint64
		Acked     Acknowledged
		AckedBy   MemberID // under which the asker acknowledged it; 0: not said
	}

	// PreVote asks, before any durable effect, whether the addressee would promise
	// ballot B to a candidate that holds everything below From.
	PreVote struct {
		B    Ballot
		From Instance
	}
	// PreVoteGranted says that it would promise now.
	PreVoteGranted struct{ B Ballot }

	// Prepare is phase 1a for all instances from From on.
	Prepare struct {
		B    Ballot
		From Instance
	}
	// Promise is phase 1b: what the acceptor holds from From on. Unknown is always empty:
	// an acceptor with a damaged log sends a Nack, and onPromise ignores a Promise that lists damage.
	Promise struct {
		B       Ballot
		From    Instance
		Commit  Instance
		Entries []Entry
		Unknown []Unknown
	}
	// Behind refuses the PreVote or Prepare of a node that lacks chosen entries: it must catch up to
	// Commit first.
	Behind struct {
		B      Ballot
		Commit Instance
	}
	// Nack refuses a PreVote, Prepare, Accept or Heartbeat in ballot B.
	Nack struct {
		B        Ballot
		Reason   Refusal
		Promised Ballot
		Commit   Instance
	}

	// Accept is phase 2a for consecutive instances From, From+1, …. First is the
	// first instance that ballot B proposed. With no values it is a commit notice.
	Accept struct {
		B      Ballot
		First  Instance
		Commit Instance
		From   Instance
		Values []Value
	}
	// Accepted is phase 2b, cumulative: the sender holds the instances from
	// max(Commit+1, Accept.First) to Through durably in ballot B.
	Accepted struct {
		B       Ballot
		Through Instance
		Commit  Instance
	}
	// Chosen answers an Accept at or below the sender's commit index, and tells a
	// master that more is chosen than it knows.
	Chosen struct {
		B      Ballot
		Commit Instance
	}

	// Heartbeat asks for a lease of Period and carries the commit index. Round numbers the heartbeats,
	// and is unrelated to B.Round. First is as in Accept; Last is the last instance that the master
	// has proposed. Digests are the newest of its state machine, each with the voters known to agree.
	Heartbeat struct {
		B       Ballot
		Round   uint64
		Period  time.Duration
		First   Instance
		Commit  Instance
		Last    Instance
		Digests []DigestReport
	}
	// HeartbeatReply answers one round. Last (held in ballot B, maybe not durable) and Commit are
	// hints for retransmission; Granted is binding. Ready says that the sender could lead;
	// WantsToLead, that it is also preferred, and stable; Lags, that it hears of chosen entries and
	// gets none.
	HeartbeatReply struct {
		B           Ballot
		Round       uint64
		Granted     bool
		Promised    Ballot
		Last        Instance
		Commit      Instance
		Ready       bool
		WantsToLead bool
		Lags        bool
		Digests     []Digest
	}

	// Fetch asks any node for chosen entries from From on.
	Fetch struct{ From, Through Instance }
	// Entries carries consecutive entries that are chosen, and the sender's commit index.
	Entries struct {
		Commit  Instance
		Entries []Entry
	}

	// Release ends the grants of ballot B, whose master has stepped down from it
	// for good (handover.go). An acceptor drops a grant only if it is exactly B's.
	Release struct{ B Ballot }
	// TimeoutNow tells the successor of a hand-over to campaign at once; Commit is what
	// the master of B knew chosen when it stepped down.
	TimeoutNow struct {
		B      Ballot
		Commit Instance
	}

	// Report tells the voters how far a node without a vote is (admission.go). A voter sends one
	// when it enters an epoch, and while the log has another address for it.
	Report struct {
		Applied Instance
		VoidID  MemberID // it has forgotten the promises of member ids up to this one
		Damaged bool     // its log is damaged, so it could not vote yet
		MayLead bool     // by its own configuration
		Address string
		Digests []Digest
	}

	// ReportReply is a master's answer: its commit index, and digests that a majority agrees on.
	ReportReply struct {
		Commit  Instance
		Digests []Digest
	}

	// SnapshotOffer answers a Fetch of what the sender's log holds no more: it has
	// a checkpoint at Instance instead.
	SnapshotOffer struct {
		Instance Instance
		Commit   Instance
	}
	// SnapshotFetch asks for the chunk of the snapshot at Instance that begins
	// behind the key After; Begin: for the first. Instance 0: of the newest one.
	SnapshotFetch struct {
		Instance Instance
		Begin    bool
		After    []byte
	}
	// SnapshotChunk answers a SnapshotFetch. Manifest comes with every chunk: what
	// the snapshot is of, opaque to core. Gone: the sender has it no more, or never
	// had; ask for the newest. After is a checksum of the key that was asked for: with a
	// second long key a chunk might not fit a frame.
	SnapshotChunk struct {
		Instance Instance
		Gone     bool
		Begin    bool
		Done     bool
		After    uint32
		Manifest []byte
		Bytes    []byte
	}
)

// Refusal is the reason of a Nack.
type Refusal uint8

// The reasons.
const (
	RefusedPromised   Refusal = 1 + iota // promised a higher ballot
	RefusedGrant                         // honours a live grant to somebody else
	RefusedQuarantine                    // just restarted: honours grants it may have forgotten
	RefusedNotVoter                      // not a voter of this cluster
	RefusedDamaged                       // its log is damaged: it votes for nothing until it has learned what is gone
	RefusedForgotten                     // its disk is an older copy of itself: it waits for a new member id
)

// Kind implements Message.
func (*Probe) Kind() MessageKind { return KindProbe }

// Kind implements Message.
func (*Identity) Kind() MessageKind { return KindIdentity }

// Kind implements Message.
func (*PreVote) Kind() MessageKind { return KindPreVote }

// Kind implements Message.
func (*PreVoteGranted) Kind() MessageKind { return KindPreVoteGranted }

// Kind implements Message.
func (*Prepare) Kind() MessageKind { return KindPrepare }

// Kind implements Message.
func (*Promise) Kind() MessageKind { return KindPromise }

// Kind implements Message.
func (*Behind) Kind() MessageKind { return KindBehind }

// Kind implements Message.
func (*Nack) Kind() MessageKind { return KindNack }

// Kind implements Message.
func (*Accept) Kind() MessageKind { return KindAccept }

// Kind implements Message.
func (*Accepted) Kind() MessageKind { return KindAccepted }

// Kind implements Message.
func (*Chosen) Kind() MessageKind { return KindChosen }

// Kind implements Message.
func (*Heartbeat) Kind() MessageKind { return KindHeartbeat }

// Kind implements Message.
func (*HeartbeatReply) Kind() MessageKind { return KindHeartbeatReply }

// Kind implements Message.
func (*Fetch) Kind() MessageKind { return KindFetch }

// Kind implements Message.
func (*Entries) Kind() MessageKind { return KindEntries }

// Kind implements Message.
func (*Release) Kind() MessageKind { return KindRelease }

// Kind implements Message.
func (*TimeoutNow) Kind() MessageKind { return KindTimeoutNow }

// Kind implements Message.
func (*Report) Kind() MessageKind { return KindReport }

// Kind implements Message.
func (*ReportReply) Kind() MessageKind { return KindReportReply }

// Kind implements Message.
func (*SnapshotOffer) Kind() MessageKind { return KindSnapshotOffer }

// Kind implements Message.
func (*SnapshotFetch) Kind() MessageKind { return KindSnapshotFetch }

// Kind implements Message.
func (*SnapshotChunk) Kind() MessageKind { return KindSnapshotChunk }
