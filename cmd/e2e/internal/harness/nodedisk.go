package harness

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// MountHome mounts a file system on the home directory of a node that has not started yet. The
// arguments are those of mount(8), without the mount point. When the test ends, the node is killed
// and the file system is unmounted. MountHome skips the test if the machine does not allow the mount.
func MountHome(t testing.TB, c *localcluster.Cluster, node string, args ...string) {
	t.Helper()
	RequireRoot(t, "mount file systems")
	RequireTools(t, "mount", "umount")
	home := c.Config().Node(node).Home
	if _, err := Output("", "mount", append(args, home)...); err != nil {
		Skip(t, "this test needs to mount a file system: %v", err)
	}
	t.Cleanup(func() {
		_ = c.Kill(node) // The node may have exited already.
		_, err := Output("", "umount", home)
		assert.NoError(t, err)
	})
}

// MountExt4Home is like [MountHome] with a new ext4 file system of size bytes on a loop device. The
// image of the file system is a file in the cluster's directory.
func MountExt4Home(t testing.TB, c *localcluster.Cluster, node string, size int64, mkfsOptions ...string) {
	t.Helper()
	RequireTools(t, "mkfs.ext4")
	image := filepath.Join(c.Dir(), node+".img")
	_, err := Output("", "mkfs.ext4", append(mkfsOptions, "-q", image, fmt.Sprint(size>>10, "k"))...)
	require.NoError(t, err)
	MountHome(t, c, node, "-o", "loop", image)
}
