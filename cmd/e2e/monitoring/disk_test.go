//go:build e2e && linux

package monitoring

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// diskSize is the size in bytes of a file system that a node has to itself.
const diskSize = 512 << 20

// fsfreeze has no timeout, because the caller must know whether the file system is frozen.
func (c *target) fsfreeze(flag string) error {
	_, err := harness.Output("", "fsfreeze", flag, c.victimHome())
	return err
}

func freezeDisk(t *testing.T, c *target) {
	require.NoError(t, c.fsfreeze("--freeze"))
	t.Cleanup(func() { assert.NoError(t, c.fsfreeze("--unfreeze")) })
}

// slowDownDisk delays every fsync, but not for so long that the node reports a hung disk.
func slowDownDisk(t *testing.T, c *target) {
	repeat(t, time.Millisecond, func() {
		assert.NoError(t, c.fsfreeze("--freeze"))
		time.Sleep(800 * time.Millisecond)
		assert.NoError(t, c.fsfreeze("--unfreeze"))
	})
}

// fillDisk returns a fault that leaves only free bytes on the victim's disk. It also takes any
// space that the node releases in response.
func fillDisk(free int64) func(*testing.T, *target) {
	return func(t *testing.T, c *target) {
		filler := filepath.Join(c.victimHome(), "filler")
		t.Cleanup(func() { assert.NoError(t, os.Remove(filler)) })
		var size int64
		repeat(t, 500*time.Millisecond, func() {
			var fs syscall.Statfs_t
			if !assert.NoError(t, syscall.Statfs(c.victimHome(), &fs)) {
				return
			}
			excess := int64(fs.Bavail)*int64(fs.Bsize) - free
			if excess <= 0 {
				return
			}
			// This fails if the node has used the space meanwhile. The next call retries.
			if _, err := harness.Output("", "fallocate", "--length", fmt.Sprint(size+excess), filler); err == nil {
				size += excess
			}
		})
	}
}
