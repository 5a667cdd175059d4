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
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, 0, err
	}
	for line := range bytes.Lines(text) {
		name, rest, _ := bytes.Cut(line, []byte(":"))
		fields := bytes.Fields(rest)
		if len(fields) != 2 || string(fields[1]) != "kB" {
			continue
		}
		kb, err := strconv.ParseInt(string(fields[0]), 10, 64)
		if err != nil {
			return 0, 0, err
		}
		switch string(name) {
		case "VmRSS":
			now = kb << 10
		case "VmHWM":
			most = kb << 10
		}
	}
	if now == 0 || most == 0 {
		return 0, 0, fmt.Errorf("process %d: /proc reports no memory usage", pid)
	}
	return now, most, nil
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
