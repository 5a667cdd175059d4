package scenario

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

func stageWith(voters, machines int) *stage.Stage {
	o := stage.Options(voters)
	spares(machines)(&o)
	return sim.NewStage(o)
}

// n0 still considers itself a voter, together with two nodes that no longer exist.
func TestMembers_ANodeThatMissedItsRemovalIsAddedAgain(t *testing.T) {
	s := stageWith(3, 1)
	bootWithLoad(s)
	s.Crash(s.Nodes[0])
	changeMembers(s, s.Nodes[3].NewMemberChange(core.MemberOpReplace, s.Nodes[0]))
	changeMembers(s, s.Nodes[1].NewMemberChange(core.MemberOpRemove, nil))
	changeMembers(s, s.Nodes[2].NewMemberChange(core.MemberOpRemove, nil))
	changeMembers(s, s.Nodes[0].NewMemberChange(core.MemberOpAdd, nil))
	require.True(t, s.OK(), s.Problem)
}

// The master has a fresh report of that disk, with the right digest. Making the lost disk the only
// voter would stop the cluster permanently.
func TestMembers_ADiskThatWasLostBeforeTheRequestGetsNoVote(t *testing.T) {
	s := stageWith(1, 1)
	s.Opts.Period = 2
	wr, spare := bootWithLoad(s), s.Nodes[1]
	wr.Stopped = true
	s.Wait(20)
	s.WipeDisk(spare)
	o := spare.NewMemberChange(core.MemberOpReplace, s.Nodes[0])
	s.ChangeMembers(o)
	s.Wait(20)
	s.StartNode(spare)
	awaitChange(s, o)
	require.True(t, s.OK(), s.Problem)
}
