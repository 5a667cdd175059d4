package cli

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

var (
	documentedInstance = regexp.MustCompile(`--(skip|to-instance) \d+`)
	padding            = regexp.MustCompile(` +`)
	exampleDigest      = regexp.MustCompile(`\b[0-9a-f]{16}\b`)
	statusWithExit     = regexp.MustCompile(`^(arakoon status.*)  # exits with status (\d+)$`)
	number             = regexp.MustCompile(`\d+`)
)

// replayExcerpts replays a section in whose outputs "..." stands for any text, and numbers are examples.
// A --skip or --to-instance takes the instance that the previous command named. examples lists pairs of
// a text in the commands and its replacement.
func (m *machines) replayExcerpts(heading string, examples ...string) {
	var got string
	for _, c := range transcript(m.t, heading) {
		line, refused := strings.CutSuffix(strings.NewReplacer(examples...).Replace(c.line), "  # exits with status 9")
		want := exampleDigest.ReplaceAllString(regexp.QuoteMeta(c.output), `\w+`)
		want = number.ReplaceAllString(want, `\d+`)
		want = padding.ReplaceAllString(want, " +")
		want = strings.NewReplacer(`\.\.\.`+"\n", ".*", `\.\.\.`, ".*").Replace(want)
		pattern := regexp.MustCompile("(?s)^" + want + "$")
		switch {
		case line == "systemctl stop arakoon":
			m.stopService(c.machine)
			continue
		case line == "systemctl start arakoon":
			m.startService(c.machine)
			continue
		case statusWithExit.MatchString(line):
			parts := statusWithExit.FindStringSubmatch(line)
			m.awaitOutput(c.machine, parts[1]+" && echo exit 0 || echo exit $?", "(?s)^"+want+"exit "+parts[2]+"\n$")
			continue
		case refused:
			got = m.exits(term.ExitIntegrity, c.machine, line)
		default:
			line = documentedInstance.ReplaceAllString(line, documentedInstance.FindString(got))
			got = m.execute(c.machine, line, pattern.MatchString)
		}
		require.Regexp(m.t, pattern, got, "%s$ %s", c.machine, line)
	}
}

// awaitVotes waits until all three nodes vote.
func (m *machines) awaitVotes() {
	m.t.Helper()
	for _, node := range []string{"arakoon_0", "arakoon_1", "arakoon_2"} {
		m.await("m10", "arakoon node can-stop "+node)
	}
}

// awaitStatusWithout waits until the status of the cluster no longer contains the text.
func (m *machines) awaitStatusWithout(machine, text string) {
	m.t.Helper()
	out, code := m.poll(machine, "arakoon status", func(out string) bool { return !strings.Contains(out, text) })
	require.Equal(m.t, term.ExitOK, code, out)
	require.NotContains(m.t, out, text)
}

// setEverywhere sets a key and waits until the logs on the given machines record it as chosen, which
// they do with the next update.
func (m *machines) setEverywhere(key, value string, machines ...string) {
	m.await("m10", "arakoon set "+key+" "+value)
	m.await("m10", "arakoon set last after-"+key)
	for _, machine := range machines {
		m.await(machine, "grep -q after-"+key+" data/*.tlog")
	}
}

// corrupt changes every occurrence of a lower-case text in the matching files of a machine's node.
func (m *machines) corrupt(machine, files, text string) {
	m.ok(machine, "grep -q "+text+" data/"+files+"; LC_ALL=C sed -i s/"+text+"/"+strings.ToUpper(text)+"/g data/"+files)
}

func oneMachine(t *testing.T, global string) *machines {
	t.Parallel()
	m := newMachines(t)
	m.bootstrap(fileOf(global, 0), 0)
	return m
}

func TestRecovery_ALostMajority(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	m.setEverywhere("shape", "round", "m10")
	for _, machine := range []string{"m11", "m12"} {
		m.powerOff(machine)
		m.ok(machine, "rm -r data; mkdir data")
	}
	m.replayExcerpts("Recover from a survivor")
	m.awaitVotes()
	m.survives("m12")
}

// learnerSection is like nodeSection for a learner.
func learnerSection(n int) string { return nodeSection(n) + "learner = true\n" }

func TestRecovery_AStandbySite(t *testing.T) {
	// A master refuses a change of the voters if one of them has been silent for half a lease period.
	const lease = 3
	m := threeMachines(t, fileWithLease(lease, "", 0, 1, 2))
	learners := learnerSection(3) + learnerSection(4) + learnerSection(5)
	m.boot(fileWithLease(lease, m.incarnation("m10"), 0, 1, 2)+learners, 3, 4, 5)
	m.await("m13", "arakoon member add --learner arakoon_3 arakoon_4 arakoon_5")
	m.setEverywhere("shape", "round", "m13", "m14", "m15")
	m.awaitOutput("m13", "arakoon status", "The cluster is healthy")
	// The documented learner must hold the most, so the others miss the last update.
	m.stopService("m14")
	m.stopService("m15")
	m.setEverywhere("size", "large", "m13")
	for _, machine := range []string{"m10", "m11", "m12"} {
		m.powerOff(machine)
	}
	m.startService("m14")
	m.startService("m15")

	m.replayExcerpts("Switch to the standby site")
	m.awaitOutput("m13", "arakoon status", "3 of 3 voters can vote")
	m.awaitOutput("m14", "arakoon get size", "^large\n$")
}

func TestRecovery_ANodeThatKnowsOnlyFormerVoters(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	incarnation := m.bootstrap(fileWithLease(1, "", 0), 0)
	file := func(voters ...int) string { return fileWithLease(1, incarnation, voters...) }
	m.boot(file(0)+learnerSection(2), 2)
	m.await("m12", "arakoon member add --learner arakoon_2")
	m.setEverywhere("shape", "round", "m12")
	m.powerOff("m12")

	// The only voter that arakoon_2 knows is replaced while that learner is down.
	m.boot(file(0, 1), 1)
	m.await("m11", "arakoon member replace arakoon_0 arakoon_1")
	m.powerOff("m10")
	current := file(1) + learnerSection(2)
	m.writeConfig(current, 1)
	m.await("m11", "arakoon set shape square")
	m.startService("m12")
	m.awaitOutput("m11", "arakoon status || true", `arakoon_2 is \d+ instances behind, and has no contact with the master`)

	m.await("m11", "arakoon member remove arakoon_2")
	const refusal = "arakoon_2 knows none of the current voters"
	require.Contains(t, m.exits(term.ExitFailure, "m11", "arakoon member add --learner arakoon_2"), refusal)
	m.writeConfig(file(1, 2), 1)
	require.Contains(t, m.exits(term.ExitFailure, "m11", "arakoon member add arakoon_2"), refusal)

	m.writeConfig(current, 1, 2)
	m.restart("m12")
	m.await("m11", "arakoon member add --learner arakoon_2")
	m.await("m12", "grep -q square data/*.tlog")
}

func TestRecovery_TheArchiveRevealsARollbackOfAllNodes(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.ok("m10", "mkdir /mnt/backups")
	m.bootstrap(fileWithLease(1, "backup_destination = /mnt/backups\n", 0), 0)
	m.await("m10", "arakoon backup create")
	m.stopService("m10")
	m.ok("m10", "cp -r data snapshot")
	m.startService("m10")
	m.await("m10", "arakoon set shape abandoned")
	m.await("m10", "arakoon backup create")
	m.awaitStatusWithout("m10", "incident")
	m.stopService("m10")

	m.ok("m10", "rm -r data; mv snapshot data")
	m.startService("m10")
	const incident = "arakoon_0 reports an incident: the backup archive holds writes that the cluster lacks"
	m.awaitOutput("m10", "arakoon status || true", incident)
	m.restart("m10")
	m.await("m10", "arakoon set shape new") // the cluster keeps serving
	m.awaitOutput("m10", "arakoon status || echo exit $?", "(?s)is degraded.*"+incident+".*exit 10")
	m.replayExcerpts("Acknowledge an incident")
	m.awaitStatusWithout("m10", "incident")
}

func TestRecovery_ARollbackOfAMajority(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	for _, machine := range []string{"m10", "m11"} {
		m.awaitVotes()
		m.stopService(machine)
		m.ok(machine, "cp -r data snapshot")
		m.startService(machine)
	}
	m.awaitVotes()
	for range 10 { // the transcript shows this history as the longer one
		m.await("m10", "arakoon set shape square")
	}
	m.setEverywhere("shape", "round", "m12")
	for _, machine := range []string{"m12", "m10", "m11"} {
		m.stopService(machine)
	}
	for _, machine := range []string{"m10", "m11"} {
		m.ok(machine, "rm -r data; mv snapshot data")
		m.startService(machine)
	}
	m.setEverywhere("size", "large", "m10")
	m.startService("m12")
	m.replayExcerpts("Rollback of a majority")
	m.exits(term.ExitNotFound, "m10", "arakoon get size")

	if !testing.Short() {
		// The abandoned update can be read from a clone of the files that were kept.
		m.writeConfig(strings.ReplaceAll(fileOf("", 0), "192.168.1.10", "192.168.1.13"), 3)
		m.nodes["m13"] = "arakoon_0"
		m.replayExcerpts("Read files that were set aside")
	}
}

func TestRecovery_DamageInDifferentPlaces(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	for _, key := range []string{"first", "second", "third"} {
		m.setEverywhere(key, key+"-value", "m10", "m11")
	}
	for _, machine := range []string{"m10", "m11", "m12"} {
		m.powerOff(machine)
	}
	m.corrupt("m10", "*.tlog", "first-value")
	m.corrupt("m11", "*.tlog", "second-value")
	m.replayExcerpts("Merge several copies")
	m.replayExcerpts("Serve without the other voters")
	require.Equal(t, "first-value\nsecond-value\n", m.ok("m10", "arakoon get first; arakoon get second"))
}

func TestRecovery_ADestroyedEntry(t *testing.T) {
	m := oneMachine(t, "")
	m.ok("m10", "arakoon set shape shape-value; arakoon set size large")
	m.powerOff("m10")
	m.corrupt("m10", "*.tlog", "shape-value")
	require.Contains(t, m.exits(term.ExitIntegrity, "m10", "arakoon node inspect log --verify data"), "arakoon cluster recover")
	m.replayExcerpts("Skip a log entry")
	require.Equal(t, "large\n", m.ok("m10", "arakoon get size"))
}

func TestRecovery_ADestroyedPage(t *testing.T) {
	m := oneMachine(t, "")
	m.ok("m10", "arakoon set shape shape-value; arakoon node collapse --checkpoint-only arakoon_0; arakoon set size large")
	m.stopService("m10")
	m.ok("m10", "rm data/*.tlog")
	m.corrupt("m10", "*.db", "shape-value")
	require.Contains(t, m.exits(term.ExitIntegrity, "m10", "arakoon node inspect store --verify data/arakoon_0.db"),
		"arakoon cluster recover")
	m.replayExcerpts("Drop unreadable keys")
	m.ok("m10", "arakoon set shape round")
}

func TestRecovery_AClone(t *testing.T) {
	m := oneMachine(t, "")
	m.stopService("m10")
	m.ok("m13", "cp -r ../m10/data data")
	m.startService("m10")
	m.writeConfig(strings.ReplaceAll(fileOf("", 0), "192.168.1.10", "192.168.1.13"), 3)
	m.nodes["m13"] = "arakoon_0"
	m.replayExcerpts("Clones and moves")
	m.ok("m13", "arakoon get colour; arakoon set colour blue")
	require.Equal(t, "green\n", m.ok("m10", "arakoon get colour"))
}

// unusableLogs lists commands after which a node cannot open its log.
var unusableLogs = map[string]string{
	"unreadable ID":     "echo garbage > data/ID",
	"missing ID":        "rm data/ID",
	"missing segment":   "rm data/*.tlog",
	"unreadable header": "for f in data/*.tlog; do dd if=/dev/zero of=$f bs=4096 count=4 conv=notrunc; done",
}

func unusableLogCases() []string { return shortCases(1, slices.Sorted(maps.Keys(unusableLogs))...) }

func TestUnusableLog_IsSetAsideBesideAnIntactMajority(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	for _, name := range unusableLogCases() {
		t.Log(name)
		m.awaitVotes()
		m.stopService("m12")
		m.ok("m12", unusableLogs[name])
		m.startService("m12")
		m.awaitOutput("m12", "arakoon node status arakoon_2", "could not open its files")
		m.ok("m12", "arakoon node acknowledge arakoon_2; rm data/arakoon_2.db.aside-unusable-*")
	}
	m.awaitVotes()
	m.survives("m11")
}

// Without a healthy peer, a node keeps its files in place, and the command that it names works.
func TestUnusableLog_OfASingleNodeNamesACommandThatWorks(t *testing.T) {
	m := oneMachine(t, "")
	for _, name := range unusableLogCases() {
		m.stopService("m10")
		m.ok("m10", unusableLogs[name])
		message, _ := m.run("m10", "arakoon server --node arakoon_0")
		command := regexp.MustCompile(`no other node.* run (arakoon cluster recover [^,]*),`).FindStringSubmatch(message)
		require.NotNil(t, command, "%s: %s", name, message)
		m.ok("m10", command[1]+" --yes")
		m.startService("m10")
		require.Equal(t, "green\n", m.ok("m10", "arakoon get colour"), name)
	}
}

func TestUnusableLog_StaysInPlaceWithoutAMajority(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	m.setEverywhere("shape", "round", "m12")
	m.powerOff("m11")
	m.powerOff("m12")
	m.ok("m12", unusableLogs["unreadable ID"])
	message := m.exits(term.ExitLogCorrupt, "m12", "arakoon server --node arakoon_2")
	require.Regexp(t, "no intact majority.*start the other nodes.*arakoon cluster recover", message)
	require.NotContains(t, m.ok("m12", "ls data"), "aside")
	m.stopService("m10")
	m.ok("m12", "arakoon cluster recover --alone --yes")
	m.startService("m12")
	require.Equal(t, "round\n", m.ok("m12", "arakoon get shape"))
}

func TestDocuments_HaveTheSectionsThatAlertsName(t *testing.T) {
	alerts := readFile(t, "../../../docs/deploy/alerts.yml")
	citations := regexp.MustCompile(`"([^"]+)" in (docs/\S+\.md)`).FindAllStringSubmatch(alerts, -1)
	require.NotEmpty(t, citations)
	for _, citation := range citations {
		heading, page := citation[1], citation[2]
		require.Contains(t, readFile(t, "../../../"+page), "## "+heading+"\n", page)
	}
}
