package bundle

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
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

// directory is a directory of a node.
type directory struct {
	path string
	keep bool // true if the directory is in use, so that its owner and mode must not change
}

// planDirectory decides what to do with a directory of a node. Only a new or empty directory is given
// to owner, because any other may be shared with other programs.
func planDirectory(path string, owner *Owner) (directory, error) {
	entries, err := os.ReadDir(path)
	if errors.Is(err, fs.ErrNotExist) {
		return directory{path: path}, nil
	}
	if err != nil {
		return directory{}, err
	}
	if !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }) {
		return directory{path: path}, nil
	}
	info, err := os.Stat(path)
	if err != nil {
		return directory{}, err
	}
	if stat, ok := info.Sys().(*syscall.Stat_t); ok && owner != nil && int(stat.Uid) != owner.UID {
		return directory{}, fmt.Errorf("%s is not empty and does not belong to the user %s, who runs the node. Next: give the node a directory of its own. If this one holds only the files of the node, change their owner to %[2]s", path, owner.Name)
	}
	return directory{path: path, keep: true}, nil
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
	var t transaction
	err := in.apply(&t)
	if err != nil {
		for _, undo := range slices.Backward(t.undo) {
			err = errors.Join(err, undo())
		}
	}
	return err
}

func (in *Installation) apply(t *transaction) error {
	for _, d := range in.dirs {
		if err := t.makeDirectory(d, in.options.Owner); err != nil {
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
	return os.Chmod(in.tlsDir, parentMode)
}

// transaction makes changes to the file system and records how to undo them.
type transaction struct{ undo []func() error }

// makeAll creates a directory and its parents. Their mode does not depend on the umask, because the
// node may run as another user.
func (t *transaction) makeAll(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(filepath.Clean(path))
	if err := t.makeAll(parent); err != nil {
		return err
	}
	if err := os.Mkdir(path, parentMode); err != nil {
		return err
	}
	t.undo = append(t.undo, func() error { return os.Remove(path) })
	return errors.Join(os.Chmod(path, parentMode), osdisk.SyncDirectory(parent))
}

func (t *transaction) makeDirectory(d directory, owner *Owner) error {
	if d.keep {
		return nil
	}
	if err := t.makeAll(d.path); err != nil {
		return err
	}
	if err := os.Chmod(d.path, directoryMode); err != nil {
		return err
	}
	return owner.own(d.path)
}

func (t *transaction) write(f file) error {
	dir := filepath.Dir(f.path)
	if err := t.makeAll(dir); err != nil {
		return err
	}
	undo := func() error { return os.Remove(f.path) }
	if old, err := os.ReadFile(f.path); err == nil {
		undo = func() error { return authority.ReplaceFile(f.path, old, f.mode) }
	}
	if err := authority.WriteFile(f.path, f.content, f.mode); err != nil {
		return fmt.Errorf("cannot write %s: %w", f.path, err)
	}
	t.undo = append(t.undo, undo)
	return errors.Join(f.owner.own(f.path), osdisk.SyncDirectory(dir))
}

// own gives a file to o. It does nothing if o is nil.
func (o *Owner) own(path string) error {
	if o == nil {
		return nil
	}
	return os.Chown(path, o.UID, o.GID)
}
