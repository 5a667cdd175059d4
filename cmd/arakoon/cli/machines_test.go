package cli

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// machines simulates the machines of the operations pages, each as a directory and a loopback
// address. Commands, files and outputs use the names and paths of those pages.
type machines struct {
	t          *testing.T
	dir        string
	here, page *strings.Replacer // translate from the names in the pages, and back
	servers    map[string]*exec.Cmd
	services   map[string]string // command of a machine's service, by default its node in /etc/arakoon.ini
	nodes      map[string]string // the node of a machine m1N, if it is not arakoon_N
	exports    map[string]string // commands that precede each command line of a machine
}

func newMachines(t *testing.T) *machines {
	ports, err := localcluster.FreePorts(3)
	require.NoError(t, err)
	dir := t.TempDir()
	here := []string{"192.168.1.", fmt.Sprintf("127.%d.%d.", 1+rand.IntN(250), rand.IntN(250)), "/etc/arakoon.ini", "./arakoon.ini", "/var/lib/arakoon", "./data",
		"/etc/arakoon-tls", "./arakoon-tls", "/etc/arakoon-bundles", "./arakoon-bundles", "~/.config", "./config",
		"/mnt/backups", filepath.Join(dir, "backups")}
	for i, port := range ports {
		for _, format := range []string{":%d", "_port = %d"} {
			here = append(here, fmt.Sprintf(format, 4000+10*i), fmt.Sprintf(format, port))
		}
	}
	page := make([]string, len(here))
	for i := range here {
		page[i^1] = here[i]
	}
	// A real port such as 40003 begins like a port of the documents, and must stay as it is. Earlier pairs have priority.
	for i := range ports {
		for digit := range 10 {
			longer := fmt.Sprintf(":%d%d", 4000+10*i, digit)
			here = append([]string{longer, longer}, here...)
		}
	}
	m := &machines{t: t, dir: dir, here: strings.NewReplacer(here...), page: strings.NewReplacer(page...), servers: map[string]*exec.Cmd{}, exports: map[string]string{}, services: map[string]string{},
		nodes: map[string]string{}}
	t.Cleanup(func() {
		for name := range m.servers {
			m.powerOff(name)
		}
	})
	return m
}

// nodeSection returns the section of arakoon_N on machine m1N.
func nodeSection(n int) string {
	return fmt.Sprintf("[arakoon_%d]\nip = 192.168.1.1%[1]d\nclient_port = 4000\nmessaging_port = 4010\nadmin_port = 4020\nadmin_ip = 192.168.1.1%[1]d\n"+
		"home = /var/lib/arakoon\nlog_level = info\n", n)
}

// fileOf returns a configuration with the given voters and additional lines in [global]. Several voters
// get a short lease period for fast failovers, so their master may change at any time on a busy machine.
func fileOf(global string, nodes ...int) string {
	if len(nodes) == 1 {
		return fileWithLease(steadyLease, global, nodes...)
	}
	return fileWithLease(1, global, nodes...)
}

// fileWithLease is like fileOf, but with a lease period of the given number of seconds.
func fileWithLease(seconds int, global string, nodes ...int) string {
	var names, sections []string
	for _, n := range nodes {
		names, sections = append(names, fmt.Sprint("arakoon_", n)), append(sections, nodeSection(n))
	}
	return fmt.Sprintf("[global]\ncluster = %s\ncluster_id = ricky\nlease_period = %d\ntlog_max_size = 1048576\n%s%s",
		strings.Join(names, ", "), seconds, global, strings.Join(sections, ""))
}

func machineOf(n int) string { return fmt.Sprint("m1", n) }

// writeConfig writes a configuration file on the given machines.
func (m *machines) writeConfig(file string, nodes ...int) {
	for _, n := range nodes {
		require.NoError(m.t, os.MkdirAll(filepath.Join(m.dir, machineOf(n)), 0o755))
		require.NoError(m.t, os.WriteFile(m.configPath(machineOf(n)), []byte(m.here.Replace(file)), 0o644))
	}
}

// configPath returns the real path of a machine's /etc/arakoon.ini.
func (m *machines) configPath(machine string) string {
	return filepath.Join(m.dir, machine, "arakoon.ini")
}

// glob returns the files of a machine that match the pattern.
func (m *machines) glob(machine, pattern string) []string {
	files, err := filepath.Glob(filepath.Join(m.dir, machine, pattern))
	require.NoError(m.t, err)
	return files
}

// boot starts nodes with a configuration file, and waits until they respond.
func (m *machines) boot(file string, nodes ...int) {
	m.writeConfig(file, nodes...)
	for _, n := range nodes {
		require.NoError(m.t, os.MkdirAll(filepath.Join(m.dir, machineOf(n), "data"), 0o755))
		m.start(machineOf(n), fmt.Sprint("arakoon server --node arakoon_", n))
	}
	for _, n := range nodes {
		m.await(machineOf(n), fmt.Sprint("arakoon ping arakoon_", n))
	}
}

// bootstrap starts a cluster that has a key, and returns its cluster_incarnation line.
func (m *machines) bootstrap(file string, nodes ...int) string {
	m.boot(file, nodes...)
	m.await(machineOf(nodes[0]), "arakoon set colour green")
	return m.incarnation(machineOf(nodes[0]))
}

// incarnation returns the cluster_incarnation line of a machine's cluster.
func (m *machines) incarnation(machine string) string {
	const line = `(?m)^cluster_incarnation.*\n`
	return regexp.MustCompile(line).FindString(m.awaitOutput(machine, "arakoon status", line))
}

// remoteShell replaces ssh, scp and a missing curl. All machines have the same paths, so it maps a
// path in this machine's directory to the other machine's directory.
const remoteShell = `chown() { :; }
command -v curl > /dev/null || curl() { curl-stand-in "$@"; }
ssh() { mkdir -p "../$1" && (cd "../$1" && shift && "$@"); }
scp() {
	[ "$1" != -r ] || shift
	for to; do :; done
	machine=${to%:*}
	mkdir -p "../$machine"
	for from; do
		[ "$from" = "$to" ] || cp -r "$from" "../$machine/${to#*:}"
	done
	case $to in *.ini) sed -i "s,$PWD/,${PWD%/*}/$machine/," "../$machine/${to#*:}" ;; esac
}
`

// repeatUnknown defines a shell function that repeats an idempotent update while its outcome is unknown,
// which is the correct result if the master changes during the update.
const repeatUnknown = `arakoon() {
	case "$*" in
	*" -" | "set "*--etcd) command arakoon "$@"; return ;; # standard input and revisions cannot be repeated
	"set "* | "delete-prefix "* | "role grant "* | "user add "*) ;;
	*) command arakoon "$@"; return ;;
	esac
	while :; do
		status=0
		{ errors=$(command arakoon "$@" 2>&1 >&3) || status=$?; } 3>&1
		[ $status = 6 ] || break
		repeated=1
	done
	[ -z "$repeated" ] || errors=$(printf '%s\n' "$errors" | sed '/^warning: the user .* already exists/d')
	[ -z "$errors" ] || printf '%s\n' "$errors" >&2
	return $status
}
`

func (m *machines) command(ctx context.Context, machine, line string) *exec.Cmd {
	line = strings.ReplaceAll(m.here.Replace(m.exports[machine]+line), "sleep 1", "sleep 0.2")
	cmd := exec.CommandContext(ctx, "sh", "-ec", remoteShell+repeatUnknown+line)
	cmd.Dir = filepath.Join(m.dir, machine)
	cmd.WaitDelay = nettest.Timeout
	cmd.Env = append(os.Environ(), "ARAKOON_CONFIG=./arakoon.ini", "XDG_CONFIG_HOME="+filepath.Join(cmd.Dir, "config"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	require.NoError(m.t, os.MkdirAll(cmd.Dir, 0o755))
	return cmd
}

// clientLine matches a single arakoon command that needs no shell, and no file other than the configuration.
var clientLine = regexp.MustCompile(`^arakoon (get|set|delete|prefix|range|ping|status|who-master|member|feature|` +
	`node (status|health|spare|checkpoint|acknowledge))( \w[\w/-]*| -o| --etcd| --learner| --timeout[ =]\w+)*$`)

// relativeTLSPath matches an option that refers to a certificate by a relative path.
var relativeTLSPath = regexp.MustCompile(`(?m)^tls_\w+ *= *\.`)

// runInProcess runs a command line in the test's process, because starting a process costs ten times
// as much as a typical command. It returns false if the line depends on the machine's shell or directory.
func (m *machines) runInProcess(machine, line string) (out string, code int, ok bool) {
	file, err := os.ReadFile(m.configPath(machine))
	if err != nil || relativeTLSPath.Match(file) || m.exports[machine] != "" || !clientLine.MatchString(line) {
		return "", 0, false
	}
	args := append(strings.Fields(line)[1:], "--config", m.configPath(machine))
	var both nettest.LogBuffer
	code = run(nil, withLongTimeout(args), strings.NewReader(""), &both, &both)
	return both.String(), code, true
}

// run returns the output of a shell command line, without progress reports, and its exit code.
func (m *machines) run(machine, line string) (string, int) {
	out, code, ok := m.runInProcess(machine, line)
	if !ok || code == term.ExitUnknown && isPlainSet(line) { // see repeatUnknown
		out, code = m.runInShell(machine, line)
	}
	out = progressLine.ReplaceAllString(out, "")
	return m.page.Replace(strings.ReplaceAll(out, filepath.Join(m.dir, machine), ".")), code
}

func isPlainSet(line string) bool {
	return strings.HasPrefix(line, "arakoon set ") && !strings.Contains(line, "--etcd")
}

func (m *machines) runInShell(machine, line string) (string, int) {
	ctx, cancel := context.WithTimeout(context.Background(), nettest.Timeout)
	defer cancel()
	cmd := m.command(ctx, machine, line)
	out, _ := cmd.CombinedOutput() // the exit code reports any failure
	return string(out), cmd.ProcessState.ExitCode()
}

// poll repeats a command line until it succeeds with an output that is accepted, or until
// nettest.Timeout has passed. It returns the last output and exit code. The status of a degraded cluster
// counts as a success.
func (m *machines) poll(machine, line string, accept func(out string) bool) (string, int) {
	end := time.Now().Add(nettest.Timeout)
	for pause := 25 * time.Millisecond; ; pause = min(2*pause, 400*time.Millisecond) {
		out, code := m.run(machine, line)
		if code == term.ExitDegraded {
			code = term.ExitOK
		}
		if code == term.ExitOK && accept(out) || time.Now().After(end) {
			return out, code
		}
		time.Sleep(pause)
	}
}

// await repeats a command line until it succeeds.
func (m *machines) await(machine, line string) {
	m.t.Helper()
	m.awaitOutput(machine, line, "")
}

// awaitOutput repeats a command line until it succeeds and its output matches the pattern, and
// returns that output.
func (m *machines) awaitOutput(machine, line, pattern string) string {
	m.t.Helper()
	matches := regexp.MustCompile(pattern).MatchString
	out, code := m.poll(machine, line, matches)
	if code != term.ExitOK || !matches(out) {
		m.t.Fatalf("%s$ %s: exit code %d, want 0 and %#q\n%s\n%s", machine, line, code, pattern, out, m.state(machine))
	}
	return out
}

func (m *machines) ok(machine, line string) string {
	m.t.Helper()
	return m.exits(term.ExitOK, machine, line)
}

func (m *machines) exits(code int, machine, line string) string {
	m.t.Helper()
	out, got := m.run(machine, line)
	if got != code {
		m.t.Fatalf("%s$ %s: exit code %d, want %d\n%s\n%s", machine, line, got, code, out, m.state(machine))
	}
	return out
}

// expires runs a command line that waits for its --timeout (see growTimeout). It requires an exit code
// and a pattern in the output, and returns the output.
func (m *machines) expires(code int, machine, line, pattern string) string {
	m.t.Helper()
	var out string
	var got int
	growTimeout(func(timeoutFlag string) bool {
		out, got = m.run(machine, line+" "+timeoutFlag)
		unexpectedSuccess := got == term.ExitOK && code != term.ExitOK
		return unexpectedSuccess || got == code && regexp.MustCompile(pattern).MatchString(out)
	})
	require.Equal(m.t, code, got, "%s$ %s\n%s", machine, line, out)
	require.Regexp(m.t, pattern, out, "%s$ %s", machine, line)
	return out
}

// state describes the cluster for the report of a failure.
func (m *machines) state(machine string) string {
	state, _ := m.run(machine, "arakoon status || true; arakoon member list || true; tail ../*/data/*.log")
	return state
}

func (m *machines) start(machine, line string) {
	require.Nil(m.t, m.servers[machine])
	cmd := m.command(context.Background(), machine, "exec "+line)
	cmd.Stderr = m.t.Output()
	require.NoError(m.t, cmd.Start())
	m.servers[machine] = cmd
}

// restart stops a machine's node as a service manager does, and starts it again.
func (m *machines) restart(machine string) {
	m.stopService(machine)
	m.startService(machine)
}

// stopService stops a machine's node as a service manager does.
func (m *machines) stopService(machine string) {
	cmd := m.servers[machine]
	delete(m.servers, machine)
	require.NoError(m.t, cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(m.t, cmd.Wait())
}

// startService starts a machine's node and returns when it responds, like a service manager that
// waits for a notification.
func (m *machines) startService(machine string) {
	node := cmp.Or(m.nodes[machine], "arakoon_"+strings.TrimPrefix(machine, "m1"))
	m.start(machine, cmp.Or(m.services[machine], "arakoon server --node "+node))
	m.await(machine, "arakoon ping "+node)
}

func (m *machines) powerOff(machine string) {
	cmd := m.servers[machine]
	delete(m.servers, machine)
	_ = cmd.Process.Kill() // it may have ended
	require.EqualError(m.t, cmd.Wait(), "signal: killed", "the node on %s ended by itself", machine)
}

func TestMachines_KeepARealPortThatBeginsLikeOneOfTheDocuments(t *testing.T) {
	m := newMachines(t)
	require.Equal(t, "127.0.0.1:40003", m.here.Replace("127.0.0.1:40003"))
	require.NotEqual(t, "127.0.0.1:4000", m.here.Replace("127.0.0.1:4000"))
}
