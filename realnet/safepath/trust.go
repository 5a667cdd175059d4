package safepath

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/core/remedy"
)

// ErrUntrusted is wrapped by the errors about a path that another user controls.
var ErrUntrusted = errors.New("untrusted path")

// maxSymlinks limits the symbolic links that are followed in one path, so that a cycle ends.
const maxSymlinks = 40

// Check returns an error unless only root and the caller can change where path leads and what it contains.
// A path that has passed can be used by name, because no other user can change the result.
func Check(path string) error {
	resolved, err := resolve(path)
	if err != nil {
		return err
	}
	var stat unix.Stat_t
	if err := unix.Lstat(resolved, &stat); err != nil {
		return pathError("stat", path, err)
	}
	return checkWriters(resolved, &stat)
}

// CheckForRoot is like Check if the caller is root, and otherwise returns nil. It is meant for data
// directories. Those of unprivileged containers are usually writable by everyone, but visible to nobody else.
func CheckForRoot(dir string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	err := Check(dir)
	if errors.Is(err, ErrUntrusted) {
		return remedy.Wrap(fmt.Errorf("root must not write to %s: %w", dir, err),
			remedy.Do("run the command as the owner of the data, or use a directory that only root can change"))
	}
	return err
}

// resolve returns the absolute form of path, in which the symbolic links of the trusted part are resolved.
// If that part is not the whole path, resolve also returns an error that wraps ErrUntrusted. The path
// does not have to exist.
func resolve(path string) (string, error) {
	if !filepath.IsAbs(path) {
		wd, err := unix.Getwd() // unlike that of os.Getwd, the result contains no links
		if err != nil {
			return "", pathError("open", path, err)
		}
		path = wd + "/" + path
	}
	resolved := "/"
	rest := strings.Split(path, "/")
	for links := 0; len(rest) > 0; {
		next := filepath.Join(resolved, rest[0])
		rest = rest[1:]
		if err := checkEntry(next); err != nil {
			return filepath.Join(next, filepath.Join(rest...)), err
		}
		target, err := os.Readlink(next)
		// EINVAL means that next is not a link. The suffix marks an open file without a name in /proc/self/fd.
		if errors.Is(err, unix.EINVAL) || errors.Is(err, fs.ErrNotExist) || strings.HasSuffix(target, " (deleted)") {
			resolved = next
			continue
		} else if err != nil {
			return "", pathError("open", path, errors.Unwrap(err))
		}
		links++
		if links > maxSymlinks {
			return "", pathError("open", path, unix.ELOOP)
		}
		if filepath.IsAbs(target) {
			resolved = "/"
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return resolved, nil
}

// checkEntry returns an error if another user can create or replace the entry path in its directory. The
// path of that directory must be trusted and free of links.
func checkEntry(path string) error {
	var parent, entry unix.Stat_t
	dir := filepath.Dir(path)
	// In a user namespace, /proc appears to belong to another user.
	if err := unix.Lstat(dir, &parent); path == "/" || dir == "/proc" || errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return pathError("stat", dir, err)
	}
	if trusted(parent.Uid) && unix.Lstat(path, &entry) == nil {
		// Another user's link may date from a time when that user could write to the directory.
		if !trusted(entry.Uid) && (parent.Mode&0o022 != 0 || entry.Mode&unix.S_IFMT == unix.S_IFLNK) {
			return errOtherOwner(path, entry.Uid)
		}
		if parent.Mode&unix.S_ISVTX != 0 {
			return nil // the sticky bit prevents users from replacing each other's entries
		}
	}
	return checkWriters(dir, &parent)
}

// checkWriters returns an error if another user can change the contents of a file or directory.
func checkWriters(path string, stat *unix.Stat_t) error {
	if !trusted(stat.Uid) {
		return errOtherOwner(path, stat.Uid)
	}
	writable := stat.Mode&0o002 != 0 || stat.Mode&0o020 != 0 && !trustedGroup(int(stat.Gid))
	// Kubernetes mounts a ConfigMap with mode 0777, but read-only.
	if writable && !errors.Is(unix.Access(path, unix.W_OK), unix.EROFS) {
		return fmt.Errorf("%w: other users can write to %s (mode %04o)", ErrUntrusted, path, stat.Mode&0o777)
	}
	return nil
}

func trusted(uid uint32) bool { return uid == 0 || int(uid) == os.Geteuid() }

// trustedGroup accepts the caller's primary group, because many systems give each user a private group and
// make new files writable by it. It also accepts the other groups of root, such as the fsGroup of a pod.
func trustedGroup(gid int) bool {
	groups, _ := os.Getgroups() // on error, no further group is trusted
	return gid == os.Getegid() || os.Geteuid() == 0 && slices.Contains(groups, gid)
}

func errOtherOwner(path string, uid uint32) error {
	return fmt.Errorf("%w: %s belongs to another user (uid %d)", ErrUntrusted, path, uid)
}

// pathError adds the operation and the path to the result of a system call, which may be nil.
func pathError(op, path string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: op, Path: path, Err: err}
}
