//go:build e2e

package faults

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// This file contains the actions of an operator that several tests share.

// tryCommand runs the arakoon command with the cluster's configuration file, and returns its
// standard output. The error includes all of its output.
func (s *scenario) tryCommand(t *testing.T, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(waitContext(t), s.binary, append(args, "--config", s.cluster.ConfigPath())...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return out, fmt.Errorf("arakoon %s: %w\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return out, nil
}

// command is like tryCommand, but requires the command to succeed.
func (s *scenario) command(t *testing.T, args ...string) []byte {
	t.Helper()
	out, err := s.tryCommand(t, args...)
	require.NoError(t, err)
	return out
}

// waitReady waits until the readiness endpoint of a node reports success.
func (s *scenario) waitReady(t *testing.T, name string) {
	t.Helper()
	s.waitFor(t, name+" to become ready", func() error { return harness.Ready(t.Context(), s.cluster, name) })
}

// waitNodeHealth waits until "arakoon node health" succeeds for all nodes in a row.
func (s *scenario) waitNodeHealth(t *testing.T) {
	t.Helper()
	s.waitFor(t, "all nodes to become healthy", func() error {
		for _, name := range s.cluster.Names() {
			if _, err := s.tryCommand(t, "node", "health", name); err != nil {
				return err
			}
		}
		return nil
	})
}

// voters returns the member IDs of the voters, by name.
func (s *scenario) voters(t *testing.T) map[string]uint32 {
	t.Helper()
	var list struct {
		Members []struct {
			Name  string
			Voter bool
			ID    uint32 `json:"member_id"`
		}
	}
	require.NoError(t, json.Unmarshal(s.command(t, "member", "ls", "-o", "json"), &list))
	ids := map[string]uint32{}
	for _, member := range list.Members {
		if member.Voter {
			ids[member.Name] = member.ID
		}
	}
	return ids
}

// restart stops and starts a node, and waits until all nodes are healthy. During that time the node
// may cause unknown outcomes.
func (s *scenario) restart(t *testing.T, name string) {
	t.Helper()
	s.load.stoppedNodes.Store(name, true)
	defer s.load.stoppedNodes.Delete(name)
	require.NoError(t, s.cluster.Stop(name))
	require.NoError(t, s.cluster.Start(name))
	s.waitNodeHealth(t)
}

// restartWith restarts a node with another binary, and waits until it is ready.
func (s *scenario) restartWith(t *testing.T, name, binary string) {
	t.Helper()
	require.NoError(t, s.cluster.Stop(name))
	s.cluster.Use(name, binary)
	require.NoError(t, s.cluster.Start(name))
	s.waitReady(t, name)
}

// startExpectingExit starts a stopped node with a binary that must exit by itself. It returns the
// last line of the node's output, and an error that describes the exit status.
func (s *scenario) startExpectingExit(t *testing.T, name, binary string) (lastLine string, exit error) {
	t.Helper()
	s.cluster.Use(name, binary)
	require.NoError(t, s.cluster.Start(name))
	err := harness.Poll(t.Context(), harness.Timeout, func() error {
		if s.cluster.Ended()[name] == nil {
			return fmt.Errorf("%s should have exited, but is still running", name)
		}
		return nil
	})
	require.NoError(t, err)
	output, err := os.ReadFile(s.cluster.OutputPath(name))
	require.NoError(t, err)
	lines := strings.Split(strings.TrimSpace(string(output)), "\n")
	lastLine = lines[len(lines)-1]
	t.Logf("%s exited with: %s", name, lastLine)
	return lastLine, s.cluster.Ended()[name]
}

// verifyFiles stops all nodes and verifies every checksum in their logs and stores.
func (s *scenario) verifyFiles(t *testing.T) {
	t.Helper()
	for _, name := range s.cluster.Names() {
		require.NoError(t, s.cluster.Stop(name))
	}
	for _, name := range s.cluster.Names() {
		s.command(t, "log", "verify", "--node", name)
		s.command(t, "store", "check", "--node", name)
	}
}

// probe sends one request to a node on a new connection. Unlike a client it never retries, because
// a retry would hide a failed handshake.
func (s *scenario) probe(t *testing.T, dialer certs.Dialer, name string) error {
	conn, err := rawload.Dial(t.Context(), dialer, s.cluster.Address(name), s.cluster.Config().ClusterID)
	if err != nil {
		return err
	}
	defer conn.Close()
	// Receive even if sending fails, because the node's TLS alert explains the failure.
	sendErr := conn.Send(wire.AppendCommand(nil, wire.OpWhoMaster))
	return certs.Explain(errors.Join(sendErr, conn.Receive(rawload.Unit)))
}
