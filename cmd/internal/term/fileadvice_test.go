package term

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// Every reason why a file is unusable has a next step that names the obstacle.
func TestFileAdvice(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	require.NoError(t, os.Symlink(filepath.Join(dir, "gone"), filepath.Join(dir, "link")))
	require.NoError(t, os.Symlink("loop", filepath.Join(dir, "loop")))
	for _, c := range []struct{ path, want string }{
		{"none", "create " + dir + "/none, or mount"},
		{"none/below", "create " + dir + "/none, or mount"},
		{"link", dir + "/link is a link to " + dir + "/gone, which does not exist"},
		{"loop", "symbolic link loop"},
		{"file/below", "a component of the path is not a directory"},
		{".", "the path is a directory: specify a file"},
		{strings.Repeat("x", 300), "choose a shorter path"},
	} {
		_, err := os.OpenFile(filepath.Join(dir, c.path), os.O_RDWR, 0)
		require.Error(t, err)
		require.Contains(t, fileAdvice(err), c.want, "%v", err)
	}
	_, err := os.Stat("nowhere")
	from, _ := os.Getwd() // the directory exists
	require.Contains(t, fileAdvice(err), "the path is relative to "+from)
	_, err = os.Stat("~/ark")
	require.Contains(t, fileAdvice(err), "~ is not expanded here")
	require.Empty(t, fileAdvice(unix.EADDRINUSE), "not about a file")
}

// The node was previously started as another user.
func TestPermissionAdvice(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	require.NoError(t, os.WriteFile(file, nil, 0o200))
	if os.Geteuid() != 0 {
		_, err := os.Open(file)
		require.Contains(t, fileAdvice(err), "its mode is --w-------: chmod u+rw "+file)
		return
	}
	const other = 54321
	for up := dir; up != os.TempDir(); up = filepath.Dir(up) {
		require.NoError(t, os.Chmod(up, 0o755))
	}
	asUser := func(id int, f func()) { // of this thread only
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		_, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, ^uintptr(0), uintptr(id), ^uintptr(0))
		require.Zero(t, errno)
		defer unix.RawSyscall(unix.SYS_SETRESUID, ^uintptr(0), 0, ^uintptr(0))
		f()
	}
	says := func(path, want string) {
		t.Helper()
		var advice string
		asUser(other, func() {
			_, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
			advice = fileAdvice(err)
		})
		require.Contains(t, advice, want)
	}
	says(file, file+" belongs to root, and this process runs as 54321: chown 54321 "+file)
	says(filepath.Join(dir, "new"), dir+" belongs to root, and this process runs as 54321: if it is the node's own directory, run chown -R 54321 on it. Otherwise create")
	require.NoError(t, os.Chown(dir, other, 0))
	says(file, ": chown -R 54321 "+dir)
	require.NoError(t, os.Chown(dir, 0, 0))
	require.NoError(t, os.Chmod(dir, 0o700))
	says(file, "run chown -R 54321 on it. Otherwise allow this user to traverse it")
}
