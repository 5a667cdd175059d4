//go:build e2e

package etcd

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/e2e/etcd/control"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

var (
	realEtcdFlag = flag.Bool("upstream.etcd", false, "run the upstream suites against the real etcd instead of Arakoon")
	groupFlag    = flag.String("upstream.group", "", "run only the upstream tests in this group of known.txt")
	outputFlag   = flag.Bool("upstream.output", false, "log the output of every upstream test, even if its result is expected")
)

// kubernetesFiles makes the tests of Kubernetes use package control instead of an embedded etcd.
var kubernetesFiles = map[string]string{
	"pkg/storage/etcd3/testserver/test_server.go": "testserver/testserver.go",
}

// TestKubernetesStorageSuitePasses runs the tests of the API server's storage layer.
func TestKubernetesStorageSuitePasses(t *testing.T) {
	upstreamSuite{
		name:    "apiserver",
		module:  "k8s.io/apiserver",
		pkg:     "pkg/storage/etcd3",
		add:     kubernetesFiles,
		command: controlledCommand,
		short: []string{
			"TestCompact", "TestCompactConflict", "TestConditionalDelete", "TestConsistentList",
			"TestCreate", "TestCreateWithTTL", "TestGet", "TestGetListStreamMultiChunk",
			"TestGuaranteedUpdateWithConflict", "TestLinearizedReadRevisionInvariant", "TestList",
			"TestListContinuation", "TestListInconsistentContinuation", "TestWatchChanSync",
			"TestWatchWithShardSelector",
		},
	}.run(t)
}

// TestKubernetesCacherSuitePasses runs the tests of the API server's watch cache.
func TestKubernetesCacherSuitePasses(t *testing.T) {
	upstreamSuite{
		name:    "cacher",
		module:  "k8s.io/apiserver",
		pkg:     "pkg/storage/cacher",
		add:     kubernetesFiles,
		command: controlledCommand,
		short: []string{
			"TestCacherListerWatcherListWatch", "TestCompactRevision", "TestCreate",
			"TestGuaranteedUpdateWithConflict", "TestListPaging", "TestMarkConsistent",
		},
	}.run(t)
}

// TestEtcdSuitesPass runs etcd's black-box tests without changing them. They start the arakoon
// binary under the name etcd, and use the real etcdctl and etcdutl.
func TestEtcdSuitesPass(t *testing.T) {
	harness.RequireRoot(t, "create namespaces")
	harness.RequireTools(t, "unshare", "ip", "sh", "bash", "curl")
	suites := []upstreamSuite{
		{name: "e2e", short: []string{"TestCtlV3Elect", "TestCtlV3Lock", "TestCtlV3SerializableRead"}},
		{name: "common", short: []string{"TestKVDelete", "TestLeaseGrantRevoke", "TestMemberList", "TestTxnSucc"}},
	}
	var total share
	for _, s := range suites {
		s.module = "go.etcd.io/etcd/tests/v3"
		s.pkg = s.name
		s.tags = "e2e"
		s.command = exchangedBinaryCommand
		// These tests mostly wait for elections and timeouts.
		s.parallel = 4
		t.Run(s.name, func(t *testing.T) {
			result := s.run(t)
			total.passed += result.passed
			total.comparable += result.comparable
		})
	}
	t.Logf("in total, %s passes %v", storeUnderTest().name, total)
}

// upstreamSuite is a test package in another project's module.
type upstreamSuite struct {
	// name identifies the suite in known.txt.
	name   string
	module string
	// pkg is the directory of the package within the module.
	pkg  string
	tags string
	// add maps paths in the copy of the module to their contents in testdata/upstream.
	add map[string]string
	// command returns the command that runs the test binary with args against a store.
	command func(t *testing.T, st store, b *testBinary, args []string) *exec.Cmd
	// parallel is the number of tests that run at the same time. Zero means 1.
	parallel int
	// short lists the tests that run with -short.
	short []string
}

// controlledCommand runs a suite that requests its clusters through package control.
func controlledCommand(t *testing.T, st store, b *testBinary, args []string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), b.path, append(args, "-test.parallel=8", "-test.timeout=10m")...)
	cmd.Dir = b.dir
	cmd.Env = append(cmd.Environ(), control.AddressEnv+"="+serveControl(t, st))
	return cmd
}

// exchangedBinaryCommand runs a suite that starts the programs in the directory -bin-dir. It has its own
// network namespace because it uses fixed ports, and its own PID namespace so that no server outlives it.
func exchangedBinaryCommand(t *testing.T, st store, b *testBinary, args []string) *exec.Cmd {
	// The path must be short, because the tests create Unix sockets below it.
	dir, err := os.MkdirTemp("", "etcd-")
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, os.RemoveAll(dir)) })
	require.NoError(t, os.Symlink(st.binary(t), filepath.Join(dir, "etcd")))
	require.NoError(t, os.Symlink(etcdcluster.Etcdctl(t), filepath.Join(dir, "etcdctl")))
	require.NoError(t, os.Symlink(etcdcluster.Etcdutl(t), filepath.Join(dir, "etcdutl")))

	// Some tests leave a data directory in their working directory. All expect the certificates beside it.
	workDir := filepath.Join(dir, "work")
	require.NoError(t, os.Mkdir(workDir, 0o700))
	require.NoError(t, os.Symlink(filepath.Join(b.dir, "..", "fixtures"), filepath.Join(dir, "fixtures")))

	// The shell remains process 1, which collects orphaned servers.
	isolate := []string{"--net", "--pid", "--kill-child", "--mount-proc", "sh", "-c", `ip link set lo up && "$@"; exit`, "sh"}
	test := []string{b.path, "-bin-dir=" + dir, "-test.timeout=5m"}
	cmd := exec.CommandContext(t.Context(), "unshare", slices.Concat(isolate, test, args)...)
	cmd.Dir = workDir
	cmd.Env = append(cmd.Environ(), "TMPDIR="+dir, "no_proxy=*", "NO_PROXY=*")
	return cmd
}

func storeUnderTest() store {
	if *realEtcdFlag {
		return realEtcd
	}
	return arakoon
}

// share counts top-level tests.
type share struct {
	// comparable is the number of tests that ran, and that etcd passes reliably.
	comparable int
	// passed is the number of those that have passed.
	passed int
}

func (s share) String() string {
	return fmt.Sprintf("%d of the %d tests that etcd passes (%d%%)", s.passed, s.comparable, 100*s.passed/max(s.comparable, 1))
}

// run runs each selected upstream test as a subtest. A test whose result differs from known.txt is
// repeated at the end, when no other test competes for the CPU. Only the repetition can fail.
func (s upstreamSuite) run(t *testing.T) share {
	known := readKnownResults(t)
	groupOf := known.tests[s.name]
	binary := s.build(t)
	tests := s.selection(t, binary.list(t), known)

	var mu sync.Mutex
	results := map[string]outcome{}
	var running errgroup.Group
	running.SetLimit(max(s.parallel, 1))
	for _, name := range tests {
		running.Go(func() error {
			t.Run(name, func(t *testing.T) {
				got := binary.check(t, name, groupOf[name], t.Logf)
				mu.Lock()
				defer mu.Unlock()
				results[name] = got
			})
			return nil
		})
	}
	require.NoError(t, running.Wait())

	var result share
	failures := map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(results)) {
		got := results[name]
		group := groupOf[name]
		if !group.allows(got, *realEtcdFlag) {
			t.Run(name+"/again", func(t *testing.T) { got = binary.check(t, name, group, t.Errorf) })
		}
		if group.kind == ignored || got == inapplicable {
			continue
		}
		result.comparable++
		if got == passed {
			result.passed++
		} else {
			failures[cmp.Or(group.name, "unlisted")]++
		}
	}
	t.Logf("%s passes %v. Failures by group: %v", storeUnderTest().name, result, failures)
	return result
}

// selection returns those of the suite's tests that -short and -upstream.group select.
func (s upstreamSuite) selection(t *testing.T, tests []string, known knownResults) []string {
	groupOf := known.tests[s.name]
	for name := range groupOf {
		require.True(t, slices.Contains(tests, name), "known.txt lists %s %s, which does not exist", s.name, name)
	}
	if testing.Short() {
		require.Subset(t, tests, s.short, "the selection for -short names a test that does not exist")
		tests = s.short
	}
	if *groupFlag == "" {
		return tests
	}
	require.Contains(t, known.groups, *groupFlag, "known.txt has no such group")
	return slices.DeleteFunc(slices.Clone(tests), func(name string) bool { return groupOf[name].name != *groupFlag })
}

// check runs one upstream test, and calls unexpected if the test's group does not allow the result.
func (b *testBinary) check(t *testing.T, name string, group knownGroup, unexpected func(string, ...any)) outcome {
	st := storeUnderTest()
	got, output := b.run(t, st, name)
	// A test may skip itself for lack of a special build, or fail because we have replaced a file of its
	// suite. The server is not the cause if the real etcd has the same result.
	if got == skipped || got == failed && group.kind == unlisted && len(b.suite.add) > 0 {
		if reference, _ := b.run(t, realEtcd, name); reference == got {
			got = inapplicable
		}
	}
	expected := group.allows(got, *realEtcdFlag)
	if expected {
		t.Logf("%s: %s (%v)", st.name, got, group)
	} else {
		unexpected("%s: unexpectedly %s (%v)", st.name, got, group)
	}
	if *outputFlag || !expected && got != passed {
		t.Log(output)
	}
	return got
}

// build compiles the suite from a copy of its module. A copy is needed because the go command does
// not apply -overlay to the module cache. The copy has a fixed path below bin/, because the
// build cache depends on the path.
func (s upstreamSuite) build(t *testing.T) *testBinary {
	moduleCopy := filepath.Join(harness.Root(t), "bin", "e2e-etcd", strings.ReplaceAll(s.module, "/", "_"))
	var original struct{ Dir string }
	require.NoError(t, json.Unmarshal([]byte(goCommand(t, "mod", "download", "-json", s.module)), &original))
	require.NoError(t, os.RemoveAll(moduleCopy))
	require.NoError(t, os.CopyFS(moduleCopy, os.DirFS(original.Dir)))
	for path, source := range s.add {
		copyFile(t, filepath.Join("testdata", "upstream", source), filepath.Join(moduleCopy, path))
	}

	dir := t.TempDir()
	modFile := filepath.Join(dir, "go.mod")
	copyFile(t, "go.mod", modFile)
	copyFile(t, "go.sum", filepath.Join(dir, "go.sum"))
	goCommand(t, "mod", "edit", "-replace="+s.module+"="+moduleCopy, modFile)
	binary := &testBinary{suite: s, path: filepath.Join(dir, s.name+".test"), dir: filepath.Join(moduleCopy, s.pkg)}
	goCommand(t, "test", "-mod=mod", "-modfile="+modFile, "-tags="+s.tags, "-vet=off",
		"-c", "-o", binary.path, s.module+"/"+s.pkg)
	return binary
}

func goCommand(t *testing.T, args ...string) string {
	t.Helper()
	output, err := harness.Output("", "go", args...)
	require.NoError(t, err)
	return output
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	content, err := os.ReadFile(from)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(to, content, 0o644))
}

// testBinary is a compiled upstream suite.
type testBinary struct {
	suite upstreamSuite
	path  string
	// dir is the source directory of the package, in which its tests expect to run.
	dir string
}

func (b *testBinary) list(t *testing.T) []string {
	output, err := harness.Output(b.dir, b.path, "-test.list=^Test")
	require.NoError(t, err)
	tests := regexp.MustCompile(`(?m)^Test\w*$`).FindAllString(output, -1)
	require.NotEmpty(t, tests, "the suite lists no tests:\n%s", output)
	return tests
}

// run runs one upstream test against a store. Each test has its own process, so that a panic or
// a timeout does not affect the others.
func (b *testBinary) run(t *testing.T, st store, name string) (outcome, string) {
	cmd := b.suite.command(t, st, b, []string{"-test.v", "-test.run=^" + name + "$"})
	output, err := cmd.CombinedOutput()
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		return failed, string(output)
	}
	require.NoError(t, err)
	return passedOrSkipped(string(output)), string(output)
}

// outcome is the result of an upstream test.
type outcome string

const (
	passed  outcome = "passed"
	failed  outcome = "failed"
	skipped outcome = "skipped"
	// inapplicable is the outcome of a test that cannot run here, even on the real etcd.
	inapplicable outcome = "not passed, as on etcd"
)

var resultLine = regexp.MustCompile(`(?m)^\s*--- (PASS|SKIP): (\S+) `)

// passedOrSkipped interprets the verbose output of a test that did not fail. Unlike the testing
// package, it counts a test as skipped if all of its innermost subtests were skipped.
func passedOrSkipped(output string) outcome {
	results := resultLine.FindAllStringSubmatch(output, -1)
	for _, result := range results {
		isChild := func(other []string) bool { return strings.HasPrefix(other[2], result[2]+"/") }
		if result[1] == "PASS" && !slices.ContainsFunc(results, isChild) {
			return passed
		}
	}
	return skipped
}

func TestUpstreamTestCountsAsPassedOnlyIfSomethingRan(t *testing.T) {
	const parent = "--- PASS: TestA (0.00s)\n    --- PASS: TestA/b (0.00s)\n"
	assert.Equal(t, passed, passedOrSkipped(parent))
	assert.Equal(t, passed, passedOrSkipped(parent+"    --- SKIP: TestA/c (0.00s)\n"))
	assert.Equal(t, skipped, passedOrSkipped(parent+"        --- SKIP: TestA/b/c (0.00s)\n"))
	assert.Equal(t, skipped, passedOrSkipped("--- SKIP: TestA (0.00s)\n"))
	assert.Equal(t, skipped, passedOrSkipped("testing: warning: no tests to run\nPASS\n"))
}
