package recovery

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

func TestSurvivingData_IsDispensableOnlyIfAMajorityIsIntact(t *testing.T) {
	data := SurvivingData{Node: "a", Cluster: core.Incarnation{1}, Chosen: 7}
	own := data.Cluster.String()
	other := core.Incarnation{2}.String()
	voter := func(node, cluster string) Response {
		return Response{Node: node, Cluster: cluster, Votes: true, Majority: 2, Applied: 7}
	}
	master := func(cluster string, applied core.Instance) Response {
		return Response{Node: "b", Cluster: cluster, Serving: true, Votes: true, Majority: 2, Applied: applied}
	}
	successor := func(applied core.Instance) Response {
		return Response{Node: "b", Cluster: other, Ancestors: []string{own}, Serving: true, Votes: true, Majority: 1, Applied: applied}
	}
	waiting := func(ancestors ...string) Response {
		return Response{Node: "b", Cluster: other, Ancestors: ancestors, AwaitsVoters: true, Votes: true, Majority: 1, Applied: 7}
	}
	for name, c := range map[string]struct {
		responses []Response
		want      error
	}{
		"intact majority":          {[]Response{master(own, 7), voter("c", own)}, nil},
		"successor":                {[]Response{successor(7)}, nil},
		"successor that is behind": {[]Response{successor(6)}, ErrOtherBranch},
		"successor that waits":     {[]Response{waiting(own)}, nil},
		"clone that waits":         {[]Response{waiting()}, ErrNoMajority},
		"silence":                  {nil, ErrNoMajority},
		"no master":                {[]Response{voter("b", own), voter("c", own)}, ErrNoMajority},
		"master with an old lease": {[]Response{master(own, 7)}, ErrNoMajority},
		"master at two addresses":  {[]Response{master(own, 7), master(own, 7)}, ErrNoMajority},
		"damaged peer":             {[]Response{master(own, 7), {Node: "c", Cluster: own}}, ErrNoMajority},
		"copy of this node":        {[]Response{master(own, 7), voter("a", own)}, ErrNoMajority},
		"peer of another cluster":  {[]Response{master(own, 7), voter("c", other)}, ErrNoMajority},
		"another cluster":          {[]Response{master(other, 7), voter("c", other)}, ErrOtherBranch},
		"majority rolled back":     {[]Response{master(own, 6), voter("c", own)}, ErrOtherBranch},
	} {
		_, err := data.Dispensable(c.responses)
		require.ErrorIs(t, err, c.want, name)
	}
}
