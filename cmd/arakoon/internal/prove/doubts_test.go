package prove

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// West has b, which c in north replaces by an entry in instance 10: from 30 on, with updates through 14.
func TestCheckSettings_GoesByTheVotersOfTheLog(t *testing.T) {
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
		p := &Proof{Rule: g.Rule, Base: c.base, Through: c.through, nodes: []*openedNode{
			{name: "b", opened: &tlog.Opened{Incarnation: core.Incarnation{2}}},
			{name: "c", opened: &tlog.Opened{Incarnation: core.Incarnation{3}, Restored: core.Restored{Forgotten: c.forgotten != 0, ForgottenID: c.forgotten}}}}}
		if c.base >= 10 {
			p.setting = core.SettingAfter(nil, 10, change)
		}
		p.checkSettings(c.dc, g, map[core.Instance]core.Entry{10: {Value: change}})
		require.Equal(t, c.want == "", p.Complete(), "%s: %v", c.name, p.Doubts)
		require.Contains(t, strings.Join(p.Doubts, "\n"), c.want, c.name)
	}
}
