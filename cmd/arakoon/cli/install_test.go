package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

func TestInstall_SingleNodeGrowsToThreeAndUpgrades(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.exports["m10"] = "export ARAKOON_CONFIG=/var/lib/arakoon/arakoon.ini; "
	m.services["m10"] = "arakoon server --dir /var/lib/arakoon --listen 192.168.1.99"
	m.replay("Install a package")
	m.services["m10"] += " --node arakoon_0" // every machine has all addresses, so none can determine its node
	// The new nodes inherit this directory, and only a relative path differs between the machines.
	m.ok("m10", "sed -i 's,^home.*,home = /var/lib/arakoon/data,' /var/lib/arakoon/arakoon.ini")
	m.replay("Grow a single node into a cluster")
	if !testing.Short() {
		m.replay("Upgrade the binary")
		m.survives("m11")
	}
}

// setUpCluster replays the getting-started page.
func setUpCluster(t *testing.T) *machines {
	t.Parallel()
	m := newMachines(t)
	m.ok("m9", "mkdir /mnt/backups")
	m.replay("Step 1: Create the bundles")
	// Every start of a node reserves three log segments.
	m.ok("m9", "sed -i '/^cluster_id/a tlog_max_size = 1048576' /etc/arakoon.ini; arakoon config bundle")
	m.replay("Step 2: Copy the bundles")
	m.replay("Step 3: Install the bundles")
	m.await("m9", "arakoon user list")
	m.replay("Check the cluster")
	return m
}

func TestInstall_SetUpAClusterAndReplaceAMachine(t *testing.T) {
	m := setUpCluster(t)
	m.powerOff("m11")
	m.replay("Replace a machine")
	m.ok("m21", "cmp arakoon-tls/arakoon_1.key ../m11/arakoon-tls/arakoon_1.key")
	m.awaitOutput("m10", "arakoon env", "ETCDCTL_ENDPOINTS=.*192.168.1.21:2379") // with the old file
	if !testing.Short() {
		m.replay("Add machines")
		m.powerOff("m10")
		m.powerOff("m12")
		m.await("m9", "arakoon set colour blue")
	}
}

func TestInit_WithS3AsksForCredentials(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	const destination = "s3://backups/ricky?endpoint=https://s3.example.org&region=north"
	require.Contains(t, m.ok("m9", "arakoon init --config s3.ini --backup '"+destination+"' 127.0.0.1"), "next: give every node credentials")
	require.Contains(t, m.ok("m9", "cat s3.ini"), "backup_destination = "+destination+"\n")
}

func TestInstall_UsersGetBundlesAndEmptyDisksBootstrapNoCluster(t *testing.T) {
	m := setUpCluster(t)
	m.replay("Step 4: Add a user")
	m.replay("Step 5: Write a key")
	m.exports["m20"] = "unset ARAKOON_CONFIG; "
	m.replay("Give a user access")
	if !testing.Short() {
		testBundlesAndLostDisks(t, m)
	}
}

// testBundlesAndLostDisks checks the limits of bundles, and then loses and restores the data of all nodes.
func testBundlesAndLostDisks(t *testing.T, m *machines) {
	m.replay("Revoke a certificate")
	require.Contains(t, m.ok("m9", "arakoon user add bob --role read:logs/"), "the user bob already exists")
	require.Contains(t, m.exits(term.ExitDenied, "m11", "arakoon get colour"), "only the certificate of its node")
	require.Contains(t, m.exits(term.ExitFailure, "m9", "arakoon cluster bootstrap"), "already been bootstrapped")
	m.await("m9", "arakoon backup create")

	nodes := []string{"m10", "m11", "m12"}
	for _, machine := range nodes {
		m.await(machine, "test ! -e /var/lib/arakoon/NEW_CLUSTER")
		m.powerOff(machine)
		m.ok(machine, "rm /var/lib/arakoon/*")
	}
	for _, machine := range nodes {
		m.startService(machine)
	}
	m.await("m9", "test $(arakoon status | grep -c -e ' blank ' -e '^Next: .*arakoon restore') = 4")
	m.exits(term.ExitUnavailable, "m9", "arakoon cluster master --timeout 1s")
	require.Contains(t, m.exits(term.ExitFailure, "m9", "arakoon cluster bootstrap"), "holds backups of cluster ricky")
	require.Contains(t, m.exits(term.ExitFailure, "m21", "arakoon install ../m11/arakoon_1.bundle --new-cluster"),
		"holds backups of cluster ricky")
	m.exits(term.ExitDenied, "m9", "grep -v ^backup /etc/arakoon.ini > other.ini; "+
		"arakoon cluster bootstrap --config other.ini --tls-cert /etc/arakoon-tls/bob.crt")

	m.stopService("m10")
	m.ok("m10", "arakoon restore --replace --node arakoon_0")
	m.startService("m10")
	m.await("m20", "arakoon get app/colour")
	m.awaitOutput("m9", "arakoon member list", "(?m)^3 of 3 vote")
}
