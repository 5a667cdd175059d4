//go:build e2e

package backup

import (
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// releaseWithoutReadIndex is release 0.1.0, whose followers cannot determine whether they are
// current.
const releaseWithoutReadIndex = "bf408179"

func TestBackupsAreCurrentDuringAnUpgrade(t *testing.T) {
	current := harness.Binary(t)
	c, master := harness.StartCluster(t, localcluster.Options{Binary: harness.BinaryAt(t, releaseWithoutReadIndex)})
	t.Setenv("ARAKOON_CONFIG", c.ConfigPath())
	file := filepath.Join(harness.Dir(t), "backup")
	run := func(wantCode int, args ...string) string {
		t.Helper()
		cmd := exec.Command(current, args...)
		out, _ := cmd.CombinedOutput() // the exit code is checked
		require.Equal(t, wantCode, cmd.ProcessState.ExitCode(), "%v: %s", args, out)
		return string(out)
	}
	keys := 0
	requireCurrent := func(args ...string) {
		t.Helper()
		keys++
		run(0, "set", fmt.Sprint("key", keys), "value")
		run(0, args...)
		require.Contains(t, run(0, "backup", "verify", file), fmt.Sprintf(" %d keys", keys))
	}
	var followers []string
	for _, name := range c.Names() {
		requireCurrent("node", "backup", name, file)
		if name != master {
			followers = append(followers, name)
		}
	}
	require.Contains(t, run(5, "backup", "create", file), "use arakoon node backup")
	require.Contains(t, run(1, "load", "--unlock-etcd", "--yes"), "upgrade the nodes")

	upgraded := followers[0]
	require.NoError(t, c.Stop(upgraded))
	c.Use(upgraded, current)
	require.NoError(t, c.Start(upgraded))
	require.NoError(t, harness.Poll(t.Context(), time.Minute, func() error { return c.Ready(t.Context(), upgraded) }))
	requireCurrent("backup", "create", file)
	for _, name := range followers {
		host, port, err := net.SplitHostPort(c.Address(name))
		require.NoError(t, err)
		requireCurrent("--backup-db", c.Config().ClusterID, host, port, file)
	}

	// Each follower in turn is the only node that responds.
	require.NoError(t, c.Signal(upgraded, syscall.SIGSTOP))
	require.NoError(t, c.Kill(master))
	slices.Reverse(followers)
	for k, name := range followers {
		require.NoError(t, c.Signal(followers[1-k], syscall.SIGSTOP))
		require.NoError(t, c.Signal(name, syscall.SIGCONT))
		require.Contains(t, run(5, "node", "backup", name, file, "--timeout", "3s"), "--allow-stale")
		require.Contains(t, run(0, "node", "backup", name, file, "--timeout", "3s", "--allow-stale", "--force"), "possibly stale")
	}
	require.NoError(t, c.Signal(followers[0], syscall.SIGCONT))
}
