package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A non-member may know the names of the cluster and of its nodes. It doesn't know the
// incarnation of this disk, so nothing that it says of itself gets onto it.
func TestNonMember_CannotBootstrapAnEmptyDisk(t *testing.T) {
	forged := soloGenesis()
	forged.Voters[0].Incarnation = Incarnation{66}
	for _, to := range []Incarnation{{}, {66}, {1}} {
		n, err := New(soloConfig(), Restored{}, 1000)
		require.NoError(t, err)
		eff := n.Step(2000, Deliver{Envelope{From: 1, To: 0, FromInc: Incarnation{2}, ToInc: to, Msg: &Identity{Genesis: forged}}})
		require.Equal(t, to == Incarnation{1}, len(eff.Append) > 0, "a genesis for incarnation %v reaches the disk of %v", to, n.cfg.Incarnation)
	}
}

// A chunk is a response: a node that this very disk didn't ask can't have one.
func TestNonMember_CannotSupplyASnapshot(t *testing.T) {
	s := newSolo(t, Restored{})
	env := s.from(1, &SnapshotChunk{Instance: 9, Begin: true, Done: true})
	require.Len(t, s.step(Deliver{env}).Relay, 1)
	env.ToInc = Incarnation{}
	require.Empty(t, s.step(Deliver{env}).Relay)
}

// Only a voter was ever told what this node holds, so only one can say that it forgot it.
func TestNonMember_CannotTakeAVoteAway(t *testing.T) {
	s := newSolo(t, Restored{})
	env := s.from(1, &Identity{Genesis: s.g, Adopted: 0b111, Acked: Acknowledged{B: b2, Through: 9}})
	env.FromInc = Incarnation{66}
	s.step(Deliver{env})
	require.Equal(t, VoteCounts, s.n.Vote())
	env.FromInc = Incarnation{2}
	s.step(Deliver{env})
	require.Equal(t, VoteForgotten, s.n.Vote())
}

// The cluster goes on to a version once all nodes support it, and never back: a node that isn't the
// node says nothing about that.
func TestNonMember_CannotRaiseTheVersion(t *testing.T) {
	s := newSolo(t, Restored{})
	s.hear(1, &Nack{Promised: b1})
	env := s.from(1, &Probe{})
	env.ToInc, env.Version = Incarnation{}, Version
	s.step(Deliver{env})
	require.Equal(t, OldestVersion, s.n.learner.peers[1].protocol.version)
}
