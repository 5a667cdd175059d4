package core

import "time"

// Message is a protocol message between nodes. Only the types in this package may be used, because
// the codec and the dispatcher must handle every kind of message.
type Message interface{ Kind() MessageKind }

// MessageKind identifies the type of a Message.
type MessageKind uint8

// The message kinds. Their values are part of the wire format.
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
	KindRenew
	KindRenewed
	KindForward
	KindForwardReply
	KindReadIndex
	KindReadIndexReply
	KindQuery
	KindQueryReply
	KindRemoval
	_ // only release 0.3.0 sent these two kinds
	_
	KindObsolete
	KindLoss
	KindSpaceReport
	KindDiscardRequest
	KindIntactQuery
	KindIntactReply
	KindDiscardPermit
	KindLogHold
	KindLogRead
	KindLogReadReply
	KindConfirm
	KindConfirmed
	KindMemberCall
	KindMemberReply
	kindEnd
)

// Envelope wraps a Message with the identities of its sender and recipient. If the identities do
// not match those that the recipient expects, the message is ignored, and in most cases the
// recipient responds with its Identity.
type Envelope struct {
	// From and To are indexes into the local peer table. The receiving host translates them,
	// because each process numbers its peers independently.
	From, To Seat
	Cluster  Incarnation // ID of the sender's cluster, or zero if it has not joined one
	FromInc  Incarnation // incarnation of the sender's TLog directory
	ToInc    Incarnation // expected incarnation of the recipient, or zero if unknown
	// Epoch identifies the sender's current set of voters. Promises, votes and lease grants count
	// only between nodes in the same epoch.
	Epoch Instance
	// Version is the protocol version in which the envelope is encoded. Both nodes must support it.
	// Zero is encoded as OldestPeerVersion.
	Version byte
	// Holds is set if the sender holds the cluster below the newest version that it supports (see Config.HeldVersion).
	// It is not encoded before protocol version 9.
	Holds bool
	// Functions is the set of the sender's user functions. It is sent only with Heartbeat,
	// HeartbeatReply, Nack and Report messages.
	Functions FunctionSet
	// Branch summarizes the sender's chosen entries.
	Branch Branch
	// Window is the checksum of the sender's last chosen values. It is zero before protocol version 9.
	Window Window
	// Clock is the sender's wall clock in a Promise or HeartbeatReply, and the master's estimate of
	// the time in a Renew or ReportReply. Only package replica sets and reads it. It is not encoded
	// for other messages.
	Clock WallTime
	// Applied is the sender's applied instance in a Renew or ReportReply. Lag is the time by which the
	// sender of a HeartbeatReply trails the master's applied instance. Only package replica sets and reads
	// them (see its lag.go).
	Applied Instance
	Lag     time.Duration
	// HeldID is the listed ID of the member to which the sender's disk belongs or has belonged, according to the
	// sender's own log. It is 0 if that log does not mention the disk, and before protocol version 9. See
	// places.go.
	HeldID uint64
	// QuietFrom is an instance from which the sender's log holds no update (see yield.go). It is 0 in a message with
	// an abridged Branch, and before protocol version 9.
	QuietFrom Instance
	// Imported is the number of entries that the sender of a Report has imported from a snapshot. Only package replica
	// sets it. It is 0 before protocol version 9.
	Imported uint64
	// Address is the address that the sender has announced for itself. It is not encoded. The receiving host sets it.
	Address string
	Msg     Message
}

type (
	// Probe requests the recipient's Identity. ProcessID distinguishes the sending process from
	// earlier processes on the same disk.
	//
	// From a sender that is not one of its voters, a node processes only Probe, Identity, Report,
	// ReportReply, Fetch, Entries, and the snapshot and forwarding messages. The exception is a
	// voter that has just been removed, which may still send Release and TimeoutNow. A removed node
	// gets no data (see removal.go).
	Probe struct{ ProcessID uint64 }

	// Identity describes the sender's cluster membership. Blank is set if the sender is available
	// to bootstrap a new cluster, and Voters is a hash of the voter list in its configuration. A
	// sender that belongs to a cluster includes the Genesis and the set of initial voters that are
	// known to have stored it.
	//
	// In response to a Probe, Identity echoes the ProcessID. If the recipient is a voter that sent
	// a Probe or is in an earlier epoch, Acked holds the highest ballot and instance that it has
	// acknowledged to the sender. This lets the recipient detect that its disk was rolled back (see
	// rollback.go).
	Identity struct {
		Blank   bool
		Voters  uint64
		Genesis *Genesis
		// Adopted is the set of initial voters that are known to have stored the Genesis. It uses
		// the node indexes in the Genesis.
		Adopted   SeatSet
		ProcessID uint64
		Acked     Acknowledged
		// AckedBy is the member ID that the recipient had when it sent the acknowledgements in
		// Acked, or 0 if unspecified.
		AckedBy MemberID
		// Forming is the result of Node.Forming. Like Outlives, it exists since protocol version 9.
		Forming bool
		// Outlives, unless it is zero, identifies a cluster that was created to replace the sender's cluster,
		// although the sender's cluster still serves. All other fields are then zero. See yield.go.
		Outlives Incarnation
	}

	// PreVote asks whether the recipient would promise ballot B to a candidate that holds all
	// instances below From. It has no durable effect on either node.
	PreVote struct {
		B    Ballot
		From Instance
	}
	// PreVoteGranted is the positive response to a PreVote. The sender would currently promise
	// ballot B.
	PreVoteGranted struct{ B Ballot }

	// Prepare is the Paxos phase 1a message. It requests a promise of ballot B for all instances
	// starting at From.
	Prepare struct {
		B    Ballot
		From Instance
	}
	// Promise is the Paxos phase 1b message. It promises ballot B and lists the entries that the
	// acceptor holds, starting at instance From.
	//
	// Unknown lists the instances in which the acceptor may have lost an entry to log corruption.
	// Together, the two lists cover consecutive instances.
	Promise struct {
		B       Ballot
		From    Instance
		Commit  Instance
		Entries []Entry
		Unknown []Unknown
	}
	// Behind rejects the PreVote or Prepare of a node that lacks chosen entries. That node must
	// catch up to Commit before it can become master.
	Behind struct {
		B      Ballot
		Commit Instance
	}
	// Nack rejects a PreVote, Prepare, Accept or Heartbeat in ballot B. If B is zero, the Nack only
	// announces that the sender has lost or regained the ability to vote (see votes.go).
	Nack struct {
		B        Ballot
		Reason   Refusal
		Promised Ballot
		Commit   Instance
	}

	// Accept is the Paxos phase 2a message. It proposes Values for consecutive instances starting
	// at From. First is the first instance that was proposed in ballot B. An Accept without values
	// announces the commit index and prompts the recipient to repeat its vote.
	Accept struct {
		B      Ballot
		First  Instance
		Commit Instance
		From   Instance
		Values []Value
	}
	// Accepted is the Paxos phase 2b message. It is cumulative: the sender has durably accepted all
	// instances from max(Commit+1, Accept.First) to Through in ballot B.
	Accepted struct {
		B       Ballot
		Through Instance
		Commit  Instance
	}
	// Chosen is the response to an Accept for an instance at or below the sender's commit index. It
	// lets a master discover that its own commit index is out of date.
	Chosen struct {
		B      Ballot
		Commit Instance
	}

	// Heartbeat requests a lease of length Period and carries the master's commit index. Round is
	// the sequence number of the heartbeat and is unrelated to B.Round. First and Last are the
	// first and last instances proposed in ballot B. Digests contains recent digests of the
	// master's state machine, each with the voters that are known to agree with it.
	Heartbeat struct {
		B       Ballot
		Round   uint64
		Period  time.Duration
		First   Instance
		Commit  Instance
		Last    Instance
		Digests []DigestReport
		// Dispute holds the sender and its dissenters while the sender has VerdictUnverified, and is otherwise
		// empty. It is indexed by position in the sorted list of voters. Protocol version 9 has added it.
		Dispute SeatSet
	}
	// HeartbeatReply is the response to a Heartbeat. If Granted is set, the sender is bound to
	// honour the lease.
	//
	// Last is the end of the unbroken run of uncommitted entries that the sender has accepted in
	// ballot B, possibly not yet durably. Last and Commit report the sender's progress and do not
	// count as votes.
	//
	// Ready reports that the sender could take over as master. WantsToLead reports that the sender
	// is also a preferred master and has been ready for long enough. Lags reports that the sender
	// has been unable to obtain chosen entries for some time.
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
		// UnverifiedCopy is the sender's Node.UnverifiedCopy.
		UnverifiedCopy bool
		Dispute        SeatSet // see Heartbeat.Dispute
	}

	// Renew repeats the lease request of the Heartbeat with the same Round in the urgent lane, so
	// that the lease survives while the Heartbeat waits behind large messages. Commit only informs
	// the recipient of how far behind it is.
	Renew struct {
		B      Ballot
		Round  uint64
		Period time.Duration
		Commit Instance
	}
	// Renewed grants the lease that a Renew requested.
	Renewed struct {
		B     Ballot
		Round uint64
	}

	// Fetch requests the chosen entries in the range [From, Through]. It may be sent to any node.
	Fetch struct{ From, Through Instance }
	// Entries is the response to a Fetch. It carries consecutive chosen entries and the sender's
	// commit index.
	Entries struct {
		Commit  Instance
		Entries []Entry
	}

	// Release announces that the master of ballot B has permanently stepped down from that ballot
	// (see handover.go). An acceptor drops its lease grant only if the grant was made for exactly
	// that ballot.
	Release struct{ B Ballot }
	// TimeoutNow instructs the target of a leadership transfer to campaign immediately. Commit is
	// the commit index of the master of ballot B when it stepped down.
	TimeoutNow struct {
		B      Ballot
		Commit Instance
	}

	// Report describes the catch-up progress of a node that has no vote, so that the master can
	// decide when to promote it (see promotion.go). A voter also sends a Report when it enters a new
	// epoch, and while its address differs from the address recorded in the log.
	Report struct {
		Applied Instance
		// VoidID is the highest member ID that the sender can no longer use, because a rollback of
		// its disk lost the promises made under that ID.
		VoidID MemberID
		// Damaged reports that the sender cannot vote yet because its log is corrupt.
		Damaged bool
		// MayLead reports whether the sender's own configuration allows it to be master.
		MayLead bool
		Address string
		Digests []Digest
	}

	// ReportReply is the master's response to a Report. It carries the master's commit index and
	// digests on which a majority agrees.
	ReportReply struct {
		Commit  Instance
		Digests []Digest
		// Period is the master's lease period, within which it expects the next Report. It is 0 before
		// protocol version 9.
		Period time.Duration
	}

	// SnapshotOffer is the response to a Fetch when the sender offers its checkpoint at Instance
	// instead of log entries, usually because the entries have been removed from its log.
	SnapshotOffer struct {
		Instance Instance
		Commit   Instance
		// Follower names a node that the recipient should try first, in order to spare the master. It
		// may be empty.
		Follower string
	}
	// SnapshotFetch requests a chunk of the snapshot taken at Instance, or of the newest snapshot
	// if Instance is 0. If Begin is set, it requests the first chunk. Otherwise it requests the
	// chunk that follows the key After.
	SnapshotFetch struct {
		Instance Instance
		Begin    bool
		After    []byte

		// The remaining fields let several chunks be in flight.

		// Number is the number that the source gives to the requested chunk. The chunks after it get
		// consecutive numbers.
		Number uint64
		// Ahead is the number of chunks that the source may send after the requested one.
		Ahead uint8
		// Continues is set if the request only acknowledges the chunks before Number. The source then
		// does not repeat the chunks that it has already sent.
		Continues bool
	}
	// SnapshotChunk is the response to a SnapshotFetch. If Gone is set, the sender cannot supply
	// the requested snapshot, and the recipient should request the newest one or try another peer.
	// Otherwise the chunk carries the Manifest, which describes the snapshot and is not interpreted
	// by this package.
	//
	// After is a checksum of the key in the request. The key itself is not echoed, because a chunk
	// with a second long key might not fit in a frame.
	SnapshotChunk struct {
		Instance Instance
		Gone     bool
		Begin    bool
		Done     bool
		After    uint32
		Manifest []byte
		Bytes    []byte
		// Number is the chunk's number (see SnapshotFetch).
		Number uint64
		// Unverified is set if the sender does not know that a majority has confirmed the snapshot's state.
		// It is false until the cluster has reached UnverifiedCopySince.
		Unverified bool
	}
)

// Refusal is the reason given in a Nack.
type Refusal uint8

// The reasons for which an acceptor rejects a ballot.
const (
	RefusedPromised   Refusal = 1 + iota // the acceptor has already promised this or a higher ballot
	RefusedGrant                         // a lease granted to another node has not expired
	RefusedQuarantine                    // a lease granted before a restart may not have expired
	RefusedNotVoter                      // the node is not a voter of this cluster
	RefusedDamaged                       // the log is corrupt, and lost entries are not yet recovered
	RefusedForgotten                     // the disk was rolled back, so the node needs a new member ID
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
func (*Renew) Kind() MessageKind { return KindRenew }

// Kind implements Message.
func (*Renewed) Kind() MessageKind { return KindRenewed }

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
