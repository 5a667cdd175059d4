//go:build e2e && linux

package system

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const colocatedPage = "reference/several-clusters.md"

// The commands of docs/reference/several-clusters.md run unchanged under systemd. The clusters return after a
// power cut, and the one with the locality rule loses no acknowledged write with a datacentre.
func TestColocatedClustersSurviveARestartAndTheLossOfADatacentre(t *testing.T) {
	s := newDebianSite(t, currentDeb(t))
	clusters := []string{"ovsdb", "voldrv", "metadata", "locks"}
	s.follow(colocatedPage, "## Set up four databases", "## Select a cluster")
	s.awaitVoters(clusters...)
	s.follow(colocatedPage, "## Select a cluster", "## Upgrade or remove")
	require.Equal(t, "arakoon 750\narakoon 750\narakoon 600\n", s.run("m11",
		"stat -c '%U %a' /var/lib/arakoon-ovsdb /var/log/arakoon/ovsdb /etc/arakoon/ovsdb-tls/ovsdb_1.key"))
	s.refused("m10", "arakoon get colour --cluster voldrv --timeout 3s --tls-cert /etc/arakoon/ovsdb-tls/admin.crt")

	for _, machine := range debianMachines {
		s.powerOff(machine)
	}
	for _, machine := range debianMachines {
		s.boot(machine)
	}
	s.awaitVoters(clusters...)
	require.Equal(t, "green\nblue\n", s.run("m10", "arakoon get colour --cluster ovsdb; arakoon get colour --cluster voldrv"))

	// A client in the north keeps writing while the link between the datacentres fails. The north is lost afterwards.
	for _, cluster := range clusters[:2] {
		s.run("m10", "scp /etc/arakoon/"+cluster+"-bundles/admin.bundle m11:")
		s.run("m11", "arakoon install admin.bundle; touch "+cluster+".acknowledged")
		s.run("m11", "systemd-run --uid root --same-dir --setenv ARAKOON_CLUSTER="+cluster+` bash -c '
			while true; do key=write/$(date +%s%N); arakoon set $key 1 --timeout 2s && echo $key >> `+cluster+`.acknowledged; done'`)
	}
	acknowledged := func(cluster string) []string {
		return strings.Fields(readFile(t, s.inHome("m11", cluster+".acknowledged")))
	}
	awaitWrites := func(cluster string) {
		s.await("m11", fmt.Sprintf("[ $(wc -l < %s.acknowledged) -gt %d ]", cluster, len(acknowledged(cluster))+50))
	}
	awaitWrites("ovsdb")
	s.unplug(0)
	awaitWrites("voldrv")
	s.powerOff("m11")
	s.powerOff("m12")

	missing := func(cluster string) (keys []string) {
		stored := s.run("m10", "arakoon list write/ --limit 0 --cluster "+cluster)
		for _, key := range acknowledged(cluster) {
			if !strings.Contains(stored, key) {
				keys = append(keys, key)
			}
		}
		t.Logf("%s lost %d of %d acknowledged writes", cluster, len(keys), len(acknowledged(cluster)))
		return keys
	}
	s.follow(colocatedPage, "## Recover from the loss", "## Directories of")
	require.Empty(t, missing("ovsdb"))
	s.run("m10", "arakoon set colour red --cluster ovsdb")

	// The same faults lose writes without the locality rule.
	s.run("m10", "systemctl stop arakoon@voldrv; "+
		"runuser -u arakoon -- arakoon cluster recover --cluster voldrv --alone --yes; systemctl start arakoon@voldrv")
	require.NotEmpty(t, missing("voldrv"))
}

// The machines run one cluster of the previous release. They are upgraded and get two further clusters.
func TestPackageHandlesEveryClusterOfAMachine(t *testing.T) {
	const hosts = " 192.168.1.{10,11,12}"
	deb := currentDeb(t)
	s := newDebianSite(t, previousDeb(t))
	units := []string{"arakoon", "arakoon@blue", "arakoon@dark-red"}
	// install copies the bundles of a cluster from m10, and starts its nodes.
	install := func(bundles string) {
		for i, machine := range debianMachines {
			s.run("m10", fmt.Sprintf("scp %s/*_%d.bundle %s:", bundles, i, machine))
			s.run(machine, fmt.Sprintf("arakoon install *_%d.bundle --new-cluster --start; rm *.bundle", i))
		}
	}
	pids := func() (all []string) {
		for _, unit := range units {
			all = append(all, s.pid("m11", unit))
		}
		return all
	}

	// An upgrade from the previous release restarts the default cluster.
	s.run("m10", "arakoon init --cluster ricky"+hosts)
	install("/etc/arakoon-bundles")
	s.await("m10", "arakoon set colour green")
	for _, machine := range debianMachines {
		s.awaitVoters("ricky")
		require.Contains(t, s.installDeb(machine, deb), "arakoon: arakoon was restarted with the new version")
	}
	require.Equal(t, "green\n", s.run("m10", "arakoon get colour"))

	// Further clusters leave the first one alone.
	const firstCluster = "cksum /etc/arakoon.* /etc/arakoon-tls/* /var/lib/arakoon/ID; systemctl show --property MainPID arakoon"
	before := s.run("m11", firstCluster)
	s.run("m10", "umask 077; for name in blue dark-red; do arakoon init --colocated --cluster $name"+hosts+"; done")
	install("/etc/arakoon/blue-bundles")
	install("/etc/arakoon/dark-red-bundles")
	s.awaitVoters("ricky", "blue", "dark-red")
	require.Equal(t, before, s.run("m11", firstCluster))
	require.Equal(t, "green\n", s.run("m10", "arakoon get colour --cluster ricky"))
	require.Contains(t, s.refused("m11", "arakoon node can-stop"), "(blue, dark-red, ricky)")

	// A refused installation changes nothing.
	const paths = "find /etc /var/lib/arakoon* /var/log/arakoon -maxdepth 2 -type d -o -path '/etc/*' | sort"
	before = s.run("m11", paths)
	// This file is written on a machine that knows none of the clusters.
	s.run("m12", "unshare --mount sh -c 'mount -t tmpfs none /etc/arakoon; "+
		"arakoon init --colocated --cluster late --config new/late.ini 192.168.1.11'; scp new/late-bundles/late_0.bundle m11:")
	require.Contains(t, s.refused("m11", "arakoon install late_0.bundle --new-cluster --start"),
		"cluster blue (/etc/arakoon/blue.ini) already uses port 4100 on this machine. Next: ")
	s.run("m11", "arakoon init --config new/plain.ini --home /var/lib/arakoon-plain 192.168.1.11:5000")
	require.Contains(t, s.refused("m11", "arakoon install new/plain-bundles/arakoon_0.bundle --start"), "--colocated")
	require.Contains(t, s.refused("m11", "arakoon install new/plain-bundles/arakoon_0.bundle --start --config /etc/plain.ini"),
		"no systemd service reads /etc/plain.ini")
	require.Equal(t, before, s.run("m11", paths))

	// Every node reopens its log after a rotation.
	running := pids()
	for range 2 {
		require.Empty(t, s.run("m11", "logrotate --force /etc/logrotate.d/arakoon"))
		for _, log := range []string{"lib/arakoon/arakoon_1", "log/arakoon/blue/blue_1", "log/arakoon/dark-red/dark-red_1"} {
			s.await("m11", "grep 'reopened the log files' /var/"+log+".log")
		}
	}
	s.run("m11", "zgrep 'node started' /var/log/arakoon/blue/blue_1.log.2.gz; systemctl start logrotate.service")
	require.Equal(t, running, pids())

	// An upgrade restarts only the nodes that their clusters can spare.
	for needed, unit := range units {
		s.run("m12", "systemctl stop "+unit)
		running = pids()
		out := s.installDeb("m11", deb)
		require.Contains(t, out, "_1 cannot be stopped safely")
		require.Contains(t, out, "Next, when convenient: systemctl restart "+unit+"\n")
		for i, pid := range pids() {
			require.NotEqual(t, "0", pid)
			require.Equal(t, i == needed, pid == running[i], "%s\n%s", units[i], out)
		}
		s.run("m12", "systemctl start "+unit)
		s.awaitVoters("ricky", "blue", "dark-red")
	}

	// An upgrade stops at a node that does not start.
	s.run("m11", "chmod 0 /etc/arakoon/blue-tls/blue_1.key")
	before = s.pid("m11", "arakoon@dark-red")
	out := s.refused("m11", "dpkg --install arakoon.deb")
	require.Contains(t, out, "Next: journalctl -u arakoon@blue\n")
	require.Contains(t, out, "arakoon@dark-red was not restarted")
	require.Equal(t, before, s.pid("m11", "arakoon@dark-red"))
	s.run("m11", "chmod 600 /etc/arakoon/blue-tls/blue_1.key; systemctl start arakoon@blue")
	s.awaitVoters("ricky", "blue", "dark-red")
	s.run("m11", "dpkg --configure arakoon")
	require.NotEqual(t, before, s.pid("m11", "arakoon@dark-red"))

	// A removal stops and disables every service, and keeps the data.
	s.run("m10", "arakoon set colour blue --cluster blue")
	s.run("m11", "systemctl disable arakoon@blue; systemctl stop arakoon@dark-red")
	require.Contains(t, s.run("m11", "dpkg --remove arakoon"), "the data in /var/lib/arakoon-blue was kept")
	require.Equal(t, []string{"0", "0", "0"}, pids())
	require.Empty(t, s.run("m11", "find /etc/systemd -name 'arakoon*'; logrotate --force /etc/logrotate.d/arakoon"))
	s.run("m11", "dpkg --purge arakoon; dpkg --install arakoon.deb; systemctl start "+strings.Join(units, " "))
	s.awaitVoters("ricky", "blue", "dark-red")
	require.Equal(t, "blue\n", s.run("m10", "arakoon get colour --cluster blue"))
}
