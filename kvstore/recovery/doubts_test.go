package recovery

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// West has b, which c in north replaces by an entry in instance 10: from 30 on, with updates through 14.
func TestDoubts_UseTheVotersRecordedInTheLog(t *testing.T) {
	g := &core.Genesis{Cluster: core.Incarnation{9}, Alpha: 4, Rule: core.RuleLocality, Voters: []core.Voter{
		{Name: "a", Member: 1, Incarnation: core.Incarnation{1}, Datacentre: "east"},
		{Name: "b", Seat: 1, Member: 2, Incarnation: core.Incarnation{2}, Datacentre: "west"}}}
	m := g.Membership()
	m.Instance, m.LastID = 10, 3
	m.Change = core.Change{From: 30, Removed: "b", Added: core.Member{Name: "c", ID: 3, Incarnation: core.Incarnation{3}, Datacentre: "north"}}
	change := core.MembersValue(0, m)
	for _, c := range []struct {
		name, dc      string
		base, through core.Instance
		forgotten     core.MemberID
		want          string
	}{
		{"before the change", "west", 9, 9, 0, ""},
		{"the change is accepted", "west", 9, 10, 0, "no voter of the cluster is in datacentre west, as of instance 30"},
		{"the change is chosen", "west", 10, 10, 0, "no voter of the cluster is in datacentre west, as of instance 30"},
		{"an update of the old voters may be missing", "north", 13, 13, 0, "no voter of the cluster is in datacentre north, as of instance 0"},
		{"only no-ops are", "north", 14, 14, 0, ""},
		{"behind the boundary", "north", 40, 40, 0, ""},
		{"rolled back", "north", 40, 40, 3, "older copy"},
		{"rolled back under an earlier id", "north", 40, 40, 2, ""},
	} {
		p := &Plan{Rule: g.Rule, Chosen: c.base, Through: c.through, genesis: g, sources: []*source{
			{log: &tlog.Salvaged{Node: "b", Incarnation: core.Incarnation{2}}},
			{log: &tlog.Salvaged{Node: "c", Incarnation: core.Incarnation{3}, RolledBack: c.forgotten != 0, Forgotten: c.forgotten}}}}
		if c.through > c.base {
			p.tail = []core.Value{change}
		}
		if c.base >= 10 {
			p.setting = core.SettingAfter(nil, 10, change)
		}
		doubts := p.Doubts(c.dc)
		require.Equal(t, c.want == "", len(doubts) == 0, "%s: %v", c.name, doubts)
		require.Contains(t, strings.Join(doubts, "\n"), c.want, c.name)
	}
}
