package devcmd

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestClaimDir_AcceptsTheUsersOwnPaths(t *testing.T) {
	base := t.TempDir()
	require.NoError(t, os.Chmod(base, 0o777|fs.ModeSticky))
	require.NoError(t, claimDir(filepath.Join(base, "new/dev")))
	require.DirExists(t, filepath.Join(base, "new/dev"))
	require.NoError(t, os.Symlink("../new/dev", filepath.Join(base, "new/link")))
	require.NoError(t, claimDir(filepath.Join(base, "new/link")))
}

func TestClaimDir_RefusesWhatOthersCanWrite(t *testing.T) {
	for _, path := range []string{"parent", "parent/dev", "parent/dev/node"} {
		base := t.TempDir()
		require.NoError(t, os.MkdirAll(filepath.Join(base, "parent/dev/node"), 0o755))
		require.NoError(t, os.Symlink(filepath.Join(base, "parent/dev"), filepath.Join(base, "link")))
		require.NoError(t, os.Chmod(filepath.Join(base, path), 0o777))
		require.ErrorContains(t, claimDir(filepath.Join(base, "parent/dev")), path+" (mode 0777)")
		require.ErrorContains(t, claimDir(filepath.Join(base, "link")), path+" (mode 0777)")
	}
}

func TestClaimDir_RefusesALinkToASharedDirectoryAndACycle(t *testing.T) {
	base := t.TempDir()
	shared := t.TempDir()
	require.NoError(t, os.Chmod(shared, 0o777))
	require.NoError(t, os.Symlink(shared, filepath.Join(base, "node")))
	require.ErrorContains(t, claimDir(base), "other users can write")
	require.NoError(t, os.Symlink("cycle", filepath.Join(base, "cycle")))
	require.ErrorContains(t, claimDir(filepath.Join(base, "cycle")), "too many levels")
}
