package admin

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// Moving to a new cluster is not advised while unreachable nodes could still restore the
// majority.
func TestVotes_AdviseHowToRestoreTheMajority(t *testing.T) {
	lost := "If they are lost, stop the surviving node and run arakoon cluster recover"
	missing := "Next: bring back the missing voters"
	for _, c := range []struct {
		n1, n2    core.Vote
		connected bool
		next      string
	}{
		{core.VoteCounts, core.VoteCounts, false, missing},
		{core.VoteNewDisk, core.VoteCounts, false, missing},
		{core.VoteNewDisk, core.VoteDamaged, true, "wait while the damaged logs are repaired"},
		{core.VoteNewDisk, core.VoteNewDisk, true, lost},
		{core.VoteNewDisk, core.VoteNewDisk, false, lost},
		{core.VoteNewDisk, core.VoteCounts, true, "one more failure stops updates"},
	} {
		st := &replica.Status{}
		st.Name = "n0"
		st.Votes = []replica.VoterStatus{{Name: "n0", Vote: core.VoteCounts}, {Name: "n1", Vote: c.n1}, {Name: "n2", Vote: c.n2}}
		require.Contains(t, countVotes(st, func(string) bool { return c.connected }).String(), c.next, "%+v", c)
	}
}

func TestVotes_NameAnUndecidedInstance(t *testing.T) {
	st := &replica.Status{Undecided: &core.Undecided{Instance: 17}}
	st.Votes = []replica.VoterStatus{{Name: "n0", Vote: core.VoteDamaged}, {Name: "n1", Vote: core.VoteDamaged}}
	require.Contains(t, countVotes(st, allConnected).String(), "arakoon cluster recover --skip 17")
	st.Undecided.MayHold = []string{"n2"}
	require.Contains(t, countVotes(st, allConnected).String(), "Next: bring back n2")
}

// The section to which the advice for a lost majority refers must exist.
func TestVotes_NameASectionThatExists(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operations/recovery.md")
	require.NoError(t, err)
	text := votes{All: 3, Left: 1, Needed: 2}.String()
	section := regexp.MustCompile(`see "(.+)" in docs/operations/recovery.md`).FindStringSubmatch(text)
	require.Len(t, section, 2, text)
	require.Contains(t, string(page), "\n## "+section[1]+"\n")
}
