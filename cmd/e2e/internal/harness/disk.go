package harness

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// RequireSpace skips the test unless the given number of bytes is free in the temporary directory.
func RequireSpace(t testing.TB, needed int64) {
	t.Helper()
	var stat unix.Statfs_t
	require.NoError(t, unix.Statfs(os.TempDir(), &stat))
	free := int64(stat.Bavail) * int64(stat.Bsize)
	if free < needed {
		Skip(t, "this test needs %d MiB in %s, but only %d MiB are free; set TMPDIR to use another disk",
			needed>>20, os.TempDir(), free>>20)
	}
}

// DeviceBytesWritten flushes the page cache, and returns the number of bytes that all processes have
// written to the block device of the temporary directory. It requires Linux and a file system on a
// single device.
//
// The counters of a process are not used, because they omit the file system's journal, and count a
// large page of the cache as a whole if any part of it changes.
func DeviceBytesWritten() (int64, error) {
	const (
		sectorsWrittenField = 6
		sectorBytes         = 512
	)
	var stat unix.Stat_t
	if err := unix.Stat(os.TempDir(), &stat); err != nil {
		return 0, err
	}
	unix.Sync()
	path := fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(uint64(stat.Dev)), unix.Minor(uint64(stat.Dev)))
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	fields := strings.Fields(string(text))
	if len(fields) <= sectorsWrittenField {
		return 0, fmt.Errorf("%s has only %d fields", path, len(fields))
	}
	sectors, err := strconv.ParseInt(fields[sectorsWrittenField], 10, 64)
	return sectors * sectorBytes, err
}
