package backupcmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func TestBackup_PrefersAFollowerThatHasCaughtUpAndSkipsWitnesses(t *testing.T) {
	health := map[string]*clusterinfo.Health{
		"behind":         {Role: "follower", Applied: 9, Behind: true},
		"cut off":        {Role: "asking", Applied: 9},
		"master":         {Role: "master", Applied: 9},
		"slower":         {Role: "follower", Applied: 7},
		"faster":         {Role: "follower", Applied: 8},
		"witness":        {Role: "follower", Applied: 9},
		"listed witness": {Role: "follower", Applied: 9},
	}
	nodes := []config.Node{{Name: "down"}, {Name: "behind"}, {Name: "cut off"}, {Name: "master"}, {Name: "slower"}, {Name: "faster"},
		{Name: "witness", Witness: true}, {Name: "listed witness"}}
	membership := &clusterinfo.Membership{Members: []clusterinfo.Member{{Name: "listed witness", Witness: true}}}
	var order []string
	for _, n := range rankForBackup(nodes, membership, func(name string) *clusterinfo.Health { return health[name] }) {
		order = append(order, n.Name)
	}
	require.Equal(t, []string{"faster", "slower", "master", "cut off", "behind", "down"}, order)
}
