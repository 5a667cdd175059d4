package harness

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// NewMemoryCgroup creates a cgroup with a memory limit in bytes, and returns its directory. It
// needs root and the memory controller of cgroup v1. The cgroup is removed when the test ends, by
// which time its processes must have exited.
func NewMemoryCgroup(t testing.TB, limit int64) (dir string, err error) {
	dir, err = os.MkdirTemp("/sys/fs/cgroup/memory", "arakoon-e2e-")
	if err != nil {
		return "", err
	}
	if err := os.WriteFile(filepath.Join(dir, "memory.limit_in_bytes"), fmt.Append(nil, limit), 0o644); err != nil {
		return "", errors.Join(err, os.Remove(dir))
	}
	t.Cleanup(func() {
		// The cgroup stays busy for a moment after its last process has exited.
		assert.EventuallyWithT(t, func(t *assert.CollectT) { assert.NoError(t, os.Remove(dir)) }, 5*time.Second, 50*time.Millisecond)
	})
	return dir, nil
}

// LimitMemory makes each node run the binary with a memory limit in bytes, from its next start. It
// uses one cgroup per node if the machine allows that, and GOMEMLIMIT otherwise, and logs which.
// Only a cgroup enforces the limit, so the caller must also check the nodes' peak memory. The nodes
// are killed when the test ends.
func LimitMemory(t testing.TB, c *localcluster.Cluster, binary string, limit int64) {
	t.Helper()
	var method string
	for _, node := range c.Names() {
		cgroup, err := NewMemoryCgroup(t, limit)
		method = "a cgroup"
		prepare := fmt.Sprintf("echo $$ >'%s/cgroup.procs'", cgroup)
		if err != nil {
			method = fmt.Sprintf("GOMEMLIMIT, because no cgroup is available (%v)", err)
			prepare = fmt.Sprint("export GOMEMLIMIT=", limit)
		}
		script := filepath.Join(c.Dir(), node+".sh")
		text := fmt.Appendf(nil, "#!/bin/sh\n%s && exec '%s' \"$@\"\n", prepare, binary)
		require.NoError(t, os.WriteFile(script, text, 0o755))
		c.Use(node, script)
		t.Cleanup(func() { _ = c.Kill(node) }) // The node may have exited already.
	}
	t.Logf("each node is limited to %d MiB of memory by %s", limit>>20, method)
}
