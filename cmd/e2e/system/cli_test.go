//go:build e2e && linux

package system

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// Operators send backups to devices and compressors. A target that is not a regular file must be
// written to, not replaced.
func TestBackupWritesToNamedPipe(t *testing.T) {
	c := startCluster(t, 1)
	pipe := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	received := make(chan int, 1)
	go func() {
		backup, _ := os.ReadFile(pipe) // After an error, the size check below fails.
		received <- len(backup)
	}()

	c.mustRun("node", "backup", c.Names()[0], pipe)

	info, err := os.Lstat(pipe)
	require.NoError(t, err)
	require.NotZero(t, info.Mode()&os.ModeNamedPipe, "the pipe was replaced by a file")
	require.Greater(t, <-received, 4096, "size of the backup")
}

// A dump that was cut short, for example by a timeout, must not be mistaken for a complete one.
func TestLoadDetectsTruncatedDump(t *testing.T) {
	c := startCluster(t, 1)
	dump := c.mustRun("range", "--limit", "0", "-o", "plain")
	path := filepath.Join(t.TempDir(), "dump.tsv")
	writeFile(t, path, dump)
	c.mustRun("load", path)

	lines := strings.SplitAfter(dump, "\n")
	writeFile(t, path, strings.Join(lines[:len(lines)-2], ""))
	out, status := c.run("load", path)
	require.True(t, status != 0 || strings.Contains(out, "whole"), "load accepted a truncated dump without a warning: %s", out)
}
