//go:build e2e

// Package faults tests that a cluster of real processes stays consistent while its nodes are
// killed, paused, upgraded, wiped, replaced and given new certificates under load.
//
// Most tests are a scenario: a cluster, a workload, and a series of rounds that each inject one
// fault or make one change. The workload uses package consistency to detect stale reads, lost
// updates and histories that are not linearizable.
//
// Read scenario_test.go first, then workload_test.go.
// crash_test.go contains the simplest tests. stalereads_test.go needs no workload: it stops the
// master's clock, and times each read itself.
//
// The upgrade tests and one negative control build earlier commits, so they need git, tar and a
// clone with the full history. The test of user functions needs sh and runs "go mod tidy", which
// may download modules. No test needs root.
package faults

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// parallelIfShort marks the test as parallel if -short is set. Tests of full size run alone,
// because they log recovery times. A test that fails after an unplanned election must not call it.
func parallelIfShort(t *testing.T) {
	if testing.Short() {
		t.Parallel()
	}
}

// subtestOrStop runs a subtest that shares its cluster with the subtests after it. If it fails, the
// parent test stops, because the state of the cluster is unknown.
func subtestOrStop(t *testing.T, name string, f func(*testing.T)) {
	t.Helper()
	if !t.Run(name, f) {
		t.FailNow()
	}
}

// forEachTransport runs the subtests "plaintext" and "tls".
func forEachTransport(t *testing.T, test func(t *testing.T, useTLS bool)) {
	t.Run("plaintext", func(t *testing.T) { test(t, false) })
	t.Run("tls", func(t *testing.T) { test(t, true) })
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}

// writeFile creates a file and its directory, or overwrites the file in place.
func writeFile(t *testing.T, path, content string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
}
