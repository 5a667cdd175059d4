package explore

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

func nameOf(seat int) string { return fmt.Sprintf("n%d", seat) }

func incarnationOf(seat int) core.Incarnation { return core.Incarnation{byte(seat + 1)} }

// cluster returns the genesis and the list of nodes, which is the same in the configuration of
// every node.
func (b *Bounds) cluster() (*core.Genesis, []core.SeatConfig) {
	g := &core.Genesis{ClusterID: "explored", Cluster: core.Incarnation{0xc1}, Version: core.Version}
	g.Alpha, g.Delta = b.window()
	seats := make([]core.SeatConfig, b.seats())
	for k := range seats {
		seats[k] = core.SeatConfig{Name: nameOf(k), Learner: k >= b.Nodes}
		if b.Waivers > 0 {
			g.Rule = core.RuleLocality
			seats[k].Datacentre = datacentreOf(k)
		}
	}
	for k, s := range seats[:b.Nodes] {
		g.Voters = append(g.Voters, core.Voter{Name: s.Name, Seat: core.Seat(k), Member: core.MemberID(k + 1), Incarnation: incarnationOf(k), Datacentre: s.Datacentre})
	}
	return g, seats
}
