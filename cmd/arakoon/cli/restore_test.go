package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/archive/archivetest"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/function"
	"github.com/openvstorage/arakoon-go/realnet/bucket"
)

var pinAdvice = regexp.MustCompile(`cluster_incarnation = \w+`)

// loseDisks powers the machines off and empties the directories of their nodes.
func (m *machines) loseDisks(machines ...string) {
	for _, machine := range machines {
		m.powerOff(machine)
		m.ok(machine, "rm -r data; mkdir data")
	}
}

// enableTLS gives m10 certificates for a cluster of one node, and one for the client guest.
func (m *machines) enableTLS() {
	m.writeConfig(fileOf("", 0), 0)
	m.ok("m10", "mkdir data; arakoon tls init; arakoon tls issue guest")
}

const asGuest = "arakoon --tls-cert /etc/arakoon-tls/guest.crt "

func TestRestore_ADeniedClientIsStillDenied(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.enableTLS()
	m.startService("m10")
	m.await("m10", "arakoon user add admin")
	m.ok("m10", "arakoon set secret 42; arakoon backup create full.backup; arakoon node backup arakoon_0 store.db")
	requireDenied := func() {
		m.startService("m10")
		m.await("m10", "arakoon get secret")
		m.exits(term.ExitDenied, "m10", asGuest+"get secret")
		m.exits(term.ExitDenied, "m10", asGuest+"delete-prefix '' --yes")
	}
	m.loseDisks("m10")
	require.Contains(t, m.ok("m10", "arakoon restore full.backup --replace"), "Unknown, because a single backup file")
	requireDenied()

	if !testing.Short() {
		// A store file has no users.
		m.loseDisks("m10")
		require.Regexp(t, "--admin NAME.*--no-users", m.exits(term.ExitUsage, "m10", "arakoon restore store.db --replace"))
		require.Empty(t, m.ok("m10", "ls data"))
		m.ok("m10", "arakoon restore store.db --replace --admin admin")
		requireDenied()
	}
}

// The empty nodes start first, and include the one that would bootstrap a new cluster.
func TestRestore_NothingIsServedBeforeTheData(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	m.ok("m12", "arakoon set lock A; arakoon backup create full.backup")
	m.loseDisks("m10", "m11", "m12")
	m.boot(fileOf("", 0, 1, 2), 0, 1)
	m.writeConfig(fileOf("", 0, 1, 2), 2)
	requireNoMaster := func() { m.exits(term.ExitUnavailable, "m10", "arakoon get lock --timeout 1s") }

	m.ok("m12", "touch data/RESTORE.tmp") // a restore was killed
	require.Contains(t, m.exits(term.ExitLogMissing, "m12", "arakoon server --node arakoon_2"), "repeat arakoon restore")
	requireNoMaster()
	require.Contains(t, m.ok("m12", "arakoon restore full.backup --node arakoon_2 --other-network"),
		"It uses addresses of the original")
	require.Contains(t, m.exits(term.ExitFailure, "m12", "arakoon restore full.backup --node arakoon_2"), "hold data")
	requireNoMaster()

	m.startService("m12")
	require.Equal(t, "A\n", m.ok("m10", "arakoon get lock"))
	m.awaitVotes()
	m.survives("m12")
}

// The procedure of etcd restores the snapshot on every member.
func TestRestore_OnEveryMemberElectsNoMaster(t *testing.T) {
	t.Parallel()
	m := withOpenEtcdSnapshot(t)
	m.writeConfig(fileOf("", 0, 1, 2), 0, 1, 2)
	for _, n := range shortCases(1, 0, 1, 2) {
		restore := fmt.Sprint("mkdir -p data; arakoon restore ../m10/etcd.db -o json --node arakoon_", n)
		require.Regexp(t, `"joins_needed":1.*serve-alone`, m.ok(machineOf(n), restore))
	}
	if !testing.Short() {
		testThreeRestoredMembers(m)
	}
}

func testThreeRestoredMembers(m *machines) {
	for n := range 3 {
		m.startService(machineOf(n))
	}
	m.awaitOutput("m10", "arakoon status || echo exit $?",
		"(?s)^The cluster is unavailable.*Next: arakoon_1 and arakoon_2 hold other data.*exit 5")
	m.exits(term.ExitUnavailable, "m10", "arakoon set colour green --timeout 3s")

	m.loseDisks("m11", "m12")
	m.startService("m11")
	m.startService("m12")
	m.await("m11", "arakoon set colour green")
	m.awaitVotes()
}

func TestRestore_ACopyRunsBesideTheOriginalAndOnlyASuccessorMakesItObsolete(t *testing.T) {
	m := oneMachine(t, "")
	pin := m.incarnation("m10")
	m.ok("m10", "arakoon backup create ../full.backup; arakoon set colour later")
	m.writeConfig(fileOf(pin, 3), 3)
	m.ok("m13", "mkdir data")
	require.Contains(t, m.exits(term.ExitFailure, "m13", "arakoon restore ../full.backup --replace"),
		"the original has a master")

	out := m.ok("m13", "arakoon restore ../full.backup")
	require.Contains(t, out, "does not write to the original's backup destination")
	m.writeConfig(fileOf(pinAdvice.FindString(out)+"\n", 3), 3)
	m.startService("m13")
	require.Equal(t, "green\n", m.ok("m13", "arakoon get colour; arakoon set colour copy"))
	require.Equal(t, "later\n", m.ok("m10", "arakoon get colour; arakoon set colour last"))

	m.loseDisks("m13")
	m.writeConfig(fileOf(pin, 0, 3), 3)
	require.Contains(t, m.exits(term.ExitFailure, "m13", "arakoon restore ../full.backup --node arakoon_3"),
		"uses an address of that cluster")
	m.powerOff("m10")
	require.NotContains(t, m.ok("m13", "arakoon restore ../full.backup --node arakoon_3 --replace --alone"),
		"Set cluster_incarnation")
	m.startService("m13")
	m.ok("m13", "arakoon set shape round") // a successor without updates would yield to the original
	m.writeConfig(fileOf(pin, 0, 3), 0)
	m.startService("m10")
	m.awaitOutput("m10", "arakoon node status arakoon_0", "(?s)is fenced.*keeps its files")
	require.Equal(t, "green\n", m.ok("m13", "arakoon get colour"))
}

func TestRestore_ACopyIsRefusedBesideTheStoppedOriginalsFiles(t *testing.T) {
	m := oneMachine(t, "")
	m.ok("m10", "arakoon backup create ../full.backup")
	m.stopService("m10")
	m.writeConfig(strings.Replace(fileOf("", 0, 3), "/var/lib/arakoon", "../m10/data", 1), 3)
	const restore = "mkdir data; arakoon restore ../full.backup --node arakoon_3 --other-network"
	require.Contains(t, m.exits(term.ExitFailure, "m13", restore), "the directories of arakoon_0 hold data")
}

// The file was written by "arakoon node backup" of release 0.2.0.
func TestRestore_AcceptsAStoreFileOfThePreviousRelease(t *testing.T) {
	t.Parallel()
	file, err := filepath.Abs("testdata/backup-0.2.0.db")
	require.NoError(t, err)
	m := newMachines(t)
	m.writeConfig(fileOf("", 0), 0)
	revision := regexp.MustCompile(`"revision":(\d+)`)
	first := revision.FindString(m.ok("m10", "mkdir data; arakoon restore -o json --other-network "+file))
	out := m.ok("m10", "rm data/*; arakoon restore -o json --replace "+file)
	require.Greater(t, revision.FindString(out), first)
	require.Contains(t, out, `"replaces":["d024b8e8"]`)

	m.startService("m10")
	require.Equal(t, "green\n", m.ok("m10", "arakoon get colour; arakoon set colour blue"))
	require.Regexp(t, `etcd lease 7 600.*\netcd key "config" "blue" 2 3 2 0\netcd key "lock" "" 4 4 1 7\n`,
		m.ok("m10", "arakoon node backup arakoon_0 new.db; arakoon --dump-store new.db -dump-values"))
}

func TestRestore_ReachesAPointOfAnArchiveAndPrintsCommandsThatRevokeAgain(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.enableTLS()
	dir := filepath.Join(m.dir, "archive")
	require.NoError(t, os.Mkdir(dir, 0o755))
	destination, err := bucket.Open(dir)
	require.NoError(t, err)
	defer destination.Close()
	b := archivetest.New(t, destination, command.Functions{"audit": func(function.Tx, command.Option) (command.Option, error) { return command.None, nil }})
	apply := func(updates ...command.Update) string {
		for k, u := range updates {
			updates[k] = command.UpdateAs{User: "admin", Update: u}
		}
		b.Apply(updates...)
		return b.Segment()
	}
	b.StartTimeline("first")
	var grants, revocations []command.Update
	for _, prefix := range []string{"", "-it's", "\xff\n"} {
		g := command.Grant{Role: command.RoleRead, Prefix: prefix}
		grants = append(grants, command.GrantRole{User: "guest", Grant: g})
		revocations = append(revocations, command.RevokeRole{User: "guest", Grant: g})
	}
	apply(command.AddUser{Name: "admin"}, command.AddUser{Name: "guest"}, command.AddUser{Name: "eve"})
	b.Backup()
	second := apply(append(grants, command.Set{Key: "secret", Value: []byte("42")})...)
	apply(command.UserFunction{Name: "audit"}, command.Delete{Key: "secret"})
	apply(append(revocations, command.RemoveUser{Name: "eve"})...)

	require.Regexp(t, `user function "audit".*--to-instance 2`, m.exits(term.ExitFailure, "m10", "arakoon restore ../archive"))
	require.Contains(t, m.exits(term.ExitFailure, "m10", "arakoon restore ../archive --to-instance 5"),
		"after the end of the archive")
	out := m.exits(term.ExitIntegrity, "m10", "cp -r ../archive broken; rm broken/"+second+"; arakoon restore broken")
	require.Regexp(t, second+" is missing.*latest point that can be restored is instance 1 ", out)
	require.Empty(t, m.ok("m10", "ls data"))

	out = m.ok("m10", "arakoon restore ../archive --to-time 2026-03-01T14:00:02.5Z")
	require.Regexp(t, `instance 2 at 2026-03-01T14:00:02Z \(.* ago\).*\n +1 keys, 3 users`, out)
	m.startService("m10")
	m.await("m10", asGuest+"get secret")
	m.ok("m10", strings.Join(regexp.MustCompile(`(?m)^  arakoon .*`).FindAllString(out, -1), "\n"))
	require.Equal(t, "admin\tno\tno\tadmin on all keys\tany\nguest\tno\tno\t\tany\n", m.ok("m10", "arakoon user list -o plain"))
}

func TestRestore_OfAFileIsRefusedBesideTheOwnerOfTheArchive(t *testing.T) {
	t.Parallel()
	const destination = "backup_destination = /mnt/backups\n"
	m := newMachines(t)
	m.ok("m10", "mkdir /mnt/backups")
	m.bootstrap(fileOf(destination, 0), 0)
	m.ok("m10", "arakoon backup create ../full.backup")
	m.await("m10", "arakoon backup list | grep full/000001")
	m.powerOff("m10")
	m.writeConfig(fileOf(destination, 1, 2), 1, 2)
	require.Contains(t, m.ok("m11", "mkdir data; arakoon restore --replace --alone --node arakoon_1"),
		"Do NOT run arakoon restore for arakoon_2")
	m.startService("m11")
	m.await("m11", "arakoon set colour later")
	m.await("m11", "arakoon backup list | grep full/000002")

	const refusal = "arakoon_1 is already running .* restored or recovered .* start the node with empty directories"
	m.writeConfig(fileOf("", 1, 2), 2)
	require.Regexp(t, refusal, m.exits(term.ExitFailure, "m12",
		"mkdir data; arakoon restore ../full.backup --replace --node arakoon_2"))
	m.writeConfig(fileOf(destination, 3), 3)
	require.Regexp(t, refusal, m.exits(term.ExitFailure, "m13", "mkdir data; arakoon restore ../full.backup --replace"))

	m.powerOff("m11")
	require.Contains(t, m.ok("m13", "arakoon restore ../full.backup --replace 2>&1"), "holds a later point")
	m.writeConfig(fileOf("backup_destination = /mnt/lost\n", 3), 3)
	require.Contains(t, m.ok("m13", "rm -r data/*; arakoon restore ../full.backup --replace 2>&1"), "backup_destination cannot be read")
}

func TestRestore_AndVerifyReportADestinationOfAnotherCluster(t *testing.T) {
	t.Parallel()
	dir := newArchiveWithGap(t).dir
	own := fileOf("backup_destination = "+dir+"\n", 0)
	m := newMachines(t)
	m.writeConfig(own, 0)
	require.NotContains(t, m.ok("m10", "arakoon backup verify 2>&1"), "belongs to")
	for option, file := range map[string]string{
		"cluster_id":          strings.Replace(own, "ricky", "lucy", 1),
		"cluster_incarnation": strings.Replace(own, "cluster_id", "cluster_incarnation = 11111111\ncluster_id", 1),
	} {
		m.writeConfig(file, 0)
		require.Contains(t, m.exits(term.ExitFailure, "m10", "arakoon backup verify"), "belongs to "+option)
		m.ok("m10", "arakoon backup verify "+dir)
		out := m.ok("m10", "rm -rf data; mkdir data; arakoon restore 2>&1")
		require.Contains(t, out, dir+" belongs to "+option)
		require.Contains(t, out, "The backup belongs to cluster ricky")
	}
}

func TestRestore_ACopyAtTheOriginalsAddressesNeedsAFlagAndLeavesTheArchiveAlone(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.ok("m10", "mkdir /mnt/backups")
	m.bootstrap(fileOf("backup_destination = /mnt/backups\n", 0), 0)
	m.await("m10", "arakoon backup list | grep full/000001")
	m.loseDisks("m10")
	const contents = "find /mnt/backups/ -type f | sort | xargs cksum"
	before := m.ok("m10", contents)

	require.Regexp(t, "gives arakoon_0 an address of the original.*--replace.*--other-network",
		m.exits(term.ExitFailure, "m10", "arakoon restore"))
	require.Empty(t, m.ok("m10", "ls data"))
	m.exits(term.ExitUsage, "m10", "arakoon restore --other-network --replace")

	m.ok("m10", "arakoon restore --other-network")
	m.startService("m10")
	m.await("m10", "arakoon set colour copy")
	m.awaitOutput("m10", "arakoon status", "another cluster")
	m.stopService("m10")
	require.Equal(t, before, m.ok("m10", contents))
}

func TestRestore_NamesReplaceBeforeItAdvisesRemovingTheDataOfAnotherNode(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.bootstrap(fileOf("", 0), 0)
	m.await("m10", "arakoon backup create full.backup")
	m.stopService("m10")
	m.ok("m10", "mv data/arakoon_0.db data/arakoon_1.db; mkdir /mnt/backups; mv data/* /mnt/backups")
	first, second, _ := strings.Cut(fileOf("", 0, 1), "[arakoon_1]")
	m.writeConfig(first+"[arakoon_1]"+strings.ReplaceAll(second, "/var/lib/arakoon", "/mnt/backups"), 0)

	const restore = "arakoon restore full.backup --node arakoon_0"
	require.Contains(t, m.exits(term.ExitFailure, "m10", restore), "pass --replace")
	require.Contains(t, m.exits(term.ExitFailure, "m10", restore+" --other-network"), "would not join")
	m.ok("m10", restore+" --replace")
}

func TestRestore_AndExportRefuseATimeAfterTheClocksJumped(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.writeConfig(fileOf("", 0), 0)
	m.ok("m10", "mkdir data ../archive")
	destination, err := bucket.Open(filepath.Join(m.dir, "archive"))
	require.NoError(t, err)
	defer destination.Close()
	b := archivetest.New(t, destination, nil)
	b.StartTimeline("first")
	b.Apply(command.Set{Key: "v", Value: []byte("old")})
	b.Segment()
	b.Backup()
	b.Skew = 100 * 365 * 24 * time.Hour
	b.Apply(command.Set{Key: "v", Value: []byte("good")})
	b.Apply(command.Set{Key: "v", Value: []byte("mistake")})
	b.Segment()

	for _, line := range []string{"arakoon backup export v --from ../archive", "arakoon restore ../archive"} {
		require.Regexp(t, "implausible: instance 1 .* instance 2 .*future.*--to-instance",
			m.exits(term.ExitFailure, "m10", line+" --to-time 2026-03-01T14:00:02.5Z"))
		require.Empty(t, m.ok("m10", "ls data"))
		m.ok("m10", line+" --to-instance 2")
	}
}

func TestEtcdDirectory_IsRefusedAndLeftUnchanged(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.writeConfig(fileOf("", 0), 0)
	m.ok("m10", "mkdir -p data/member/wal/0.wal")
	for _, line := range []string{"arakoon server --node arakoon_0", "arakoon restore etcd.db"} {
		require.Contains(t, m.exits(term.ExitConfig, "m10", line), "migrating-from-etcd.md")
	}
	require.Equal(t, "member\n", m.ok("m10", "ls data"))
}
