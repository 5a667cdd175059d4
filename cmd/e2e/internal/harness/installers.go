package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Pip installs packages from PyPI in a virtual environment (see [Install]), and returns the
// directory that holds python and their programs. Each package has the form NAME==VERSION.
func Pip(t testing.TB, packages ...string) (binDir string) {
	t.Helper()
	for _, name := range packages {
		require.Contains(t, name, "==", "the version of a package must be pinned")
	}
	run := func(dir string) error {
		if _, err := Output("", "python3", "-m", "venv", dir); err != nil {
			return err
		}
		args := []string{"install", "--quiet", "--disable-pip-version-check"}
		_, err := Output("", filepath.Join(dir, "bin", "pip"), append(args, packages...)...)
		return err
	}
	return filepath.Join(Install(t, Installation{Installer: "python3", Packages: packages, Run: run}), "bin")
}

// Npm installs packages from the npm registry without running their scripts (see [Install]), and returns their
// directory node_modules. Each package has the form NAME@VERSION.
func Npm(t testing.TB, packages ...string) (modulesDir string) {
	t.Helper()
	for _, name := range packages {
		require.Regexp(t, `.@[0-9]`, name, "the version of a package must be pinned")
	}
	run := func(dir string) error {
		args := []string{"install", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", dir}
		_, err := Output("", "npm", append(args, packages...)...)
		return err
	}
	return filepath.Join(Install(t, Installation{Installer: "npm", Packages: packages, Run: run}), "node_modules")
}

// mavenProject is a project file with one dependency.
const mavenProject = `<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>arakoon</groupId>
  <artifactId>e2e</artifactId>
  <version>0</version>
  <dependencies>
    <dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>
  </dependencies>
</project>
`

// Maven installs a library and its dependencies from Maven Central (see [Install]), and returns
// their class path. The artifact has the form GROUP:NAME:VERSION.
func Maven(t testing.TB, artifact string) (classPath string) {
	t.Helper()
	parts := strings.Split(artifact, ":")
	require.Len(t, parts, 3, "an artifact has the form GROUP:NAME:VERSION")
	run := func(dir string) error {
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
		project := fmt.Appendf(nil, mavenProject, parts[0], parts[1], parts[2])
		if err := os.WriteFile(filepath.Join(dir, "pom.xml"), project, 0o644); err != nil {
			return err
		}
		// Maven writes its errors to the standard output unless it has a log file.
		log := filepath.Join(dir, "maven.log")
		if _, err := Output(dir, "mvn", "--batch-mode", "--log-file", log, "dependency:copy-dependencies", "-DoutputDirectory=lib"); err != nil {
			return fmt.Errorf("%w(see %s)", err, log)
		}
		return nil
	}
	return filepath.Join(Install(t, Installation{Installer: "mvn", Packages: []string{artifact}, Run: run}), "lib", "*")
}

// Debian unpacks Debian packages, and those of their dependencies that the machine lacks, into a
// directory (see [Install]). It returns that directory and the environment in which the programs
// find their libraries. It needs no root privileges, starts no service and does not modify the system.
//
// Debian removes superseded versions from its archive, so a package cannot be pinned exactly. Use
// a name that contains the major version.
func Debian(t testing.TB, packages ...string) (root string, env []string) {
	t.Helper()
	run := func(dir string) error {
		apt := filepath.Join(dir, "apt")
		for _, name := range []string{"lists", "archives"} {
			if err := os.MkdirAll(filepath.Join(apt, name, "partial"), 0o755); err != nil {
				return err
			}
		}
		options := []string{"--quiet", "--yes", "-o", "Debug::NoLocking=true", "-o", "Dir::Cache=" + apt, "-o", "Dir::State::Lists=" + filepath.Join(apt, "lists")}
		download := append([]string{"install", "--download-only", "--reinstall", "--no-install-recommends"}, packages...)
		for _, command := range [][]string{{"update"}, download} {
			if _, err := Output("", "apt-get", append(command, options...)...); err != nil {
				return err
			}
		}
		archives, err := filepath.Glob(filepath.Join(apt, "archives", "*.deb"))
		if err != nil {
			return err
		}
		for _, archive := range archives {
			if _, err := Output("", "dpkg-deb", "--extract", archive, dir); err != nil {
				return err
			}
		}
		return os.RemoveAll(apt)
	}
	root = Install(t, Installation{Installer: "apt-get", Packages: packages, Run: run})
	libraries, err := filepath.Glob(filepath.Join(root, "usr", "lib", "*-"+runtime.GOOS+"-*"))
	require.NoError(t, err)
	return root, []string{"LD_LIBRARY_PATH=" + strings.Join(libraries, ":")}
}
