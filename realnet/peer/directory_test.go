package peer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/peer/internal/route"
)

func TestDirectory_ARemovedNodeIsNoLongerDialled(t *testing.T) {
	e := oneEndpoint(t)
	p := e.Peer("n1")
	require.NotEmpty(t, p.candidates(route.File))
	e.SetDirectory(Directory{Cluster: core.Incarnation{1}, Seats: []core.Peer{{Name: "n0"}, {Name: "n1"}}})
	require.Empty(t, p.candidates(route.File), "it is no member of the bootstrapped cluster")
	e.SetDirectory(Directory{Cluster: core.Incarnation{1}, Seats: []core.Peer{{Name: "n0"}, {Name: "n2"}}})
	require.Error(t, p.ctx.Err(), "its goroutines outlive its seat")
}
