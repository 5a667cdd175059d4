package core

import "slices"

// Input is an event that is passed to Node.Step. It is implemented by the types below.
type Input interface{ isInput() }

type (
	// Deliver passes a message received from a peer to the node.
	Deliver struct{ Envelope Envelope }
	// Propose asks the master to replicate a value. The host should check Node.FreeSlots and
	// Node.Fits first, because the request fails with NotMaster if there is no capacity.
	Propose struct {
		RequestID RequestID
		Value     Value
	}
	// Tick runs the expired timers. The host must send it no later than Effects.Wake.
	Tick struct{}
	// Durable reports that all appends up to and including Through have been synced to disk.
	Durable struct{ Through Position }
	// Applied reports that the state machine has executed all instances up to and including
	// Through.
	Applied struct{ Through Instance }
	// DropMaster makes a master step down. The node then refrains from campaigning for two lease
	// periods, unless no other node is allowed to become master.
	DropMaster struct{}
	// AllowBootstrap lets a node with Config.ExplicitBootstrap take part in bootstrapping a cluster.
	AllowBootstrap struct{}
	// HandOver asks the master to transfer leadership to the node To, or to the most suitable node
	// if To is NoSeat. The result is reported in an Outcome with the same RequestID.
	HandOver struct {
		To        Seat
		RequestID RequestID
		// Temporary allows this node to reclaim leadership later if it is configured as a preferred
		// master.
		Temporary bool
	}
	// Maintenance reports that an operator's maintenance of this node's files has started or ended.
	// A preferred master does not ask for leadership while Running is set.
	Maintenance struct{ Running bool }
	// Waive is an admin request to exempt a datacentre from the locality quorum rule or, if Waived
	// is false, to require its votes again (see locality.go).
	Waive struct {
		Datacentre string
		Waived     bool
		RequestID  RequestID
	}
	// Digests delivers new digests computed by the local state machine.
	Digests struct{ Digests []Digest }
	// Installing reports that the host has started to install a snapshot or, if On is false, has
	// abandoned the installation.
	Installing struct{ On bool }
	// Redirected reports that the host fetches a snapshot from the peer To instead of the peer that
	// the Node selected. The Node asks that peer for the entries after the snapshot.
	Redirected struct{ To Seat }
	// Installed reports that the state machine has been durably replaced by a snapshot taken after
	// instance Through. Setting is the encoded Setting that was in force at that instance, and
	// Fence is the state machine's fence (see LogState).
	Installed struct {
		Through Instance
		Setting []byte
		Fence   Ballot
		// UnverifiedCopy is the result of Snapshotter.UnverifiedCopy for the new store.
		UnverifiedCopy bool
	}
	// Rebuild reports that the state machine has been lost and cannot be rebuilt from the local
	// log, so the node needs a snapshot.
	Rebuild struct{}
	// Salvaged is the response to Effects.Salvage. Entries holds consecutive entries that start at
	// From. It is empty if that instance cannot be read.
	Salvaged struct {
		From    Instance
		Entries []Entry
	}
	// Freeze asks the master to propose a KindCheckpoint entry, which makes every node start a
	// checkpoint at the same instance.
	Freeze struct{}
	// ChangeMembers submits a membership request. Its Outcome is returned by the same Step.
	ChangeMembers struct {
		Request   MemberRequest
		RequestID RequestID
	}
	// AddPeer adds a node to the peer table. The host uses it when it is contacted by a node that
	// appears in neither the configuration file nor the log.
	AddPeer struct{ Name string }
	// Mismatch reports that the chosen values before Feed.From do not match Feed.Previous or
	// Feed.Window, so the peer has a different branch.
	Mismatch struct{ Feed Feed }
)

func (Deliver) isInput()        {}
func (Propose) isInput()        {}
func (Tick) isInput()           {}
func (Durable) isInput()        {}
func (Applied) isInput()        {}
func (DropMaster) isInput()     {}
func (AllowBootstrap) isInput() {}
func (HandOver) isInput()       {}
func (Maintenance) isInput()    {}
func (Waive) isInput()          {}
func (Digests) isInput()        {}
func (Installing) isInput()     {}
func (Redirected) isInput()     {}
func (Installed) isInput()      {}
func (Salvaged) isInput()       {}
func (Rebuild) isInput()        {}
func (ChangeMembers) isInput()  {}
func (AddPeer) isInput()        {}
func (Mismatch) isInput()       {}
func (Freeze) isInput()         {}

// Effects lists the actions that the host must perform after a Step, in the order of the fields. It
// is valid until the next Step. The values and messages that it references must not be modified.
type Effects struct {
	// Append contains records to write to the log as one batch, with State in the batch header.
	// Position is the sequence number of the most recently requested batch. If Save is set, a batch
	// must be written even if there are no records, for example to persist a promise.
	Append   []Record
	Save     bool
	State    HardState
	Position Position

	// The messages in Send may be sent immediately. The messages in SendAfterSync must be held
	// until the log is durable up to Position, even if this Step appended nothing. Otherwise a
	// crash could erase a promise or vote that another node has already counted.
	Send          []Envelope
	SendAfterSync []Envelope

	// Failed lists the requests that will not get a result from the state machine.
	Failed []Failure
	// Proposed lists the instance and ballot in which each request was proposed. The host responds
	// to the request when it applies that instance. A request is listed again if its value is
	// proposed again in a higher ballot.
	Proposed []Proposed

	// Feed lists ranges of chosen entries that the host must read from the log and send to peers as
	// Entries messages. The entries themselves do not pass through the Node.
	Feed []Feed
	// Salvage is a range of entries that the host must read from the log for the Node itself.
	Salvage Salvage

	// Install lists the peers from which the host should fetch a snapshot.
	Install []SnapshotSource
	// Relay contains snapshot, forwarding and archiving messages from nodes of this cluster, which
	// the host handles itself.
	Relay []Envelope

	// Outcomes contains the results of HandOver, Waive and ChangeMembers requests.
	Outcomes []Outcome

	// PeersChanged reports that the result of Node.Peers may have changed. The messages in these
	// Effects are addressed using the new peer table.
	PeersChanged bool

	// Wake is the latest time at which the host must call Step again, with a Tick if there is no
	// other input.
	Wake Time

	// Trace lists, in order, the actions of the TLA+ specification that this Step performed.
	Trace []Event
}

// Failure reports that a Propose request will not get a result from the state machine.
type Failure struct {
	RequestID RequestID
	Reason    FailureReason
}

// Outcome is the result of an admin request. Programs should inspect only Reason. Text is a
// human-readable explanation that may change between versions.
type Outcome struct {
	RequestID RequestID
	Reason    Reason
	Text      string // empty on success
	// Obstacle is set if a membership request meets one. Text is then only its label.
	Obstacle *Obstacle
}

// Reason classifies the Outcome of an admin request.
type Reason uint8

// The possible results of an admin request.
const (
	ReasonNone      Reason = iota // the request succeeded
	ReasonPending                 // the request is in progress and should be repeated
	ReasonNotMaster               // the request had no effect and should go to another node
	ReasonTryAgain                // the result is unknown, and it is safe to retry
	ReasonOnlyVoter               // there is no other voter that could become master
	ReasonRefused                 // the request was rejected, as explained in Outcome.Text
)

// String returns the name of the reason. The names are stable across versions.
func (r Reason) String() string {
	return [...]string{"none", "pending", "not-master", "try-again", "only-voter", "refused"}[r]
}

var (
	done           = Outcome{}
	notMaster      = Outcome{Reason: ReasonNotMaster, Text: "this node is not the master"}
	onlyVoter      = Outcome{Reason: ReasonOnlyVoter, Text: "this node is the only voter"}
	votersChanging = Outcome{Reason: ReasonTryAgain, Text: "a change of voters is in progress: try again"}
	steppedDown    = Outcome{Reason: ReasonTryAgain, Text: "the master stepped down before the request was committed, so it may or may not take effect: try again"}
)

// refusedFor returns an Outcome that rejects a request with the given explanation, or a successful
// Outcome if text is empty.
func refusedFor(text string) Outcome {
	if text == "" {
		return done
	}
	return Outcome{Reason: ReasonRefused, Text: text}
}

// FailureReason indicates whether a failed proposal may still take effect.
type FailureReason uint8

// The reasons for which a proposal fails.
const (
	NotMaster      FailureReason = 1 + iota // never proposed, so it is safe to retry on another node
	OutcomeUnknown                          // the value may or may not be chosen eventually
)

// Proposed records the ballot and instance in which a request's value was proposed.
//
// A ballot proposes at most one value per instance, so the request succeeded if the entry chosen at
// Instance has this Ballot. Comparing the values is not sufficient. Two clients may submit
// identical updates, for example to acquire the same lock, and both would appear to have succeeded.
type Proposed struct {
	RequestID RequestID
	Ballot    Ballot
	Instance  Instance
}

// Salvage asks the host to read the entries in the range [From, Through], or a prefix of it, from a
// corrupt log. The host must respond with one Salvaged input. The zero Salvage requests nothing.
type Salvage struct{ From, Through Instance }

// Feed asks the host to send the chosen entries in the range [From, Through] to a peer in an
// Entries message. If the range is large, the host may send only a prefix. It may also offer a
// snapshot instead, for example if the entries are no longer in its log.
type Feed struct {
	// Envelope is already addressed. The host sets its Msg field to the *Entries message.
	Envelope Envelope
	From     Instance
	Through  Instance
	Commit   Instance
	// Previous, if not 0, is the checksum of the value that the peer holds as chosen at From-1. If
	// the log has a different value there, the host must send nothing and report a Mismatch.
	Previous uint32
	// Window is the peer's Window, which ends at From-1. If Previous is set, the host compares it in the same way.
	Window Window
	// Distant is true if this node's Lineage begins after the peer's last chosen entry (see Node.CannotCompare).
	Distant bool
}

// Contradicts reports whether entries differ from the peer's chosen values. They must be chosen and consecutive,
// and end at From-1.
func (f *Feed) Contradicts(entries []Entry) bool {
	var own Window
	for _, e := range slices.Backward(entries) {
		own = own.Extend(e.Value.Sum())
	}
	return own.Conflicts(f.Window) || entries[len(entries)-1].Value.Sum() != f.Previous
}
