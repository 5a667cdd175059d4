package spec

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Node 3 votes from instance 3. It accepts instance 4 and crashes before it has responded and
// before its commit index is durable. It therefore restarts as a learner of the old configuration.
func TestANewVoterThatRestartsBeforeItsConfigurationMayRepeatItsVotes(t *testing.T) {
	b := MakeBallot(2, 0)
	for name, c := range map[string]struct {
		members  []int
		promised Ballot
		votes    bool
	}{
		"the new voter":                  {[]int{1, 2, 3, 4}, b, true},
		"a learner":                      {[]int{1, 2, 0, 0}, b, false},
		"another disk of the same voter": {[]int{1, 2, 3, 4}, 0, false},
	} {
		s := Init(&Config{Nodes: 4, Voters: 0b111, Window: 8, HoleFree: true, Runs: true})
		s.AddConfiguration(Configuration{At: 1, From: 3, Members: c.members})
		s.SetVoter(3, false)
		restartEffect(s, &Args{N: 3, I: 1, Pro: c.promised, Restored: []Entry{{MakeBallot(1, 0), 1}, {b, 2}, {b, 3}}})
		require.Equal(t, c.votes, s.voted(b, 4).Has(3), name)
	}
}
