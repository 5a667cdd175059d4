package sys

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Files as they were found on machines with control groups of version 1 and 2.
func TestMemoryLimit(t *testing.T) {
	const meminfo = "MemTotal:       24683456 kB\nMemFree:        23977472 kB\n"
	const machine = 24683456 << 10
	v2, v1 := "0::/system.slice/arakoon.service\n", "9:name=systemd:/\n4:cpu,memory:/docker/ab12\n0::/\n"
	for _, c := range []struct {
		what  string
		files map[string]string
		limit int64
		from  string
	}{
		{"no control groups", nil, machine, "the machine's memory"},
		{"version 2", map[string]string{"proc/self/cgroup": v2, "sys/fs/cgroup/system.slice/arakoon.service/memory.max": "536870912\n"},
			512 << 20, "/sys/fs/cgroup/system.slice/arakoon.service/memory.max"},
		{"version 2 without a limit", map[string]string{"proc/self/cgroup": v2, "sys/fs/cgroup/system.slice/arakoon.service/memory.max": "max\n"},
			machine, "the machine's memory"},
		{"a group around it has less", map[string]string{"proc/self/cgroup": v2,
			"sys/fs/cgroup/system.slice/arakoon.service/memory.max": "max\n", "sys/fs/cgroup/system.slice/memory.max": "1073741824\n"},
			1 << 30, "/sys/fs/cgroup/system.slice/memory.max"},
		{"slowed down before it is killed", map[string]string{"proc/self/cgroup": v2,
			"sys/fs/cgroup/system.slice/arakoon.service/memory.max": "1073741824\n", "sys/fs/cgroup/system.slice/arakoon.service/memory.high": "805306368\n"},
			768 << 20, "/sys/fs/cgroup/system.slice/arakoon.service/memory.high"},
		{"a container, version 2", map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "536870912\n"},
			512 << 20, "/sys/fs/cgroup/memory.max"},
		{"version 1", map[string]string{"proc/self/cgroup": v1, "sys/fs/cgroup/memory/docker/ab12/memory.limit_in_bytes": "536870912\n"},
			512 << 20, "/sys/fs/cgroup/memory/docker/ab12/memory.limit_in_bytes"},
		{"version 1 without a limit", map[string]string{"proc/self/cgroup": v1, "sys/fs/cgroup/memory/docker/ab12/memory.limit_in_bytes": "9223372036854771712\n"},
			machine, "the machine's memory"},
		{"a container that sees the names outside", map[string]string{"proc/self/cgroup": v1, "sys/fs/cgroup/memory/memory.limit_in_bytes": "268435456\n"},
			256 << 20, "/sys/fs/cgroup/memory/memory.limit_in_bytes"},
		{"a limit above what the machine has", map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "99999999999999\n"},
			machine, "the machine's memory"},
		{"what makes no sense", map[string]string{"proc/self/cgroup": "0::/../../x\nnonsense\n", "sys/fs/cgroup/x/memory.max": "many\n"},
			machine, "the machine's memory"},
	} {
		root := t.TempDir()
		write(t, root, "proc/meminfo", meminfo)
		for name, text := range c.files {
			write(t, root, name, text)
		}
		limit, from := MemoryLimit(root)
		require.Equal(t, c.limit, limit, c.what)
		require.Equal(t, c.from, from, c.what)
	}
	limit, _ := MemoryLimit(t.TempDir())
	require.EqualValues(t, math.MaxInt64, limit, "nothing is known")
}

func write(t *testing.T, root, name, text string) {
	file := filepath.Join(root, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
}
