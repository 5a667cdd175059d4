package devcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
)

// The default directory of a development cluster has a predictable name in a shared location. If
// another user had prepared it, that user would own the private keys, and could use symbolic links
// to make the nodes write to any file of the caller.

// maxSymlinks limits the symbolic links that are followed in one path, so that a cycle ends.
const maxSymlinks = 40

// claimDir creates dir if necessary. It returns an error if another user owns or could replace the
// directory, a file in it, or a part of the path that leads to it.
func claimDir(dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	resolved, err := resolveTrusted(dir, true)
	if err == nil {
		err = filepath.WalkDir(resolved, checkDevFile)
	}
	if err != nil {
		return fmt.Errorf("cannot use the directory %s: %w. Next: choose another --dir", dir, err)
	}
	return nil
}

// resolveTrusted resolves the symbolic links in an absolute path, and verifies that only the current
// user and root can change where the path leads. If create is set, it creates missing directories.
// It checks each element before it enters it, so no other user can interfere between the steps.
func resolveTrusted(path string, create bool) (string, error) {
	resolved := "/"
	rest := strings.Split(path, "/")
	for links := 0; len(rest) > 0; {
		next := filepath.Join(resolved, rest[0])
		rest = rest[1:]
		info, err := os.Lstat(next)
		if create && errors.Is(err, fs.ErrNotExist) {
			if err := os.Mkdir(next, 0o755); err != nil {
				return "", err
			}
			info, err = os.Lstat(next)
		}
		if err != nil {
			return "", err
		}
		if err := checkPathElement(next, info); err != nil {
			return "", err
		}
		if info.Mode()&fs.ModeSymlink == 0 {
			resolved = next
			continue
		}
		links++
		if links > maxSymlinks {
			return "", fmt.Errorf("%s: %w", path, syscall.ELOOP)
		}
		target, err := os.Readlink(next)
		if err != nil {
			return "", err
		}
		if filepath.IsAbs(target) {
			resolved = "/"
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return resolved, nil
}

// checkPathElement accepts the files of root, and shared directories such as /tmp whose sticky bit
// prevents users from renaming each other's files.
func checkPathElement(path string, info fs.FileInfo) error {
	if owner := term.OwnerOf(info); owner != 0 && owner != os.Geteuid() {
		return errOtherOwner(path, owner)
	}
	if writableByOthers(info) && info.Mode()&fs.ModeSticky == 0 {
		return errWritable(path, info)
	}
	return nil
}

// checkDevFile is the fs.WalkDirFunc that checks the cluster's directory and its contents.
func checkDevFile(path string, entry fs.DirEntry, err error) error {
	var info fs.FileInfo
	if err == nil {
		info, err = entry.Info()
	}
	switch {
	case errors.Is(err, fs.ErrNotExist): // a running node has deleted the file
		return nil
	case err != nil:
		return err
	case term.OwnerOf(info) != os.Geteuid():
		return errOtherOwner(path, term.OwnerOf(info))
	case writableByOthers(info):
		return errWritable(path, info)
	case info.Mode()&fs.ModeSymlink != 0:
		_, err = resolveTrusted(path, false)
	}
	return err
}

// writableByOthers ignores the user's primary group, because many systems give each user a private
// group and make new files writable by it.
func writableByOthers(info fs.FileInfo) bool {
	mode := info.Mode()
	otherGroup := int(info.Sys().(*syscall.Stat_t).Gid) != os.Getegid()
	return mode&fs.ModeSymlink == 0 && (mode&0o002 != 0 || mode&0o020 != 0 && otherGroup)
}

func errOtherOwner(path string, uid int) error {
	return fmt.Errorf("%s belongs to another user (uid %d)", path, uid)
}

func errWritable(path string, info fs.FileInfo) error {
	return fmt.Errorf("other users can write to %s (mode %04o)", path, info.Mode().Perm())
}
