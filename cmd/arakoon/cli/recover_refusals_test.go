package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const listFiles = "cksum data/*.tlog data/*.db; ls data"

func TestRecover_RepeatedKeepsTheWarningsAndAsksTheMembers(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	m.awaitVotes()
	for _, machine := range []string{"m10", "m11", "m12"} {
		m.stopService(machine)
	}
	m.ok("m10", "arakoon cluster recover --yes")
	files := m.ok("m10", listFiles)
	require.Regexp(t, `(?s)already recovered.*Lost:.*Must stay off:\n  arakoon_1, arakoon_2.*Start arakoon_0.*serve-alone`,
		m.ok("m10", "arakoon cluster recover --yes"))

	m.startService("m11")
	m.startService("m12")
	m.await("m11", "arakoon set shape round")
	require.Regexp(t, "working majority.*FENCES.*start it with empty ones", m.exits(1, "m10", "arakoon cluster recover --yes"))
	require.Equal(t, files, m.ok("m10", listFiles))
}

func TestRecover_RefusesACloneAtTheAddressesOfTheOriginal(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	m.awaitVotes()
	m.setEverywhere("shape", "round", "m10")
	for _, machine := range []string{"m10", "m11", "m12"} {
		m.stopService(machine)
	}
	files := m.ok("m10", listFiles)
	require.Regexp(t, "gives arakoon_0, arakoon_1, arakoon_2 an address.*new IP address", m.exits(1, "m10", "arakoon cluster recover --clone --yes"))
	require.NotContains(t, m.exits(1, "m10", "arakoon cluster recover --from missing --yes"), "create")
	require.Equal(t, files, m.ok("m10", listFiles))
}

func TestRecover_RefusesWhileARunningMemberHasNewerData(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	m.awaitVotes()
	m.stopService("m10")
	m.await("m11", "arakoon set shape round")
	m.await("m11", "arakoon set size large")
	m.powerOff("m12")
	m.ok("m10", "rm data/*.tlog")
	m.await("m10", "arakoon cluster recover") // the lease of the old master must expire
	report := m.ok("m10", "arakoon cluster recover")
	require.Regexp(t, "(?s)holds MORE.*Next: stop arakoon_1 and run arakoon cluster recover arakoon_1 .*--from", report)
	require.NotContains(t, report, "--yes")
	m.exits(1, "m10", "arakoon cluster recover --yes")
	require.NotContains(t, m.ok("m10", "ls data"), "aside")
	m.stopService("m11")
	require.Contains(t, m.ok("m10", "arakoon cluster recover"), "--yes")
}

func TestRecover_WarnsOnlyIfTheArchiveHasNewerData(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.ok("m10", "mkdir /mnt/backups")
	m.bootstrap(fileOf("backup_destination = /mnt/backups\n", 0), 0)
	m.await("m10", "arakoon backup create")
	m.stopService("m10")
	require.NotContains(t, m.ok("m10", "cp -r data earlier; arakoon cluster recover 2>&1"), "later")
	m.startService("m10")
	m.await("m10", "arakoon set shape round")
	m.await("m10", "arakoon backup create")
	m.stopService("m10")

	require.Contains(t, m.ok("m10", "rm -r data; mv earlier data; arakoon cluster recover 2>&1"), "holds a later point")
	m.writeConfig(fileOf("backup_destination = /mnt/lost\n", 0), 0)
	require.Contains(t, m.ok("m10", "arakoon cluster recover --yes 2>&1"), "backup_destination cannot be read")
}

func TestUnusableLog_IsSetAsideBesideASuccessor(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.bootstrap(fileOf("", 0, 1), 0, 1)
	m.stopService("m10")
	m.stopService("m11")
	m.ok("m11", "rm data/*.tlog")
	m.ok("m10", "arakoon cluster recover --yes")
	m.start("m11", "arakoon server --node arakoon_1")
	m.startService("m10")
	m.awaitOutput("m11", "arakoon node status arakoon_1", "joined the recovered cluster")
	m.await("m11", "arakoon node health arakoon_1")
	m.ok("m11", "ls data/arakoon_1.db.aside-unusable-*")
}

func TestLostStore_OfASingleNodeGetsAdviceThatWorks(t *testing.T) {
	m := oneMachine(t, "")
	m.stopService("m10")
	m.ok("m10", "arakoon cluster recover --yes")
	m.startService("m10")
	m.ok("m10", "arakoon set shape round")
	m.stopService("m10")
	m.ok("m10", "rm data/arakoon_0.db")
	require.Regexp(t, `the log holds only instances \d+ to \d+.*aside`, m.exits(1, "m10", "arakoon cluster recover"))
	m.startService("m10")
	m.awaitOutput("m10", "arakoon node status arakoon_0", "(?s)no other node that could send a snapshot.*aside")
	m.stopService("m10")
	m.ok("m10", `mv data kept; mkdir data; for f in kept/*.aside-recovered-*; do name=${f##*/}; cp $f data/${name%.aside-*}; done`)
	m.ok("m10", "arakoon cluster recover --yes")
	m.startService("m10")
	require.Equal(t, "green\n", m.ok("m10", "arakoon get colour"))
}

func TestRecover_InterruptedAfterRenamingAsksTheMembersAgain(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	m.awaitVotes()
	for _, machine := range []string{"m10", "m11", "m12"} {
		m.stopService(machine)
	}
	m.ok("m10", "mkdir -p data/ID.tmp/obstacle") // the new log cannot be created
	require.Contains(t, m.exits(1, "m10", "arakoon cluster recover --yes"), "interrupted")
	m.ok("m10", "rm -r data/ID.tmp")
	require.Regexp(t, "(?s)Must stay off.*would fence", m.ok("m10", "arakoon cluster recover arakoon_0"))
	require.Contains(t, m.exits(1, "m10", "arakoon cluster recover arakoon_0 --clone --yes"), "clone that copy")

	m.startService("m11")
	m.startService("m12")
	m.await("m11", "arakoon set shape round")
	require.Contains(t, m.exits(1, "m10", "arakoon cluster recover arakoon_0 --yes"), "FENCES")
	m.stopService("m11")
	m.stopService("m12")
	require.Contains(t, m.ok("m10", "arakoon cluster recover arakoon_0 --yes"), "Completed")

	// A node without an admin port cannot use serve-alone.
	require.Regexp(t, "(?s)stays lost.*Must stay off:\n  arakoon_1, arakoon_2",
		m.ok("m10", "arakoon cluster recover arakoon_0 --alone --yes"))
	require.Contains(t, m.ok("m10", "arakoon cluster recover arakoon_0 --alone --yes"), "already recovered")
	m.startService("m10")
	require.Equal(t, "green\n", m.ok("m10", "arakoon get colour"))
}
