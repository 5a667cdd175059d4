package term

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// fileAdvice suggests a fix for the most likely cause of a file system error. It returns "" if err
// is not an fs.PathError or its cause is not recognised.
func fileAdvice(err error) string {
	var at *fs.PathError
	if !errors.As(err, &at) {
		return ""
	}
	switch {
	case errors.Is(err, syscall.EPERM):
		return "the file system denies this operation to all users: use lsattr to check whether the file is immutable"
	case errors.Is(err, fs.ErrPermission):
		return permissionAdvice(at.Path)
	case errors.Is(err, fs.ErrNotExist):
		return missingAdvice(at.Path)
	case errors.Is(err, syscall.EROFS):
		return "mount the file system read-write; if it was, the kernel remounted it after an error: see dmesg"
	case errors.Is(err, syscall.ENOTDIR):
		return "a component of the path is not a directory: correct the path, or rename the file that is in the way"
	case errors.Is(err, syscall.EISDIR):
		return "the path is a directory: specify a file, or rename the directory if it is in the way"
	case errors.Is(err, syscall.ENAMETOOLONG):
		return "choose a shorter path"
	case errors.Is(err, syscall.ELOOP):
		return "the path contains a symbolic link loop: correct the link"
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return "raise the open file limit (ulimit -n, or LimitNOFILE)"
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return spaceAdvice(at.Path)
	case errors.Is(err, syscall.EFBIG):
		return "raise the file size limit (ulimit -f, or LimitFSIZE)"
	case errors.Is(err, syscall.EIO):
		return "the drive is failing: see dmesg"
	}
	return ""
}

// spaceAdvice suggests a fix for a full file system. It distinguishes running out of inodes from
// running out of bytes, because df shows only bytes by default.
func spaceAdvice(path string) string {
	var st unix.Statfs_t
	if unix.Statfs(filepath.Dir(path), &st) == nil && st.Files > 0 && st.Ffree == 0 && st.Bavail > 0 {
		return "the file system has no inodes left (df -i): remove files that do not belong to the node"
	}
	entries, _ := os.ReadDir(filepath.Dir(path)) // a directory that cannot be read counts as empty
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.Contains(e.Name(), ".aside-") }) {
		return "free up disk space. The files *.aside-* may be the only copy of acknowledged updates, so move them to another disk instead of deleting them"
	}
	return "free up disk space"
}

// permissionAdvice suggests a fix for a permission error, based on the first component of path that
// this process cannot access.
func permissionAdvice(path string) string {
	at := string(filepath.Separator)
	if !filepath.IsAbs(path) {
		at = "."
	}
	for _, part := range splitPath(path) {
		if !canAccess(at, unix.X_OK) {
			return fmt.Sprintf("%s: if it is the node's own directory, run chown -R %s on it. Otherwise allow this user to traverse it "+
				"(chmod o+x), or choose another location", DescribeOwner(at), userName(os.Geteuid()))
		}
		next := filepath.Join(at, part)
		if _, err := os.Stat(next); err != nil {
			// This path component could not be examined. Most likely, the failed operation tried to
			// create it.
			break
		}
		at = next
	}
	info, err := os.Stat(at)
	me := os.Geteuid()
	dir := filepath.Dir(at)
	switch {
	case err != nil:
		return ""
	case me == 0 || canAccess(at, unix.R_OK|unix.W_OK):
		return "the owner and mode of " + at + " permit access: check SELinux, AppArmor or the network file server"
	case OwnerOf(info) == me:
		return fmt.Sprintf("its mode is %v: chmod u+rw %s", info.Mode().Perm(), at)
	case info.IsDir(): // this may be a directory of the system, such as /var/lib, which must keep its owner
		return fmt.Sprintf("%s: if it is the node's own directory, run chown -R %s on it. Otherwise create a directory for this user",
			DescribeOwner(at), userName(me))
	}
	if up, err := os.Stat(dir); err == nil && OwnerOf(up) == me { // another user created files in our directory
		return fmt.Sprintf("%s: chown -R %s %s", DescribeOwner(at), userName(me), dir)
	}
	return fmt.Sprintf("%s: chown %s %s", DescribeOwner(at), userName(me), at)
}

func canAccess(path string, how uint32) bool {
	return unix.Faccessat(unix.AT_FDCWD, path, how, unix.AT_EACCESS) == nil
}

// splitPath returns the components of path.
func splitPath(path string) []string {
	return strings.FieldsFunc(filepath.Clean(path), func(r rune) bool { return r == filepath.Separator })
}

// DescribeOwner names the owner of path and the user of this process, for an error message.
func DescribeOwner(path string) string {
	owner := "another user"
	if info, err := os.Stat(path); err == nil {
		owner = userName(OwnerOf(info))
	}
	return fmt.Sprintf("%s belongs to %s, and this process runs as %s", path, owner, userName(os.Geteuid()))
}

// OwnerOf returns the user ID of a file's owner, or -1 if it is unknown.
func OwnerOf(info os.FileInfo) int {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(s.Uid)
	}
	return -1
}

func userName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}

// missingAdvice suggests a fix for a path that does not exist.
func missingAdvice(path string) string {
	if to, err := os.Readlink(path); err == nil {
		return fmt.Sprintf("%s is a link to %s, which does not exist: mount or create the target", path, to)
	}
	if strings.HasPrefix(path, "~") || strings.HasPrefix(path, "$") {
		return "use the full path: " + strings.SplitN(path, "/", 2)[0] + " is not expanded here"
	}
	if filepath.IsAbs(path) {
		for up := filepath.Dir(path); ; up = filepath.Dir(up) {
			if _, err := os.Stat(up); err == nil {
				return "create " + path + ", or mount the disk that contains it"
			}
			path = up
		}
	}
	from, err := os.Getwd()
	if err != nil {
		return "the working directory no longer exists: use an absolute path"
	}
	return fmt.Sprintf("the path is relative to %s: use an absolute path, or create it there", from)
}

// WithFileAdvice appends a suggested fix to err if it is a recognised file system error.
func WithFileAdvice(err error) error {
	if advice := fileAdvice(err); advice != "" {
		return fmt.Errorf("%w; %s", err, advice)
	}
	return err
}
