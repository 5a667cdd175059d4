//go:build e2e

package security

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// The tests in this file cover the other users of a node's machine.

// TestDevRefusesDirectoryOfAnotherUser prepares the default directory of "arakoon dev" as another
// user. Without the defence, that user gets the CA's key, and a node appends its log messages to a
// file of that user's choice.
func TestDevRefusesDirectoryOfAnotherUser(t *testing.T) {
	harness.RequireRoot(t, "to create files of another user")
	binary := harness.Binary(t)
	for name, foreign := range map[string]string{
		"the directory":      "real",
		"a link to it":       "arakoon-dev",
		"its parent":         ".",
		"a directory inside": "real/cluster-tls",
		"a link inside":      "real/arakoon_0/arakoon_0.log",
	} {
		t.Run(name, func(t *testing.T) {
			tmp := harness.Dir(t)
			victim := filepath.Join(harness.Dir(t), "victim")
			require.NoError(t, os.WriteFile(victim, nil, 0o600))
			require.NoError(t, os.MkdirAll(filepath.Join(tmp, "real/cluster-tls"), 0o755))
			require.NoError(t, os.MkdirAll(filepath.Join(tmp, "real/arakoon_0"), 0o755))
			require.NoError(t, os.Symlink("real", filepath.Join(tmp, "arakoon-dev")))
			require.NoError(t, os.Symlink(victim, filepath.Join(tmp, "real/arakoon_0/arakoon_0.log")))
			require.NoError(t, os.Lchown(filepath.Join(tmp, foreign), nobody, nobody))

			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			dev := exec.CommandContext(ctx, binary, "dev")
			dev.Env = append(os.Environ(), "TMPDIR="+tmp)
			dev.Cancel = func() error { return dev.Process.Signal(os.Interrupt) }
			output, err := dev.CombinedOutput()

			require.Error(t, err)
			require.Contains(t, string(output), filepath.Join(tmp, foreign)+" belongs to another user")
			require.NoFileExists(t, filepath.Join(tmp, "real/cluster-tls/ca.key"))
			appended, err := os.ReadFile(victim)
			require.NoError(t, err)
			require.Empty(t, appended)
		})
	}
}

func TestReadablePrivateKeyIsReportedAndNotInherited(t *testing.T) {
	const warning = "other users can read the private key"
	cluster, node := harness.StartCluster(t, localcluster.Options{Nodes: 1, TLS: true})
	ca, err := cluster.Authority()
	require.NoError(t, err)
	arakoon := func(args ...string) string {
		output, err := exec.CommandContext(t.Context(), harness.Binary(t), append(args, "--config", cluster.ConfigPath())...).CombinedOutput()
		require.NoError(t, err, "%s", output)
		return string(output)
	}
	awaitWarning := func(want bool) {
		require.NoError(t, harness.Poll(t.Context(), 5*time.Second, func() error {
			if status := harness.Status(t, cluster.ConfigPath()); strings.Contains(status, warning) != want {
				return errors.New(status)
			}
			if want && !containsText(cluster.LogPath(node), warning) {
				return errors.New("the node has not logged the warning")
			}
			return nil
		}))
	}
	require.NotContains(t, harness.Status(t, cluster.ConfigPath()), warning)
	for _, mode := range []os.FileMode{0o644, 0o640} {
		require.NoError(t, os.Chmod(ca.KeyPath(node), mode))
		awaitWarning(true)

		arakoon("tls", "issue", node, "--force")
		info, err := os.Stat(ca.KeyPath(node))
		require.NoError(t, err)
		require.Equal(t, os.FileMode(0o600), info.Mode().Perm())
		awaitWarning(false)
	}
}
