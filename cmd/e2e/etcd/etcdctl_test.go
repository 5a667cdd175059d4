//go:build e2e

package etcd

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// prelude defines "lines N FILE", which waits until FILE has N lines. Transcripts use it to wait
// for the output of a background command.
const prelude = `lines() { until [ "$(cat "$2" 2>/dev/null | wc -l)" -ge "$1" ]; do sleep 0.05; done; }` + "\n"

// TestEtcdctlOutputMatchesTranscripts replays the files in testdata/transcripts. Lines that begin
// with "$ " are commands for one shell, and the other lines are their expected output.
func TestEtcdctlOutputMatchesTranscripts(t *testing.T) {
	harness.RequireTools(t, "bash", "xargs")
	etcdctl := etcdcluster.Etcdctl(t)
	binDir := t.TempDir()
	require.NoError(t, os.Symlink(etcdctl, filepath.Join(binDir, "etcdctl")))
	t.Setenv("PATH", binDir+string(os.PathListSeparator)+os.Getenv("PATH"))

	files, err := filepath.Glob("testdata/transcripts/*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, st := range comparedStores() {
		for _, file := range files {
			t.Run(st.name+"/"+strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
				transcript, err := os.ReadFile(file)
				require.NoError(t, err)
				assert.Equal(t, string(transcript), replay(t, st.start(t), string(transcript)))
			})
		}
	}
}

// replay runs the commands of a transcript, and returns the transcript of that session.
func replay(t *testing.T, c cluster, transcript string) string {
	var script strings.Builder
	script.WriteString(prelude)
	for line := range strings.Lines(transcript) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			fmt.Fprintf(&script, "cat <<'LINE'\n%sLINE\n%s", line, command)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-c", script.String())
	shell.Dir = t.TempDir()
	shell.Env = append(shell.Environ(), "ETCDCTL_ENDPOINTS="+strings.Join(c.Endpoints(), ","))
	// A background command may keep the output open after the shell has exited.
	shell.WaitDelay = time.Second
	output, err := shell.CombinedOutput()
	if err != nil {
		t.Logf("the shell ended with: %v", err)
	}
	return string(output)
}
