package safepath

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/core/remedy"
)

// Owner is the user for whom the caller creates files. Its methods also accept that user's entries in
// world-writable directories. A nil *Owner names no user.
type Owner struct {
	Name     string
	UID, GID int
}

// OpenFile is like os.OpenFile, but returns an error that wraps ErrUntrusted if another user has redirected
// the path. The flags must not include os.O_TRUNC.
func OpenFile(path string, flags int, mode fs.FileMode) (*os.File, error) {
	return (*Owner)(nil).OpenFile(path, flags, mode)
}

// OpenFile is like the function [OpenFile].
func (o *Owner) OpenFile(path string, flags int, mode fs.FileMode) (*os.File, error) {
	resolved, err := resolve(path)
	if err == nil {
		return os.OpenFile(path, flags, mode) // only the kernel can follow links such as /dev/stderr
	} else if !errors.Is(err, ErrUntrusted) {
		return nil, err
	}
	dir, err := o.OpenFile(filepath.Dir(resolved), searchOnly|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }() // nothing was written
	return o.openAt(dir, resolved, flags, mode)
}

// openAt opens the last element of path in dir, without following a link.
func (o *Owner) openAt(dir *os.File, path string, flags int, mode fs.FileMode) (*os.File, error) {
	fd, err := unix.Openat(int(dir.Fd()), filepath.Base(path), flags|unix.O_NOFOLLOW|unix.O_CLOEXEC, uint32(mode))
	if err != nil {
		_, refusal := o.statAt(dir, path) // explains the error if path is a link
		return nil, cmp.Or(refusal, pathError("open", path, err))
	}
	var stat unix.Stat_t
	if err := cmp.Or(unix.Fstat(fd, &stat), o.accept(dir, path, &stat)); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), path), nil
}

// statAt describes the last element of path in dir, and returns nil if there is none. It returns an error
// for an entry that must not be used.
func (o *Owner) statAt(dir *os.File, path string) (*unix.Stat_t, error) {
	var stat unix.Stat_t
	err := unix.Fstatat(int(dir.Fd()), filepath.Base(path), &stat, unix.AT_SYMLINK_NOFOLLOW)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return &stat, cmp.Or(pathError("open", path, err), o.accept(dir, path, &stat))
}

// accept returns an error if entry, which describes path in dir, is a link or could belong to anyone.
func (o *Owner) accept(dir *os.File, path string, entry *unix.Stat_t) error {
	parent, err := dir.Stat()
	switch {
	case err != nil:
		return err
	case parent.Mode()&0o002 != 0 && !trusted(entry.Uid) && (o == nil || o.UID != int(entry.Uid)):
		return remedy.Wrap(fmt.Errorf("%w, and any user could have created it", errOtherOwner(path, entry.Uid)),
			remedy.Do("choose another path, or run the command as that user"))
	case entry.Mode&unix.S_IFMT == unix.S_IFLNK:
		return remedy.Wrap(fmt.Errorf("%w: %s is a symbolic link that another user owns or can replace",
			ErrUntrusted, path),
			remedy.Do("if the link is intended, specify its target instead. Otherwise remove it"))
	}
	return nil
}

// ReadFile is like os.ReadFile, with the protection of [OpenFile].
func ReadFile(path string) ([]byte, error) { return (*Owner)(nil).ReadFile(path) }

// ReadFile is like the function [ReadFile].
func (o *Owner) ReadFile(path string) ([]byte, error) {
	f, err := o.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(f)
	return content, cmp.Or(err, f.Close())
}

// MkdirAll is like os.MkdirAll, with the protection of [OpenFile]. It does nothing if path exists, and leaves
// it to the next operation to check that path.
func MkdirAll(path string, mode fs.FileMode) error { return (*Owner)(nil).MkdirAll(path, mode) }

// MkdirAll is like the function [MkdirAll].
func (o *Owner) MkdirAll(path string, mode fs.FileMode) error {
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := o.MkdirAll(filepath.Dir(filepath.Clean(path)), mode); err != nil {
		return err
	}
	return o.inParent("mkdir", path, func(dir int, name string) error {
		if err := unix.Mkdirat(dir, name, uint32(mode)); !errors.Is(err, fs.ErrExist) {
			return err
		}
		return nil // a concurrent command has created it
	})
}

// Remove is like os.Remove, with the protection of [OpenFile].
func Remove(path string) error { return (*Owner)(nil).Remove(path) }

// Remove is like the function [Remove].
func (o *Owner) Remove(path string) error {
	return o.inParent("remove", path, func(dir int, name string) error {
		if err := unix.Unlinkat(dir, name, unix.AT_REMOVEDIR); !errors.Is(err, unix.ENOTDIR) {
			return err
		}
		return unix.Unlinkat(dir, name, 0)
	})
}

// inParent calls change with the open directory that contains path, and with the last element of path.
func (o *Owner) inParent(op, path string, change func(dir int, name string) error) error {
	dir, err := o.OpenFile(filepath.Dir(filepath.Clean(path)), searchOnly|unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	return cmp.Or(pathError(op, path, change(int(dir.Fd()), filepath.Base(path))), dir.Close())
}
