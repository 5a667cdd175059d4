package cli

import (
	"testing"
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
	m.replay("A first node")
	m.services["m10"] += " --node arakoon_0"
	m.ok("m10", `sed -i '/^cluster_id/a lease_period = 1' /var/lib/arakoon/arakoon.ini`)
	m.replay("Three out of one")
	m.replay("Upgrade")
	m.survives("m11")
}

func TestInstall_ThreeAtOnce(t *testing.T) {
	t.Parallel()
	newMachines(t).replay("Three at once")
}
