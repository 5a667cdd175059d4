package sys

import (
	"bufio"
	"bytes"
	"math"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
)

// MemoryLimit returns how many bytes of memory this process may take, and what says so: its
// control group, one of the groups around that, or the machine, whichever has least. root is
// where proc and sys are: "/". Where nothing can be read there is no limit.
func MemoryLimit(root string) (limit int64, from string) {
	limit = machineMemory(root)
	from = "the machine's memory"
	for _, g := range memoryGroups(root) {
		for dir := g.path; ; dir = path.Dir(dir) { // a group has no more than those around it
			for _, name := range g.files {
				file := path.Join(g.mount, dir, name)
				if n, ok := readLimit(filepath.Join(root, file)); ok && n < limit {
					limit = n
					from = file
				}
			}
			if dir == "/" {
				break
			}
		}
	}
	return limit, from
}

// machineMemory is how much memory the machine has.
func machineMemory(root string) int64 {
	info, _ := os.ReadFile(filepath.Join(root, "proc/meminfo")) // without it there is no limit
	for line := range bytes.Lines(info) {
		f := strings.Fields(string(line))
		if len(f) < 2 || f[0] != "MemTotal:" {
			continue
		}
		if kib, err := strconv.ParseInt(f[1], 10, 64); err == nil && kib > 0 && kib < math.MaxInt64>>10 {
			return kib << 10
		}
	}
	return math.MaxInt64
}

// memoryGroup is a control group that may limit memory.
type memoryGroup struct {
	mount string // of its hierarchy
	path  string // below that; in a container perhaps as the machine outside sees it
	files []string
}

// memoryGroups returns the groups of this process: of version 1, 2, or both.
func memoryGroups(root string) (groups []memoryGroup) {
	f, err := os.Open(filepath.Join(root, "proc/self/cgroup"))
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }() // only read
	for lines := bufio.NewScanner(f); lines.Scan(); {
		number, rest, _ := strings.Cut(lines.Text(), ":")
		controllers, dir, ok := strings.Cut(rest, ":")
		dir = path.Clean("/" + dir)
		switch {
		case !ok:
		case number == "0" && controllers == "":
			groups = append(groups, memoryGroup{"/sys/fs/cgroup", dir, []string{"memory.max", "memory.high"}})
		case strings.Contains(","+controllers+",", ",memory,"):
			groups = append(groups, memoryGroup{"/sys/fs/cgroup/memory", dir, []string{"memory.limit_in_bytes"}})
		}
	}
	return groups
}

// readLimit reads a file with a number of bytes; "max" is none.
func readLimit(file string) (int64, bool) {
	b, err := os.ReadFile(file)
	if err != nil {
		return 0, false
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64)
	return n, err == nil && n > 0
}
