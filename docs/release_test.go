// These tests run git and bash, which "make test" must not need.

//go:build git

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// repository is a git repository with the real release scripts, in which make and go only log their arguments.
type repository struct {
	t   *testing.T
	dir string
}

// stub fails if its arguments contain the value of FAIL.
const stub = `#!/bin/sh
echo "$*" >>bin/commands
case "$*" in *"${FAIL:-nothing fails}"*) exit 1 ;; esac
echo "a | b"
`

func newRepository(t *testing.T) repository {
	r := repository{t, t.TempDir()}
	for _, script := range []string{".ci/nightly", ".ci/publish", ".ci/code-hash"} {
		text, err := os.ReadFile("../" + script)
		require.NoError(t, err)
		r.write(script, string(text))
	}
	for _, program := range []string{".ci/run", "stubs/make", "stubs/go"} {
		r.write(program, stub)
	}
	r.write(".gitignore", "/bin\n")
	r.write("cmd/e2e/faults/main_test.go", "package faults\n")
	r.write("docs/CHANGELOG.md", "## 1.2.3\n")
	r.write("docs/internals/test-log.md", "# Test log\n## Commands\n")
	r.write("docs/internals/test-results.md", "**Release gate:** No commit has passed yet.\n")
	r.succeeds("git init && git add . && git commit -m first")
	return r
}

func (r repository) write(name, text string) {
	path := filepath.Join(r.dir, name)
	require.NoError(r.t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(r.t, os.WriteFile(path, []byte(text), 0o755))
}

func (r repository) run(command string) (string, error) {
	cmd := exec.Command("bash", "-c", command)
	cmd.Dir = r.dir
	cmd.Env = []string{"PATH=" + filepath.Join(r.dir, "stubs") + ":" + os.Getenv("PATH"), "HOME=" + r.dir, "GIT_CONFIG_NOSYSTEM=1",
		"GIT_AUTHOR_NAME=test", "GIT_COMMITTER_NAME=test", "EMAIL=test@localhost"}
	output, err := cmd.CombinedOutput()
	return string(output), err
}

func (r repository) succeeds(command string) string {
	r.t.Helper()
	output, err := r.run(command)
	require.NoError(r.t, err, "%s\n%s", command, output)
	return output
}

func (r repository) fails(command, message string) {
	r.t.Helper()
	output, err := r.run(command)
	require.Error(r.t, err, "%s\n%s", command, output)
	require.Contains(r.t, output, message, command)
}

const (
	gate      = "GATE=1 .ci/nightly"
	check     = ".ci/publish check v1.2.3"
	notPassed = "has not passed the release gate"
)

func TestPublishAcceptsOnlyTheCodeThatPassedTheGate(t *testing.T) {
	r := newRepository(t)
	r.fails(check, notPassed)
	r.succeeds(gate)
	r.succeeds("echo text >README.md && git add . && git commit -m documents && git tag v1.2.3 && " + check)

	r.write("cmd/e2e/faults/main_test.go", "package changed\n")
	r.fails(check, "the working tree "+notPassed)
	r.succeeds("git commit -am code && git tag -f v1.2.3")
	r.fails(check, notPassed)
	r.succeeds("git checkout HEAD^")
	r.fails(check, "v1.2.3 "+notPassed)
}

// "make tla" rewrites a tracked file even if its contents stay the same.
func TestCodeHashIgnoresModificationTimes(t *testing.T) {
	r := newRepository(t)
	require.Equal(t, r.succeeds(".ci/code-hash HEAD"), r.succeeds("touch -t 200101010000 .gitignore && .ci/code-hash"))
}

func TestGateRecordsNothingUnlessAllOfItPassesOnOneCommit(t *testing.T) {
	r := newRepository(t)
	r.fails(gate+" true", "takes no commands")
	r.fails("touch new.go && "+gate, "the working tree differs")
	r.fails("RUN=ci/run .ci/nightly", "passed=1")
	r.fails("rm new.go && RUN=release "+gate, "passed=1 failed=0 outdated=1")
	r.fails("FAIL=SUITE=faults STATUS=1 "+gate, "failed=1")

	// Another clone continues from the page, and does not hide the failure by repeating its command.
	r.fails("rm -r bin && "+gate, "failed=1 outdated=0 not_run=0")
	r.fails(check, notPassed)
	r.succeeds("AGAIN=1 RUN=SUITE=faults " + gate + " && " + check)
	require.Equal(t, "e2e SUITE=faults SHORT=1 ARGS=-skip=^TestControl", strings.TrimSpace(r.succeeds("cat bin/commands")))
}
