package core

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// long returns a value of the given size in bytes.
func long(bytes int) Value { return val(strings.Repeat("x", bytes-len(val("")))) }

// narrow returns n0 with a limit of a thousand bytes on its undecided values.
func narrow(t *testing.T, r Restored) *solo {
	s := newSolo(t, r)
	s.n.cfg.FlightBytes = 1000
	return s
}

// Eight large undecided updates once made every promise too large to send, so that no master could
// be elected.
func TestMaster_KeepsUndecidedValuesWithinTheSizeOfAPromise(t *testing.T) {
	s := narrow(t, Restored{}).reign()
	require.True(t, s.n.Fits(40_000), "beside nothing")
	s.step(Propose{RequestID: 1, Value: long(40_000)})
	require.Empty(t, s.eff.Failed)
	require.Positive(t, s.n.FreeSlots())
	require.False(t, s.n.Fits(100), "a new master would have to propose both within a lease period")
	s.step(Propose{RequestID: 2, Value: long(100)})
	require.Equal(t, []Failure{{2, NotMaster}}, s.eff.Failed)

	s.synced()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: 2, Commit: 1})
	s.step(Propose{RequestID: 3, Value: long(700)})
	require.True(t, s.n.Fits(300))
	require.False(t, s.n.Fits(301))
}

// The values in the promises of two voters may together exceed the size of one message.
func TestMaster_ProposesAgainInPieces(t *testing.T) {
	s := narrow(t, Restored{})
	s.lead(Entry{1, b1, long(40_000)}, Entry{2, b1, long(900)}, Entry{3, b1, long(800)})
	for i, left := range []int{1, 1, 2} { // the barrier is proposed together with the last value
		require.Len(t, sent[*Accept](s.eff.Send).Values, left)
		s.synced()
		s.hear(1, &Accepted{B: s.n.Ballot(), Through: Instance(i) + 1})
	}
}

func TestAcceptor_KeepsUndecidedBytesWithinTheSizeOfAPromise(t *testing.T) {
	s := narrow(t, Restored{Entries: []Entry{{1, b1, long(100)}, {2, b1, long(700)}, {3, b1, long(700)}}})
	s.hear(2, &Accept{B: b2, First: 1, From: 1, Values: []Value{long(40_000), long(800), long(699)}})
	require.Equal(t, []Ballot{b2, b1, b1}, []Ballot{s.n.acceptor.accepted[0].ballot, s.n.acceptor.accepted[1].ballot, s.n.acceptor.accepted[2].ballot})
	s.synced()

	again := &Accept{B: b2, First: 1, Commit: 1, From: 2, Values: []Value{long(800), long(699)}}
	s.hear(2, again)
	require.Equal(t, &Accepted{B: b2, Through: 3, Commit: 1}, sent[*Accepted](s.eff.SendAfterSync), "what is chosen takes no space")
	s.hear(2, &Accept{B: b2, First: 1, Commit: 1, From: 4, Values: []Value{long(10)}})
	require.Equal(t, Instance(3), s.n.Last())
	s.hear(2, &Accept{B: b2, First: 1, Commit: 1, From: 4, Values: []Value{long(10), WaiverValue(Waiver{})}})
	require.Equal(t, Instance(5), s.n.Last(), "nothing is chosen before a waiver is")
}

// Entries that are buffered after a gap have the same memory limit as accepted entries, and are
// discarded when the ballot ends.
func TestAcceptor_ParksNoMoreBytesThanItMayAccept(t *testing.T) {
	s := narrow(t, Restored{HardState: HardState{Promised: b1}})
	for i := Instance(9); i > 1; i-- {
		s.hear(1, &Accept{B: b1, First: 1, From: i, Values: []Value{long(700)}})
	}
	parked := s.n.acceptor.parked
	require.Len(t, parked, 2)
	s.hear(2, &Accept{B: b2, First: 1, From: 1, Values: []Value{val("x")}})
	require.Empty(t, s.n.acceptor.parked)
	require.Equal(t, make([]Entry, 2), parked)
}
