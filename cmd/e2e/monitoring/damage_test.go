//go:build e2e && linux

package monitoring

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

func (c *target) victimStore() string { return filepath.Join(c.victimHome(), victim+".db") }

// moveStore moves the victim's store file away. Directories in the place of the temporary files keep
// the victim from replacing it with a copy, with a replay of its log, or with a snapshot.
func moveStore(t *testing.T, c *target) {
	for _, suffix := range []string{".new.part", ".replay.part", ".part"} {
		obstruct(t, c.victimStore()+suffix)
	}
	require.NoError(t, os.Rename(c.victimStore(), c.victimStore()+".moved"))
}

// obstruct creates a directory at path until the test ends. It is not empty, so that a node cannot remove it.
func obstruct(t *testing.T, path string) {
	require.NoError(t, os.MkdirAll(filepath.Join(path, "entry"), 0o700))
	t.Cleanup(func() { assert.NoError(t, os.RemoveAll(path)) })
}

// blockSnapshot removes the log entries that the victim has missed, so that it needs a snapshot. A
// directory in the place of the temporary file keeps it from receiving one.
func blockSnapshot(t *testing.T, c *target) {
	require.NoError(t, c.Stop(victim))
	status, err := c.Brief(c.ctx, firstNode)
	require.NoError(t, err)
	writer := newClient(t, c.ClientConfig())
	for _, peer := range []string{firstNode, secondNode} {
		require.NoError(t, c.poll(func() error {
			err := writer.Set(c.ctx, "filler", make([]byte, 1<<20))
			err = errors.Join(err, c.arakoon("node", "collapse", peer, "--leave", "1"))
			now, statusErr := c.Brief(c.ctx, peer)
			if statusErr == nil && now.Log.First <= status.Commit+1 {
				return errors.New("the log still has the entries that the victim lacks")
			}
			return errors.Join(err, statusErr)
		}))
	}
	obstruct(t, c.victimStore()+".part")
	require.NoError(t, c.Start(victim))
}

// corruptStore changes a value in the victim's store file, and waits until the victim has repaired it.
func corruptStore(t *testing.T, c *target) {
	const key = "on disk"
	marker := c.storeMarker(t, key)
	require.NoError(t, c.Stop(victim))
	content, err := os.ReadFile(c.victimStore())
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.victimStore(), bytes.ReplaceAll(content, marker, bytes.ToLower(marker)), 0o644))
	require.NoError(t, c.Start(victim))

	require.NoError(t, c.poll(func() error {
		_ = c.readFromVictim(key) // This fails until the repair is complete.
		status, err := c.Brief(c.ctx, victim)
		if err == nil && status.Scrub.Repairs == 0 {
			return errors.New("the corrupt page has not been repaired")
		}
		return err
	}))
}

// corruptMemory changes values that are not yet in the store file, as faulty RAM would. It needs no
// repair, because the node repairs itself when its digest differs from that of the majority.
func corruptMemory(t *testing.T, c *target) {
	diverged := func() error {
		status, err := c.Brief(c.ctx, victim)
		if err == nil && status.Diverged == 0 {
			return errors.New("the victim has not detected the corruption")
		}
		return err
	}
	// An attempt has no effect if a checkpoint writes the value to disk before it is corrupted.
	var err error
	for attempt := range 3 {
		marker := c.storeMarker(t, fmt.Sprint("in memory ", attempt))
		overwriteInHeap(t, c.PID(victim), marker)
		if err = harness.Poll(c.ctx, 20*time.Second, diverged); err == nil {
			break
		}
	}
	require.NoError(t, err)
}

// storeMarker stores a value that repeats a random marker and is large enough for pages of its
// own. It returns the marker when the victim has applied the update.
func (c *target) storeMarker(t *testing.T, key string) []byte {
	marker := []byte(rand.Text())
	ctx, cancel := context.WithTimeout(c.ctx, harness.Timeout)
	defer cancel()
	require.NoError(t, newClient(t, c.ClientConfig()).Set(ctx, key, bytes.Repeat(marker, 1000)))
	require.NoError(t, c.poll(func() error { return c.readFromVictim(key) }))
	return marker
}

// readFromVictim reads a key from the victim's local store.
func (c *target) readFromVictim(key string) error {
	cfg := c.ClientConfig()
	cfg.Nodes = []client.Node{{Name: victim, Addresses: []string{c.Address(victim)}}}
	reader, err := client.New(cfg)
	if err != nil {
		return err
	}
	defer reader.Close()
	ctx, cancel := context.WithTimeout(c.ctx, harness.Timeout)
	defer cancel()
	_, err = reader.Get(ctx, key, client.Local())
	return err
}

// overwriteInHeap changes each occurrence of marker in the anonymous writable memory of a process.
// The process is paused meanwhile.
func overwriteInHeap(t *testing.T, pid int, marker []byte) {
	// On a busy machine, the search takes longer than the time between two checkpoints.
	require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
	defer func() { assert.NoError(t, syscall.Kill(pid, syscall.SIGCONT)) }()

	regions, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	require.NoError(t, err)
	memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", pid), os.O_RDWR, 0)
	require.NoError(t, err)
	defer memory.Close()
	for line := range strings.Lines(string(regions)) {
		var start, end int64
		if _, err := fmt.Sscanf(line, "%x-%x rw-p 00000000 00:00", &start, &end); err != nil {
			continue
		}
		content := make([]byte, end-start)
		_, err := memory.ReadAt(content, start)
		require.NoError(t, err)
		for i := bytes.Index(content, marker); i >= 0; i = bytes.Index(content, marker) {
			_, err := memory.WriteAt([]byte{'!'}, start+int64(i))
			require.NoError(t, err)
			content = content[i+1:]
			start += int64(i + 1)
		}
	}
}
