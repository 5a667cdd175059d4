package etcdcluster

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// Release is a version of etcd. Its functions return the paths of its programs.
type Release struct {
	Name          string
	Etcd, Etcdutl func(testing.TB) string
}

// The releases whose data directories the tests convert.
var (
	Current = Release{Name: "3.7", Etcd: Binary, Etcdutl: Etcdutl}
	Old     = Release{Name: "3.5", Etcd: oldProgram("server"), Etcdutl: oldProgram("etcdutl")}
)

const oldVersion = "v3.5.37"

// oldProgram builds the program in a module of its own, because a module can select only one version of etcd.
func oldProgram(name string) func(testing.TB) string {
	module := "go.etcd.io/etcd/" + name + "/v3"
	build := func(dir string) error {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		for _, args := range [][]string{
			{"mod", "init", "old"},
			{"get", module + "@" + oldVersion},
			{"build", "-mod=mod", "-buildvcs=false", "-o", name, module},
		} {
			if _, err := harness.Output(dir, "go", args...); err != nil {
				return err
			}
		}
		return nil
	}
	return func(t testing.TB) string {
		installation := harness.Installation{Installer: "go", Packages: []string{module + "@" + oldVersion}, Run: build}
		return filepath.Join(harness.Install(t, installation), name)
	}
}

// DataDirs returns the data directory of each member.
func (c *Cluster) DataDirs() (dirs []string) {
	for _, m := range c.members {
		for _, arg := range m.args {
			if dir, found := strings.CutPrefix(arg, "--data-dir="); found {
				dirs = append(dirs, dir)
			}
		}
	}
	return dirs
}

// Convert stops all members cleanly, and starts them with the given binary of Arakoon. It fails the test if they
// refuse the conversion.
func (c *Cluster) Convert(t testing.TB, binary string) {
	t.Helper()
	require.NoError(t, c.stopAll())
	require.NoError(t, c.StartAs(t.Context(), binary))
}

func (c *Cluster) stopAll() error {
	for _, m := range c.members {
		if err := m.process.Signal(syscall.SIGTERM); err != nil {
			return err
		}
	}
	for _, m := range c.members {
		<-m.process.Exited()
		m.process = nil
	}
	return nil
}

// StartAs starts all members, which must be stopped, with another binary and the same flags. It waits until they
// are ready.
func (c *Cluster) StartAs(ctx context.Context, binary string) error {
	c.binary = binary
	return c.startAll(ctx)
}

// UndoConversion returns one stopped member to etcd, with the procedure that applies before the first write.
// walDir is the value of --wal-dir, or empty.
func UndoConversion(t testing.TB, dataDir, walDir string) {
	t.Helper()
	removeExcept(t, dataDir, "member.etcd")
	if walDir != "" {
		removeExcept(t, walDir, "*.wal")
	}
	require.NoError(t, os.Rename(filepath.Join(dataDir, "member.etcd"), filepath.Join(dataDir, "member")))
}

func removeExcept(t testing.TB, dir, pattern string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	for _, e := range entries {
		if keep, _ := filepath.Match(pattern, e.Name()); !keep {
			require.NoError(t, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
}
