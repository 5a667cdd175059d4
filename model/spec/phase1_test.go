package spec

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A restarted node responds to a Prepare a second time, with a higher commit index. The candidate
// may still win with the first response, which was in flight.
func TestAPromiseMadeAgainLeavesTheFirstOneUsable(t *testing.T) {
	s := Init(&Config{Nodes: 3, Voters: 0b111, Window: 8, HoleFree: true, Runs: true})
	b := MakeBallot(1, 2)
	s.nodes[2].mb, s.nodes[2].com = b, 7
	for _, com := range []Inst{5, 9} {
		s.send(0, &reply{kind: replyPromise, b: b, i: com})
	}
	from, who := s.promised(2, 0b001)
	require.Equal(t, Set(0b001), who)
	require.Len(t, from, 1)
	require.Equal(t, Inst(5), from[0].com)
}
