package harness

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	modulePath = "github.com/openvstorage/arakoon-go"
	// serverPackage is the arakoon command, relative to the root of the repository.
	serverPackage = "./cmd/arakoon"
)

// These commits are arguments for [BinaryAt].
const (
	// PreviousRelease is release 0.4.0, from which the upgrade tests start, and with which the benchmarks compare.
	// Its protocol version is PreviousVersion.
	PreviousRelease = "ca9075dc"
	// ThirdRelease is release 0.3.0. Its files and backups must stay readable.
	ThirdRelease = "79a19042"
	// SecondRelease is release 0.2.0, whose protocol version is core.OldestVersion. It serves in negative
	// controls, and in the tests of what protocol version 7 has introduced.
	SecondRelease = "aeb3ca07"
	// FirstRelease is release 0.1.0. It serves only in negative controls, because it has defects that
	// the tests must detect. Its nodes cannot form a cluster with those of the working tree.
	FirstRelease = "bf408179"
)

// PreviousVersion is the protocol version of PreviousRelease.
const PreviousVersion byte = 8

var findRoot = sync.OnceValues(func() (string, error) {
	return Output("", "go", "list", "-m", "-f", "{{.Dir}}", modulePath)
})

// Root returns the absolute path of the repository's root directory.
func Root(t testing.TB) string {
	t.Helper()
	root, err := findRoot()
	require.NoError(t, err)
	return root
}

// FromRoot resolves a relative path against the root of the repository, because go test runs tests
// in the directory of their package.
func FromRoot(t testing.TB, path string) string {
	t.Helper()
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(Root(t), path)
}

// Output runs a program in dir and returns its standard output without surrounding white space.
// An empty dir means the current directory. The error includes the program's standard error.
func Output(dir, program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

// Program describes a Go program to build.
type Program struct {
	// Dir is the directory in which the go command runs. Empty means the root of the repository.
	Dir string
	// Package is the main package. Empty means the arakoon command.
	Package string
	// Patches is an optional directory of patches to apply to a copy of the sources before building
	// (see cmd/tools/mutate). The path is relative to the root of the repository.
	Patches string
	// Tags is a comma-separated list of build tags.
	Tags string
	// Static builds without cgo, so that the binary needs no shared libraries.
	Static bool
}

// built caches the paths of binaries. A key is a Program or the name of a commit.
var built = struct {
	sync.Mutex
	paths map[any]string
}{paths: map[any]string{}}

// buildOnce returns the cached binary for key, or calls build with an empty directory to make it.
func buildOnce(t testing.TB, key any, build func(dir string) (string, error)) string {
	t.Helper()
	require.NotEmpty(t, buildDir, "TestMain must call harness.Main")
	built.Lock()
	defer built.Unlock()
	if path, ok := built.paths[key]; ok {
		return path
	}
	dir, err := os.MkdirTemp(buildDir, "")
	require.NoError(t, err)
	path, err := build(dir)
	require.NoError(t, err)
	built.paths[key] = path
	return path
}

// Build builds a program and returns the path of its binary. Each program is built at most once
// per process. Build is safe for concurrent use.
func Build(t testing.TB, p Program) string {
	t.Helper()
	root := Root(t)
	return buildOnce(t, p, func(dir string) (string, error) { return p.build(root, dir) })
}

func (p Program) build(root, outDir string) (string, error) {
	if p.Dir == "" {
		p.Dir = root
	}
	if p.Package == "" {
		p.Package = serverPackage
	}
	binary := filepath.Join(outDir, filepath.Base(p.Package))
	if p.Package == "." {
		binary = filepath.Join(outDir, filepath.Base(p.Dir))
	}
	args := []string{"build", "-buildvcs=false", "-tags", p.Tags, "-o", binary}
	if p.Patches != "" {
		copies := filepath.Join(outDir, "patched")
		overlay, err := Output(root, "go", "run", "./cmd/tools/mutate", "--patches", p.Patches, "--out", copies, "overlay")
		if err != nil {
			return "", err
		}
		args = append(args, "-overlay", overlay)
	}
	cmd := exec.Command("go", append(args, p.Package)...)
	cmd.Dir = p.Dir
	if p.Static {
		cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building %s failed: %w\n%s", p.Package, err, out)
	}
	return binary, nil
}

// Binary returns the arakoon command, built from the working tree.
func Binary(t testing.TB) string {
	t.Helper()
	return Build(t, Program{})
}

// Mutant builds a program with the injected bugs of sim/mutants. It returns the binary, and the
// environment that activates the named bug in it.
func Mutant(t testing.TB, p Program, bug string) (binary string, env []string) {
	t.Helper()
	p.Patches = "sim/mutants"
	p.Tags = strings.TrimPrefix(p.Tags+",mutants", ",")
	return Build(t, p), []string{"ARAKOON_INJECT=" + bug}
}

// BinaryAt returns the arakoon command, built from an earlier commit. It skips the test if the
// clone does not contain that commit.
func BinaryAt(t testing.TB, commit string) string {
	t.Helper()
	RequireTools(t, "git", "tar")
	root := Root(t)
	if _, err := Output(root, "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		Skip(t, "this test needs commit %s, which is not in this clone. Next: git fetch --unshallow", commit)
	}
	return buildOnce(t, commit, func(dir string) (string, error) {
		archive := filepath.Join(dir, "src.tar")
		if _, err := Output(root, "git", "archive", "--prefix=src/", "--output", archive, commit); err != nil {
			return "", err
		}
		if _, err := Output(dir, "tar", "-xf", archive); err != nil {
			return "", err
		}
		return Program{}.build(filepath.Join(dir, "src"), dir)
	})
}

// NamedEtcd returns the path of a link to binary that has the name etcd.
func NamedEtcd(t testing.TB, binary string) string {
	t.Helper()
	link := filepath.Join(t.TempDir(), "etcd")
	require.NoError(t, os.Symlink(binary, link))
	return link
}
