package core

// Input is what Step is given: one of the types below.
type Input interface{ isInput() }

type (
	// Deliver brings a message that arrived.
	Deliver struct{ Envelope Envelope }
	// Propose asks a master to get a value chosen. Check FreeSlots and Fits first.
	Propose struct {
		RequestID RequestID
		Value     Value
	}
	// Tick lets time pass; Effects.Wake says when the next one is due.
	Tick struct{}
	// Durable says that the appends up to Through would survive power loss.
	Durable struct{ Through Position }
	// Applied says that the state machine has executed everything up to Through.
	Applied struct{ Through Instance }
	// DropMaster tells a master to step down and not to campaign for a while.
	DropMaster struct{}
	// BootstrapWithout lets the first boot go on without the named voters, on an
	// operator's order.
	BootstrapWithout struct{ Names []string }
	// HandOver tells a master to let another node lead (NoSeat: the one that fits best). An Outcome
	// with the request id says whether it did.
	HandOver struct {
		To        Seat
		RequestID RequestID
		Temporary bool // as after DropMaster, a preferred node comes back by itself
	}
	// Maintenance says that an operator's work on this node's files has begun (Running), or has ended.
	Maintenance struct{ Running bool }
	// Waive takes a datacentre out of the locality rule, or back in, on an
	// operator's order (locality.go).
	Waive struct {
		Datacentre string
		Waived     bool
		RequestID  RequestID
	}
	// Digests are new digests of the own state machine.
	Digests struct{ Digests []Digest }
	// Installing says that the host began to install a snapshot (On), or gave up.
	Installing struct{ On bool }
	// Installed says that the state machine durably is what it was after instance
	// Through, with the setting in force then.
	Installed struct {
		Through Instance
		Setting []byte
	}
	// Rebuild says that the state machine is lost and the log can't replay it.
	Rebuild struct{}
	// Freeze lets a master propose a freeze point (KindCheckpoint).
	Freeze struct{}
	// ChangeMembers is an operator's order about members; its Outcome comes in the same Step.
	ChangeMembers struct {
		Request   MemberRequest
		RequestID RequestID
	}
	// Meet gives a seat to a node that neither file nor log has named, and that speaks to this one.
	Meet struct{ Name string }
)

func (Deliver) isInput()          {}
func (Propose) isInput()          {}
func (Tick) isInput()             {}
func (Durable) isInput()          {}
func (Applied) isInput()          {}
func (DropMaster) isInput()       {}
func (BootstrapWithout) isInput() {}
func (HandOver) isInput()         {}
func (Maintenance) isInput()      {}
func (Waive) isInput()            {}
func (Digests) isInput()          {}
func (Installing) isInput()       {}
func (Installed) isInput()        {}
func (Rebuild) isInput()          {}
func (ChangeMembers) isInput()    {}
func (Meet) isInput()             {}
func (Freeze) isInput()           {}

// Effects is what Step asks of its host, in the order in which to carry it out.
// It is valid until the next Step; what its slices point at is immutable.
type Effects struct {
	// Append are records to add to the log as append number Position, with State
	// in the header. Save without records still asks for a batch (a promise).
	Append   []Record
	Save     bool
	State    HardState
	Position Position

	// Send may leave at once. SendAfterSync may leave only when the log is durable
	// up to Position, whether or not this Step appended anything.
	Send          []Envelope
	SendAfterSync []Envelope

	// Commit is the commit index: the host applies through it, in order.
	Commit Instance

	// Failed are the requests that will get no answer from apply.
	Failed []Failure
	// Proposed says in which instance each request was proposed; apply answers them. A request is
	// listed again if its value is proposed anew in a higher ballot.
	Proposed []Proposed

	// Feed says which node gets which chosen entries; the host reads them from the log and sends
	// them as Entries. The bytes don't pass through core.
	Feed []Feed

	// Install asks for a snapshot. Relay are snapshot messages for the host, from
	// nodes of this cluster.
	Install []SnapshotSource
	Relay   []Envelope

	// Outcomes answer HandOver, Waive and ChangeMembers.
	Outcomes []Outcome

	// PeersChanged says that Node.Peers has changed. The messages above use the new seats.
	PeersChanged bool

	// Wake is when the next Tick is due at the latest.
	Wake Time

	// Trace are the spec actions that this Step took, in order.
	Trace []Event
}

// Failure says that a request's value won't be answered by apply.
type Failure struct {
	RequestID RequestID
	Reason    FailureReason
}

// Outcome answers an operator's request. Programs go by Reason; Text is for people, and may change.
type Outcome struct {
	RequestID RequestID
	Reason    Reason
	Text      string // "" if it is done
}

// Reason says why an operator's request is not done.
type Reason uint8

// The reasons.
const (
	ReasonNone      Reason = iota // it is done
	ReasonPending                 // it is under way: repeat it
	ReasonNotMaster               // nothing happened: ask another node
	ReasonTryAgain                // it may or may not have happened, and can be repeated
	ReasonOnlyVoter               // no other node could ever take over
	ReasonRefused                 // for what the text says
)

// String returns the word that stands for the reason in every version.
func (r Reason) String() string {
	return [...]string{"none", "pending", "not-master", "try-again", "only-voter", "refused"}[r]
}

var (
	done           = Outcome{}
	notMaster      = Outcome{Reason: ReasonNotMaster, Text: "this node is not the master"}
	onlyVoter      = Outcome{Reason: ReasonOnlyVoter, Text: "this node is the only voter"}
	votersChanging = Outcome{Reason: ReasonTryAgain, Text: "the voters are changing at this moment: try again"}
	steppedDown    = Outcome{Reason: ReasonTryAgain, Text: "the master stepped down before that was chosen: it may be or not; try again"}
)

// refusedFor is a refusal with a text; without one it is done.
func refusedFor(text string) Outcome {
	if text == "" {
		return done
	}
	return Outcome{Reason: ReasonRefused, Text: text}
}

// FailureReason tells a client what it may conclude.
type FailureReason uint8

// The reasons.
const (
	NotMaster      FailureReason = 1 + iota // nothing was sent: safe to try elsewhere
	OutcomeUnknown                          // it may yet be chosen, or never
)

// Proposed says where a request's value was proposed. A ballot proposes one value per
// instance: if the entry chosen there is of that ballot, it is this request's. Equal bytes
// prove nothing, for two clients may ask for the same.
type Proposed struct {
	RequestID RequestID
	Ballot    Ballot
	Instance  Instance
}

// Feed asks the host to send the chosen entries From..Through to a seat (fewer
// if they are many: a chunk), in an Entries message within Envelope.
type Feed struct {
	Envelope Envelope // addressed; Msg is nil and becomes *Entries
	From     Instance
	Through  Instance
	Commit   Instance
}
