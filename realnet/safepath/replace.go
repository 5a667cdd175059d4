package safepath

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Replacement is a temporary file that takes the place of another file once it is complete.
type Replacement struct {
	File *os.File     // belongs to the caller, and initially has mode 0600
	Path string       // final name of File
	Old  *unix.Stat_t // the file that is replaced, or nil
	Keep bool         // keeps the complete temporary file if it cannot be renamed
	dir  *os.File
}

// Replace begins to create or replace the file at path, with the protection of [OpenFile]. If path is a
// trusted link, the link is kept and its target is replaced. The caller must call Finish.
func Replace(path string) (*Replacement, error) { return (*Owner)(nil).replace(path) }

func (o *Owner) replace(path string) (*Replacement, error) {
	path, err := resolve(path)
	if err != nil && !errors.Is(err, ErrUntrusted) {
		return nil, err
	}
	dir, err := o.OpenFile(filepath.Dir(path), unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	old, err := o.statAt(dir, path)
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	temporary := filepath.Join(filepath.Dir(path), "arakoon-"+rand.Text()+".part")
	f, err := o.openAt(dir, temporary, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return &Replacement{File: f, Path: path, Old: old, dir: dir}, nil
}

// Finish closes the file. If err is nil, it durably gives the file its final name. Otherwise it removes
// the file, leaves any previous one intact, and returns err.
func (r *Replacement) Finish(err error) error {
	defer func() { _ = r.dir.Close() }() // Sync reports the errors that matter
	dir := int(r.dir.Fd())
	temporary := filepath.Base(r.File.Name())
	if err == nil {
		err = r.File.Sync()
	}
	if err = errors.Join(err, r.File.Close()); err == nil {
		err = pathError("replace", r.Path, unix.Renameat(dir, temporary, dir, filepath.Base(r.Path)))
		if err != nil && r.Keep {
			return fmt.Errorf("output written to %s, but renaming it failed: %w", r.File.Name(), err)
		}
	}
	if err != nil {
		return errors.Join(err, pathError("remove", r.File.Name(), unix.Unlinkat(dir, temporary, 0)))
	}
	return r.dir.Sync()
}

// WriteFile atomically and durably creates or replaces a file, and gives it the specified mode.
//
// If the caller is root, an existing file keeps its owner and a new file gets the owner of its directory,
// so that a node that runs as another user can read it.
func WriteFile(path string, content []byte, mode fs.FileMode) error {
	return (*Owner)(nil).WriteFile(path, content, mode)
}

// UpdateFile is like [WriteFile] for a file without secrets. An existing file keeps its mode, and a new file
// gets mode 0644.
func UpdateFile(path string, content []byte) error {
	r, err := Replace(path)
	if err != nil {
		return err
	}
	if r.Old == nil {
		return r.write(content, 0o644, nil)
	}
	return r.write(content, fs.FileMode(r.Old.Mode).Perm(), nil)
}

// WriteFile is like the function [WriteFile], but gives the file to o unless that is nil.
func (o *Owner) WriteFile(path string, content []byte, mode fs.FileMode) error {
	r, err := o.replace(path)
	if err != nil {
		return err
	}
	return r.write(content, mode, o)
}

func (r *Replacement) write(content []byte, mode fs.FileMode, owner *Owner) error {
	_, err := r.File.Write(content)
	err = errors.Join(err, r.File.Chmod(mode))
	if owner != nil {
		return r.Finish(errors.Join(err, r.File.Chown(owner.UID, owner.GID)))
	}
	like := r.Old
	if like == nil {
		like = new(unix.Stat_t)
		err = errors.Join(err, unix.Fstat(int(r.dir.Fd()), like))
	}
	_ = r.File.Chown(int(like.Uid), int(like.Gid)) // best effort, because changing the owner requires root
	return r.Finish(err)
}
