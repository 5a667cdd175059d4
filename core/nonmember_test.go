package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A non-member may know the names of the cluster and of its nodes. It does not know the incarnation
// of this disk, so none of its messages is recorded there.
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

// A chunk is a response, so it is accepted only from a node that this disk has asked.
func TestNonMember_CannotSupplyASnapshot(t *testing.T) {
	s := newSolo(t, Restored{})
	env := s.from(1, &SnapshotChunk{Instance: 9, Begin: true, Done: true})
	require.Len(t, s.step(Deliver{env}).Relay, 1)
	env.ToInc = Incarnation{}
	require.Empty(t, s.step(Deliver{env}).Relay)
}

// This node acknowledges entries only to voters, so only a voter can report that it has lost them.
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

// The cluster version rises irreversibly once all nodes support it, so messages that only use a
// member's name must not count.
func TestNonMember_CannotRaiseTheVersion(t *testing.T) {
	s := newSolo(t, Restored{})
	s.hear(1, &Nack{Promised: b1})
	env := s.from(1, &Probe{})
	env.ToInc, env.Version = Incarnation{}, nextVersion
	s.step(Deliver{env})
	require.Equal(t, OldestVersion, s.n.learner.peers[1].protocol.version)
}
