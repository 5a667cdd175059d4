package diagnosis

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

func TestDiagnosis_ReportsTroubleWithContinuousBackup(t *testing.T) {
	backup := func(i int, b *clusterinfo.BackupStatus) event {
		return health(i, func(h *clusterinfo.Health) { h.Backup = b })
	}
	witness := func(c *Cluster) { c.Nodes[2].Witness = true }
	for _, row := range []struct {
		events []event
		first  string
	}{
		{[]event{backup(0, &clusterinfo.BackupStatus{LagSeconds: 5, LastGap: &clusterinfo.BackupGap{}})}, "The cluster is healthy"},
		{[]event{backup(2, nil), witness}, "The cluster is healthy"},
		{[]event{backup(2, nil)}, "No backups are taken while c is master"},
		{[]event{backup(1, &clusterinfo.BackupStatus{Problem: "no marker. Next: mount it"})}, "b reports: no marker. Next: mount it"},
		{[]event{backup(0, &clusterinfo.BackupStatus{LagSeconds: 11})}, "The backup archive is 11 s behind"},
		{[]event{backup(0, &clusterinfo.BackupStatus{LastGap: &clusterinfo.BackupGap{Open: true, After: clusterinfo.BackupPoint{Instance: 7}}})}, "nothing after instance 7"},
	} {
		c := healthy(3)
		for i := range c.Nodes {
			backup(i, &clusterinfo.BackupStatus{})(c)
		}
		for _, happen := range row.events {
			happen(c)
		}
		require.Contains(t, c.Findings()[0].String(), row.first)
	}
}
