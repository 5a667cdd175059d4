package harness

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
)

// Memory returns the current and the peak resident set size of a process, in bytes. It requires the
// Linux /proc file system.
func Memory(pid int) (now, most int64, err error) {
	sizes, err := memorySizes(pid)
	return sizes["VmRSS"], sizes["VmHWM"], err
}

// AnonymousMemory returns the part of the resident set of a process that no file backs, in bytes. The
// kernel cannot reclaim it without swap. It requires the Linux /proc file system.
func AnonymousMemory(pid int) (int64, error) {
	sizes, err := memorySizes(pid)
	return sizes["RssAnon"], err
}

// memorySizes returns the sizes in the status file of a process, in bytes and by name.
func memorySizes(pid int) (map[string]int64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return nil, err
	}
	sizes := map[string]int64{}
	for line := range bytes.Lines(text) {
		name, rest, _ := bytes.Cut(line, []byte(":"))
		fields := bytes.Fields(rest)
		if len(fields) != 2 || string(fields[1]) != "kB" {
			continue
		}
		kb, err := strconv.ParseInt(string(fields[0]), 10, 64)
		if err != nil {
			return nil, err
		}
		sizes[string(name)] = kb << 10
	}
	if sizes["VmRSS"] == 0 || sizes["VmHWM"] == 0 {
		return nil, fmt.Errorf("process %d: /proc reports no memory usage", pid)
	}
	return sizes, nil
}

// DiskUse returns the total size in bytes of all files under dir whose names match pattern. Files
// that are deleted during the scan are ignored.
func DiskUse(dir, pattern string) (int64, error) {
	var sum int64
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return ignoreNotExist(err)
		}
		if ok, err := filepath.Match(pattern, d.Name()); !ok {
			return err
		}
		info, err := d.Info()
		if err == nil {
			sum += info.Size()
		}
		return ignoreNotExist(err)
	})
	return sum, err
}

func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
