package spec

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Guards without a case are covered by the state graphs: see arakoon-sim checks --guards.
func TestEveryCaseIsRejectedOnlyByItsGuard(t *testing.T) {
	for _, c := range guardCases {
		k := slices.IndexFunc(c.act.guards, func(g guard) bool { return g.name == c.guard })
		require.NotEqual(t, -1, k, "%s.%s does not exist", c.act.Name, c.guard)
		require.True(t, c.isSoleObstacle(c.act.guards[k].id), "%s.%s", c.act.Name, c.guard)
	}
}

// Disabling a guard changes the state graph of a small model.
func TestDisablingAGuardChangesTheGraph(t *testing.T) {
	for _, m := range Models {
		if m.Name == "ORlease" {
			for k := range acceptGuards {
				if g := &acceptGuards[k]; g.name == "ballot" {
					require.True(t, m.differs(g.id))
				}
			}
			require.False(t, m.differs(0))
		}
	}
}
