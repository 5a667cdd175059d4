package harness

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// NoSkipEnv is the environment variable that turns every skip into a failure if its value is 1.
// The nightly run sets it, so that a missing tool cannot silently disable a test.
const NoSkipEnv = "ARAKOON_E2E_NO_SKIP"

var (
	seedFlag     = flag.Uint64("seed", 0, "seed of the tests' random choices (default: a new one for each run)")
	durationFlag = flag.Duration("duration", 0, "length of the load in tests that run for a fixed time (default: set by each test)")
)

// buildDir holds the binaries that the tests of this process have built. Main creates it.
var buildDir string

// Main runs the tests of a suite, removes the binaries that they built, and exits. Every suite
// must call it from TestMain.
func Main(m *testing.M) {
	dir, err := os.MkdirTemp("", "arakoon-e2e-bin-")
	if err != nil {
		fmt.Fprintln(os.Stderr, "cannot create a directory for the binaries under test:", err)
		os.Exit(1)
	}
	buildDir = dir
	status := m.Run()
	_ = os.RemoveAll(dir)
	os.Exit(status)
}

var freshSeed = sync.OnceValue(func() uint64 { return uint64(time.Now().UnixNano()) })

// Seed returns the value of -seed, or a new seed that all tests of this process share. It logs
// the seed, so that the random choices of a failed test can be repeated.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := *seedFlag
	if seed == 0 {
		seed = freshSeed()
	}
	t.Logf("random choices use -seed=%d", seed)
	return seed
}

// Duration returns how long a test should run. It returns the value of -duration if that flag is
// set. Otherwise it returns short under -short, and full in a normal run.
func Duration(full, short time.Duration) time.Duration {
	if *durationFlag > 0 {
		return *durationFlag
	}
	return Size(full, short)
}

// Size returns short if the tests run with -short, and full otherwise. It must not be called
// during package initialization, because the flags have not been parsed then.
func Size[T any](full, short T) T {
	if testing.Short() {
		return short
	}
	return full
}

// Gigabytes returns the size of a test's data in bytes. The environment variable env sets it in
// units of 10^9 bytes, which may be fractional. The defaults are in the same unit, and [Size] selects one.
func Gigabytes(t testing.TB, env string, full, short float64) int64 {
	t.Helper()
	size := Size(full, short)
	if text := os.Getenv(env); text != "" {
		var err error
		size, err = strconv.ParseFloat(text, 64)
		require.True(t, err == nil && size >= 0.01, "%s=%s is not a number of gigabytes of at least 0.01", env, text)
	}
	return int64(size * 1e9)
}

// Skip skips a test that this machine cannot run, and logs the reason. If [NoSkipEnv] is set, the
// test fails instead. End-to-end tests must not skip in any other way.
func Skip(t testing.TB, format string, args ...any) {
	t.Helper()
	reason := fmt.Sprintf(format, args...)
	if os.Getenv(NoSkipEnv) == "1" {
		t.Fatalf("%s (%s is set, so the test fails instead of being skipped)", reason, NoSkipEnv)
	}
	t.Skip(reason)
}

// RequireRoot skips the test unless the process runs as root. The purpose completes the sentence
// "this test needs root to ...".
func RequireRoot(t testing.TB, purpose string) {
	t.Helper()
	if os.Geteuid() != 0 {
		Skip(t, "this test needs root to %s", purpose)
	}
}

// RequireTools skips the test unless all of the named programs are on PATH.
func RequireTools(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			Skip(t, "this test needs the program %q on PATH", name)
		}
	}
}

var unsafeInPath = regexp.MustCompile(`[^A-Za-z0-9_-]+`)

// Dir returns a new temporary directory. Unlike t.TempDir, it keeps the directory and logs its
// path if the test fails, because the data and logs of the nodes are needed to find the cause.
// The path contains no spaces, which a configuration file could not express.
func Dir(t testing.TB) string {
	t.Helper()
	name := unsafeInPath.ReplaceAllString(t.Name(), "-")
	dir, err := os.MkdirTemp("", fmt.Sprintf("arakoon-e2e-%.40s-", name))
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("data and logs are kept in %s", dir)
			return
		}
		if err := os.RemoveAll(dir); err != nil {
			t.Errorf("cannot remove the test's data: %v", err)
		}
	})
	return dir
}
