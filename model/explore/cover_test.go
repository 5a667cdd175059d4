package explore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/model/spec"
)

// Every step of the core in a small cluster is a step of the model, and the share of the model that
// it reaches is exact.
func TestCover_TheCoreStaysWithinTheModel(t *testing.T) {
	m := spec.Model{Config: spec.Config{Nodes: 3, Voters: 0b111, Standing: 2, MaxBallot: 2, MaxInst: 1, Window: 1, HoleFree: true}}
	b, err := ParseBounds(DefaultBounds(), "ballots=2,standers=2,values=0,crashes=0,slow=0")
	require.NoError(t, err)
	e, err := NewCover(b, &m)
	require.NoError(t, err)
	for e.Explore(1 << 20) {
	}
	require.Nil(t, e.Found())
	c := e.Covered(&m)
	require.Zero(t, c.Foreign)
	require.Equal(t, []int{1638, 717, 3557, 1220}, []int{c.States, c.Reached, c.Transitions, c.Taken})
}
