//go:build e2e

package etcd

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/etcd/control"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// kubernetesFiles makes the tests of Kubernetes use package control instead of an embedded etcd.
var kubernetesFiles = map[string]string{
	"pkg/storage/etcd3/testserver/test_server.go": "testserver/testserver.go",
}

// TestKubernetesStorageSuitePasses runs the tests of the API server's storage layer.
func TestKubernetesStorageSuitePasses(t *testing.T) {
	upstreamSuite{
		name:   "apiserver",
		module: "k8s.io/apiserver",
		pkg:    "pkg/storage/etcd3",
		add:    kubernetesFiles,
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
		name:   "cacher",
		module: "k8s.io/apiserver",
		pkg:    "pkg/storage/cacher",
		add:    kubernetesFiles,
		short: []string{
			"TestCacherListerWatcherListWatch", "TestCompactRevision", "TestCreate",
			"TestGuaranteedUpdateWithConflict", "TestListPaging", "TestMarkConsistent",
		},
	}.run(t)
}

// TestEtcdCommonSuitePasses runs the tests that etcd shares between its integration and
// end-to-end frameworks.
func TestEtcdCommonSuitePasses(t *testing.T) {
	upstreamSuite{
		name:   "common",
		module: "go.etcd.io/etcd/tests/v3",
		pkg:    "common",
		remove: []string{"common/e2e_test.go", "common/integration_test.go", "common/unit_test.go"},
		add: map[string]string{
			"common/external_test.go":           "common/external_test.go",
			"framework/integration/clientof.go": "integration/clientof.go",
		},
		short: []string{
			"TestEndpointStatus", "TestKVDelete", "TestKVGet", "TestKVPut", "TestLeaseGrantRevoke",
			"TestMemberList", "TestTxnFail", "TestTxnSucc", "TestWaitLeader_MemberStop", "TestWatch",
		},
	}.run(t)
}

// upstreamSuite is a test package in another project's module.
type upstreamSuite struct {
	// name identifies the suite in known.txt.
	name   string
	module string
	// pkg is the directory of the package within the module.
	pkg string
	// remove lists files that are deleted from the copy of the module.
	remove []string
	// add maps paths in the copy of the module to their contents in testdata/upstream.
	add map[string]string
	// short lists the tests that run with -short. The real etcd passes all of them.
	short []string
}

// run runs each upstream test as a subtest. A subtest fails if etcd passes the upstream test,
// Arakoon does not, and known.txt does not list it.
func (s upstreamSuite) run(t *testing.T) {
	binary := s.build(t)
	known := knownDifferences(t, s.name)
	tests := binary.list(t)
	if testing.Short() {
		require.Subset(t, tests, s.short, "the selection for -short names a test that does not exist")
		tests = s.short
	}
	arakoonCounts := map[outcome]int{}
	etcdCounts := map[outcome]int{}
	for _, name := range tests {
		t.Run(name, func(t *testing.T) {
			reference := passed
			if !testing.Short() {
				reference, _ = binary.run(t, realEtcd, name)
				etcdCounts[reference]++
			}
			got, output := binary.run(t, arakoon, name)
			arakoonCounts[got]++
			isKnown := slices.ContainsFunc(known, func(p *regexp.Regexp) bool { return p.MatchString(name) })
			switch {
			case got == passed:
			case reference != passed:
				t.Logf("%s on Arakoon, but also %s on etcd", got, reference)
			case isKnown:
				t.Logf("%s on Arakoon, as listed in known.txt", got)
			default:
				t.Errorf("%s on Arakoon, but etcd passes it and known.txt does not list it:\n%s", got, output)
			}
		})
	}
	t.Logf("Arakoon: %v", arakoonCounts)
	if !testing.Short() {
		t.Logf("etcd: %v", etcdCounts)
	}
}

// knownDifferences returns the patterns that known.txt lists for a suite.
func knownDifferences(t *testing.T, suite string) []*regexp.Regexp {
	text, err := os.ReadFile("known.txt")
	require.NoError(t, err)
	var patterns []*regexp.Regexp
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 2 || fields[0] != suite {
			continue
		}
		pattern, err := regexp.Compile("^(?:" + fields[1] + ")$")
		require.NoError(t, err)
		patterns = append(patterns, pattern)
	}
	return patterns
}

// build compiles the suite from a modified copy of its module. A copy is needed because the go
// command does not apply -overlay to the module cache. The copy has a fixed path below bin/,
// because the build cache depends on the path.
func (s upstreamSuite) build(t *testing.T) testBinary {
	moduleCopy := filepath.Join(harness.Root(t), "bin", "e2e-etcd", strings.ReplaceAll(s.module, "/", "_"))
	var original struct{ Dir string }
	require.NoError(t, json.Unmarshal([]byte(goCommand(t, "mod", "download", "-json", s.module)), &original))
	require.NoError(t, os.RemoveAll(moduleCopy))
	require.NoError(t, os.CopyFS(moduleCopy, os.DirFS(original.Dir)))
	for _, path := range s.remove {
		require.NoError(t, os.Remove(filepath.Join(moduleCopy, path)))
	}
	for path, source := range s.add {
		copyFile(t, filepath.Join("testdata", "upstream", source), filepath.Join(moduleCopy, path))
	}

	dir := t.TempDir()
	modFile := filepath.Join(dir, "go.mod")
	copyFile(t, "go.mod", modFile)
	copyFile(t, "go.sum", filepath.Join(dir, "go.sum"))
	goCommand(t, "mod", "edit", "-replace="+s.module+"="+moduleCopy, modFile)
	binary := testBinary{path: filepath.Join(dir, s.name+".test"), dir: filepath.Join(moduleCopy, s.pkg)}
	goCommand(t, "test", "-mod=mod", "-modfile="+modFile, "-vet=off", "-c", "-o", binary.path, s.module+"/"+s.pkg)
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
	path string
	// dir is the source directory of the package, in which its tests expect to run.
	dir string
}

func (b testBinary) list(t *testing.T) []string {
	output, err := harness.Output(b.dir, b.path, "-test.list=^Test")
	require.NoError(t, err)
	tests := regexp.MustCompile(`(?m)^Test\w*$`).FindAllString(output, -1)
	require.NotEmpty(t, tests, "the suite lists no tests:\n%s", output)
	return tests
}

// run runs one upstream test against a store. Each test has its own process, so that a panic or
// a timeout does not affect the others.
func (b testBinary) run(t *testing.T, st store, name string) (outcome, string) {
	cmd := exec.CommandContext(t.Context(), b.path, "-test.v", "-test.parallel=8", "-test.timeout=10m", "-test.run=^"+name+"$")
	cmd.Dir = b.dir
	cmd.Env = append(cmd.Environ(), control.AddressEnv+"="+serveControl(t, st))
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
