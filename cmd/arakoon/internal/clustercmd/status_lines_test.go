package clustercmd

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

func TestStatusDescribesTheArchiveAndEveryNodesProblem(t *testing.T) {
	node := func(name string, b *clusterinfo.BackupStatus) (s nodeStatus) {
		s.page.Name = name
		s.page.Serving = b != nil && b.Active
		s.setHealth(&clusterinfo.Health{Backup: b})
		return s
	}
	at := func(instance uint64) clusterinfo.BackupPoint {
		return clusterinfo.BackupPoint{Instance: instance, Time: time.Date(2026, 3, 1, 14, 0, int(instance), 5e8, time.UTC)}
	}
	master := node("a", &clusterinfo.BackupStatus{State: "running", Active: true, Listed: true, Archived: at(40), LagSeconds: 0.5,
		Restorable:   []clusterinfo.BackupRange{{From: at(10), To: at(20)}, {From: at(30), To: at(40)}},
		LastGap:      &clusterinfo.BackupGap{After: at(20), Before: at(30), Reason: "the logs were too short"},
		LastVerified: clusterinfo.FullBackup{BackupPoint: at(30), Bytes: 100, VerifiedAt: at(31).Time}})
	unmounted := &clusterinfo.BackupStatus{State: "blocked", Problem: "no marker"}
	witness := node("w", nil)
	witness.page.Witness = true
	down := node("x", nil)
	down.err = errors.New("down")

	require.Equal(t, []string{
		"backup: running, archived up to instance 40, 0.5 s behind",
		"restorable: 2026-03-01T14:00:10.5Z (instance 10) to 2026-03-01T14:00:20.5Z (instance 20)",
		"restorable: 2026-03-01T14:00:30.5Z (instance 30) to 2026-03-01T14:00:40.5Z (instance 40)",
		"last gap: after 2026-03-01T14:00:20.5Z (instance 20), before 2026-03-01T14:00:30.5Z (instance 30): the logs were too short",
		"last verification: 2026-03-01T14:00:31.5Z, of the full backup at instance 30 (100 B)",
		"backup problem on b, c: no marker",
		"backup problem on d: no backup_destination is set, so no backups are taken during its time as master. Next: use the same backup_destination on every node",
	}, backupLines([]nodeStatus{node("b", unmounted), master, node("c", unmounted), node("d", nil), witness, down}))
	require.Contains(t, backupLines([]nodeStatus{node("b", unmounted)})[0], "no master reports on the archive")
	require.Empty(t, backupLines([]nodeStatus{node("d", nil), witness, down}))
}

func TestReadRuleLines_NameAFollowerThatWouldUseLeaseReads(t *testing.T) {
	all := []nodeStatus{
		{fromAdminPort: true, page: admin.StatusPage{Name: "a", Voter: true, Serving: true, ConfirmsReads: true}},
		{fromAdminPort: true, page: admin.StatusPage{Name: "witness", Voter: true, Witness: true}},
		{fromAdminPort: true, page: admin.StatusPage{Name: "learner"}},
	}
	require.Equal(t, []string{"reads: confirmed by a quorum"}, readRuleLines(all))

	all = append(all, nodeStatus{fromAdminPort: true, page: admin.StatusPage{Name: "b", Voter: true}})
	lines := readRuleLines(all)
	require.Len(t, lines, 2)
	require.Contains(t, lines[1], "as master, b would serve reads without a quorum")
}
