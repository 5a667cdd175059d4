package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// fileAdvice says what to do about a file or directory that the system refuses, the
// likeliest cause first; "" if err is about something else.
func fileAdvice(err error) string {
	var at *fs.PathError
	if !errors.As(err, &at) {
		return ""
	}
	switch {
	case errors.Is(err, syscall.EPERM):
		return "the file system forbids it to everybody: lsattr shows whether it is immutable"
	case errors.Is(err, fs.ErrPermission):
		return permissionAdvice(at.Path)
	case errors.Is(err, fs.ErrNotExist):
		return missingAdvice(at.Path)
	case errors.Is(err, syscall.EROFS):
		return "mount the file system for writing; if it was, the kernel has found an error on it: dmesg says which"
	case errors.Is(err, syscall.ENOTDIR):
		return "a part of that path is a file: move it away, or correct the path"
	case errors.Is(err, syscall.EISDIR):
		return "move the directory of that name away, or correct the path"
	case errors.Is(err, syscall.ENAMETOOLONG):
		return "choose a shorter path"
	case errors.Is(err, syscall.ELOOP):
		return "a symbolic link on the way leads back to itself: correct it"
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return "let the process open more files (ulimit -n, or LimitNOFILE)"
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return spaceAdvice(at.Path)
	case errors.Is(err, syscall.EFBIG):
		return "let the process write larger files (ulimit -f, or LimitFSIZE)"
	case errors.Is(err, syscall.EIO):
		return "the drive fails: dmesg says more"
	}
	return ""
}

// spaceAdvice says whether a full file system lacks bytes or inodes; df alone shows only bytes.
func spaceAdvice(path string) string {
	var st unix.Statfs_t
	if unix.Statfs(filepath.Dir(path), &st) == nil && st.Files > 0 && st.Ffree == 0 && st.Bavail > 0 {
		return "the file system has no inodes left (df -i): remove files that aren't the node's"
	}
	return "make room on the disk"
}

// permissionAdvice looks for what keeps this process out: the first part of the path that
// it may not use.
func permissionAdvice(path string) string {
	at := string(filepath.Separator)
	if !filepath.IsAbs(path) {
		at = "."
	}
	for _, part := range splitPath(path) {
		if !canAccess(at, unix.X_OK) {
			return describeOwner(at) + ": let this user pass (chmod o+x), or choose another place"
		}
		next := filepath.Join(at, part)
		if _, err := os.Stat(next); err != nil {
			break // it can't be made in at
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
		return "owner and mode of " + at + " allow it: SELinux, AppArmor or the server of a network drive don't"
	case ownerOf(info) == me:
		return fmt.Sprintf("its mode is %v: chmod u+rw %s", info.Mode().Perm(), at)
	case info.IsDir():
		return fmt.Sprintf("%s: if it is for this only, chown -R %s %s; else choose another one", describeOwner(at), userName(me), at)
	}
	if up, err := os.Stat(dir); err == nil && ownerOf(up) == me { // somebody has worked in it as another user
		return fmt.Sprintf("%s: chown -R %s %s", describeOwner(at), userName(me), dir)
	}
	return fmt.Sprintf("%s: chown %s %s", describeOwner(at), userName(me), at)
}

func canAccess(path string, how uint32) bool {
	return unix.Faccessat(unix.AT_FDCWD, path, how, unix.AT_EACCESS) == nil
}

// splitPath lists the names that a path consists of.
func splitPath(path string) []string {
	return strings.FieldsFunc(filepath.Clean(path), func(r rune) bool { return r == filepath.Separator })
}

func describeOwner(path string) string {
	owner := "another user"
	if info, err := os.Stat(path); err == nil {
		owner = userName(ownerOf(info))
	}
	return fmt.Sprintf("%s belongs to %s, and this process runs as %s", path, owner, userName(os.Geteuid()))
}

// ownerOf returns the user id of a file's owner; -1 if it is unknown.
func ownerOf(info os.FileInfo) int {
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

// missingAdvice is for a path of which a part is missing.
func missingAdvice(path string) string {
	if to, err := os.Readlink(path); err == nil {
		return fmt.Sprintf("%s is a link to %s, which isn't there: mount or make it", path, to)
	}
	if strings.HasPrefix(path, "~") || strings.HasPrefix(path, "$") {
		return "write the whole path: no shell replaces " + strings.SplitN(path, "/", 2)[0] + " here"
	}
	if filepath.IsAbs(path) {
		for up := filepath.Dir(path); ; up = filepath.Dir(up) {
			if _, err := os.Stat(up); err == nil {
				return "create " + path + ", or mount the disk that has it"
			}
			path = up
		}
	}
	from, err := os.Getwd()
	if err != nil {
		return "the directory from which this was started is gone: use an absolute path"
	}
	return fmt.Sprintf("it is looked for from %s on: use an absolute path, or create it there", from)
}
