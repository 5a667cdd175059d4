package core

import (
	"math"
	"time"
)

// HardState is the fixed-size part of a node's durable state. It is stored in the header of every
// TLog batch, so it can be recovered from the last intact batch alone.
type HardState struct {
	Promised Ballot
	// Commit is the commit index. Every entry that this node holds up to Commit has the chosen
	// value. It is safe for the stored index to lag behind the real one.
	Commit Instance
	// LongestLease is the longest period of any lease that this node has granted and that may still
	// be in use, excluding the margin for clock drift. It is 0 if the node has never granted a
	// lease. After a restart, it determines how long the node assumes that an earlier grant may
	// still be valid. It decreases when the node grants a shorter period in a higher ballot.
	LongestLease time.Duration
}

// RecordKind identifies the type of a Record.
type RecordKind uint8

// The kinds of log records.
const (
	RecordAccepted RecordKind = 1 // an accepted entry, with its Value in Bytes
	// RecordGenesis holds the cluster's bootstrap record, encoded by EncodeGenesis.
	RecordGenesis RecordKind = 2
	// RecordAdopted holds the set of initial voters that are known to have stored the bootstrap
	// record, as a little-endian uint64.
	RecordAdopted RecordKind = 3
	// RecordSetting contains the output of EncodeSetting in Bytes. It supersedes earlier records of
	// the same kind.
	RecordSetting RecordKind = 4
	// RecordForgotten records that this disk was rolled back to an older copy, and may have lost
	// promises and entries above Instance. The node must never vote again under a member ID up to
	// Ballot.Member. If Ballot.Member is 0, the record applies to the ID that the genesis assigned
	// to the node.
	RecordForgotten RecordKind = 130
	// RecordHealed records that the node has recovered from log corruption. All entries above
	// Instance that may have been lost are now chosen and stored again, so the log no longer
	// reports that corruption.
	RecordHealed RecordKind = 131
)

// Record is an item that a Node asks the host to append to the TLog.
type Record struct {
	Kind     RecordKind
	Instance Instance // set for RecordAccepted, RecordForgotten and RecordHealed
	Ballot   Ballot   // set for RecordAccepted and RecordForgotten
	Bytes    []byte
}

// Entry is a value that was accepted for an instance, together with the ballot in which it was
// accepted.
type Entry struct {
	Instance Instance
	Ballot   Ballot
	Value    Value
}

// Restored is the durable state that the host recovers at startup and passes to New.
type Restored struct {
	HardState
	Genesis *Genesis // the cluster's bootstrap record, or nil if the node has not joined one
	Adopted SeatSet  // initial voters that are known to have stored the genesis
	Setting []byte   // the newest encoded Setting, or nil if there is none
	// Applied is the last instance that is durable in the state machine. It must not exceed Commit.
	Applied Instance
	// Fence is the fence of the state machine after instance Applied (see LogState).
	Fence Ballot
	// UnverifiedCopy is the result of Snapshotter.UnverifiedCopy.
	UnverifiedCopy bool
	// Dissenters holds the disks of the last stored result of Node.Dissenters.
	Dissenters []Incarnation
	// Committed is the value chosen at instance Commit, or nil if the log does not hold it.
	Committed Value
	// Earlier holds the values chosen at the instances before Commit, newest first and without gaps. The host
	// supplies as many as a Window covers, if the log holds them.
	Earlier []Value
	// Quiet is the number of instances at the end of the committed log that are known to be control entries.
	Quiet Instance
	// Entries contains the accepted entry with the highest ballot for each instance above Commit,
	// in ascending order and without gaps.
	Entries []Entry
	// Unknown lists the entries that may have been lost to corruption. It is in ascending
	// order of instance. Chosen, Tail and LostThrough are set only if it is not empty.
	Unknown []Unknown
	// Chosen is the highest instance that the log proves to be chosen. Every entry up to Chosen that
	// the log can still return has the chosen value.
	Chosen Instance
	// Tail contains the intact entries above Chosen that are not in Entries, in ascending order.
	// Any other instance up to Reach is lost.
	Tail []Entry
	// LostThrough is the highest instance that a lost batch may have contained, or 0 if there is no
	// such bound.
	LostThrough Instance
	// Reach is the highest instance that this node is known to have accepted. It can lie beyond the
	// end of Entries, which stops at the first corrupt entry.
	Reach Instance
	// Forgotten reports whether the log records that this disk was rolled back to an older copy.
	// ForgottenID is the highest member ID that such a rollback has invalidated.
	Forgotten   bool
	ForgottenID MemberID
	// Joins reports that the state machine was created with a different log directory. In that case
	// a cluster may already exist even if the state is empty, so this node takes no part in a
	// bootstrap.
	Joins bool
	// Solitude is the last stored result of Node.Solitude.
	Solitude Solitude
}

// Unknown describes an entry that may have been lost to log corruption. The node may have accepted
// a value for Instance in a ballot up to Ballot, so it must never report that instance as empty.
//
// If Ballot is MaxBallot, the extent of the loss is unknown. The node may then have accepted values
// for Instance and any later instance, in any ballot up to its promise.
type Unknown struct {
	Instance Instance
	Ballot   Ballot
}

// MaxBallot is the highest possible ballot. In an Unknown, it marks a loss of unknown extent.
var MaxBallot = Ballot{Round: math.MaxUint64, Member: math.MaxUint32}

// MaxInstance is the highest valid instance. It is unreachable in practice and low enough to rule
// out overflow.
const MaxInstance = Instance(1) << 62
