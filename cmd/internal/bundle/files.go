package bundle

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// Modes of the installed files and directories.
const (
	publicMode    = 0o644
	secretMode    = 0o600
	parentMode    = 0o755
	directoryMode = 0o750
)

// replacedSuffix is appended to the name of the copy that is kept of a replaced file.
const replacedSuffix = ".old"

// file is a file to be written.
type file struct {
	path    string
	content []byte
	mode    fs.FileMode
	owner   *Owner // nil to keep the owner of the existing file or of the directory
	old     []byte // different contents that are replaced, or nil
	keptAs  string // path of the copy of old
}

// unusedName returns path, with a number appended if a file of that name exists.
func unusedName(path string) string {
	name := path
	for i := 2; ; i++ {
		if _, err := os.Lstat(name); err != nil {
			return name
		}
		name = fmt.Sprintf("%s.%d", path, i)
	}
}

// withDirectory opens a directory that may belong to owner, and passes it to use.
func withDirectory(path string, owner *Owner, use func(dir *os.File, empty bool) error) error {
	dir, err := owner.OpenFile(path, syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	names, err := dir.Readdirnames(0)
	if err == nil {
		err = use(dir, !slices.ContainsFunc(names, func(name string) bool { return name != "lost+found" }))
	}
	return errors.Join(err, dir.Close())
}

// checkDirectory returns an error unless a directory of a node is missing, is empty or belongs to owner.
func checkDirectory(path string, owner *Owner) error {
	err := withDirectory(path, owner, func(dir *os.File, empty bool) error {
		info, err := dir.Stat()
		if err != nil || empty || owner == nil || term.OwnerOf(info) == owner.UID {
			return err
		}
		return fmt.Errorf("%s is not empty and does not belong to the user %s, who runs the node. "+
			"Next: give the node a directory of its own. If this one holds only the files of the node, "+
			"change their owner to %[2]s", path, owner.Name)
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Replaced returns the copies that Apply keeps of the files that it replaces.
func (in *Installation) Replaced() (paths []string) {
	for _, f := range in.files {
		if f.old != nil {
			paths = append(paths, f.keptAs)
		}
	}
	return paths
}

// Apply makes the changes durably. If one fails, Apply removes the files and directories that it has
// created, and restores the files that it has replaced.
func (in *Installation) Apply() error {
	t := transaction{owner: in.options.Owner}
	err := in.apply(&t)
	if err != nil {
		for _, undo := range slices.Backward(t.undo) {
			err = errors.Join(err, undo())
		}
	}
	return err
}

func (in *Installation) apply(t *transaction) error {
	// A directory sorts before its subdirectories, so it is still empty when its turn comes.
	for _, dir := range slices.Sorted(slices.Values(in.dirs)) {
		if err := t.makeAll(dir); err != nil {
			return err
		}
		if err := t.claim(dir, directoryMode, t.owner); err != nil {
			return err
		}
	}
	for _, f := range in.files {
		if f.old != nil {
			if err := t.write(file{path: f.keptAs, content: f.old, mode: f.mode}); err != nil {
				return err
			}
		}
		if err := t.write(f); err != nil {
			return err
		}
	}
	if in.options.Owner == nil || len(in.bundle.ca) == 0 {
		return nil
	}
	// arakoon init may have created this directory under a strict umask. The keys have their own modes.
	return withDirectory(in.tlsDir, t.owner, func(dir *os.File, _ bool) error { return dir.Chmod(parentMode) })
}

// transaction makes changes to the file system and records how to undo them.
type transaction struct {
	owner *Owner
	undo  []func() error
}

// makeAll creates a directory and its parents. Their mode does not depend on the umask, because the
// node may run as another user.
func (t *transaction) makeAll(path string) error {
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(filepath.Clean(path))
	if err := t.makeAll(parent); err != nil {
		return err
	}
	if err := t.owner.MkdirAll(path, parentMode); err != nil {
		return err
	}
	t.undo = append(t.undo, func() error { return t.owner.Remove(path) })
	return errors.Join(t.claim(path, parentMode, nil), osdisk.SyncDirectory(parent))
}

// claim sets the mode of an empty directory, and gives it to owner unless that is nil. It does not change
// any other directory, because that may be shared with other programs.
func (t *transaction) claim(path string, mode fs.FileMode, owner *Owner) error {
	return withDirectory(path, t.owner, func(dir *os.File, empty bool) error {
		if !empty {
			return nil
		}
		if err := dir.Chmod(mode); err != nil || owner == nil {
			return err
		}
		return dir.Chown(owner.UID, owner.GID)
	})
}

func (t *transaction) write(f file) error {
	if err := t.makeAll(filepath.Dir(f.path)); err != nil {
		return err
	}
	undo := func() error { return t.owner.Remove(f.path) }
	if old, err := t.owner.ReadFile(f.path); err == nil {
		undo = func() error { return f.owner.WriteFile(f.path, old, f.mode) }
	}
	if err := f.owner.WriteFile(f.path, f.content, f.mode); err != nil {
		return fmt.Errorf("cannot write %s: %w", f.path, err)
	}
	t.undo = append(t.undo, undo)
	return nil
}
