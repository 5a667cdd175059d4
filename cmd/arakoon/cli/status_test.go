package cli

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

// statusMachines returns a cluster whose master is arakoon_0, so that the rows have the guide's order.
func statusMachines(t *testing.T, global string) *machines {
	t.Parallel()
	m := newMachines(t)
	m.ok("m10", "mkdir /mnt/backups")
	m.bootstrap(fileOf("preferred_masters = arakoon_0\n"+global, 0, 1, 2), 0, 1, 2)
	return m
}

func TestStatus_FromHealthyToUnavailable(t *testing.T) {
	m := statusMachines(t, "")
	m.replayExcerpts("A healthy cluster")
	m.replayExcerpts("The details of a node")
	m.await("m10", "arakoon cluster features --enable revisions")
	m.await("m10", "arakoon delete --prefix colour")
	m.await("m10", "arakoon set a 1 --etcd; arakoon set b 2 --etcd")
	m.replayExcerpts("Only etcd keys")
	digest := func() string {
		const row = `(?m)^arakoon_0 +master +yes +\d+ +\d+ +2 +\d+ \w+ +(\w{16})$`
		return regexp.MustCompile(row).FindStringSubmatch(m.awaitOutput("m10", "arakoon status", row))[1]
	}
	before := digest()
	m.await("m10", "arakoon set b 3 --etcd")
	require.NotEqual(t, before, digest())
	m.awaitOutput("m10", "curl -sf http://192.168.1.10:4020/", `2 keys \(2 in the etcd key space\) · revision \d`)

	m.powerOff("m12")
	m.replayExcerpts("One node is down")
	m.awaitOutput("m10", "arakoon status -o json", `"state":"degraded","findings":\[{"severity":"warning"`)
	m.exits(term.ExitUnavailable, "m10", "arakoon status arakoon_2")
	m.ok("m10", "grep -v admin_ /etc/arakoon.ini > clients.ini")
	m.awaitOutput("m10", "arakoon status --config clients.ini", "^The cluster is degraded. arakoon_2 is down")
	m.await("m10", "arakoon status arakoon_1 --config clients.ini")

	m.powerOff("m11")
	m.replayExcerpts("No majority")
	m.awaitOutput("m10", "arakoon status arakoon_0 || echo $?", "not ready\n5\n")
}

func TestStatus_FencedNodes(t *testing.T) {
	m := statusMachines(t, "")
	m.await("m10", "arakoon backup create ../full.backup")
	m.setEverywhere("shape", "round", "m11", "m12")
	m.stopService("m11")
	m.stopService("m12")
	m.loseDisks("m10")
	m.ok("m10", "arakoon restore ../full.backup --node arakoon_0 --replace --alone")
	for n := range 3 {
		m.startService(machineOf(n))
	}
	m.replayExcerpts("Fenced nodes")
}

// The follower stays behind because it needs a snapshot, and a directory has the name of that file.
func TestStatus_ALaggingFollower(t *testing.T) {
	m := statusMachines(t, "tlog_max_entries = 4\nlog_retention = 0\n")
	m.await("m10", "arakoon status arakoon_2")
	m.stopService("m12")
	for range 50 {
		m.await("m10", "arakoon set shape round")
	}
	for n := range 2 {
		m.await(machineOf(n), fmt.Sprintf("arakoon set shape round; arakoon node collapse arakoon_%d; ! ls data/00?.*", n))
	}
	m.stopService("m10")
	m.stopService("m11")
	m.startService("m12")
	m.ok("m12", "mkdir -p data/arakoon_2.db.part/x data/arakoon_2.db.new.part/x")
	m.startService("m10")
	m.startService("m11")
	m.replayExcerpts("A lagging follower")
	m.ok("m12", "rm -r data/*.part")
	m.awaitOutput("m10", "arakoon status", "^The cluster is healthy")
}

func TestStatus_AFailingBackup(t *testing.T) {
	m := statusMachines(t, "backup_destination = /mnt/backups\n")
	m.awaitOutput("m10", "arakoon status", "last verification: 2")
	m.ok("m10", "mv /mnt/backups unmounted; mkdir -p /mnt/backups")
	m.await("m10", "arakoon set shape round")
	m.replayExcerpts("A failing backup")
}
