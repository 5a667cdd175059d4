//go:build e2e && linux

package system

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// startTimeout limits the time from the start of a cluster to its first update.
const startTimeout = 30 * time.Second

// cluster is a local cluster that a test operates through the command line.
type cluster struct {
	*localcluster.Cluster
	t      *testing.T
	binary string
}

// newCluster configures a cluster, but starts no node.
func newCluster(t *testing.T, nodes int, settings ...localcluster.Setting) *cluster {
	return &cluster{
		Cluster: harness.NewCluster(t, localcluster.Options{Nodes: nodes, Settings: settings}),
		t:       t,
		binary:  harness.Binary(t),
	}
}

// startCluster starts a new cluster and sets the key "a" to "1".
func startCluster(t *testing.T, nodes int, settings ...localcluster.Setting) *cluster {
	c := newCluster(t, nodes, settings...)
	c.startAll()
	return c
}

// startAll starts the nodes that are not running, and sets the key "a" to "1".
func (c *cluster) startAll() {
	c.t.Helper()
	require.NoError(c.t, harness.StartAll(c.Cluster))
	c.waitWritable()
}

// waitWritable waits until it can set the key "a" to "1".
func (c *cluster) waitWritable() {
	c.t.Helper()
	c.waitForSuccess(startTimeout, "set", "a", "1")
}

// waitForSuccess repeats an arakoon command until it succeeds.
func (c *cluster) waitForSuccess(timeout time.Duration, args ...string) {
	c.t.Helper()
	waitFor(c.t, timeout, func() error {
		if out, status := c.run(args...); status != 0 {
			return fmt.Errorf("arakoon %v exits with status %d: %s", args, status, out)
		}
		return nil
	})
}

// waitForFailure repeats an arakoon command until it fails with the given text in its output.
func (c *cluster) waitForFailure(timeout time.Duration, text string, args ...string) {
	c.t.Helper()
	waitFor(c.t, timeout, func() error {
		if out, status := c.run(args...); status == 0 || !strings.Contains(out, text) {
			return fmt.Errorf("arakoon %v should fail with %q, but exits with status %d: %s", args, text, status, out)
		}
		return nil
	})
}

func (c *cluster) waitHealthy(node string) {
	c.t.Helper()
	c.waitForSuccess(harness.Timeout, "node", "health", node)
}

// roles waits for a master, and returns its name and those of the other nodes.
func (c *cluster) roles() (master string, followers []string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 20*time.Second)
	defer cancel()
	master, err := c.WaitMaster(ctx)
	require.NoError(c.t, err)
	return master, slices.DeleteFunc(c.Names(), func(name string) bool { return name == master })
}

func (c *cluster) home(node string) string { return c.Config().Node(node).Home }

// serverArgs returns the command line that runs a node.
func (c *cluster) serverArgs(node string) []string {
	return []string{c.binary, "server", "--config", c.ConfigPath(), "--node", node}
}

// run runs an arakoon command, and returns its combined output and its exit status.
func (c *cluster) run(args ...string) (out string, status int) {
	c.t.Helper()
	return c.runProgram(nil, append([]string{c.binary}, args...)...)
}

// mustRun runs an arakoon command that must succeed, and returns its combined output.
func (c *cluster) mustRun(args ...string) string {
	c.t.Helper()
	out, status := c.run(args...)
	require.Zero(c.t, status, "arakoon %v: %s", args, out)
	return out
}

// runProgram is like run for any program.
func (c *cluster) runProgram(stdin []byte, argv ...string) (out string, status int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), harness.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), "ARAKOON_CONFIG="+c.ConfigPath())
	cmd.Stdin = bytes.NewReader(stdin)
	output, err := cmd.CombinedOutput()
	require.NotNil(c.t, cmd.ProcessState, "starting %v: %v", argv, err)
	return string(output), cmd.ProcessState.ExitCode()
}

// writeValues writes count incompressible values of size bytes, cycling through the given number
// of keys. Every update must succeed.
func (c *cluster) writeValues(count, size, keys int) {
	c.t.Helper()
	value := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(value) // It never fails.
	for i := range count {
		out, status := c.runProgram(value, c.binary, "--timeout", "20s", "set", fmt.Sprint("k", i%keys), "-")
		require.Zero(c.t, status, "update %d of %d failed: %s", i+1, count, out)
	}
}

// waitFor fails the test unless check returns nil within the timeout.
func waitFor(t *testing.T, timeout time.Duration, check func() error) {
	t.Helper()
	require.NoError(t, harness.Poll(t.Context(), timeout, check))
}

// mustExec runs a program that must succeed.
func mustExec(t *testing.T, program string, args ...string) {
	t.Helper()
	_, err := harness.Output("", program, args...)
	require.NoError(t, err)
}

// startProcess starts a process, and kills its process group when the test ends. If the test
// fails, it logs the output of the process.
func startProcess(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "output"))
	require.NoError(t, err)
	defer log.Close()
	if cmd.Stdout == nil {
		cmd.Stdout = log
	}
	if cmd.Stderr == nil {
		cmd.Stderr = log
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		// Once the test has waited for the process, its ID may belong to another one.
		if cmd.ProcessState == nil {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
			_ = cmd.Wait()
		}
		if t.Failed() {
			t.Logf("output of %v:\n%s", cmd.Args, readFile(t, log.Name()))
		}
	})
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}

// writeFile writes a file that every user can read, and creates its directory if necessary.
func writeFile(t *testing.T, path, content string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
}

// readDoc returns the content of a file below the repository's docs directory.
func readDoc(t *testing.T, name string) string {
	t.Helper()
	return readFile(t, filepath.Join(harness.Root(t), "docs", name))
}
