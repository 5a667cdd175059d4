package core

import (
	"encoding/hex"
	"fmt"
	"time"
)

// Instance is the number of a consensus instance, that is, an index into the transaction log. The
// original Arakoon calls it i. The first instance is 1, so 0 precedes every entry.
type Instance uint64

// MemberID identifies a voter within a cluster, together with the promises that the voter has made.
// IDs are never reused. A node whose disk was wiped or rolled back has lost its promises, so it
// rejoins under a new ID. The zero value means that a node is not a voter.
type MemberID uint32

// Seat is the index of a node in the local peer table (see seats.go). Messages are addressed by
// Seat. Different processes may assign different indexes to the same node.
type Seat uint8

// NoSeat is the Seat value that refers to no node.
const NoSeat Seat = 255

// MaxSeats is the maximum number of nodes in the peer table, including learners.
const MaxSeats = 64

// Incarnation is a random identifier that is assigned to a TLog directory or a cluster when it is
// created. The zero value means that the incarnation is unknown.
type Incarnation [16]byte

// IsZero reports whether the incarnation is unknown.
func (i Incarnation) IsZero() bool { return i == Incarnation{} }

// String returns the first four bytes in hexadecimal, which is enough to distinguish incarnations
// in practice.
func (i Incarnation) String() string { return hex.EncodeToString(i[:4]) }

// Ballot identifies one attempt by a proposer to become master. The Paxos papers call it a proposal
// number. Ballots are totally ordered, first by Round and then by Member. The zero Ballot is lower
// than all others.
type Ballot struct {
	Round  uint64
	Member MemberID
}

// Less reports whether b is lower than c.
func (b Ballot) Less(c Ballot) bool {
	return b.Round < c.Round || b.Round == c.Round && b.Member < c.Member
}

// IsZero reports whether b is the zero Ballot.
func (b Ballot) IsZero() bool { return b == Ballot{} }

// String formats the ballot as "round.member".
func (b Ballot) String() string { return fmt.Sprintf("%d.%d", b.Round, b.Member) }

// Time is a reading of the local monotonic clock, in nanoseconds. Readings from different nodes or
// different process lifetimes cannot be compared.
type Time int64

// Never is later than any clock reading. It is the deadline of a timer that is not set.
const Never Time = 1<<63 - 1

// Add returns the time t+d.
func (t Time) Add(d time.Duration) Time { return t + Time(d) }

// Sub returns the duration t-u.
func (t Time) Sub(u Time) time.Duration { return time.Duration(t - u) }

// Position is the sequence number of a log append that a Node has requested. It starts at 1 each
// time the Node is created. The log is durable up to position P if appends 1 through P would
// survive a power loss.
type Position uint64

// RequestID is an identifier that the host assigns to a proposal or an admin request. Zero means
// that there is no associated request.
type RequestID uint64

// SeatSet is a set of nodes, represented as a bitmap indexed by Seat.
type SeatSet uint64

// With returns a copy of s that also contains seat.
func (s SeatSet) With(seat Seat) SeatSet { return s | 1<<seat }

// Has reports whether seat is in the set.
func (s SeatSet) Has(seat Seat) bool { return seat < MaxSeats && s&(1<<seat) != 0 }

// Covers reports whether s is a superset of t.
func (s SeatSet) Covers(t SeatSet) bool { return s&t == t }
