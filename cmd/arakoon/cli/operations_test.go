package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// transcriptCommand is a command of a transcript, with the output that the document shows for it.
type transcriptCommand struct{ machine, line, output string }

var prompt = regexp.MustCompile(`^(m\d+)\$ (.*)`)

// transcript returns the commands in the console blocks of the section with the given heading. The
// heading must be of level 2 or 3, and occur exactly once in the Markdown files below docs/. The
// section ends at the next heading of any level.
func transcript(t *testing.T, heading string) (all []transcriptCommand) {
	var pages, lines []string
	for _, page := range markdownPages(t) {
		if !strings.Contains(readFile(t, page), "## "+heading) {
			continue
		}
		for _, s := range readSections(t, page) {
			if s.heading == "## "+heading || s.heading == "### "+heading {
				pages = append(pages, page)
				lines = s.code["console"]
			}
		}
	}
	require.Len(t, pages, 1, "the heading %q must occur exactly once below docs/", heading)
	for _, line := range lines {
		if command := prompt.FindStringSubmatch(line); command != nil {
			all = append(all, transcriptCommand{machine: command[1], line: command[2]})
			continue
		}
		require.NotEmpty(t, all, "%s: the transcript %q must start with a prompt such as m10$", pages[0], heading)
		last := &all[len(all)-1]
		if strings.Contains(last.line, "<<EOF") && !strings.HasSuffix(last.line, "\nEOF") {
			last.line += "\n" + line
		} else {
			last.output += line + "\n"
		}
	}
	require.NotEmpty(t, all, "%s: the section %q has no console block", pages[0], heading)
	return all
}

// normalizeOutput removes the parts of an output that differ between runs: instances, masters, disks, dates,
// progress and blanks. It also removes the majority between two added nodes, because the master may
// add the second node by itself in the meantime.
func normalizeOutput(output string) string {
	output = regexp.MustCompile(`(?m)instance \d+|\S+ is master,|^\d+  |until [-\d]{10}|\b[0-9a-f]{8}\b|^waiting: .*\n| +$`).ReplaceAllString(output, "")
	output = regexp.MustCompile(`\d of \d(\n\S+ votes since)`).ReplaceAllString(output, "$1")
	return regexp.MustCompile(` +`).ReplaceAllString(output, " ")
}

// quietWait matches a loop without output, which the test replaces with the cheaper machines.await.
var quietWait = regexp.MustCompile(`^until (.*) > /dev/null 2>&1; do sleep 1; done$`)

func (m *machines) replay(heading string) { m.replayCommands(transcript(m.t, heading)) }

func (m *machines) replayCommands(commands []transcriptCommand) {
	for _, c := range commands {
		switch line, background := strings.CutSuffix(c.line, " &"); {
		case strings.Contains(line, "poweroff"):
			m.powerOff(c.machine)
		case line == "systemctl enable --now arakoon":
			m.startService(c.machine)
		case line == "systemctl restart arakoon":
			m.restart(c.machine)
		case strings.HasPrefix(line, "arakoon init "):
			c.line += " --home /var/lib/arakoon" // the real default must not be used
			m.expect(c)
		case strings.HasPrefix(line, "arakoon install "):
			m.install(c)
		case strings.HasPrefix(line, "etcdctl "): // the end-to-end tests have that program
		case strings.Contains(line, "install ") && !strings.Contains(line, ".bundle"):
			// Only one build is available here, whereas .ci/package and the end-to-end upgrade tests use two.
		case strings.HasPrefix(line, "export "):
			m.exports[c.machine] += "unset ARAKOON_CONFIG; " + line + "; "
		case quietWait.MatchString(line):
			m.await(c.machine, quietWait.FindStringSubmatch(line)[1])
		case background:
			m.start(c.machine, line)
		default:
			m.expect(c)
		}
	}
}

// install replays "arakoon install". The test takes the place of systemd, because it must be able to
// stop the node. The end-to-end tests and the test of the package run --start itself.
func (m *machines) install(c transcriptCommand) {
	line, start := strings.CutSuffix(c.line, " --start")
	if !start {
		m.expect(c)
		return
	}
	installed, _, _ := strings.Cut(c.output, "\n")
	require.Contains(m.t, m.ok(c.machine, line), installed+"\n")
	m.nodes[c.machine] = strings.TrimSuffix(strings.Fields(line)[2], ".bundle")
	m.startService(c.machine)
}

// inspection matches the commands that report a state without changing it.
var inspection = regexp.MustCompile(`^arakoon (member ls|status|user ls|node (status|spare))\b|^cat seen$`)

// execute runs a command of a transcript and returns its output. An inspection is repeated until its
// output is accepted, because a person would type more slowly than the test.
func (m *machines) execute(machine, line string, accept func(out string) bool) string {
	m.t.Helper()
	if !inspection.MatchString(line) {
		return m.ok(machine, line)
	}
	out, code := m.poll(machine, line, accept)
	require.Equal(m.t, term.ExitOK, code, "%s$ %s\n%s", machine, line, out)
	return out
}

// expect runs a command, and requires the output that the transcript shows.
func (m *machines) expect(c transcriptCommand) {
	want := normalizeOutput(c.output)
	got := m.execute(c.machine, c.line, func(out string) bool { return normalizeOutput(out) == want })
	require.Equal(m.t, want, normalizeOutput(got), "%s$ %s", c.machine, c.line)
}

// threeMachines returns the initial cluster of each case.
func threeMachines(t *testing.T, file string) *machines {
	t.Parallel()
	m := newMachines(t)
	incarnation := m.bootstrap(file, 0, 1, 2)
	m.writeConfig(strings.Replace(file, "[global]\n", "[global]\n"+incarnation, 1), 0, 1, 2)
	return m
}

// survives shows that the new votes count, because the cluster continues without one of the
// original voters.
func (m *machines) survives(machine string) {
	m.powerOff(machine)
	require.Equal(m.t, "green\n", m.ok("m10", "arakoon get colour"))
	m.await("m10", "arakoon set colour blue")
}

func TestOperations_ADeadDisk(t *testing.T) {
	m := setUpCluster(t)
	m.powerOff("m11")
	m.ok("m11", "rm -r data arakoon_1.bundle")
	const install = "arakoon install arakoon_1.bundle --update --start"
	require.Contains(t, m.exits(term.ExitHomeDir, "m11", "arakoon server --node arakoon_1"), install)
	require.Contains(t, m.exits(term.ExitFailure, "m11", install), "copy the bundle from the administrator's machine")
	m.replay("Replace a failed disk")
	m.powerOff("m12")
	m.awaitOutput("m9", "arakoon get colour", "green")
	m.await("m9", "arakoon set colour blue")
}

func TestOperations_AnotherAddress(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	m.powerOff("m11")
	m.ok("m21", "mkdir data; sed s/192.168.1.11/192.168.1.21/ ../m11/arakoon.ini > arakoon.ini")
	m.start("m21", "arakoon server --node arakoon_1")
	m.awaitOutput("m10", "arakoon member list", "(?s)3 of 3 vote.*arakoon_1 is at 192.168.1.21:4000")
	m.await("m21", "arakoon node health arakoon_1")
	m.ok("m11", "arakoon node collapse --checkpoint-only arakoon_1") // with the old configuration file
	m.survives("m12")
}

func TestOperations_MoreMembers(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	for _, heading := range shortCases(1, "Add members", "Remove a node") {
		m.replay(heading)
	}
	m.survives("m12")
}

// The log no longer begins at 1, so north gets a snapshot.
func TestOperations_ADatacentreMoved(t *testing.T) {
	m := threeMachines(t, strings.NewReplacer("0]\n", "0]\ndatacentre = east\n", "1]\n", "1]\ndatacentre = east\n", "2]\n", "2]\ndatacentre = west\n").
		Replace(fileOf("quorum_rule = locality\ntlog_max_entries = 4\nlog_retention = 0\n", 0, 1, 2)))
	end := time.Now().Add(nettest.Timeout)
	for n := range 3 {
		for len(m.glob(machineOf(n), "data/001.*")) > 0 {
			for range 4 {
				m.await("m10", "arakoon set shape round")
			}
			m.await("m10", fmt.Sprintf("arakoon node collapse arakoon_%d --leave 1", n))
			require.False(t, time.Now().After(end), "arakoon_%d keeps its first log file", n)
		}
	}
	m.replay("Move a datacentre")
	m.awaitOutput("m10", "arakoon node status arakoon_5 -o json", `"installed":[1-9]`)
	m.survives("m11")
	m.powerOff("m15")
	proof := m.ok("m15", "arakoon cluster check-datacentre north --dump -")
	require.Contains(t, proof, "colour\tblue\nshape\tround\n")
	require.Contains(t, m.exits(term.ExitIntegrity, "m12", "arakoon cluster check-datacentre west"),
		"no voter of the cluster is in datacentre west")
}
