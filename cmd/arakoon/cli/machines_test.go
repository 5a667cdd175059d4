package cli

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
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

// commandTimeout ends a command that would wait forever.
const commandTimeout = time.Minute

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

// fileOf returns a configuration with the given voters and additional lines in [global].
func fileOf(global string, nodes ...int) string {
	var names, sections []string
	for _, n := range nodes {
		names, sections = append(names, fmt.Sprint("arakoon_", n)), append(sections, nodeSection(n))
	}
	return "[global]\ncluster = " + strings.Join(names, ", ") + "\ncluster_id = ricky\nlease_period = 1\ntlog_max_size = 1048576\n" + global + strings.Join(sections, "")
}

func machineOf(n int) string { return fmt.Sprint("m1", n) }

// writeConfig writes a configuration file on the given machines.
func (m *machines) writeConfig(file string, nodes ...int) {
	for _, n := range nodes {
		m.ok(machineOf(n), "cat > /etc/arakoon.ini <<EOF\n"+file+"EOF")
	}
}

// boot starts nodes with a configuration file, and waits until they respond.
func (m *machines) boot(file string, nodes ...int) {
	m.writeConfig(file, nodes...)
	for _, n := range nodes {
		m.ok(machineOf(n), "mkdir -p /var/lib/arakoon")
		m.start(machineOf(n), fmt.Sprint("arakoon server --node arakoon_", n))
	}
	for _, n := range nodes {
		m.ok(machineOf(n), fmt.Sprintf("until arakoon ping arakoon_%d; do sleep 1; done", n))
	}
}

// bootstrap starts a cluster that has a key, and returns its cluster_incarnation line.
func (m *machines) bootstrap(file string, nodes ...int) string {
	m.boot(file, nodes...)
	m.ok(machineOf(nodes[0]), "until arakoon set colour green; do sleep 1; done")
	return m.ok(machineOf(nodes[0]), "until arakoon status | grep ^cluster_incarnation; do sleep 1; done")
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

func (m *machines) command(ctx context.Context, machine, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-ec", remoteShell+strings.ReplaceAll(m.here.Replace(m.exports[machine]+line), "sleep 1", "sleep 0.1"))
	cmd.Dir, cmd.WaitDelay = filepath.Join(m.dir, machine), time.Second
	cmd.Env = append(os.Environ(), "ARAKOON_CONFIG=./arakoon.ini", "XDG_CONFIG_HOME="+filepath.Join(cmd.Dir, "config"), "GORACE=atexit_sleep_ms=0")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	require.NoError(m.t, os.MkdirAll(cmd.Dir, 0o755))
	return cmd
}

// run returns the output and the exit code of a shell command line.
func (m *machines) run(machine, line string) (string, int) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	cmd := m.command(ctx, machine, line)
	out, _ := cmd.CombinedOutput() // the exit code reports any failure
	return m.page.Replace(strings.ReplaceAll(string(out), cmd.Dir, ".")), cmd.ProcessState.ExitCode()
}

func (m *machines) ok(machine, line string) string {
	m.t.Helper()
	return m.exits(exitOK, machine, line)
}

func (m *machines) exits(code int, machine, line string) string {
	m.t.Helper()
	out, got := m.run(machine, line)
	if got != code {
		state, _ := m.run(machine, "arakoon status || true; arakoon member ls || true; tail ../*/data/*.log")
		m.t.Fatalf("%s$ %s: exit code %d, want %d\n%s\n%s", machine, line, got, code, out, state)
	}
	return out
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
	m.ok(machine, "until arakoon ping "+node+"; do sleep 1; done")
}

func (m *machines) powerOff(machine string) {
	cmd := m.servers[machine]
	delete(m.servers, machine)
	_ = cmd.Process.Kill() // it may have ended
	require.EqualError(m.t, cmd.Wait(), "signal: killed", "the node on %s ended by itself", machine)
}
