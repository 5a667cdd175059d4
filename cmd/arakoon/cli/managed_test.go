package cli

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// managed is a cluster in the working directory, laid out and run as by the OCaml Arakoon's
// management library. Its nodes n0, n1, ... each have directories for home, log, archives and head.
// n0 is the forced master.
type managed struct {
	t        *testing.T
	global   string   // more lines of [global], and further sections
	sections []string // more lines of each node's section
	ports    []int    // two for each node
	running  map[int]*exec.Cmd
}

const managedFile = "cfg/arakoon.ini"

func newManaged(t *testing.T, global string, sections ...string) *managed {
	t.Chdir(t.TempDir())
	m := &managed{t: t, global: global, running: map[int]*exec.Cmd{}}
	require.NoError(t, os.Mkdir("cfg", 0o700))
	for _, s := range sections {
		m.addNode(s)
	}
	t.Cleanup(func() {
		for _, node := range m.running {
			_, _ = node.Process.Kill(), node.Wait()
		}
	})
	return m
}

// addNode creates a node's directories, and rewrites the configuration file.
func (m *managed) addNode(section string) {
	for _, dir := range []string{"db", "log", "tlf", "head"} {
		require.NoError(m.t, os.MkdirAll(fmt.Sprintf("n%d/%s", len(m.sections), dir), 0o700))
	}
	m.sections = append(m.sections, section)
	m.ports = append(m.ports, nettest.ReservePort(m.t), nettest.ReservePort(m.t))
	var names []string
	text := ""
	for k, more := range m.sections {
		names = append(names, fmt.Sprint("n", k))
		text += fmt.Sprintf("[n%d]\nip = 127.0.0.1\nclient_port = %d\nmessaging_port = %d\nhome = n%[1]d/db\nlog_dir = n%[1]d/log\ntlf_dir = n%[1]d/tlf\n"+
			"head_dir = n%[1]d/head\nlog_level = debug\n%[4]s\n", k, m.ports[2*k], m.ports[2*k+1], more)
	}
	text += fmt.Sprintf("[global]\ncluster = %s\ncluster_id = ricky\nlease_period = %d\nmaster = n0\n"+
		"tlog_max_entries = 10\ntlog_max_size = 1000000\nstore_cache = 4 MiB\n%s\n",
		strings.Join(names, ","), steadyLease, m.global)
	require.NoError(m.t, os.WriteFile(managedFile, []byte(text), 0o600))
}

// start starts a node, and waits until its client port responds.
func (m *managed) start(k int, more ...string) {
	m.t.Helper()
	node := exec.Command("arakoon", append([]string{"--node", fmt.Sprint("n", k), "-config", managedFile, "-start"}, more...)...)
	node.Stderr = os.Stderr
	require.NoError(m.t, node.Start())
	m.running[k] = node
	m.await(fmt.Sprint("--node-state n", k), "")
}

// stop sends SIGTERM repeatedly, and requires a clean shutdown.
func (m *managed) stop(k int) {
	m.t.Helper()
	node, ended := m.running[k], make(chan error, 1)
	delete(m.running, k)
	go func() { ended <- node.Wait() }()
	nettest.Eventually(m.t, "the end of the node", func() bool { return node.Process.Signal(syscall.SIGTERM) != nil })
	require.NoError(m.t, <-ended)
	require.Regexp(m.t, " - fatal - .*everything seems OK\n$", m.log(k))
	require.NotContains(m.t, m.log(k), "graceful shutdown did not complete")
}

// wipe empties the home and archive directories, but keeps head.db.
func (m *managed) wipe(k int) {
	for _, dir := range []string{"db", "tlf"} {
		path := fmt.Sprintf("n%d/%s", k, dir)
		require.NoError(m.t, os.RemoveAll(path))
		require.NoError(m.t, os.Mkdir(path, 0o700))
	}
}

// at returns the arguments that identify a node in a remote action.
func (m *managed) at(k int) string { return "ricky 127.0.0.1 " + strconv.Itoa(m.ports[2*k]) }

func (m *managed) log(k int) string {
	text, _ := os.ReadFile(fmt.Sprintf("n%d/log/n%[1]d.log", k)) // the file may not exist yet
	return string(text)
}

func (m *managed) awaitLog(k int, text string) {
	m.t.Helper()
	nettest.Eventually(m.t, "in the log: "+text, func() bool { return strings.Contains(m.log(k), text) })
}

func (m *managed) glob(pattern string) []string {
	files, err := filepath.Glob(pattern)
	require.NoError(m.t, err)
	return files
}

// logFiles returns the files of a node's log, oldest first.
func (m *managed) logFiles(k int) []string {
	return slices.Concat(m.glob(fmt.Sprintf("n%d/tlf/*.tlx", k)), m.glob(fmt.Sprintf("n%d/db/*.tlog", k)))
}

// call runs a command line in this process, and returns its exit code and its output.
func (m *managed) call(line string) (int, string) {
	var out nettest.LogBuffer
	code := run(nil, withLongTimeout(strings.Fields(line)), &bytes.Buffer{}, &out, &out)
	return code, out.String()
}

// expect requires an exit code and a pattern in the output, and returns the output.
func (m *managed) expect(code int, line, pattern string) string {
	m.t.Helper()
	got, out := m.call(line)
	require.Equal(m.t, code, got, "%s: %s", line, out)
	require.Regexp(m.t, pattern, out, line)
	return out
}

// await repeats a command line until it succeeds and prints the pattern.
func (m *managed) await(line, pattern string) {
	m.t.Helper()
	require.EventuallyWithT(m.t, func(t *assert.CollectT) {
		code, out := m.call(line)
		require.Zero(t, code, out)
		require.Regexp(t, pattern, out)
	}, nettest.Timeout, 50*time.Millisecond, line)
}

// fill sets the given number of keys, each in a separate instance.
func (m *managed) fill(keys int) {
	m.t.Helper()
	m.await(fmt.Sprint("--benchmark -scenario set -max_n ", keys), "") // a change of master interrupts it
}
