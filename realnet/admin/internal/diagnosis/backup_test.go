package diagnosis

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

func TestDiagnosis_ReportsTroubleWithContinuousBackup(t *testing.T) {
	backup := func(i int, b *client.BackupStatus) event {
		return health(i, func(h *client.Health) { h.Backup = b })
	}
	witness := func(c *Cluster) { c.Nodes[2].Witness = true }
	for _, row := range []struct {
		events []event
		first  string
	}{
		{[]event{backup(0, &client.BackupStatus{LagSeconds: 5, LastGap: &client.BackupGap{}})}, "The cluster is healthy"},
		{[]event{backup(2, nil), witness}, "The cluster is healthy"},
		{[]event{backup(2, nil)}, "No backups are taken while c is master"},
		{[]event{backup(1, &client.BackupStatus{Problem: "no marker. Next: mount it"})}, "b reports: no marker. Next: mount it"},
		{[]event{backup(0, &client.BackupStatus{LagSeconds: 11})}, "The backup archive is 11 s behind"},
		{[]event{backup(0, &client.BackupStatus{LastGap: &client.BackupGap{Open: true, After: client.BackupPoint{Instance: 7}}})}, "nothing after instance 7"},
	} {
		c := healthy(3)
		for i := range c.Nodes {
			backup(i, &client.BackupStatus{})(c)
		}
		for _, happen := range row.events {
			happen(c)
		}
		require.Contains(t, c.Findings()[0].String(), row.first)
	}
}
