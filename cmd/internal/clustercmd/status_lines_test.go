package clustercmd

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
)

func TestStatusDescribesTheArchive(t *testing.T) {
	node := func(name string, b *clusterinfo.BackupStatus) nodeStatus {
		return nodeStatus{report: &clusterinfo.Membership{Source: name, Serving: b.Active, Health: &clusterinfo.Health{Backup: b}}}
	}
	lines := func(all ...nodeStatus) []string { return clusterLines(diagnose(all), &config.Config{}, all) }
	at := func(instance uint64) clusterinfo.BackupPoint {
		return clusterinfo.BackupPoint{Instance: instance, Time: time.Date(2026, 3, 1, 14, 0, int(instance), 5e8, time.UTC)}
	}
	master := node("a", &clusterinfo.BackupStatus{State: "running", Active: true, Listed: true, Archived: at(40), LagSeconds: 0.5,
		Restorable:   []clusterinfo.BackupRange{{From: at(10), To: at(20)}, {From: at(30), To: at(40)}},
		LastGap:      &clusterinfo.BackupGap{After: at(20), Before: at(30), Reason: "the logs were too short"},
		LastVerified: clusterinfo.FullBackup{BackupPoint: at(30), Bytes: 100, VerifiedAt: at(31).Time}})
	unmounted := &clusterinfo.BackupStatus{State: "blocked", Problem: "no marker"}

	require.Equal(t, []string{
		"backup: running, archived up to instance 40, 0.5 s behind",
		"restorable: 2026-03-01T14:00:10.5Z (instance 10) to 2026-03-01T14:00:20.5Z (instance 20)",
		"restorable: 2026-03-01T14:00:30.5Z (instance 30) to 2026-03-01T14:00:40.5Z (instance 40)",
		"last gap: after 2026-03-01T14:00:20.5Z (instance 20), before 2026-03-01T14:00:30.5Z (instance 30): the logs were too short",
		"last verification: 2026-03-01T14:00:31.5Z, of the full backup at instance 30 (100 B)",
	}, lines(node("b", unmounted), master))
	require.Contains(t, lines(node("b", unmounted))[0], "no master reports on the archive")
}

func TestStatusPromisesNoPromotionToAFencedNode(t *testing.T) {
	lines := func(fenced bool) []string {
		c := &diagnosis.Cluster{Local: &clusterinfo.Membership{}, Nodes: []diagnosis.Report{{
			Member:   clusterinfo.Member{Name: "a", Note: "promoted soon"},
			Response: &clusterinfo.Membership{Fenced: fenced, Health: &clusterinfo.Health{}},
		}}}
		return nodeLines(c, make([]nodeStatus, 1))
	}
	require.Equal(t, []string{"a: promoted soon"}, lines(false))
	require.Empty(t, lines(true))
}

func TestStatusNamesTheReasonForMissingColumns(t *testing.T) {
	withDigest := admin.StatusPage{Store: admin.StorePage{ContentDigest: "1"}}
	for want, s := range map[string]nodeStatus{
		"admin_port is not set":     {adminErr: adminclient.ErrNoAdminPort},
		"only local connections":    {adminErr: adminclient.ErrLoopbackOnly},
		"failed: refused":           {adminErr: errors.New("refused")},
		"the read role on all keys": {},
		"cannot read its store":     {page: withDigest},
	} {
		require.Contains(t, s.whyWithoutData(), want)
	}
}

func TestStatusDoesNotBlameTheAdminPortForANodeThatHasJustStarted(t *testing.T) {
	lines := func(master string, fromAdminPort bool) []string {
		report := &clusterinfo.Membership{Source: "a", Cluster: "5a0c91e7", Master: master, Health: &clusterinfo.Health{},
			Members: []clusterinfo.Member{{Name: "a", Voter: true, Votes: true}}}
		c := &diagnosis.Cluster{Local: report, Nodes: []diagnosis.Report{{Member: report.Members[0], Response: report}}}
		return nodeLines(c, []nodeStatus{{fromAdminPort: fromAdminPort}})
	}
	require.Empty(t, lines("", true))
	require.Len(t, lines("", false), 1)
	require.Len(t, lines("a", true), 1, "the caller lacks the role")
}

func TestReadiness_IsNeverAssumedWithoutTheAdminPort(t *testing.T) {
	evaluate := func(failedChecks []string) error {
		s := &nodeStatus{report: &clusterinfo.Membership{Health: &clusterinfo.Health{FailedChecks: failedChecks}}}
		_, err := new(readiness).evaluate(t.Context(), nil, nil, nil, s)
		return err
	}
	require.NoError(t, evaluate([]string{}))
	require.ErrorIs(t, evaluate([]string{"lag"}), errNotReady)
	require.ErrorIs(t, evaluate(nil), errNotReady, "a report without the results of the checks")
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
