//go:build outside && names

package system

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func init() { target = "names" }

// network is three machines for nodes, and one for the resolver, the clients and the operator.
type network struct {
	*trial
	machines   *machines
	resolver   *resolver
	resolvConf string // the file that each machine has in place of /etc/resolv.conf
	dir        string // the operator's, with arakoon.ini and the certificates
}

// office is the machine that runs no node.
const office = 3

// addressOf is an address of the network. Machine i has 10+i at first.
func addressOf(host int) string { return fmt.Sprint("10.9.0.", host) }

// newNetwork makes the machines. No name is known yet; options are lines of resolv.conf.
func newNetwork(t *testing.T, options string) *network {
	situation(t)
	m := newMachines(t, addressOf(10), addressOf(11), addressOf(12), addressOf(10+office))
	n := &network{trial: &trial{T: t}, machines: m, resolver: startResolver(t, m, office), dir: t.TempDir()}
	n.resolvConf = filepath.Join(t.TempDir(), "resolv.conf")
	n.write(n.resolvConf, "nameserver "+addressOf(10+office)+"\n"+options, 0o644)
	return n
}

func (n *network) write(path, text string, mode os.FileMode) {
	require.NoError(n, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(n, os.WriteFile(path, []byte(text), mode))
}

// readdress gives a machine another address. Nobody is told that the old one is gone.
func (n *network) readdress(i int, address string) {
	sh(n.T, "ip", "-n", n.machines.name(i), "-4", "addr", "flush", "dev", "eth0")
	sh(n.T, "ip", "-n", n.machines.name(i), "addr", "add", address+"/24", "dev", "eth0")
}

// shell is a script that runs on a machine, in the operator's directory. What it mounts is its own.
func (n *network) shell(i int, script string) *exec.Cmd {
	cmd := n.machines.on(i, "bash", "-ec", "mount --bind "+n.resolvConf+" /etc/resolv.conf\n"+script)
	cmd.Dir = n.dir
	cmd.Env = []string{"PATH=" + filepath.Dir(binary) + ":" + os.Getenv("PATH"), "ARAKOON_CONFIG=" + filepath.Join(n.dir, "arakoon.ini")}
	return cmd
}

// do runs a script of the operator that must succeed.
func (n *network) do(format string, args ...any) string {
	n.Helper()
	script := fmt.Sprintf(format, args...)
	out, err := n.shell(office, script).CombinedOutput()
	require.NoError(n, err, "%s: %s", script, out)
	return string(out)
}

// await repeats a script of the operator until it succeeds.
func (n *network) await(format string, args ...any) {
	n.Helper()
	script := fmt.Sprintf(format, args...)
	n.eventually(patience, script, func() string {
		if out, err := n.shell(office, script).CombinedOutput(); err != nil {
			return fmt.Sprintf("%v: %s", err, out)
		}
		return ""
	})
}

// masterFirst lists the machines of the nodes PREFIX0 to PREFIX2, beginning with the master's.
func (n *network) masterFirst(prefix string) []int {
	var i int
	_, err := fmt.Sscanf(n.do("arakoon master show"), prefix+"%d", &i)
	require.NoError(n, err, "arakoon master show names no node")
	return []int{i, (i + 1) % 3, (i + 2) % 3}
}
