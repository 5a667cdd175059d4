//go:build e2e && linux

package system

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// maxSetupCommands is the number of commands that the getting-started page may need.
const maxSetupCommands = 10

// The commands of docs/getting-started/cluster.md run unchanged, on machines that have only the
// binaries. Afterwards all disks are lost, and then all machines.
func TestTenCommandsSetUpACluster(t *testing.T) {
	s := newSite(t)
	steps := s.guide()
	require.LessOrEqual(t, len(steps), maxSetupCommands)
	for _, step := range steps {
		require.NotRegexp(t, `[;&|<>]|\bfor\b|\bsed\b`, step.line, "a step must be one command that edits no file")
		s.follow(step)
	}

	require.Equal(t, "on\n", s.run("m9", "arakoon get --etcd app/flag"))
	require.Regexp(t, `admin +no +no +admin on all keys +any\nalice +no +no +read on all keys +any\n$`,
		s.run("m9", "arakoon user list"))
	s.await("m9", "arakoon status | grep '^restorable: '")
	s.refused("m9", "ETCDCTL_CERT= ETCDCTL_KEY= etcdctl --command-timeout 1s get app/flag")
	require.Equal(t, "arakoon 750\narakoon 600\nroot 644\n", s.run("m11", "stat -c '%U %a' /var/lib/arakoon /etc/arakoon-tls/arakoon_1.key /etc/arakoon.ini"))
	require.Equal(t, "arakoon_1.crt\narakoon_1.key\nca.crt\n", s.run("m11", "ls /etc/arakoon-tls"))
	s.run("m9", "scp /etc/arakoon-bundles/alice.bundle m12:")
	asAlice := `export HOME=$HOME/alice; arakoon install alice.bundle --update; eval "$(arakoon env)"; `
	require.Contains(t, s.run("m12", asAlice+"etcdctl get app/flag"), "app/flag\non\n")
	require.Contains(t, s.refused("m12", asAlice+"etcdctl put app/flag off"), "permission denied")

	s.run("m9", "scp /etc/arakoon-bundles/arakoon_0.bundle m11:")
	const checksums = "find /etc /var/lib/arakoon/ID -type f | sort | xargs cksum"
	before := s.run("m11", checksums)
	require.Contains(t, s.refused("m11", "arakoon install arakoon_0.bundle --start"), "install arakoon_1.bundle on this machine")
	require.Contains(t, s.refused("m11", "arakoon install arakoon_1.bundle --new-cluster --start"), "already installed")
	require.Contains(t, s.refused("m11", "head -c -9 arakoon_1.bundle > cut.bundle; arakoon install cut.bundle"), "damaged")
	require.Equal(t, before, s.run("m11", checksums))

	s.run("m9", "arakoon backup create")
	s.restartAll("rm /var/lib/arakoon/*", "--update --start")
	s.requireNoCluster()
	s.restartAll("rm -r /var/lib/arakoon /etc/arakoon*", "--start")
	s.requireNoCluster()

	// The advice of status leads back to the data.
	s.stopNodes()
	s.run("m10", "setpriv --reuid arakoon --regid arakoon --clear-groups arakoon restore --replace")
	s.restartAll(":", "--update --start")
	s.await("m9", "arakoon member list | grep '^3 of 3 vote'")
	require.Equal(t, "app/flag\non\n", s.run("m9", "etcdctl get app/flag"))
}

// siteMachines lists the machines of the getting-started page. All but the last run a node.
var siteMachines = []string{"m10", "m11", "m12", "m9"}

// site is the machines of the getting-started page. Each has its own network, /etc, /var/lib, /run and
// /root. They share /mnt and the programs in /usr/local/bin.
type site struct {
	*machines
	dir   string
	setup map[string]string // commands that have changed the environment of a machine's shell
	nodes []int             // process IDs of the running nodes
}

func newSite(t *testing.T) *site {
	harness.RequireTools(t, "bash", "mount", "setpriv")
	s := &site{
		machines: newMachines(t, "192.168.1.10", "192.168.1.11", "192.168.1.12", "192.168.1.9"),
		dir:      harness.Dir(t),
		setup:    map[string]string{},
	}
	t.Cleanup(s.stopNodes)
	prepare := fmt.Sprintf(`install -D %s bin/arakoon; install %s bin/etcdctl; install -d -o 990 -g 990 mnt/backups
		for m in %s; do
			install -d $m/etc $m/var/lib $m/run $m/root
			printf 'root:x:0:0::/root:/bin/sh\narakoon:x:990:990::/:/bin/false\n' > $m/etc/passwd
			printf 'root:x:0:\narakoon:x:990:\n' > $m/etc/group
		done`, harness.Build(t, harness.Program{Static: true}), etcdcluster.Etcdctl(t), strings.Join(siteMachines, " "))
	cmd := exec.Command("bash", "-ec", prepare)
	cmd.Dir = s.dir
	_, err := combinedOutput(cmd)
	require.NoError(t, err)
	return s
}

// startedNode matches the line with which "arakoon install --start" reports the node's process.
var startedNode = regexp.MustCompile(`(?m)^started \S+ in the background with pid (\d+)$`)

// shell runs a script on a machine, and returns its standard output and its standard error.
func (s *site) shell(machine, script string) (stdout, stderr string, err error) {
	enter := fmt.Sprintf(`for d in etc var/lib run root; do mount --bind %[1]s/%[2]s/$d /$d; done
		mount --bind %[1]s/mnt /mnt; mount --bind %[1]s/bin /usr/local/bin; cd /root
		scp() { cp "$1" "%[1]s/${2%%:}$HOME"; }
		`, s.dir, machine)
	var out, diagnostics bytes.Buffer
	for i, name := range siteMachines {
		if name == machine {
			cmd := s.command(i, "bash", "-ec", enter+s.setup[machine]+script)
			cmd.Env = []string{"PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin", "HOME=/root"}
			cmd.Stdout = &out
			cmd.Stderr = &diagnostics
			err = cmd.Run()
		}
	}
	if match := startedNode.FindStringSubmatch(out.String()); match != nil {
		pid, _ := strconv.Atoi(match[1]) // the pattern matches only digits
		s.nodes = append(s.nodes, pid)
	}
	if err != nil {
		err = fmt.Errorf("%s$ %s: %w\n%s%s", machine, script, err, &out, &diagnostics)
	}
	return out.String(), diagnostics.String(), err
}

func (s *site) run(machine, script string) string {
	s.t.Helper()
	out, _, err := s.shell(machine, script)
	require.NoError(s.t, err)
	return out
}

// refused runs a script that must fail, and returns its standard error.
func (s *site) refused(machine, script string) string {
	s.t.Helper()
	out, diagnostics, err := s.shell(machine, script)
	require.Error(s.t, err, "%s$ %s\n%s", machine, script, out)
	return diagnostics
}

func (s *site) await(machine, script string) {
	s.t.Helper()
	waitFor(s.t, harness.Timeout, func() error {
		_, _, err := s.shell(machine, script)
		return err
	})
}

// setupStep is one command of the getting-started page.
type setupStep struct{ machine, line, output string }

// guide returns the commands in the numbered steps of the getting-started page.
func (s *site) guide() []setupStep {
	return pageSteps(s.t, "getting-started/cluster.md", "## Step 1", "## Check the cluster")
}

// pageSteps returns the commands between two headings of a page.
func pageSteps(t *testing.T, name, from, to string) (steps []setupStep) {
	page := readDoc(t, name)
	page = page[strings.Index(page, "\n"+from):strings.Index(page, "\n"+to)]
	for _, block := range submatches("(?s)```\\w*\n(.*?)```", page) {
		indent := block[strings.LastIndex(block, "\n")+1:] // of the closing fence, in a list item
		for line := range strings.Lines(block) {
			line = strings.TrimPrefix(line, indent)
			if machine, command, isCommand := strings.Cut(strings.TrimSpace(line), "$ "); isCommand {
				steps = append(steps, setupStep{machine: machine, line: command})
			} else {
				steps[len(steps)-1].output += line
			}
		}
	}
	return steps
}

// follow runs a step and compares its output with the page. These machines have no systemd, which
// the test of the deb package covers.
func (s *site) follow(step setupStep) {
	out := s.run(step.machine, step.line)
	out = regexp.MustCompile(`in the background with pid \d+`).ReplaceAllString(out, "as the service arakoon")
	require.Equal(s.t, step.output, out, "%s$ %s", step.machine, step.line)
	if strings.HasPrefix(step.line, "eval ") {
		s.setup[step.machine] += step.line + "\n"
	}
}

// stopNodes kills the nodes, and waits until they have released their files.
func (s *site) stopNodes() {
	nodes := s.nodes
	s.nodes = nil
	for _, pid := range nodes {
		assert.NoError(s.t, syscall.Kill(pid, syscall.SIGKILL))
	}
	for _, pid := range nodes {
		// The process is not a child of the test, and may remain as a zombie.
		gone := func() bool {
			threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
			stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
			return err != nil || len(threads) == 1 && bytes.Contains(stat, []byte(") Z "))
		}
		require.Eventually(s.t, gone, harness.Timeout, 10*time.Millisecond, "process %d is still running", pid)
	}
}

// restartAll stops all nodes, runs a script on their machines, and installs the original bundles again.
func (s *site) restartAll(script, flags string) {
	s.stopNodes()
	for i, machine := range siteMachines[:3] {
		s.run(machine, script)
		s.run(machine, fmt.Sprintf("arakoon install arakoon_%d.bundle %s", i, flags))
	}
}

// requireNoCluster checks that the running nodes found no cluster, and that status names the remedy.
func (s *site) requireNoCluster() {
	s.t.Helper()
	time.Sleep(3 * time.Second) // A bootstrap would take a fraction of this time.
	out, _, err := s.shell("m9", "arakoon status")
	require.Error(s.t, err, out)
	require.Len(s.t, regexp.MustCompile(`(?m)^arakoon_\d +blank `).FindAllString(out, -1), 3, out)
	require.Contains(s.t, out, "arakoon restore")
}
