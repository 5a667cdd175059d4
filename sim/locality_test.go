package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

func TestLocalityExcusesWhatAMajorityWaives(t *testing.T) {
	l, g := sites()
	waive := core.WaiverValue(core.Waiver{Datacentre: "dc1", Waived: true})
	restore := core.WaiverValue(core.Waiver{Datacentre: "dc1"})
	put := func(i core.Instance, v core.Value, seats ...core.Seat) {
		for _, seat := range seats {
			g.Note(i, oracle.DigestOf(v), v)
			require.Nil(t, g.Record(seat, i, oracle.Ballot(1, 1), oracle.DigestOf(v)))
		}
	}
	put(1, core.Value("x"), 0, 2)
	put(2, waive, 0, 2)
	require.Nil(t, l.Acknowledged(0, 2))
	put(3, core.Value("y"), 0, 2)
	require.Nil(t, l.Acknowledged(0, 3))
	put(4, restore, 0, 2)
	put(5, core.Value("z"), 0, 2)
	v := l.Acknowledged(0, 5)
	require.NotNil(t, v)
	require.Contains(t, v.Text, "instance 4")
	l.Opts.Rule = "majority"
	require.Nil(t, l.Acknowledged(0, 5))
}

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

func TestEligibleNodesAreVotersThatServeDataAndAreAllowedTo(t *testing.T) {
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
