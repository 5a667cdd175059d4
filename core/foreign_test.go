package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// durable returns the state that a rejected message must not change.
func (s *solo) durable() []any {
	n := s.n
	return []any{n.identity.genesis.Cluster, n.Role(), n.Promised(), n.Commit(), n.Last(), n.lease.grant, n.lease.grantEnd, len(n.acceptor.parked)}
}

// unmoved checks that a message is rejected for the given reason and has no effect.
func (s *solo) unmoved(reason string, env Envelope) {
	before, drops := s.durable(), s.n.refusals[reason]
	s.step(Deliver{env})
	require.Equal(s.t, drops+1, s.n.refusals[reason], reason)
	require.Equal(s.t, before, s.durable(), reason)
	require.False(s.t, s.eff.Save, reason)
	require.Empty(s.t, s.eff.SendAfterSync, reason)
}

func (s *solo) from(seat Seat, m Message) Envelope {
	return Envelope{From: seat, To: 0, Cluster: s.g.Cluster, FromInc: Incarnation{byte(seat + 1)}, ToInc: Incarnation{1}, Msg: m}
}

func TestDeliver_MisaddressedMessagesAreRefused(t *testing.T) {
	s := newSolo(t, Restored{})
	for _, spoil := range []func(*Envelope){
		func(e *Envelope) { e.To = 1 },
		func(e *Envelope) { e.From = 3 },
		func(e *Envelope) { e.From = 0 },
		func(e *Envelope) { e.Msg = nil },
	} {
		env := s.from(1, &PreVote{B: b1, From: 1})
		spoil(&env)
		s.unmoved("wrong seat", env)
	}
}

func TestHeartbeat_AnInvalidPeriodIsNotGranted(t *testing.T) {
	s := newSolo(t, Restored{})
	for _, period := range []time.Duration{0, MinLease - 1, MaxLease + 1} {
		s.unmoved("lease period out of range", s.from(1, &Heartbeat{B: b1, Round: 1, Period: period}))
	}
}

func TestIdentity_AnotherIncarnationOfTheClusterIsRefused(t *testing.T) {
	s := newSolo(t, Restored{})
	other := soloGenesis()
	other.Cluster = Incarnation{78}
	env := s.from(1, &Identity{Genesis: other, Adopted: 0b111})
	env.Cluster = Incarnation{}
	s.unmoved("another history of this cluster", env)
}

// A promise that omits an instance, or reports one twice, must not count.
func TestPromise_WithHolesDoesNotElect(t *testing.T) {
	for _, m := range []Promise{
		{Unknown: []Unknown{{2, b1}}},
		{Unknown: []Unknown{{1, b1}}, Entries: []Entry{{1, b1, val("a")}}},
		{Entries: []Entry{{2, b1, val("b")}}},
		{Entries: []Entry{{1, b1, val("a")}, {3, b1, val("c")}}},
	} {
		s := newSolo(t, Restored{})
		s.wait(time.Minute)
		ask := sent[*PreVote](s.eff.Send)
		s.hear(1, &PreVoteGranted{B: ask.B})
		s.synced()
		m.B, m.From = ask.B, ask.From
		s.unmoved("promise with holes", s.from(1, &m))
		require.Equal(t, RoleCandidate, s.n.Role())
	}
}

// By P2c, a different value cannot be chosen in a ballot below that of this node's entry. The node
// keeps its entry, commits nothing, and stops.
func TestEntries_AnImpossibleChosenValueIsRefused(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b2}, Entries: []Entry{{1, b2, val("mine")}}})
	s.stoppedBy(s.from(1,
		&Entries{Commit: 2, Entries: []Entry{{1, b1, val("theirs")}, {2, b1, val("next")}}}))
	require.Zero(t, s.n.Commit())
}

// A master leaves its ballot if a Nack reports a higher commit index than its own.
func TestNack_OfAHigherCommitEndsTheMastership(t *testing.T) {
	s := newSolo(t, Restored{}).lead()
	s.synced()
	s.hear(2, &Nack{B: Ballot{0, 1}, Reason: RefusedGrant, Promised: s.n.Ballot(), Commit: 9})
	require.Equal(t, RoleMaster, s.n.Role(), "it is about another ballot")
	s.hear(2, &Nack{B: s.n.Ballot(), Reason: RefusedGrant, Promised: s.n.Ballot(), Commit: 9})
	require.NotEqual(t, RoleMaster, s.n.Role())
}

// Damage and waivers survive encoding and decoding, and every truncated encoding is rejected.
func TestState_DamageAndWaiversRoundTrip(t *testing.T) {
	s := newSoloOf(t, twoSites(), Restored{Setting: EncodeSetting(nil, waivedB(1)), Unknown: []Unknown{{4, b2}}, Chosen: 2, Tail: []Entry{{3, b2, val("tail")}}})
	s.n.locality.waiting = []waiverRequest{{instance: 3, requestID: 7}}
	s.n.proposer.carried = []Proposed{{5, b2, 3}, {6, b2, 4}}
	s.n.acceptor.parked = []Entry{{9, b2, val("parked")}}
	state, timers := s.n.AppendState(nil), s.n.AppendTimers(nil)
	fresh, err := New(s.n.cfg, Restored{}, 0)
	require.NoError(t, err)
	require.NoError(t, fresh.LoadState(state, timers))
	require.Equal(t, state, fresh.AppendState(nil))
	require.Equal(t, s.n.acceptor.damage, fresh.acceptor.damage)
	require.Equal(t, s.n.locality.waiting, fresh.locality.waiting)
	require.Equal(t, s.n.locality.setting, fresh.locality.setting)
	require.Equal(t, s.n.proposer.carried, fresh.proposer.carried)
	require.Equal(t, s.n.acceptor.parked, fresh.acceptor.parked)
	for cut := range state {
		require.Error(t, fresh.LoadState(state[:cut], timers), "cut at %d", cut)
	}
}
