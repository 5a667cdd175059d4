package scenario

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// These tests lead to the situations at a change of voters that random runs rarely reach, so that spec-step checks them.

func bootForChange(t *testing.T, voters int) (s *stage.Stage, m *cluster.Node) {
	t.Helper()
	o := stage.Options(voters)
	spares(0)(&o)
	s = sim.NewStage(o)
	m = s.Boot()
	require.NotNil(t, m, s.Problem)
	s.Wait(10)
	return s, m
}

// concealBoundary drops the messages from which the given nodes would learn that the last instance of the first epoch
// is chosen. If proposals is true, they still receive the proposals of the next epoch.
func concealBoundary(s *stage.Stage, from core.SeatSet, proposals bool) {
	s.Net.Drop = func(_, to core.Seat, msg core.Message) bool {
		boundary := s.Truth.Log.Newest().From
		if boundary == 0 || !from.Has(to) {
			return false
		}
		switch m := msg.(type) {
		case *core.Accept:
			return m.Commit+1 >= boundary && !(proposals && m.First >= boundary)
		case *core.Heartbeat:
			return m.Commit+1 >= boundary
		default:
			return isOneOf(msg, core.KindEntries, core.KindSnapshotOffer)
		}
	}
}

func TestBoundary_RemovalsKeepTheHighestMemberID(t *testing.T) {
	s, _ := bootForChange(t, 5)
	changeMembers(s, s.Nodes[4].NewMemberChange(core.MemberOpRemove, nil))
	changeMembers(s, s.Nodes[3].NewMemberChange(core.MemberOpRemove, nil))
	require.True(t, s.OK(), s.Problem)
	require.EqualValues(t, 5, s.Truth.Log.Members().LastID)
}

// A voter has every entry of its epoch, but has not committed the last ones when the next barrier arrives.
func TestBoundary_AVoterIgnoresTheProposalsOfTheNextEpoch(t *testing.T) {
	s, m := bootForChange(t, 4)
	behind := s.Others(m)[0]
	concealBoundary(s, behind.Self(), true)
	changeMembers(s, s.Others(m)[1].NewMemberChange(core.MemberOpRemove, nil))
	s.Wait(5)
	require.True(t, s.OK(), s.Problem)
	require.Equal(t, s.Truth.Log.Newest().From-1, behind.Ledger.Last)
	expectRecovery(t, s)
}

// Only the master enters the next epoch. The other voters then elect a master in the old one, with a higher ballot.
func TestBoundary_AVoterIgnoresALateMasterOfTheOldEpoch(t *testing.T) {
	s, m := bootForChange(t, 5)
	concealBoundary(s, s.Seats()&^m.Self(), false)
	s.ChangeMembers(s.Others(m)[0].NewMemberChange(core.MemberOpRemove, nil))
	s.Until("the boundary", 50, func() bool { return s.Status(m).Protocol.Setting.Members.Epoch != 0 })
	s.Net.Drop = func(from, _ core.Seat, msg core.Message) bool {
		return from == m.Seat || isOneOf(msg, core.KindAccepted)
	}
	s.Until("a higher ballot in the old epoch", 300, func() bool {
		late := s.NewestMaster()
		return late != nil && late != m && m.Ledger.Hard.Promised.Less(late.Ledger.Hard.Promised)
	})
	s.Wait(5)
	require.True(t, s.OK(), s.Problem)
	require.True(t, m.Ledger.Hard.Promised.Less(s.NewestMaster().Ledger.Hard.Promised))
	expectRecovery(t, s)
}
