package safepath

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

const otherUser = 54321

// operations lists everything that can be done to a path.
var operations = map[string]func(path string) error{
	"write":  func(path string) error { return WriteFile(path, []byte("new"), 0o666) },
	"update": func(path string) error { return UpdateFile(path, []byte("new")) },
	"mkdir":  func(path string) error { return MkdirAll(path+".d/below", 0o755) },
	"remove": Remove,
	"read": func(path string) error {
		content, err := ReadFile(path)
		if string(content) == "secret" {
			panic("read the victim's file through " + path)
		}
		return err
	},
}

func dirWithMode(t *testing.T, mode fs.FileMode) string {
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, mode))
	return dir
}

// exposedDir returns a directory in which another user can replace entries. Only root can give it away.
func exposedDir(t *testing.T) string {
	if os.Geteuid() != 0 {
		return dirWithMode(t, 0o777)
	}
	dir := dirWithMode(t, 0o755)
	require.NoError(t, os.Chown(dir, otherUser, otherUser))
	return dir
}

// victimDir returns a directory with the entry "file", and fails the test if either is changed.
func victimDir(t *testing.T) string {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(dir+"/file", []byte("secret"), 0o600))
	t.Cleanup(func() {
		entries, err := os.ReadDir(dir)
		require.NoError(t, err)
		require.Len(t, entries, 1)
		requireContent(t, dir+"/file", "secret")
	})
	return dir
}

func requireContent(t *testing.T, path, want string) {
	t.Helper()
	content, err := ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, want, string(content))
}

func TestReplaceableLinksAreRefused(t *testing.T) {
	victim := victimDir(t)
	exposed := exposedDir(t)
	own := t.TempDir()
	require.NoError(t, os.Symlink(victim, exposed+"/dir"))
	require.NoError(t, os.Symlink(victim+"/file", exposed+"/file"))
	require.NoError(t, os.Symlink(exposed+"/dir", own+"/indirect"))
	t.Chdir(exposed)
	for name, operation := range operations {
		for _, dir := range []string{exposed + "/dir", own + "/indirect", "dir", "../" + filepath.Base(exposed) + "/dir"} {
			require.ErrorIs(t, operation(dir+"/file"), ErrUntrusted, "%s in %s", name, dir)
		}
	}
	for _, name := range []string{"write", "update", "read"} {
		require.ErrorIs(t, operations[name]("file"), ErrUntrusted, name)
	}
}

func TestSwappingInALinkRedirectsNothing(t *testing.T) {
	victim := victimDir(t)
	exposed := exposedDir(t)
	require.NoError(t, os.Mkdir(exposed+"/real", 0o755))
	require.NoError(t, os.Symlink(victim, exposed+"/link"))
	ctx, stop := context.WithCancel(t.Context())
	var attacker sync.WaitGroup
	defer attacker.Wait()
	defer stop()
	attacker.Go(func() {
		for ctx.Err() == nil {
			for _, name := range []string{"/real", "/link"} {
				_ = os.Rename(exposed+name, exposed+"/dir")
				_ = os.Rename(exposed+"/dir", exposed+name)
			}
		}
	})
	rounds := 10_000
	if testing.Short() {
		rounds = 1000
	}
	for i := range rounds {
		_ = operations["remove"](exposed + "/dir/file") // most attempts fail
		_ = operations["read"](exposed + "/dir/file")
		if i%200 == 0 {
			_ = operations["write"](exposed + "/dir/file")
		}
	}
}

func TestFilesInAnotherUsersDirectoryGetItsOwner(t *testing.T) {
	dir := exposedDir(t)
	require.NoError(t, WriteFile(dir+"/file", []byte("old"), 0o640))
	require.NoError(t, UpdateFile(dir+"/file", []byte("new")))
	requireContent(t, dir+"/file", "new")
	var parent, file syscall.Stat_t
	require.NoError(t, syscall.Stat(dir, &parent))
	require.NoError(t, syscall.Stat(dir+"/file", &file))
	require.Equal(t, parent.Uid, file.Uid)
	require.EqualValues(t, 0o640, file.Mode&0o777)
	require.ErrorIs(t, Check(dir+"/file"), ErrUntrusted)
	require.NoError(t, MkdirAll(dir+"/a/b/", 0o755))
	require.NoError(t, Remove(dir+"/a/b"))
	require.NoError(t, Remove(dir+"/file"))
}

func TestStickyDirectoryProtectsOnlyExistingEntriesOfTheCaller(t *testing.T) {
	tmp := dirWithMode(t, 0o777|fs.ModeSticky)
	require.ErrorIs(t, Check(tmp), ErrUntrusted)
	require.ErrorIs(t, Check(tmp+"/dir"), ErrUntrusted)
	require.NoError(t, MkdirAll(tmp+"/dir", 0o755))
	require.NoError(t, Check(tmp+"/dir"))
	if os.Geteuid() == 0 {
		require.NoError(t, os.Chown(tmp+"/dir", otherUser, otherUser))
		for name, operation := range operations {
			require.ErrorIs(t, operation(tmp+"/dir/file"), ErrUntrusted, name)
		}
		require.NoError(t, (&Owner{UID: otherUser, GID: otherUser}).WriteFile(tmp+"/dir/file", nil, 0o600))
	}
}

func TestTrustedLinksAreFollowed(t *testing.T) {
	// This is how Kubernetes lays out a Secret for a pod with an fsGroup.
	dir := dirWithMode(t, 0o777|fs.ModeSticky|fs.ModeSetgid)
	require.NoError(t, os.Mkdir(dir+"/..2026", 0o755))
	require.NoError(t, os.WriteFile(dir+"/..2026/token", []byte("old"), 0o440))
	require.NoError(t, os.Symlink("..2026", dir+"/..data"))
	require.NoError(t, os.Symlink("..data/token", dir+"/token"))
	require.NoError(t, Check(dir+"/token"))
	requireContent(t, dir+"/token", "old")
	require.NoError(t, UpdateFile(dir+"/token", []byte("new")))
	requireContent(t, dir+"/..2026/token", "new")
}

func TestInheritedPipeCanBeRead(t *testing.T) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()
	fmt.Fprint(w, "token")
	require.NoError(t, w.Close())
	requireContent(t, fmt.Sprint("/dev/fd/", r.Fd()), "token")
}
