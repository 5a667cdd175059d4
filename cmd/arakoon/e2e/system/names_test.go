//go:build outside && names

package system

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// hostName is that of the machine of node arakoon_I.
func hostName(i int) string { return fmt.Sprintf("db%d.example.org", i) }

// newNamedNetwork has a name for each machine, and a file with two nodes.
func newNamedNetwork(t *testing.T) *network {
	n := newNetwork(t, "")
	for i := range 3 {
		n.resolver.set(hostName(i), addressOf(10+i))
	}
	require.NoError(t, os.Mkdir(filepath.Join(n.dir, "home"), 0o700))
	n.do("arakoon init --cluster ricky --home $PWD/home %s %s", hostName(0), hostName(1))
	return n
}

// startNode runs a server that finds its node by the machine's address.
func (n *network) startNode(i int) {
	startBeside(n.T, n.shell(i, "mount --bind "+n.TempDir()+" home; exec arakoon server"))
}

// editFile applies a script of sed to the operator's file.
func (n *network) editFile(script string) { n.do("sed -i -E '%s' arakoon.ini", script) }

// namedAdminPorts gives each node's admin_ip the name that its ip has, and shows its log after a failure.
const namedAdminPorts = `/^(admin_ip|log_sinks)/d; s/^ip = (.*)/&\nadmin_ip = \1\nlog_sinks = console:/`

// Each machine gets another address while its node runs, as from a DHCP server; the last one gets
// the master's old address. The resolver learns of it a second later. Clients wait for less than if
// the master had died.
func TestNames_AddressesChange(t *testing.T) {
	n := newNamedNetwork(t)
	n.growToThree()
	n.underLoad("dhcp", core.DefaultLease, func() {
		order := n.masterFirst("arakoon_")
		for step, host := range []int{20, 21, 10 + order[0]} {
			n.readdress(order[step], addressOf(host))
			time.Sleep(time.Second)
			n.resolver.set(hostName(order[step]), addressOf(host))
			n.awaitFollows(order[step])
			time.Sleep(5 * time.Second) // the old address stays silent: its next owner would reset connections
		}
		n.do("arakoon status")
	})
}

func (n *network) growToThree() {
	n.editFile(namedAdminPorts)
	n.startNode(0)
	n.startNode(1)
	n.await("arakoon set colour green")
	n.do("arakoon config node %s", hostName(2))
	n.editFile(namedAdminPorts)
	n.startNode(2)
	n.do("arakoon member add --timeout %v arakoon_2", patience)
}

// awaitFollows waits until a node has a new update, and answers by its name at both ports.
func (n *network) awaitFollows(i int) {
	n.await("arakoon set moved/%d yes", i)
	n.await("arakoon --cluster ricky --endpoints arakoon_%d=%s:4000 --tls-ca-cert arakoon-tls/ca.crt --tls-cert arakoon-tls/admin.crt get --local moved/%[1]d", i, hostName(i))
	n.await("arakoon node health arakoon_%d", i)
}

// The resolver takes longer for an answer than nodes and clients give a connection, as when the first
// server in resolv.conf is down.
func TestNames_SlowResolver(t *testing.T) {
	n := newNamedNetwork(t)
	n.resolver.delay.Store(int64(2500 * time.Millisecond))
	n.editFile(namedAdminPorts)
	n.startNode(0)
	n.startNode(1)
	n.await("arakoon set colour green")
}
