package members

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

func TestWhichNodesAreRequired(t *testing.T) {
	a := clusterinfo.Member{Name: "a", Voter: true, Datacentre: "west"}
	b := clusterinfo.Member{Name: "b", Voter: true, Datacentre: "east"}
	c := clusterinfo.Member{Name: "c", Voter: true, Datacentre: "east"}
	witness, learner := clusterinfo.Member{Name: "w", Voter: true, Witness: true}, clusterinfo.Member{Name: "l"}
	of := func(rule string, voters ...clusterinfo.Member) *clusterinfo.Membership {
		return &clusterinfo.Membership{Rule: rule, Voters: len(voters), Needed: len(voters)/2 + 1, Members: append(voters, learner)}
	}
	for _, k := range []struct {
		members                *clusterinfo.Membership
		name, onlyMaster, want string
	}{
		{of("majority", a, b, c), "a", "", ""},
		{of("majority", a, b, witness), "a", "", ""},
		{of("majority", a), "l", "", ""},
		{of("majority", a), "a", "", "it is the only voter"},
		{of("majority", a, b), "a", "", "a majority is 2 of the 2 voters"},
		{of("majority", a, b, c), "a", "a", "no other node may become master"},
		{of("majority", a, b, c), "b", "a", ""},
		{of("majority", a, witness, witness), "a", "", "no other node may become master"},
		{of("locality", a, b, c), "b", "", ""},
		{of("locality", a, b, c), "a", "", "it is the only voter of datacentre west, which every update needs"},
	} {
		require.Equal(t, k.want, whyRequired(k.members, k.name, k.onlyMaster), "%+v", k)
	}
}

func TestUnreachableVoterMakesStoppingUnsafe(t *testing.T) {
	ms := &clusterinfo.Membership{Source: "a", Members: []clusterinfo.Member{
		{Name: "a", Voter: true, Votes: true}, {Name: "b", Voter: true, Votes: true}, {Name: "c", Voter: true, Note: "unreachable"}}}
	require.EqualError(t, allVote(ms, otherVoters(ms, "b")), "c is not voting, according to a (unreachable)")
	require.NoError(t, allVote(ms, otherVoters(ms, "c")))
}
