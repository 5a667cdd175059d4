package server

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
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

func TestServer_ASupersededNodeKeepsItsFilesRejoinsAndReportsTheIncident(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 3, func(_ int, c *Config) {
		c.TLogDir = "log"
		c.TLXDir = "archive"
		c.HeadDir = "head"
		c.TLogMaxEntries = 4
	})
	tr.write(0, 10)
	tr.converged(10)
	copies := []string{t.TempDir(), t.TempDir()}
	for i, dir := range copies {
		tr.stop(i)
		require.NoError(t, os.CopyFS(dir, os.DirFS(tr.configs[i].Home)))
		tr.start(i)
	}
	tr.write(10, 100)
	tr.converged(100)
	require.NoError(t, tr.servers[2].WriteHead(nil, func(float64) {}))
	suffix := replica.AsideSuffix("superseded", tr.servers[2].Status().Incarnation)
	for i := range 3 {
		tr.stop(i)
	}
	for i, dir := range copies {
		tr.configs[i].Home = dir
		tr.start(i)
	}
	tr.write(200, 205)

	tr.start(2)
	tr.awaitClosed("the node stops in order to be reopened", tr.servers[2].Done())
	home := tr.configs[2].Home
	require.Empty(t, openFilesUnder(t, home))
	require.NoError(t, tr.servers[2].Close())
	next, ok := tr.servers[2].Successor()
	require.True(t, ok, "%v", tr.servers[2].Err())
	next.AdminListener = nettest.Listen(t, "127.0.0.1:0")
	tr.configs[2] = next
	cache := tr.servers[2].cfg.pageCache
	events := tr.servers[2].cfg.events
	tr.start(2)
	require.Same(t, cache, tr.servers[2].cfg.pageCache, "a reopen must not allocate a second page cache")
	require.Same(t, events, tr.servers[2].cfg.events, "a reopen must keep the events of the status page")
	tr.converged(15)
	tr.await("the node votes again", func() bool { return tr.servers[2].Status().Vote == core.VoteCounts })
	for _, name := range []string{"log/ID", "n2.db", "head/" + HeadFile} {
		require.FileExists(t, filepath.Join(home, name+suffix))
	}

	require.Contains(t, tr.adminRequest(2, http.MethodGet, "/statusz"), suffix)
	require.Contains(t, tr.adminRequest(2, http.MethodGet, "/"), "acknowledged writes may have been lost")
	require.Contains(t, tr.adminRequest(2, http.MethodGet, "/metrics"), `arakoon_incidents{kind="writes_lost"} 1`)
	tr.adminRequest(2, http.MethodPost, "/acknowledge")
	require.Contains(t, tr.adminRequest(2, http.MethodGet, "/metrics"), `arakoon_incidents{kind="writes_lost"} 0`)
	nettest.Eventually(t, "the audit record", func() bool { return strings.Contains(tr.logs.String(), "incidents of n2 writes_lost") })
}
