package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

func TestVotes_ListTheVotersThatCannotVote(t *testing.T) {
	st := &replica.Status{}
	st.Name = "n0"
	st.Votes = []replica.VoterStatus{{Name: "n0", Vote: core.VoteCounts}, {Name: "n1", Vote: core.VoteNewDisk},
		{Name: "n2", Vote: core.VoteCounts}}
	require.Equal(t, "2 of 3 voters can vote (n1: new disk), and 2 are needed", countVotes(st, allConnected).String())
	require.Contains(t, countVotes(st, func(string) bool { return false }).String(),
		"(n1: new disk, n2: unreachable), and 2 are needed. Next: run arakoon status")
}

func TestVotes_NameAnUndecidedInstance(t *testing.T) {
	st := &replica.Status{Undecided: &core.Undecided{Instance: 17}}
	st.Votes = []replica.VoterStatus{{Name: "n0", Vote: core.VoteDamaged}, {Name: "n1", Vote: core.VoteDamaged}}
	require.Contains(t, countVotes(st, allConnected).String(), "arakoon cluster recover --skip 17")
	st.Undecided.MayHold = []string{"n2"}
	require.Contains(t, countVotes(st, allConnected).String(), "Next: bring back n2")
}
