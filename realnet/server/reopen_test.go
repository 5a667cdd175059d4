package server

import (
	"crypto/rand"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// openFilesUnder returns the files under dir that this process has open.
func openFilesUnder(t *testing.T, dir string) (paths []string) {
	links, err := filepath.Glob("/proc/self/fd/*")
	require.NoError(t, err)
	for _, link := range links {
		path, _ := os.Readlink(link) // the descriptor may have been closed since
		if rel, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(rel) {
			paths = append(paths, path)
		}
	}
	return paths
}

func (tr *trio) adminRequest(i int, method, path string) string {
	request, err := http.NewRequestWithContext(tr.t.Context(), method, "http://"+tr.servers[i].AdminAddr().String()+path, nil)
	require.NoError(tr.t, err)
	request.Header.Set(admin.ClusterHeader, "ricky")
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	require.NoError(tr.t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(tr.t, err)
	require.Equal(tr.t, http.StatusOK, response.StatusCode, "%s", body)
	return string(body)
}

func TestServer_ARollbackStopsTheClusterUntilItIsRecovered(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 3, nil)
	tr.write(0, 10)
	tr.converged(10)
	copies := []string{t.TempDir(), t.TempDir()}
	// All nodes restart, because a master that kept running would repeat a lost proposal only with its next heartbeat.
	for i := range 3 {
		tr.stop(i)
	}
	for i, dir := range copies {
		require.NoError(t, os.CopyFS(dir, os.DirFS(tr.configs[i].Home)))
	}
	for i := range 3 {
		tr.start(i)
	}
	tr.write(10, 100)
	tr.converged(100)
	for i := range 3 {
		tr.stop(i)
	}
	for i, dir := range copies {
		tr.configs[i].Home = dir
		tr.start(i)
	}
	tr.write(200, 205)
	tr.configs[2].AdminListener = nettest.Listen(t, "127.0.0.1:0")
	tr.start(2)
	for _, s := range tr.servers {
		tr.await("the stop", func() bool { return s.admin.BriefPage().Membership.Health.StoppedByConflict() })
	}
	require.Contains(t, tr.adminRequest(2, http.MethodGet, "/statusz"), "two conflicting histories")
	history := func() *clusterinfo.History { return tr.servers[2].admin.BriefPage().Membership.Health.History }
	require.Zero(t, core.DecodeBranch(history().Branch).Sum, "the checksum would reveal the last value")
	tr.await("the time of the last update", func() bool { return !history().UpdatedAt.IsZero() })

	tr.stop(0)
	tr.recoverFrom(0)
	tr.start(0)

	// A node that a conflict has stopped keeps its files and reports them.
	const unmerged = `arakoon_incidents{kind="unmerged_history"} 1`
	tr.await("the incident", func() bool { return strings.Contains(tr.adminRequest(2, http.MethodGet, "/metrics"), unmerged) })
	require.Contains(t, tr.adminRequest(2, http.MethodGet, "/"), "unmerged history")
	require.FileExists(t, filepath.Join(tr.configs[2].Home, "n2.db"))
	tr.adminRequest(2, http.MethodPost, "/acknowledge")
	require.NotContains(t, tr.adminRequest(2, http.MethodGet, "/metrics"), unmerged)
	tr.logged("incidents of n2 unmerged_history")
}

// recoverFrom starts a new cluster from the files of the stopped server i.
func (tr *trio) recoverFrom(i int) {
	c := tr.configs[i]
	require.NoError(tr.t, c.Prepare())
	files, err := c.Files()
	require.NoError(tr.t, err)
	plan, err := recovery.Examine(recovery.Options{ClusterID: c.ClusterID, Sources: []recovery.Source{{Files: files}},
		Survivor: core.Member{Name: c.Name, Address: c.Nodes.Find(c.Name).LogAddress()}})
	require.NoError(tr.t, err)
	defer plan.Close()
	_, err = plan.Execute(time.Now(), func(p []byte) { _, _ = rand.Read(p) })
	require.NoError(tr.t, err)
}

// requireRejoinAfterReopen reopens server i when it asks for that, and requires that it has renamed its files.
func (tr *trio) requireRejoinAfterReopen(i int, suffix string) {
	t := tr.t
	old := tr.servers[i]
	tr.awaitClosed("the node stops in order to be reopened", old.Done())
	home := tr.configs[i].Home
	require.Empty(t, openFilesUnder(t, home))
	require.NoError(t, old.Close())
	next, ok := old.Successor()
	require.True(t, ok, "%v", old.Err())
	tr.configs[i] = next
	tr.start(i)
	s := tr.servers[i]
	require.Same(t, old.cfg.pageCache, s.cfg.pageCache, "a reopen must not allocate a second page cache")
	require.Same(t, old.cfg.events, s.cfg.events, "a reopen must keep the events of the status page")
	tr.await("the node votes again", func() bool { return s.Status().Vote == core.VoteCounts })
	tr.await("the data", func() bool { return s.admin.StatusPage(false).KeyCount == 11 })
	for _, name := range []string{"log/ID", next.Name + ".db", "head/" + HeadFile} {
		require.FileExists(t, filepath.Join(home, name+suffix))
	}
}

func TestServeAlone_EndsTheWaitAndAnOldMemberRejoinsAfterAReopen(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 2, func(_ int, c *Config) {
		c.TLogDir = "log"
		c.TLXDir = "archive"
		c.HeadDir = "head"
		c.TLogMaxEntries = 4
	})
	tr.write(0, 10)
	tr.converged(10)
	require.NoError(t, tr.servers[1].WriteHead(nil, func(float64) {}))
	incarnation := tr.servers[1].Status().Incarnation
	tr.stop(1)
	tr.stop(0)
	tr.recoverFrom(0)
	tr.configs[0].AdminListener = nettest.Listen(t, "127.0.0.1:0")
	tr.start(0)
	s := tr.servers[0]
	tr.pass(2 * nettest.LeasePeriod)
	health := s.admin.BriefPage().Membership.Health
	require.Equal(t, []string{"n1"}, health.AwaitedVoters)
	require.Equal(t, 1, health.JoinsNeeded)

	code, body := post(t, s, "other", "/serve-alone")
	require.Equal(t, http.StatusForbidden, code, body)
	require.False(t, s.Status().Serving)
	tr.adminRequest(0, http.MethodPost, "/serve-alone")
	tr.write(10, 11)
	tr.logged(`msg=audit order="serve alone"`)
	code, body = post(t, s, "ricky", "/serve-alone")
	require.Equal(t, http.StatusConflict, code, body)
	require.Contains(t, body, "not waiting for voters")

	tr.start(1)
	tr.requireRejoinAfterReopen(1, replica.AsideSuffix("before-"+s.Status().Cluster.String(), incarnation))
}
