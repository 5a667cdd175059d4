package core

import "time"

// HardState is the small part of a node's durable state. Every batch of the
// TLog carries it in its header, so that the last intact batch tells it all.
type HardState struct {
	Promised Ballot
	// Commit is the end of the chosen prefix that this node holds: every entry up
	// to it has the chosen value. A stale one is safe.
	Commit Instance
	// LongestLease is the longest lease period ever granted (margin not
	// included); it sets the restart quarantine. 0: never granted.
	LongestLease time.Duration
}

// RecordKind says what a Record holds.
type RecordKind uint8

// The kinds of records in a batch.
const (
	RecordAccepted RecordKind = 1 // Instance, Ballot, Bytes = Value
	RecordGenesis  RecordKind = 2 // Bytes = EncodeGenesis
	RecordAdopted  RecordKind = 3 // Bytes = SeatSet, 8 bytes little endian
	RecordSetting  RecordKind = 4 // Bytes = EncodeSetting; the newest counts
	// RecordForgotten: this disk is an older copy of itself. Promises that were made and
	// entries above Instance that were held are gone. It never votes again under a member id
	// up to Ballot.Member; 0: under the one that the genesis gave it.
	RecordForgotten RecordKind = 130
	// RecordHealed: damage may have taken entries above Instance, and everything through
	// the highest of them is chosen and held again. A log forgets that damage.
	RecordHealed RecordKind = 131
)

// Record is one item that a node asks its TLog to keep.
type Record struct {
	Kind     RecordKind
	Instance Instance // of RecordAccepted, RecordForgotten and RecordHealed
	Ballot   Ballot   // of RecordAccepted and RecordForgotten
	Bytes    []byte
}

// Entry is what an acceptor holds for one instance.
type Entry struct {
	Instance Instance
	Ballot   Ballot
	Value    Value
}

// Restored is what a TLog gives back to a node at its start.
type Restored struct {
	HardState
	Genesis *Genesis // nil: the directory is blank
	Adopted SeatSet  // the first voters known to have adopted the genesis
	Setting []byte   // the newest RecordSetting; nil: none
	// Applied is what the state machine durably executed; Commit is not below it.
	Applied Instance
	// Entries holds, above Commit, the entry of the highest ballot per instance,
	// ascending and without a hole.
	Entries []Entry
	// Unknown lists what damage may have taken. Not empty: the node votes for nothing until
	// it has learned everything through Reach.
	Unknown []Unknown
	// Reach is the highest instance that is known to have been accepted here, also behind
	// damage, where Entries end.
	Reach Instance
	// Forgotten: there is a RecordForgotten. ForgottenID is the highest member id in any.
	Forgotten   bool
	ForgottenID MemberID
	// Joins: the state machine was made beside another log. Even if it is empty a cluster may
	// exist, so none is founded with this node.
	Joins bool
}

// Unknown says that at Instance an entry in a ballot up to Ballot may have been
// accepted here and can't be read any more. It is never reported as empty. A ballot above
// the promise says that anything from Instance on may have been, in any ballot.
type Unknown struct {
	Instance Instance
	Ballot   Ballot
}
