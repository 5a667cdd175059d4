package spec

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Each guard of trace mode must reject a step that no other guard rejects. The guards of bounded
// models are covered by their state graphs: see arakoon-sim checks --guards.
func TestEveryTraceModeGuardHasACase(t *testing.T) {
	for _, act := range actions {
		for k := range act.guards {
			if g := &act.guards[k]; g.only == inRuns || act.all == nil {
				require.True(t, hasGuardCase(act, g), "%s.%s", act.Name, g.name)
			}
		}
	}
}

// Every guard of trace mode has an explanation, and all of its placeholders are filled in.
func TestEveryTraceModeGuardHasAnExplanation(t *testing.T) {
	for _, r := range guardCases {
		x := newScript()
		a := x.args(r.setup(x))
		explanation := x.s.Explain(r.act, r.guard, a)
		require.Regexp(t, `^[^{}]+ [^{}]+$`, explanation, "%s.%s", r.act.Name, r.guard)
	}
	for _, act := range actions {
		for _, g := range act.guards {
			if g.only != inModels && act != Tick && act != CatchUp && act != Collapse {
				require.NotEqual(t, g.name, Init(&Config{Nodes: 1, Runs: true}).Explain(act, g.name, &Args{}), act.Name)
			}
		}
	}
}

func TestEveryCaseNamesAGuard(t *testing.T) {
	names := Guards()
	for _, r := range guardCases {
		require.Contains(t, names, r.act.Name+"."+r.guard)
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
