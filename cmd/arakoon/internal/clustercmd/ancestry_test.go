package clustercmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/admin"
)

func TestStatus_DistinguishesAFormerClusterFromASecondOne(t *testing.T) {
	recovered := nodeStatus{fromAdminPort: true, page: admin.StatusPage{Name: "n0", Cluster: "bb", Ancestors: []string{"aa"}, Serving: true}}
	with := func(p admin.StatusPage) []nodeStatus {
		p.Name = "n1"
		return []nodeStatus{recovered, {fromAdminPort: true, page: p}}
	}
	fenced := with(admin.StatusPage{Cluster: "aa", Fenced: true})
	require.NoError(t, checkOneCluster(fenced))
	require.Equal(t, []string{"cluster bb was recovered from aa", "n1 belongs to the former cluster aa and is fenced"}, ancestryLines(fenced))
	require.ErrorContains(t, checkOneCluster(with(admin.StatusPage{Cluster: "aa", Serving: true})), "stop the nodes of aa and keep their files")
	require.ErrorContains(t, checkOneCluster(with(admin.StatusPage{Cluster: "cc", Ancestors: []string{"aa"}})), "each may hold data that the other lacks")
}
