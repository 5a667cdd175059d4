//go:build e2e && linux

package system

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// operatorMachine runs the DNS server, the clients and the operator's commands. Machines 0 to 2
// run nodes.
const operatorMachine = 3

// hostAddress returns an address in the machines' network. Machine i starts with host number 10+i.
func hostAddress(host int) string { return fmt.Sprint("10.9.0.", host) }

// network is four machines that use a DNS server under the test's control.
type network struct {
	*machines
	binary     string // statically linked, as in the container image
	resolver   *resolver
	resolvConf string // the file that replaces /etc/resolv.conf on each machine
	dir        string // the operator's working directory, with arakoon.ini and the certificates
}

// newNetwork creates a network in which no name resolves yet. resolvOptions is appended to
// resolv.conf.
func newNetwork(t *testing.T, resolvOptions string) *network {
	harness.RequireTools(t, "bash", "sed")
	m := newMachines(t, hostAddress(10), hostAddress(11), hostAddress(12), hostAddress(10+operatorMachine))
	n := &network{
		machines:   m,
		binary:     harness.Build(t, harness.Program{Static: true}),
		resolver:   startResolver(t, m, operatorMachine),
		resolvConf: filepath.Join(t.TempDir(), "resolv.conf"),
		dir:        harness.Dir(t),
	}
	writeFile(t, n.resolvConf, "nameserver "+hostAddress(10+operatorMachine)+"\n"+resolvOptions)
	return n
}

// shell returns a command that runs a script on a machine, in the operator's directory.
func (n *network) shell(machine int, script string) *exec.Cmd {
	cmd := n.command(machine, "bash", "-ec", "mount --bind "+n.resolvConf+" /etc/resolv.conf\n"+script)
	cmd.Dir = n.dir
	cmd.Env = []string{
		"PATH=" + filepath.Dir(n.binary) + ":" + os.Getenv("PATH"),
		"ARAKOON_CONFIG=" + filepath.Join(n.dir, "arakoon.ini"),
	}
	return cmd
}

// mustRun runs a script on the operator's machine and returns its output. The script must succeed.
func (n *network) mustRun(format string, args ...any) string {
	n.t.Helper()
	out, err := combinedOutput(n.shell(operatorMachine, fmt.Sprintf(format, args...)))
	require.NoError(n.t, err)
	return out
}

// waitForSuccess repeats a script on the operator's machine until it succeeds.
func (n *network) waitForSuccess(format string, args ...any) {
	n.t.Helper()
	waitFor(n.t, harness.Timeout, func() error {
		_, err := combinedOutput(n.shell(operatorMachine, fmt.Sprintf(format, args...)))
		return err
	})
}

// masterFirst returns the three machines that run nodes, starting with the master's. The name of
// a node must be prefix followed by the number of its machine.
func (n *network) masterFirst(prefix string) []int {
	var i int
	_, err := fmt.Sscanf(n.mustRun("arakoon cluster master"), prefix+"%d", &i)
	require.NoError(n.t, err, "parsing the output of arakoon cluster master")
	return []int{i, (i + 1) % 3, (i + 2) % 3}
}
