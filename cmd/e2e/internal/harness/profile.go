package harness

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// ProfilesEnv is the environment variable that names the directory for [Profile].
const ProfilesEnv = "ARAKOON_E2E_PROFILES"

// Profile saves a CPU profile and a heap profile of each node every five seconds until the test ends,
// if [ProfilesEnv] is set. The files are named TEST/NODE-NUMBER.cpu and TEST/NODE-NUMBER.heap.
// "go tool pprof" adds up the profiles that it is given.
func Profile(t testing.TB, c *localcluster.Cluster) {
	t.Helper()
	if os.Getenv(ProfilesEnv) == "" {
		return
	}
	dir := filepath.Join(FromRoot(t, os.Getenv(ProfilesEnv)), t.Name())
	require.NoError(t, os.MkdirAll(dir, 0o755))
	ctx := t.Context()
	var nodes sync.WaitGroup
	t.Cleanup(nodes.Wait)
	for _, node := range c.Names() {
		save := func(ctx context.Context, page, file string) {
			profile, err := adminclient.Request(ctx, c.Config(), http.MethodGet, c.Config().Node(node), "/debug/pprof/"+page)
			if err != nil {
				_ = Sleep(ctx, time.Second) // The node may be restarting.
				return
			}
			assert.NoError(t, os.WriteFile(filepath.Join(dir, file), profile, 0o644))
		}
		nodes.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				save(ctx, "profile?seconds=5", fmt.Sprintf("%s-%04d.cpu", node, n))
				save(ctx, "heap", fmt.Sprintf("%s-%04d.heap", node, n))
			}
		})
	}
}
