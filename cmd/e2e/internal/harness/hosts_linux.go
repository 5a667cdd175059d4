package harness

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// A Host stands for a machine. It has its own network namespace and /etc/hosts, and shares all other files.
type Host struct {
	IP  string
	pid string // of the process that holds the namespaces
}

// NewHosts creates hosts with the addresses 192.0.2.1 and upwards, on a bridge that gives this process the address
// 192.0.2.254. It must be called after [Isolate]. The lines of etcHosts are added to the /etc/hosts of each host.
// The hosts and the bridge are removed when the test ends.
func NewHosts(t *testing.T, count int, etcHosts string) (hosts []Host) {
	RequireTools(t, "unshare", "nsenter", "mount")
	dir := t.TempDir()
	run := func(cmd *exec.Cmd) {
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	script := func(format string, args ...any) []string { return []string{"-ec", fmt.Sprintf(format, args...)} }
	run(exec.Command("sh", script(`ip link add hosts address 02:00:00:00:00:fe type bridge
		ip address add 192.0.2.254/24 dev hosts
		ip link set hosts up`)...))
	t.Cleanup(func() { run(exec.Command("ip", "link", "delete", "hosts")) })
	names := filepath.Join(dir, "hosts")
	require.NoError(t, os.WriteFile(names, []byte("127.0.0.1 localhost\n"+etcHosts), 0o644))

	for i := range count {
		ready := filepath.Join(dir, fmt.Sprint("ready", i))
		holder := exec.Command("unshare", "--net", "--mount", "sh", "-ec",
			`mount --bind "$0" /etc/hosts; touch "$1"; exec sleep infinity`, names, ready)
		process := StartProcess(t, holder, ready+".log")
		require.NoError(t, process.Poll(t.Context(), Timeout, func() error {
			_, err := os.Stat(ready)
			return err
		}))
		h := Host{IP: fmt.Sprint("192.0.2.", i+1), pid: fmt.Sprint(holder.Process.Pid)}
		run(exec.Command("sh", script(`ip link add v%[1]s master hosts type veth peer name eth0 netns %[1]s
			ip link set v%[1]s up`, h.pid)...))
		run(h.Command("/", "sh", script(`ip link set lo up
			ip address add %s/24 dev eth0
			ip link set eth0 up
			ip route add default via 192.0.2.254`, h.IP)...))
		hosts = append(hosts, h)
	}
	return hosts
}

// Command returns a command that runs a program on the host, in the given directory.
func (h Host) Command(dir, program string, args ...string) *exec.Cmd {
	enter := []string{"--target", h.pid, "--net", "--mount", "env", "--chdir", dir, program}
	cmd := exec.Command("nsenter", append(enter, args...)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	return cmd
}

// Run runs a program on the host, and returns its combined output. The error includes that output.
func (h Host) Run(dir, program string, args ...string) (string, error) {
	out, err := h.Command(dir, program, args...).CombinedOutput()
	if err != nil {
		err = errors.Join(fmt.Errorf("%s %v: %w", filepath.Base(program), args, err), errors.New(string(out)))
	}
	return string(out), err
}

// Disconnect makes the host drop all packets for the other host without an error, as a broken link does.
func (h Host) Disconnect(other Host) error {
	const unusedAddress = "02:00:00:00:00:00"
	_, err := h.Run("/", "ip", "neighbour", "replace", other.IP, "lladdr", unusedAddress, "dev", "eth0", "nud", "permanent")
	return err
}

// Reconnect ends the effect of all calls of Disconnect on this host.
func (h Host) Reconnect() error {
	_, err := h.Run("/", "ip", "neighbour", "flush", "dev", "eth0", "nud", "permanent")
	return err
}
