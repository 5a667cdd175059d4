//go:build e2e

package faults

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/core"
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
	previous := build{"the previous release", harness.BinaryAt(t, harness.PreviousRelease), harness.PreviousVersion}

	s := startUpgradeScenario(t, previous)
	s.holdAndGoBack(t, previous, current)
	s.upgrade(t, previous, current)
	s.finishUpgrade(t)
	s.verifyFiles(t)
}

func startUpgradeScenario(t *testing.T, initial build) *scenario {
	t.Helper()
	s := startScenario(t, localcluster.Options{Binary: initial.binary})
	s.waitVersion(t, initial.version)
	s.startLoad(t, workloadOptions{config: s.failoverConfig(), clients: 32, timeout: longTimeout})
	return s
}

func (s *scenario) finishUpgrade(t *testing.T) {
	t.Helper()
	s.finish(t)
	require.Zero(t, s.load.refused.Load(), "operations that no node accepted within %v", longTimeout)
}

// holdAndGoBack upgrades all nodes with the protocol version held, and then rolls all of them back.
func (s *scenario) holdAndGoBack(t *testing.T, from, to build) {
	names := s.cluster.Names()
	option := fmt.Sprintf("max_protocol_version = %d\n", from.version)
	s.replaceInConfig(t, "[global]\n", "[global]\n"+option)
	s.install(t, to, names...)
	s.install(t, to, names...) // every node now starts from files that the new build has written
	s.waitVersion(t, from.version)
	require.Contains(t, string(s.command(t, "status")), fmt.Sprint("the protocol version is held at ", from.version))
	s.install(t, from, names...)
	s.replaceInConfig(t, option, "")
}

func (s *scenario) replaceInConfig(t *testing.T, old, replacement string) {
	t.Helper()
	require.NoError(t, s.cluster.Edit(func(text string) string { return strings.Replace(text, old, replacement, 1) }))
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
	require.Contains(t, message, fmt.Sprintf("version %d", to.version))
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
