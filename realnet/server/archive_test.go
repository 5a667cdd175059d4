package server

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// newArchivingTrio starts one node with an admin port for each destination.
func newArchivingTrio(t *testing.T, destinations ...string) *trio {
	return newTrio(t, len(destinations), func(i int, c *Config) {
		c.BackupDestination = destinations[i]
		c.AdminListener = nettest.Listen(t, "127.0.0.1:0")
	})
}

// backUp sends POST /backup to node i and returns the last line of the response.
func (tr *trio) backUp(i int) (report admin.BackupReport) {
	lines := strings.Split(strings.TrimSpace(tr.adminRequest(i, http.MethodPost, "/backup")), "\n")
	require.NoError(tr.t, json.Unmarshal([]byte(lines[len(lines)-1]), &report))
	return report
}

// requireShippedBackupMetrics checks that page has every backup metric that the alert rules and the
// dashboard use.
func requireShippedBackupMetrics(t *testing.T, page string) {
	for _, file := range []string{"alerts.yml", "dashboard.json"} {
		text, err := os.ReadFile("../../docs/deploy/" + file)
		require.NoError(t, err)
		names := regexp.MustCompile(`\barakoon_backup_[a-z_]+`).FindAllString(string(text), -1)
		require.NotEmpty(t, names, file)
		for _, name := range names {
			require.Regexp(t, "\n"+name+"[ {]", page, "%s uses this metric", file)
		}
	}
}

func TestArchive_OnlyTheMasterTakesAndReportsBackups(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	tr := newArchivingTrio(t, dir, dir, dir)
	tr.write(0, 10)
	master := tr.master()
	follower := (master + 1) % 3
	require.Equal(t, core.ReasonNotMaster.String(), tr.backUp(follower).Reason)
	_, body := post(t, tr.servers[follower], "ricky", "/backup/init")
	require.True(t, strings.HasPrefix(body, core.ReasonNotMaster.String()), body)

	report := tr.backUp(master)
	require.Empty(t, report.Error)
	require.FileExists(t, filepath.Join(dir, report.Backup.Object))
	require.False(t, report.Backup.VerifiedAt.IsZero())
	tr.await("the status shows the backup", func() bool {
		b := tr.servers[master].admin.BriefPage().Backup
		return b.LastVerified.Object == report.Backup.Object && len(b.Restorable) == 1
	})
	tr.logged("verified a full backup")
	require.Contains(t, tr.adminRequest(follower, http.MethodGet, "/"), "<dt>last verification</dt><dd>2")
	requireShippedBackupMetrics(t, tr.adminRequest(master, http.MethodGet, "/metrics"))
	metrics := tr.adminRequest(follower, http.MethodGet, "/metrics")
	require.Contains(t, metrics, `arakoon_backup_state{state="standby"} 1`)
	require.NotContains(t, metrics, "arakoon_backup_restorable")
}

func TestArchive_ASeparateDirectoryIsReportedWithoutItsPath(t *testing.T) {
	t.Parallel()
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	tr := newArchivingTrio(t, dirs...)
	master := tr.master()
	i := (master + 1) % 3
	follower := tr.servers[i]
	tr.await("the follower misses the marker", func() bool { return follower.Status().Archive.WrongMarker })
	require.FileExists(t, filepath.Join(dirs[master], archive.MarkerName))
	files, err := os.ReadDir(dirs[i])
	require.NoError(t, err)
	require.Empty(t, files)

	tr.logged("the marker file of the backup destination is missing or different", dirs[i])
	require.Contains(t, follower.admin.BriefPage().Backup.Problem, dirs[i])
	require.Contains(t, tr.adminRequest(i, http.MethodGet, "/metrics"), "arakoon_backup_wrong_marker 1")
	require.Contains(t, tr.adminRequest(master, http.MethodGet, "/"), follower.cfg.Name+" reports: the marker file")
	public, err := json.Marshal(follower.admin.Membership())
	require.NoError(t, err)
	require.Contains(t, string(public), `"wrong_marker":true`)
	require.NotContains(t, string(public), dirs[i], "any client can request this report")
}

func TestArchive_ADestinationThatHangsDelaysNeitherClientsNorShutdown(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		<-r.Context().Done()
	}))
	defer server.Close()
	tr := newArchivingTrio(t, "s3://backups?region=here&endpoint="+server.URL)
	tr.await("a request hangs", func() bool { return requests.Load() > 0 })
	tr.write(0, 10)
	tr.stop(0)
}

func TestArchive_RequestsNeedADestination(t *testing.T) {
	t.Parallel()
	tr := newArchivingTrio(t, "")
	master := tr.master()
	require.Contains(t, tr.backUp(master).Error, "set backup_destination")
	require.Nil(t, tr.servers[master].admin.BriefPage().Backup)
	require.NotContains(t, tr.adminRequest(master, http.MethodGet, "/metrics"), "arakoon_backup_interval_seconds")
}
