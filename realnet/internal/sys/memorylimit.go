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

// MemoryLimit returns the number of bytes of memory available to this process and a description of
// the source of that limit. The limit is the minimum of the machine's memory and the limits of the
// process's cgroup and its ancestors, or math.MaxInt64 if none of these can be read. root is the
// directory that contains proc and sys, normally "/".
func MemoryLimit(root string) (limit int64, from string) {
	limit = machineMemory(root)
	from = "the machine's memory"
	for _, g := range memoryGroups(root) {
		for dir := g.path; ; dir = path.Dir(dir) { // the limits of ancestor cgroups also apply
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

// machineMemory returns the machine's total memory in bytes, or math.MaxInt64 if it is unknown.
func machineMemory(root string) int64 {
	info, _ := os.ReadFile(filepath.Join(root, "proc/meminfo")) // an unreadable file means no limit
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

// memoryGroup is a cgroup that may have a memory limit.
type memoryGroup struct {
	mount string // mount point of the cgroup hierarchy
	// path is the cgroup's path below mount. Inside a container, it may be the path as seen by the
	// host.
	path  string
	files []string
}

// memoryGroups returns the cgroups of this process in the v1 memory hierarchy and the v2 hierarchy.
func memoryGroups(root string) (groups []memoryGroup) {
	f, err := os.Open(filepath.Join(root, "proc/self/cgroup"))
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }() // the file was only read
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

// readLimit reads a limit in bytes from a cgroup file. It returns false if the file is unreadable
// or specifies no limit ("max").
func readLimit(file string) (int64, bool) {
	b, err := os.ReadFile(file)
	if err != nil {
		return 0, false
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64)
	return n, err == nil && n > 0
}
