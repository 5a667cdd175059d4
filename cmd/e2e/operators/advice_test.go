//go:build e2e

package operators

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
)

// A step is a finding of arakoon status, or the error with which a node has exited.
type step struct {
	Summary, Next   string
	Commands, Nodes []string
}

// A reading is an operator's interpretation of a step. At the end of a sequence, every member that can start is
// already running. If a step advises starting a member, the operator therefore takes the step's alternative.
type reading struct {
	text *regexp.Regexp
	// The function follow receives the submatches of the pattern in the field text. It returns false if the
	// step does not apply.
	follow func(s *site, st step, match []string) bool
}

// names matches a list of members, such as "a, b and c".
const names = `(\w(?:(?:, | and )\w)*)`

// readings is ordered like an operator's preferences. The first that applies to the most urgent step is followed.
var readings = []reading{
	{regexp.MustCompile(`(?:stop \w and run|run on the machine of \w:) arakoon cluster recover (\w)`), (*site).recoverAsAdvised},
	{regexp.MustCompile(`stop ` + names + `, move (?:its|their) directories to a safe place`), (*site).emptyListed},
	{regexp.MustCompile(`start ` + names + ` with unchanged directories .* otherwise with empty ones`), (*site).emptyListed},
	{regexp.MustCompile(`decide which cluster to keep`), (*site).keepOriginalCluster},
	{regexp.MustCompile(`restore (?:the same snapshot|one snapshot|it) on (?:every member|all members)`), (*site).restoreAgain},
	{regexp.MustCompile(`repeat etcdutl snapshot restore on each`), (*site).restoreAgain},
	{regexp.MustCompile(`stop all of its members and restore each of them`), func(s *site, st step, match []string) bool {
		return slices.ContainsFunc(s.filter((*machine).isRunning), s.lacksRestoredUpdates) && s.restoreAgain(st, match)
	}},
	{regexp.MustCompile(`go back to etcd|start etcd 3\.5 or later once more`), (*site).goBackToEtcd},
	{regexp.MustCompile(`move (?:its|this node's|the) (?:files|director(?:y|ies)) (?:to a safe place|away)`), func(s *site, st step, _ []string) bool {
		return s.startEmpty(st.Nodes)
	}},
	{regexp.MustCompile(`Only if those machines are gone.*arakoon node serve-alone`), func(s *site, st step, _ []string) bool {
		return s.runCommand(st, "arakoon node serve-alone")
	}},
}

// maxSteps limits how often an operator asks for the next step.
const maxSteps = 8

// followAdvice follows the steps of arakoon status until the cluster serves. The clients keep checking that no update is lost.
func (s *site) followAdvice() {
	if !slices.ContainsFunc(s.wanted(), func(m *machine) bool { return s.ledger.hasHistory(m.usual.dir) }) {
		s.ledger.exclude(majorityDestroyed) // there is nothing that a step could bring back
		return
	}
	var steps []step
	for range maxSteps {
		steps = s.readSteps()
		if !slices.ContainsFunc(steps, s.follow) {
			time.Sleep(requestTimeout) // the step may be to wait, or a member may be about to exit
		} else if len(s.settle(actionDeadline)) > 0 {
			break
		}
	}
	if len(s.settle(finalDeadline)) > 0 {
		return
	}
	var texts []string
	for _, st := range steps {
		texts = append(texts, fmt.Sprintf("%s. Next: %s", st.Summary, st.Next))
	}
	s.ledger.breach(uselessAdvice, "the cluster does not serve, and the remaining steps are:\n%s", strings.Join(texts, "\n"))
}

// readSteps returns the findings of arakoon status, and then the last steps in the logs. If the members belong to
// different clusters, status may refuse to choose one, and the operator asks each member.
func (s *site) readSteps() []step {
	steps := s.status(s.members()...)
	if len(steps) == 0 {
		for _, m := range s.wanted() {
			steps = append(steps, s.status(m)...)
		}
	}
	for _, m := range s.wanted() {
		if problem, next, found := strings.Cut(s.lastLine(m), "Next: "); found {
			steps = append(steps, step{Summary: m.id + " logs: " + problem, Next: next, Nodes: []string{m.usual.name}})
		}
	}
	return steps
}

func (s *site) status(endpoints ...*machine) []step {
	var report struct{ Verdict struct{ Findings []step } }
	out, _ := s.arakoon(endpoints, "status", "-o", "json", "--timeout", requestTimeout.String()) // the exit status reports the problem
	if json.NewDecoder(strings.NewReader(out)).Decode(&report) != nil || len(report.Verdict.Findings) == 0 {
		s.logf("arakoon status has failed: %s", out)
	}
	return report.Verdict.Findings
}

// follow reports whether the operator has done something that the step demands. Nothing is tried twice.
func (s *site) follow(st step) bool {
	for _, r := range readings {
		match := r.text.FindStringSubmatch(st.Next)
		if match == nil || slices.Contains(s.outcome.Followed, fmt.Sprint(match[0], st.Nodes)) {
			continue
		}
		if r.follow(s, st, match) {
			s.logf("followed %q in: %s. Next: %s", match[0], st.Summary, st.Next)
			s.outcome.Followed = append(s.outcome.Followed, fmt.Sprint(match[0], st.Nodes))
			return true
		}
	}
	return false
}

// named returns the members that have one of the names, and whose machines still exist.
func (s *site) named(names []string) []*machine {
	return slices.DeleteFunc(s.wanted(), func(m *machine) bool { return !slices.Contains(names, m.usual.name) })
}

// runCommand runs the command of a step that has the given beginning, and reports whether it has succeeded.
func (s *site) runCommand(st step, beginning string, extra ...string) bool {
	i := slices.IndexFunc(st.Commands, func(command string) bool { return strings.HasPrefix(command, beginning) })
	if i < 0 {
		return false
	}
	args := strings.Fields(st.Commands[i])[1:]
	if k := slices.Index(args, "DIR"); k >= 0 {
		args[k] = s.named(args)[0].usual.dir
	}
	out, err := s.arakoon(s.members(), append(args, extra...)...)
	if err != nil {
		s.logf("%s has failed: %s", st.Commands[i], out)
		if strings.Contains(out, "stop all nodes and repeat this command") && len(s.filter((*machine).isRunning)) > 0 {
			s.stop(s.machines...)
			return s.runCommand(st, beginning, extra...)
		}
	}
	return err == nil
}

// recoverAsAdvised requires that a recovery keeps all that the survivor holds. It may give up other updates only if the
// actions have created a second history, or have destroyed too many copies.
func (s *site) recoverAsAdvised(st step, match []string) bool {
	if len(s.named(match[1:])) == 0 {
		// The last copy can be on a machine that was removed. The recovery makes it a member again.
		for _, m := range s.filter(func(m *machine) bool { return m.usual.name == match[1] && s.ledger.hasHistory(m.usual.dir) }) {
			m.member = true
		}
	}
	survivor := s.named(match[1:])
	if len(survivor) == 0 {
		return false
	}
	if strings.Contains(st.Next, "follow the step in its log first") && s.lacksRestoredUpdates(survivor[0]) {
		return false
	}
	if strings.Contains(st.Next, "stop all nodes") {
		s.stop(s.machines...)
	}
	s.stop(survivor[0])
	if !s.runCommand(st, "arakoon cluster recover", "--yes") {
		s.settle(waitDeadline)
		return false
	}
	s.ledger.keepOnly(s.ledger.state(survivor[0].usual.dir).holds)
	s.ledger.noteRecovery(survivor[0].usual.dir)
	return true
}

// lacksRestoredUpdates reports whether m has less data than a restored member that refuses to start beside a running
// cluster. That member's error asks whether the cluster has the operator's data, and the answer is then no.
func (s *site) lacksRestoredUpdates(m *machine) bool {
	const refusal = "already runs in an Arakoon cluster"
	held := s.ledger.state(m.usual.dir).holds
	for _, other := range s.wanted() {
		if line := s.lastLine(other); !strings.Contains(line, refusal) || strings.Contains(line, "go back to etcd") {
			continue
		}
		for key := range s.ledger.state(other.usual.dir).holds {
			if !held[key] {
				return true
			}
		}
	}
	return false
}

// keepOriginalCluster gives up the clusters that members have created by mistake. If there is none, both clusters descend
// from the original one, and the operator keeps the one that status has described.
func (s *site) keepOriginalCluster(chosen step, _ []string) bool {
	var names []string
	for _, m := range s.wanted() {
		if s.ledger.state(m.usual.dir).foreign {
			names = append(names, m.usual.name)
		}
	}
	if len(names) == 0 {
		// All nodes of the other cluster must stop together, or an emptied one would join it again.
		names = slices.Clone(chosen.Nodes)
		_, keptCluster, _ := strings.Cut(chosen.Summary, " and ")
		for _, st := range s.status(s.members()...) {
			if st.Next == chosen.Next && strings.HasSuffix(st.Summary, keptCluster) {
				names = append(names, st.Nodes...)
			}
		}
	}
	return s.startEmpty(names)
}

// restoreAgain lists only the machines that still exist.
func (s *site) restoreAgain(step, []string) bool {
	for _, m := range s.machines {
		m.member = m.member && !m.lost
	}
	return s.restore(s.members()...) == nil
}

// goBackToEtcd follows the guide for a conversion that cannot complete. It does not apply if etcd has never run.
func (s *site) goBackToEtcd(step, []string) bool {
	if !s.hasRunEtcd {
		return false
	}
	s.stop(s.machines...)
	for _, m := range s.wanted() {
		if _, err := os.Stat(filepath.Join(m.usual.dir, "member.etcd")); err == nil {
			etcdcluster.UndoConversion(s.t, m.usual.dir, "")
		}
		m.lost = !s.ledger.hasHistory(m.usual.dir) // the step demands that such a member be replaced
	}
	s.running = s.Etcd
	if left := s.wanted(); len(left) > 0 && 2*len(left) <= len(s.members()) {
		return s.recover(left[0]) == nil // etcd can replace no member without a majority
	}
	return true
}

func (s *site) emptyListed(_ step, match []string) bool {
	return s.startEmpty(regexp.MustCompile(`, | and `).Split(match[1], -1))
}

// startEmpty moves the directories of the named members away. They start again when the cluster settles.
func (s *site) startEmpty(names []string) bool {
	machines := s.named(names)
	s.stop(machines...)
	for _, m := range machines {
		require.NoError(s.t, os.RemoveAll(m.usual.dir))
		s.ledger.forget(m.usual.dir)
		m.usual.state = "existing"
		m.usual.others = s.othersOf(m, s.members())
	}
	s.ledger.keepOnly(s.ledger.heldBy(dirsOf(s.wanted())))
	return len(machines) > 0
}
