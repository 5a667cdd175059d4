package harness

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

// OutEnv is the environment variable that names the directory for [WriteResults].
const OutEnv = "ARAKOON_BENCH_OUT"

// WriteResults writes files, given by name and content, to the directory that [OutEnv] names. It does
// nothing if that variable is not set.
func WriteResults(t testing.TB, files map[string]string) {
	t.Helper()
	if os.Getenv(OutEnv) == "" {
		return
	}
	dir := FromRoot(t, os.Getenv(OutEnv))
	require.NoError(t, os.MkdirAll(dir, 0o755))
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
}

// LogAtMost logs a result and whether it meets an upper target. It never fails the test.
func LogAtMost[T cmp.Ordered](t testing.TB, name string, value, target T) {
	t.Helper()
	t.Logf("%s: %s (target of at most %s %s)", name, Format(value), Format(target), Outcome(value <= target))
}

// LogAtLeast logs a result and whether it meets a lower target. It never fails the test.
func LogAtLeast[T cmp.Ordered](t testing.TB, name string, value, target T) {
	t.Helper()
	t.Logf("%s: %s (target of at least %s %s)", name, Format(value), Format(target), Outcome(value >= target))
}

// Outcome returns the word that reports whether a target has been met.
func Outcome(met bool) string {
	if met {
		return "met"
	}
	return "MISSED"
}

// LogWindow logs the throughput, latencies and failures of a load.
func LogWindow(t testing.TB, name string, w *load.Window) {
	t.Helper()
	failures := "no failures"
	if w.Failed > 0 {
		failures = fmt.Sprintf("%d failures (first: %v)", w.Failed, w.Why)
	}
	t.Logf("%s: %.0f requests/s for %s, p50 %v, p99 %v, p99.9 %v, max %v, longest stall %s, %s",
		name, w.Rate(), Format(w.Took), w.At(50), w.At(99), w.At(99.9), w.Max(), Format(w.Stall), failures)
}

// Format formats a result without insignificant digits.
func Format(value any) string {
	switch v := value.(type) {
	case time.Duration:
		return v.Round(100 * time.Microsecond).String()
	case float64:
		return fmt.Sprintf("%.2f", v)
	default:
		return fmt.Sprint(v)
	}
}
