package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Package core accepts all roles that the swarm draws, and no seed can lose a node that it needs.
func TestSwarmedRolesAreValid(t *testing.T) {
	for seed := range uint64(3000) {
		o := config.Swarm(seed)
		w := NewWorld(seed, o, choice.Schedule(nil))
		cfg := w.Nodes[0].Config().Core
		cfg.Incarnation = core.Incarnation{1}
		require.NoError(t, cfg.Validate(), "seed %d", seed)
		require.True(t, o.Viable(o.Voters(), 0), "seed %d", seed)
		require.False(t, o.Viable(o.Voters(), o.Voters()), "seed %d", seed)
	}
}

func TestOnlyPermittedVotersWithDataAreEligible(t *testing.T) {
	o := config.Options{Nodes: 5, Learners: 0b10000, Witnesses: 0b00010}
	require.Equal(t, core.SeatSet(0b01101), o.Eligible(o.Voters()))
	o.Masters = 0b10110
	require.Equal(t, core.SeatSet(0b00100), o.Eligible(o.Voters()))
	require.True(t, o.Viable(o.Voters(), 0b00001))
	require.False(t, o.Viable(o.Voters(), 0b00100), "nobody may lead")
	require.False(t, o.Viable(o.Voters(), 0b01011), "no majority")
	o = config.Options{Nodes: 3, Datacentres: 2, Rule: "locality"}
	require.True(t, o.Viable(o.Voters(), 0b100))
	require.False(t, o.Viable(o.Voters(), 0b010), "dc1 is gone")
}
