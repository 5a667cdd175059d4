//go:build e2e

package faults

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/core"
)

const (
	// previousVersionCommit is the last commit with protocol version core.Version-1. A change that
	// raises core.Version must set it to the commit before that change.
	previousVersionCommit = "bf408179"

	// firstReleaseCommit is release 0.1.0. A rolling upgrade from that release to the working tree
	// must keep working, so do not advance this commit.
	firstReleaseCommit  = harness.FirstRelease
	firstReleaseVersion = 5

	// beforeFirstReleaseCommit is the last commit with the protocol version before that of release
	// 0.1.0.
	beforeFirstReleaseCommit = "899b0121"

	// nextVersionPatches turns the working tree into a build with protocol version core.Version+1,
	// which adds and uses a message, a log record and a batch format. The documentation of
	// cmd/internal/mutate explains how to edit the patches.
	nextVersionPatches = "cmd/arakoon/e2e/faults/testdata/next"
)

// build is a binary and the highest protocol version that it supports.
type build struct {
	name    string
	binary  string
	version byte
}

func TestRollingUpgradeKeepsClusterAvailable(t *testing.T) {
	parallelIfShort(t)
	current := build{"the working tree", harness.Binary(t), core.Version}
	previousBuild := func(t *testing.T) build {
		return build{"the previous version", harness.BinaryAt(t, previousVersionCommit), core.Version - 1}
	}

	t.Run("from-release-0.1.0", func(t *testing.T) {
		release := build{"release 0.1.0", harness.BinaryAt(t, firstReleaseCommit), firstReleaseVersion}
		s := startUpgradeScenario(t, release)
		s.upgrade(t, release, current)
		s.finishUpgrade(t)
		s.verifyFiles(t)
	})
	t.Run("from-release-0.1.0-before-its-version-took-effect", func(t *testing.T) {
		// One node never runs release 0.1.0, so the cluster keeps the older version. The working
		// tree cannot connect to that node, so all nodes are restarted at once.
		older := build{"the version before release 0.1.0", harness.BinaryAt(t, beforeFirstReleaseCommit), firstReleaseVersion - 1}
		release := build{"release 0.1.0", harness.BinaryAt(t, firstReleaseCommit), firstReleaseVersion}
		s := startUpgradeScenario(t, older)
		names := s.cluster.Names()
		s.install(t, release, names[:2]...)
		s.waitVersion(t, older.version)
		s.round(t, "restart all nodes with "+current.name, func() {
			for _, name := range names {
				require.NoError(t, s.cluster.Stop(name))
			}
			for _, name := range names {
				s.cluster.Use(name, current.binary)
				require.NoError(t, s.cluster.Start(name))
			}
		})
		s.waitVersion(t, current.version)
		s.finishUpgrade(t)
		s.verifyFiles(t)
	})
	t.Run("from-previous-version", func(t *testing.T) {
		previous := previousBuild(t)
		s := startUpgradeScenario(t, previous)
		s.upgrade(t, previous, current)
		s.finishUpgrade(t)
	})
	t.Run("to-next-version", func(t *testing.T) {
		next := build{"the next version", harness.Build(t, harness.Program{Patches: nextVersionPatches}), core.Version + 1}
		// The cluster starts at the previous version, so the next version also has to read data
		// from two versions before it.
		s := startUpgradeScenario(t, previousBuild(t))
		s.install(t, current, s.cluster.Names()...)
		s.waitVersion(t, current.version)
		s.upgrade(t, current, next)
		s.finishUpgrade(t)
	})
}

// TestNextVersionPatchesApply starts no servers, so it is a quick way to find out that a change to
// package core has broken the patches.
func TestNextVersionPatchesApply(t *testing.T) {
	copies := filepath.Join(t.TempDir(), "patched")
	_, err := harness.Output(harness.Root(t), "go", "run", "./cmd/internal/mutate", "--patches", nextVersionPatches, "--out", copies, "overlay")
	require.NoError(t, err, "to repair the patches, start with: go run ./cmd/internal/mutate --patches %s overlay", nextVersionPatches)
}

func startUpgradeScenario(t *testing.T, initial build) *scenario {
	t.Helper()
	s := startScenario(t, localcluster.Options{Binary: initial.binary})
	s.startLoad(t, workloadOptions{config: s.failoverConfig(), clients: 32, timeout: longTimeout})
	return s
}

func (s *scenario) finishUpgrade(t *testing.T) {
	t.Helper()
	s.finish(t)
	require.Zero(t, s.load.refused.Load(), "operations that no node accepted within %v", longTimeout)
}

// upgrade upgrades two nodes, rolls them back, and then upgrades all three. If that raises the
// cluster's protocol version, the old build must refuse to start afterwards.
func (s *scenario) upgrade(t *testing.T, from, to build) {
	names := s.cluster.Names()
	s.install(t, to, names[:2]...)
	s.install(t, from, names[:2]...)
	s.install(t, to, names...)
	s.waitVersion(t, to.version)
	if from.version == to.version {
		return
	}
	require.NoError(t, s.cluster.Stop(names[0]))
	message, _ := s.startExpectingExit(t, names[0], from.binary)
	want := fmt.Sprintf("version %d", to.version)
	if from.version == firstReleaseVersion {
		// Such a build opens the store before it reads the cluster's version, and rejects a checkpoint
		// that records the time of the log or that has packed pages.
		want += "|malformed meta state: version 1, flags|the store file is of a newer format"
	}
	require.Regexp(t, want, message)
	s.restartWith(t, names[0], to.binary)
}

// install restarts the named nodes with a build, one per round.
func (s *scenario) install(t *testing.T, b build, names ...string) {
	t.Helper()
	for _, name := range names {
		s.round(t, fmt.Sprintf("restart %s with %s", name, b.name), func() { s.restartWith(t, name, b.binary) })
	}
}

// waitVersion waits until all nodes report the given protocol version for the cluster.
func (s *scenario) waitVersion(t *testing.T, version byte) {
	t.Helper()
	for _, name := range s.cluster.Names() {
		s.waitFor(t, fmt.Sprintf("protocol version %d", version), func() error {
			page, err := s.cluster.Brief(t.Context(), name)
			if err == nil && page.Version != version {
				return fmt.Errorf("%s reports version %d", name, page.Version)
			}
			return err
		})
	}
}
