package offline

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// Disk is a copy-on-write disk.Disk on top of a real directory. Writes, creations, renames and
// removals only take effect in memory. This allows the node's normal recovery code to run on the
// files of a failed node without modifying them.
type Disk struct {
	root string
	// archive is a second directory that is searched for compressed log segments (.tlx files),
	// because a node may store them outside root. It is empty if there is no such directory.
	archive string

	mu     sync.Mutex
	files  map[string]*content // files opened or created so far, with nil for a removed file
	dirs   map[string]bool     // directories created in memory
	locked map[string]bool     // directories locked through this Disk
}

// Open returns a Disk for the directory root, which must exist. archive is the directory that holds
// the compressed log segments, or "" if they are in root.
func Open(root, archive string) (*Disk, error) {
	if archive == root {
		archive = ""
	}
	info, err := os.Stat(root)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return nil, fmt.Errorf("%s is not a directory", root)
	}
	return &Disk{root: root, archive: archive, files: map[string]*content{}, dirs: map[string]bool{}, locked: map[string]bool{}}, nil
}

// Close closes all real files that the Disk has opened.
func (o *Disk) Close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, c := range o.files { // iteration order does not matter
		if c != nil && c.f != nil {
			_ = c.f.Close() // read-only
		}
	}
}

func (o *Disk) realPath(p string) string { return filepath.Join(o.root, filepath.FromSlash(p)) }

func translateError(err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%w: %w", disk.ErrNotExist, err)
	}
	return err
}

// Lock implements disk.Disk. The lock only exists in memory and does not exclude other processes.
// Use [Running] to check whether a node is using the directory.
func (o *Disk) Lock(dir string) (disk.Unlocker, error) {
	if err := o.hasDir(dir); err != nil {
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.locked[dir] {
		return nil, fmt.Errorf("%w: %s", disk.ErrLocked, dir)
	}
	o.locked[dir] = true
	return unlocker{o, dir}, nil
}

type unlocker struct {
	o   *Disk
	dir string
}

// Unlock implements disk.Unlocker.
func (u unlocker) Unlock() error {
	u.o.mu.Lock()
	defer u.o.mu.Unlock()
	delete(u.o.locked, u.dir)
	return nil
}

// hasDir returns an error unless dir exists on disk or was created in memory.
func (o *Disk) hasDir(dir string) error {
	if err := disk.CheckPath(dir); err != nil {
		return err
	}
	o.mu.Lock()
	made := o.dirs[dir]
	o.mu.Unlock()
	if made {
		return nil
	}
	info, err := os.Stat(o.realPath(dir))
	if err == nil && !info.IsDir() {
		return fmt.Errorf("%s is not a directory", dir)
	}
	return translateError(err)
}

// find returns the content of the file at path p, and opens the real file on first use. The caller
// must hold mu.
func (o *Disk) find(p string) (*content, error) {
	if c, known := o.files[p]; known {
		if c == nil {
			return nil, fmt.Errorf("%w: %s", disk.ErrNotExist, p)
		}
		return c, nil
	}
	f, err := os.Open(o.realPath(p))
	if errors.Is(err, os.ErrNotExist) && o.archive != "" && tlog.Archived(p) {
		f, err = os.Open(filepath.Join(o.archive, filepath.FromSlash(p)))
	}
	if err != nil {
		return nil, translateError(err)
	}
	info, err := f.Stat()
	if err == nil && info.IsDir() {
		err = fmt.Errorf("%s is a directory", p)
	}
	if err != nil {
		_ = f.Close() // read-only
		return nil, err
	}
	c := &content{f: f, size: info.Size()}
	o.files[p] = c
	return c, nil
}

// Open implements disk.Disk.
func (o *Disk) Open(p string) (disk.File, error) {
	if err := disk.CheckPath(p); err != nil {
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	c, err := o.find(p)
	if err != nil {
		return nil, err
	}
	return &handle{content: c}, nil
}

// OpenDirect implements disk.Disk. The offline tools do not scrub, so it is the same as Open.
func (o *Disk) OpenDirect(p string) (disk.File, error) { return o.Open(p) }

// Create implements disk.Disk.
func (o *Disk) Create(p string) (disk.File, error) {
	if err := disk.CheckPath(p); err != nil {
		return nil, err
	}
	if err := o.hasDir(path.Dir(p)); err != nil {
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	c, err := o.find(p)
	if errors.Is(err, disk.ErrNotExist) {
		c = &content{}
		err = nil
		o.files[p] = c
	}
	if err != nil {
		return nil, err
	}
	return &handle{content: c}, c.resize(0)
}

// Rename implements disk.Disk.
func (o *Disk) Rename(oldPath, newPath string) error {
	if err := errors.Join(disk.CheckPath(oldPath), disk.CheckPath(newPath)); err != nil {
		return err
	}
	if path.Dir(oldPath) != path.Dir(newPath) {
		return fmt.Errorf("%w: rename from %s to %s moves between directories", disk.ErrPath, oldPath, newPath)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	c, err := o.find(oldPath)
	if err != nil {
		return err
	}
	if oldPath != newPath {
		o.files[newPath] = c
		o.files[oldPath] = nil
	}
	return nil
}

// Remove implements disk.Disk.
func (o *Disk) Remove(p string) error {
	if err := disk.CheckPath(p); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, err := o.find(p); err != nil {
		return err
	}
	o.files[p] = nil
	return nil
}

// List implements disk.Disk.
func (o *Disk) List(dir string) ([]string, error) {
	if err := o.hasDir(dir); err != nil {
		return nil, err
	}
	below, err := o.realNames(dir)
	if err != nil {
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	var names []string
	for _, name := range below {
		if _, known := o.files[path.Join(dir, name)]; !known {
			names = append(names, name)
		}
	}
	for p, b := range o.files { // the result is sorted below
		if b != nil && path.Dir(p) == dir {
			names = append(names, path.Base(p))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// realNames lists the real files in dir, including the compressed segments in the archive
// directory.
func (o *Disk) realNames(dir string) ([]string, error) {
	var names []string
	for _, root := range []string{o.root, o.archive} {
		if root == "" {
			continue
		}
		entries, err := os.ReadDir(filepath.Join(root, filepath.FromSlash(dir)))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			if !e.IsDir() && (root == o.root || tlog.Archived(e.Name())) {
				names = append(names, e.Name())
			}
		}
	}
	return names, nil
}

// MkdirAll implements disk.Disk.
func (o *Disk) MkdirAll(dir string) error {
	if err := disk.CheckPath(dir); err != nil {
		return err
	}
	for ; ; dir = path.Dir(dir) {
		if o.hasDir(dir) == nil {
			return nil
		}
		o.mu.Lock()
		o.dirs[dir] = true
		o.mu.Unlock()
	}
}

// SyncDir implements disk.Disk. It only checks that the directory exists, because changes are never
// written to disk.
func (o *Disk) SyncDir(dir string) error { return o.hasDir(dir) }

// Free implements disk.Disk.
func (o *Disk) Free() (uint64, error) { return math.MaxInt64, nil }
