//go:build e2e && linux

package system

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/core"
)

// Each machine gets a new address while its node runs, as from a DHCP server, and DNS follows a
// second later. The last machine gets the master's old address. Clients must wait less than they
// would if the master had crashed.
func TestHostNamesFollowAddressChanges(t *testing.T) {
	n := newNamedNetwork(t)
	n.startNode(0)
	n.startNode(1)
	n.mustRun("arakoon cluster bootstrap --timeout %v", harness.Timeout)
	n.waitForSuccess("arakoon set colour green")
	n.mustRun("arakoon config node %s", hostName(2))
	n.exposeAdminPorts()
	n.startNode(2)
	n.mustRun("arakoon member add --timeout %v arakoon_2", harness.Timeout)

	n.underLoad(core.DefaultLease, func() {
		order := n.masterFirst("arakoon_")
		for step, host := range []int{20, 21, 10 + order[0]} {
			machine := order[step]
			n.setAddress(machine, hostAddress(host))
			time.Sleep(time.Second)
			n.resolver.set(hostName(machine), hostAddress(host))
			n.waitReachable(machine)
			// Leave the old address unused for a while. Its next owner would reset the stale
			// connections, and so hide a client or node that does not give up on them.
			time.Sleep(5 * time.Second)
		}
		n.waitForSuccess("arakoon status")
	})
}

// A lookup takes longer than the dial timeout of nodes and clients, as it does when the first
// server in resolv.conf is down.
func TestHostNamesWorkWithSlowDNS(t *testing.T) {
	n := newNamedNetwork(t)
	n.resolver.delay.Store(int64(2500 * time.Millisecond))
	n.startNode(0)
	n.startNode(1)
	n.mustRun("arakoon cluster bootstrap --timeout %v", harness.Timeout)
	n.waitForSuccess("arakoon set colour green")
}

// hostName returns the name of the machine that runs node arakoon_<machine>.
func hostName(machine int) string { return fmt.Sprintf("db%d.example.org", machine) }

// newNamedNetwork returns a network with three named machines, and a configuration for the first two.
func newNamedNetwork(t *testing.T) *network {
	n := newNetwork(t, "")
	for i := range 3 {
		n.resolver.set(hostName(i), hostAddress(10+i))
	}
	require.NoError(t, os.Mkdir(filepath.Join(n.dir, "home"), 0o700))
	n.mustRun("arakoon init --cluster ricky --home $PWD/home %s %s", hostName(0), hostName(1))
	n.exposeAdminPorts()
	return n
}

// exposeAdminPorts sets each node's admin_ip to its host name. It also makes the nodes log to the
// console, so that a failed test shows their logs.
func (n *network) exposeAdminPorts() {
	const script = `/^(admin_ip|log_sinks)/d; s/^ip = (.*)/&\nadmin_ip = \1\nlog_sinks = console:/`
	n.mustRun("sed -i -E '%s' arakoon.ini", script)
}

// startNode starts a server that identifies its node by the machine's address.
func (n *network) startNode(machine int) {
	startProcess(n.t, n.shell(machine, "mount --bind "+harness.Dir(n.t)+" home; exec arakoon server"))
}

// waitReachable waits until a node has applied a new update, and its client and admin ports
// respond under its host name.
func (n *network) waitReachable(machine int) {
	const tlsFlags = "--tls-ca-cert arakoon-tls/ca.crt --tls-cert arakoon-tls/admin.crt"
	node := fmt.Sprint("arakoon_", machine)
	n.waitForSuccess("arakoon set moved/%s yes", node)
	n.waitForSuccess("arakoon --cluster ricky --endpoints %s=%s:4000 %s get --local moved/%s", node, hostName(machine), tlsFlags, node)
	n.waitForSuccess("arakoon node health %s", node)
}
