package harness

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// Installation describes third-party programs that a test needs.
type Installation struct {
	// Installer is the program that installs the packages. It must be on PATH, unless the packages
	// are in the cache already.
	Installer string
	// Packages lists the packages with their versions. Together with Installer, it identifies the
	// installation in the cache.
	Packages []string
	// Run installs the packages in dir, which does not exist yet.
	Run func(dir string) error
}

// Install returns the directory of an installation, which it creates on first use. It skips the
// test if the installer is missing, and fails it if the installer fails.
//
// Installations are kept in the directory arakoon-e2e of [os.UserCacheDir], which may be deleted
// when no test is running. Several processes may call Install at the same time. Tests must not
// modify the directory that it returns.
func Install(t testing.TB, i Installation) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	require.NoError(t, err)
	sum := sha256.Sum256([]byte(strings.Join(i.Packages, "\n")))
	dir := filepath.Join(cache, "arakoon-e2e", fmt.Sprintf("%s-%x", filepath.Base(i.Installer), sum[:8]))
	require.NoError(t, os.MkdirAll(filepath.Dir(dir), 0o755))

	lock, err := os.OpenFile(dir+".lock", os.O_CREATE|os.O_RDWR, 0o644)
	require.NoError(t, err)
	defer func() { _ = lock.Close() }()
	require.NoError(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))

	// Installed programs may contain their own path, so the directory cannot be renamed into place.
	// A file that is written last marks it as complete instead.
	marker := filepath.Join(dir, ".installed")
	if _, err := os.Stat(marker); !errors.Is(err, fs.ErrNotExist) {
		require.NoError(t, err)
		return dir
	}
	RequireTools(t, i.Installer)
	t.Logf("installing %s in %s", strings.Join(i.Packages, " "), dir)
	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, i.Run(dir))
	require.NoError(t, os.WriteFile(marker, nil, 0o644))
	return dir
}

// Conda installs packages from conda-forge with micromamba (see [Install]), and returns the
// directory that holds their programs. Each package has the form NAME==VERSION.
func Conda(t testing.TB, packages ...string) (binDir string) {
	t.Helper()
	for _, name := range packages {
		require.Contains(t, name, "==", "the version of a package must be pinned")
	}
	run := func(dir string) error {
		args := []string{"create", "--yes", "--quiet", "--prefix", dir, "--override-channels", "--channel", "conda-forge"}
		_, err := Output("", "micromamba", append(args, packages...)...)
		return err
	}
	return filepath.Join(Install(t, Installation{Installer: "micromamba", Packages: packages, Run: run}), "bin")
}
