package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// newSoloLearner returns n0 without a member ID, because the genesis lists a different disk for it.
func newSoloLearner(t *testing.T) *solo {
	cfg, g := soloConfig(), soloGenesis()
	g.Voters[0].Incarnation = Incarnation{9}
	n, err := New(cfg, Restored{Genesis: g, Adopted: 0b111}, 1000)
	require.NoError(t, err)
	require.Equal(t, RoleLearner, n.Role())
	return &solo{t: t, n: n, now: 1000, g: g}
}

// A peer that treats this disk as a voter receives a response that it has no vote.
func TestAcceptor_ANonVoterPromisesAcceptsAndGrantsNothing(t *testing.T) {
	for _, m := range []Message{
		&PreVote{B: b1, From: 1}, &Prepare{B: b1, From: 1}, &Heartbeat{B: b1, Round: 1, Period: testLease, First: 1},
		&Accept{B: b1, First: 1, From: 1, Values: []Value{val("x")}},
	} {
		s := newSoloLearner(t)
		s.hear(1, m)
		require.Equal(t, []Message{&Nack{B: b1, Reason: RefusedNotVoter}}, messages(s.eff.SendAfterSync), "%T", m)
		require.Nil(t, sent[*PreVoteGranted](s.eff.Send))
		require.Nil(t, sent[*HeartbeatReply](s.eff.Send))
		require.False(t, s.eff.Save || len(s.eff.Append) > 0, "%T", m)
		require.Zero(t, s.n.lease.grantEnd, "%T", m)
	}
}

func messages(envs []Envelope) (list []Message) {
	for _, e := range envs {
		list = append(list, e.Msg)
	}
	return list
}

// A ballot below the promise is rejected. For the promised ballot, a pre-vote is too late, and a
// Prepare is treated as a repetition.
func TestAcceptor_ResponsesToBallotsAroundItsPromise(t *testing.T) {
	low, high := Ballot{b2.Round - 1, 3}, Ballot{b2.Round + 1, 3}
	nack := func(b Ballot) Message { return &Nack{B: b, Reason: RefusedPromised, Promised: b2} }
	for _, c := range []struct{ say, want Message }{
		{&PreVote{B: low, From: 1}, nack(low)},
		{&PreVote{B: b2, From: 1}, nack(b2)},
		{&PreVote{B: high, From: 1}, &PreVoteGranted{B: high}},
		{&Prepare{B: low, From: 1}, nack(low)},
		{&Prepare{B: b2, From: 1}, &Promise{B: b2, From: 1}},
		{&Prepare{B: high, From: 1}, &Promise{B: high, From: 1}},
		{&Heartbeat{B: low, Round: 1, Period: testLease, First: 1}, nack(low)},
	} {
		s := newSolo(t, Restored{HardState: HardState{Promised: b2}})
		s.hear(2, c.say)
		require.Equal(t, []Message{c.want}, messages(append(s.eff.Send, s.eff.SendAfterSync...)), "%+v", c.say)
	}
}

// Accepts that overtake each other are accepted in order, each once.
func TestAccept_TheOrderOfArrivalDoesNotMatter(t *testing.T) {
	want := []Entry{{1, b1, val("1")}, {2, b1, val("2")}, {3, b1, val("3")}, {4, b1, val("4")}}
	for _, order := range [][]Instance{{1, 2, 3, 4}, {4, 3, 2, 1}, {3, 2, 4, 1}, {2, 4, 3, 1}, {4, 2, 4, 2, 3, 1}, {3, 1, 3, 4, 2, 4}} {
		s := newSolo(t, Restored{})
		appended := 0
		for _, i := range order {
			s.hear(1, &Accept{B: b1, First: 1, From: i, Values: []Value{want[i-1].Value}})
			appended += len(s.eff.Append)
		}
		require.Equal(t, want, s.n.acceptor.suffix(1), "%v", order)
		require.Equal(t, len(want), appended, "%v: what is held needs no second record", order)
		require.Empty(t, s.n.acceptor.parked, "%v", order)
	}
}

// An entry that arrives again while it is buffered after a gap is accepted only once.
func TestAccept_AParkedEntryThatArrivesAgainIsAcceptedOnce(t *testing.T) {
	s := newSolo(t, Restored{})
	s.hear(1, &Accept{B: b1, First: 1, From: 2, Values: []Value{val("2")}})
	s.hear(1, &Accept{B: b1, First: 1, From: 1, Values: []Value{val("1"), val("2"), val("3")}})
	require.Len(t, s.eff.Append, 3)
	require.Equal(t, &Accepted{B: b1, Through: 3}, sent[*Accepted](s.eff.SendAfterSync))
}

// If the master's first proposal is above entries that the voter holds in another ballot, the vote
// covers only the master's proposals.
func TestAccept_VotesFromTheBallotsFirstInstanceOn(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b1, LongestLease: testLease}, Entries: []Entry{{1, b1, val("1")}, {2, b1, val("2")}}})
	s.wait(2 * testLease)
	s.hear(2, &Accept{B: b2, First: 3, Commit: 2, From: 3, Values: []Value{val("3"), val("4")}})
	require.Equal(t, &Accepted{B: b2, Through: 4}, sent[*Accepted](s.eff.SendAfterSync))
	require.Zero(t, s.n.Commit(), "what it holds below is of another ballot")
	s.synced()
	s.hear(2, &Heartbeat{B: b2, Round: 1, Period: testLease, First: 3, Commit: 2})
	require.Equal(t, Instance(4), sent[*HeartbeatReply](s.eff.Send).Last)
}

func TestAccept_IsLimitedToTwiceTheWindowOfTheGenesis(t *testing.T) {
	g := soloGenesis()
	g.Alpha = 3
	n, err := New(soloConfig(), Restored{Genesis: g, Adopted: 0b111}, 1000)
	require.NoError(t, err)
	s := &solo{t: t, n: n, now: 1000, g: g}
	for i := range Instance(10) {
		s.hear(1, &Accept{B: b1, First: 1, From: i + 1, Values: []Value{val("x")}})
	}
	require.Equal(t, Instance(6), s.n.Last())
}

// Nothing is proposed before every initial voter has adopted the genesis.
func TestAccept_ProvesThatEverybodyAdoptedTheGenesis(t *testing.T) {
	g := soloGenesis()
	n, err := New(soloConfig(), Restored{Genesis: g, Adopted: 0b001}, 1000)
	require.NoError(t, err)
	s := &solo{t: t, n: n, now: 1000, g: g}
	require.Equal(t, []string{"n1", "n2"}, n.Missing())
	s.hear(1, &Accept{B: b1, First: 1, From: 1, Values: []Value{val("x")}})
	s.synced()
	require.Empty(t, n.Missing())
}

// A node that starts with a genesis that lists it has adopted that genesis, even if the record of
// the adoption was lost in a power loss or later.
func TestRestart_ANodeThatHoldsTheGenesisHasAdoptedIt(t *testing.T) {
	n, err := New(soloConfig(), Restored{Genesis: soloGenesis(), Adopted: 0b110}, 1000)
	require.NoError(t, err)
	require.Empty(t, n.Missing())
}

// A chosen instance is not accepted again, and the master is notified that it is chosen.
func TestAccept_AChosenInstanceIsNotAcceptedAgain(t *testing.T) {
	for _, c := range []struct {
		from   Instance
		chosen bool
		held   int
	}{{6, true, 0}, {7, true, 1}, {8, false, 2}} {
		s := newSolo(t, Restored{HardState: HardState{Promised: b1, Commit: 7}})
		s.hear(1, &Accept{B: b1, First: 1, From: c.from, Values: []Value{val("x"), val("y")}})
		require.Equal(t, c.chosen, sent[*Chosen](s.eff.Send) != nil, "%+v", c)
		require.Len(t, s.eff.Append, c.held, "%+v", c)
		require.Equal(t, c.held > 0, sent[*Accepted](s.eff.SendAfterSync) != nil, "%+v", c)
	}
}
