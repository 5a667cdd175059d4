package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// The reader of a node's output may exit, stall or run out of space. The node still starts, serves
// requests, and exits cleanly.
func TestANodeKeepsRunningWhenItsOutputsAreClosed(t *testing.T) {
	t.Parallel()
	for _, c := range shortCases(2, []struct {
		name string
		out  func(t *testing.T) *os.File
		sh   string // shell command that starts the node
	}{
		{name: "the reader has gone", out: func(t *testing.T) *os.File {
			r, w := pipe(t)
			require.NoError(t, r.Close())
			return w
		}},
		{name: "the reader has stopped", out: fullPipe},
		{name: "no space", out: func(t *testing.T) *os.File {
			f, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
			require.NoError(t, err)
			return f
		}},
		{name: "closed descriptors", out: func(*testing.T) *os.File { return nil }, sh: `exec "$@" <&- >&- 2>&-`},
	}...) {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			_, err := oneNode(t, dir)
			require.NoError(t, err)
			config := filepath.Join(dir, "one.ini")
			text, err := os.ReadFile(config)
			require.NoError(t, err)
			// An unknown option causes a warning before any other output.
			require.NoError(t, os.WriteFile(config, append(text, "log_sinks = console:\nfrobnicate = 1\n"...), 0o600))
			if c.sh == "" {
				c.sh = `exec "$@"`
			}
			node := exec.Command("sh", "-c", c.sh, "sh", "arakoon", "server", "--config", config, "--node", "n0")
			if out := c.out(t); out != nil {
				node.Stdout, node.Stderr = out, out
				defer func() { require.NoError(t, out.Close()) }()
			}
			require.NoError(t, node.Start())
			t.Cleanup(func() { _ = node.Process.Kill() }) // in case it is still running
			for _, s := range []os.Signal{syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGQUIT} {
				out, err := exec.Command("arakoon", "--config", config, "set", "k", s.String()).CombinedOutput()
				require.NoError(t, err, "the node serves no more: %s", out)
				require.NoError(t, node.Process.Signal(s))
			}
			require.NoError(t, node.Process.Signal(syscall.SIGTERM))
			require.NoError(t, node.Wait(), "a clean stop")
		})
	}
}

// A node that crashes exits regardless of the reader of its output, and its log states the reason.
func TestACrashIsLogged(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, err := oneNode(t, dir)
	require.NoError(t, err)
	config, out := filepath.Join(dir, "one.ini"), fullPipe(t)
	node := exec.Command("arakoon", "server", "--config", config, "--node", "n0")
	node.Stdout, node.Stderr = out, out
	require.NoError(t, node.Start())
	t.Cleanup(func() { _ = node.Process.Kill() }) // in case it is still running
	said, err := exec.Command("arakoon", "--config", config, "set", "k", "v").CombinedOutput()
	require.NoError(t, err, "%s", said)
	require.NoError(t, node.Process.Signal(syscall.SIGABRT)) // like a failed assertion
	require.Error(t, node.Wait())
	log, err := os.ReadFile(filepath.Join(dir, "home", "n0.log"))
	require.NoError(t, err)
	require.Contains(t, string(log), "SIGABRT: abort")
}

// fullPipe returns a pipe whose buffer is full.
func fullPipe(t *testing.T) *os.File {
	_, w := pipe(t)
	size, err := unix.FcntlInt(w.Fd(), unix.F_GETPIPE_SZ, 0)
	require.NoError(t, err)
	_, err = w.Write(make([]byte, size))
	require.NoError(t, err)
	return w
}

// pipe returns a pipe whose ends are closed when the test ends.
func pipe(t *testing.T) (r, w *os.File) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() }) // some cases have already closed it
	return r, w
}
