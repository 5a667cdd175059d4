package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestInstall_SingleNodeGrowsToThreeAndUpgrades(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	for n := range 3 {
		m.exports[machineOf(n)] = "export ARAKOON_CONFIG=/var/lib/arakoon/arakoon.ini; "
		m.services[machineOf(n)] = "arakoon server --dir /var/lib/arakoon --listen 192.168.1.99"
		if n > 0 { // every machine has these addresses, so they can't tell which node it is
			m.services[machineOf(n)] += " --node arakoon_" + machineOf(n)[2:]
		}
	}
	m.replay("Install a package")
	m.services["m10"] += " --node arakoon_0"
	m.replay("Grow a single node into a cluster")
	m.replay("Upgrade the binary")
	m.survives("m11")
}

func TestInstall_SetUpACluster(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.replay("Step 1: Generate the configuration and certificates")
	// init writes the real default directory and ports. Setting them again in a command lets m
	// replace them with those of the test.
	m.ok("m10", `sed -i -e 's,^home.*,home = /var/lib/arakoon,' -e 's/^client_port.*/client_port = 4000/' `+
		`-e 's/^messaging_port.*/messaging_port = 4010/' -e 's/^admin_port.*/admin_port = 4020/' /etc/arakoon.ini`)
	m.replay("Step 2: Copy the files to each machine")
	m.replay("Step 3: Start the nodes")
	m.replay("Step 4: Verify the cluster")
	m.replay("Step 5: Pin the cluster incarnation")

	incarnation := m.ok("m10", "arakoon status | grep ^cluster_incarnation")
	for n := range 3 {
		require.Equal(t, incarnation, m.ok(machineOf(n), "grep ^cluster_incarnation /etc/arakoon.ini"))
	}
	m.restart("m12")
	m.ok("m12", "until arakoon node health arakoon_2; do sleep 1; done")
	m.survives("m11")
}
