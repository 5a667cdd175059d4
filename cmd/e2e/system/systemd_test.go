//go:build e2e && linux

package system

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

// debianMachines lists the machines of a debianSite, whose addresses are 192.168.1.10 to 192.168.1.12.
var debianMachines = []string{"m10", "m11", "m12"}

// debianSite is three machines that each run a clean Debian with systemd, in a container of .ci/container.
type debianSite struct {
	*machines
	dir     string
	script  string               // path of .ci/container
	running map[string]*exec.Cmd // by machine
}

// newDebianSite boots the machines, and installs a deb on each.
func newDebianSite(t *testing.T, deb string) *debianSite {
	harness.RequireTools(t, "bash", "mmdebstrap", "unshare", "nsenter", "setpriv")
	if _, err := harness.Output("", "findmnt", "--types", "cgroup2"); err != nil {
		harness.Skip(t, "this test needs a mounted cgroup2 file system")
	}
	s := &debianSite{
		machines: newMachines(t, "192.168.1.10", "192.168.1.11", "192.168.1.12"),
		dir:      harness.Dir(t),
		script:   harness.FromRoot(t, ".ci/container"),
		running:  map[string]*exec.Cmd{},
	}
	t.Cleanup(func() {
		for machine := range s.running {
			s.powerOff(machine)
		}
	})
	for _, machine := range debianMachines {
		mustExec(t, s.script, "create", s.root(machine), machine)
		s.boot(machine)
		s.installDeb(machine, deb)
	}
	return s
}

func (s *debianSite) root(machine string) string { return filepath.Join(s.dir, machine) }

// inHome returns the path of a file in the directory where the commands of a machine run.
func (s *debianSite) inHome(machine, name string) string {
	return filepath.Join(s.root(machine), "root", name)
}

// boot starts a machine, and waits until systemd has started the enabled services.
func (s *debianSite) boot(machine string) {
	// Unlike "ip netns exec", nsenter does not hide the cgroups by mounting a new /sys.
	network := "--net=/var/run/netns/" + s.namespace(slices.Index(debianMachines, machine))
	cmd := exec.Command("nsenter", network, s.script, "boot", s.root(machine))
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	cmd.Stderr = s.t.Output()
	require.NoError(s.t, cmd.Start())
	s.running[machine] = cmd
	s.await(machine, "systemctl is-active multi-user.target")
}

// powerOff kills all processes of a machine at once.
func (s *debianSite) powerOff(machine string) {
	cmd := s.running[machine]
	delete(s.running, machine)
	assert.NoError(s.t, cmd.Process.Signal(syscall.SIGTERM))
	_ = cmd.Wait() // The script ends with the signal.
}

// shell runs a script on a machine, and returns its combined output. The script can copy files to the home
// directory of another machine with scp.
func (s *debianSite) shell(machine, script string) (string, error) {
	const prologue = `cd; scp() { local to=/outbox/${!#}; mkdir -p $to; cp "${@:1:$#-1}" $to; }; `
	out, err := exec.Command(s.script, "exec", s.root(machine), "bash", "-ec", prologue+script).CombinedOutput()
	sent, _ := filepath.Glob(s.root(machine) + "/outbox/*:/*") // The pattern is valid.
	for _, file := range sent {
		recipient := strings.TrimSuffix(filepath.Base(filepath.Dir(file)), ":")
		require.NoError(s.t, os.Rename(file, s.inHome(recipient, filepath.Base(file))))
	}
	if err != nil {
		err = fmt.Errorf("%s$ %s: %w\n%s", machine, script, err, out)
	}
	return string(out), err
}

// run runs a script that must succeed. It repeats an update whose outcome is unknown, because the master can
// change at any time on a busy machine.
func (s *debianSite) run(machine, script string) string {
	s.t.Helper()
	out, err := s.shell(machine, script)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == term.ExitUnknown {
		return s.await(machine, script)
	}
	require.NoError(s.t, err)
	return out
}

// refused runs a script that must fail.
func (s *debianSite) refused(machine, script string) string {
	s.t.Helper()
	out, err := s.shell(machine, script)
	require.Error(s.t, err, "%s$ %s\n%s", machine, script, out)
	return out
}

// await repeats a script until it succeeds.
func (s *debianSite) await(machine, script string) (out string) {
	s.t.Helper()
	waitFor(s.t, harness.Timeout, func() (err error) {
		out, err = s.shell(machine, script)
		return err
	})
	return out
}

// follow runs the commands between two headings of a page, and compares their output with the page. Three dots
// match any text.
func (s *debianSite) follow(page, from, to string) {
	s.t.Helper()
	steps := pageSteps(s.t, page, from, to)
	require.NotEmpty(s.t, steps)
	anyText := strings.NewReplacer(`\.\.\.`+"\n", ".*", `\.\.\.`, ".*")
	for _, step := range steps {
		want := "(?s)^" + anyText.Replace(regexp.QuoteMeta(step.output)) + "$"
		require.Regexp(s.t, want, s.run(step.machine, step.line), "%s$ %s", step.machine, step.line)
	}
}

// installDeb installs or upgrades the package, and returns the output. A copy remains as arakoon.deb.
func (s *debianSite) installDeb(machine, deb string) string {
	s.t.Helper()
	mustExec(s.t, "cp", deb, s.inHome(machine, "arakoon.deb"))
	return s.run(machine, "dpkg --install arakoon.deb")
}

// pid returns the process ID of a service, which is "0" if it is not running.
func (s *debianSite) pid(machine, unit string) string {
	s.t.Helper()
	return strings.TrimSpace(s.run(machine, "systemctl show --value --property MainPID "+unit))
}

// awaitVoters waits until all three nodes of each cluster vote.
func (s *debianSite) awaitVoters(clusters ...string) {
	s.t.Helper()
	for _, cluster := range clusters {
		// During an upgrade, the first line reports the versions instead of the number of voters.
		s.await("m10", "out=$(arakoon status --cluster "+cluster+`) || :; echo "$out"; `+
			`[[ $out == *"3 of 3 voters can vote"* || $out == *"different versions"*"Any one voter can fail"* ]]`)
	}
}

// currentDeb builds the deb of the working tree.
func currentDeb(t *testing.T) string {
	return buildDeb(t, harness.Binary(t), "999.0.0", "tar -c docs LICENSE")
}

// previousDeb builds the deb of the previous release.
func previousDeb(t *testing.T) string {
	binary := harness.BinaryAt(t, harness.PreviousRelease)
	return buildDeb(t, binary, "0.0.1", "git archive "+harness.PreviousRelease+" docs LICENSE")
}

// buildDeb packages a binary with the files that the shell command in the argument archive writes. The manual
// page and the completions are empty, because .ci/package tests those.
func buildDeb(t *testing.T, binary, version, archive string) string {
	nfpm := harness.Build(t, harness.Program{
		Dir:     harness.FromRoot(t, "docs/deploy/tools"),
		Package: "github.com/goreleaser/nfpm/v2/cmd/nfpm",
	})
	dir := t.TempDir()
	script := fmt.Sprintf(`%s | tar -x -C %s; cd %[2]s
		install -D %s bin/stage/arakoon; touch bin/stage/{arakoon.1.gz,bash,fish,zsh}
		VERSION=%s ARCH=%s %s package --config docs/deploy/package/nfpm.yaml --target arakoon.deb`,
		archive, dir, binary, version, runtime.GOARCH, nfpm)
	_, err := harness.Output(harness.Root(t), "bash", "-eo", "pipefail", "-c", script)
	require.NoError(t, err)
	return filepath.Join(dir, "arakoon.deb")
}
