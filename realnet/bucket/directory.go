package bucket

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/internal/destination"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

const (
	// directoryStall can be long, because an operation on NFS resumes as soon as the server is back.
	directoryStall = 20 * time.Second
	// uploadsDir holds the objects that are being written.
	uploadsDir = ".uploads"
	// abandonedAfter is the age at which an upload is assumed to belong to a crashed process.
	// Removing an upload too early only makes it fail.
	abandonedAfter = 15 * time.Minute
	sweepInterval  = time.Minute
	// maxReserve limits the free space that a directory leaves on its file system.
	maxReserve = 2 << 30
)

// directory stores each object as a file. A file is written in uploadsDir and then linked to its
// name. Unlike rename, link never replaces a file, and it is atomic on NFS too. Only the owner can
// read the files, because backups are not encrypted.
type directory struct {
	root     string
	dataDirs []string
	space    func(dir string) (free, size uint64, err error)
	sweptAt  atomic.Pointer[time.Time]
}

func newDirectory(root string, dataDirs []string) *directory {
	return &directory{root: root, dataDirs: dataDirs, space: freeSpace}
}

func (d *directory) path(name string) string { return filepath.Join(d.root, filepath.FromSlash(name)) }

// checkRoot distinguishes a missing directory from a missing object.
func (d *directory) checkRoot() error {
	info, err := os.Stat(d.root)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return remedy.Wrap(fmt.Errorf("the directory %s does not exist", d.root),
			remedy.Do("mount its file system, or create it"))
	case err != nil:
		return err
	case !info.IsDir():
		return fmt.Errorf("%s is not a directory", d.root)
	}
	return nil
}

func (d *directory) read(_ context.Context, name string, offset, size int64) ([]byte, error) {
	f, err := os.Open(d.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		if err := d.checkRoot(); err != nil {
			return nil, err
		}
		return nil, archive.ErrNotFound
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		return nil, archive.ErrNotFound
	}
	data := make([]byte, min(size, max(info.Size()-offset, 0)))
	n, err := f.ReadAt(data, offset)
	if err != nil && err != io.EOF {
		return nil, err
	}
	return data[:n], nil
}

func (d *directory) list(ctx context.Context, prefix string) ([]archive.Object, error) {
	dir, _ := path.Split(prefix)
	objects, err := d.walk(ctx, dir, prefix, nil)
	if err := d.checkRoot(); err != nil {
		return nil, err
	}
	return objects, err
}

// walk appends the objects below dir whose names start with prefix. dir is empty or ends in a slash.
// Files and directories that are deleted during the walk are left out.
func (d *directory) walk(ctx context.Context, dir, prefix string, objects []archive.Object) ([]archive.Object, error) {
	f, err := os.Open(d.path(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return objects, nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	for ctx.Err() == nil {
		entries, err := f.ReadDir(1024)
		if err == io.EOF || errors.Is(err, fs.ErrNotExist) {
			return objects, nil
		}
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			reportProgress(ctx, 0, 0)
			name := dir + entry.Name()
			// The root of a file system contains lost+found, which only the superuser can read.
			if !strings.HasPrefix(name, prefix) || reserved(name) || name == "lost+found" {
				continue
			}
			info, err := os.Stat(d.path(name))
			switch {
			case errors.Is(err, fs.ErrNotExist):
				continue
			case err != nil:
			case info.IsDir():
				objects, err = d.walk(ctx, name+"/", prefix, objects)
			case info.Mode().IsRegular(): // opening a named pipe would block
				objects = append(objects, archive.Object{Name: name, Size: info.Size()})
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return nil, ctx.Err()
}

func (d *directory) delete(_ context.Context, name string) error {
	file := d.path(name)
	err := os.Remove(file)
	if errors.Is(err, fs.ErrNotExist) {
		return d.checkRoot()
	}
	if err != nil {
		return err
	}
	// Retention relies on the order of its deletions, so each one must be durable before the next.
	err = osdisk.SyncDirectory(filepath.Dir(file))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // a concurrent call has removed the empty directory
	}
	if err == nil && strings.Contains(name, "/") {
		_ = unix.Rmdir(filepath.Dir(file)) // fails unless the directory is empty
	}
	return err
}

// makeDirs creates the directory dir below the root, but never the root itself.
func (d *directory) makeDirs(dir string) error {
	if dir == "." {
		return d.checkRoot()
	}
	if err := d.makeDirs(path.Dir(dir)); err != nil {
		return err
	}
	err := os.Mkdir(d.path(dir), 0o700)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return osdisk.SyncDirectory(d.path(path.Dir(dir)))
}

func freeSpace(dir string) (free, size uint64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, 0, &os.PathError{Op: "statfs", Path: dir, Err: err}
	}
	block := uint64(st.Bsize)
	return uint64(st.Bavail) * block, uint64(st.Blocks) * block, nil
}

// checkPlacement returns an error if the root overlaps a data directory, or if writing n bytes
// would leave too little free space.
//
// Some space is left even on a file system that holds none of this node's data, because another
// node may export it from its own disk.
func (d *directory) checkPlacement(n int) error {
	root, err := filepath.EvalSymlinks(d.root)
	if err != nil {
		return err
	}
	free, size, err := d.space(root)
	if err != nil {
		return err
	}
	reserve := min(size/10, maxReserve)
	for _, dir := range d.dataDirs {
		dir, err := filepath.EvalSymlinks(dir)
		if err != nil {
			continue // a directory that does not exist holds no data
		}
		if err := destination.CheckSeparate(root, dir); err != nil {
			return err
		}
		if sameDevice(root, dir) {
			reserve = min(size/2, maxReserve)
		}
	}
	// Some network file systems report a size of 0.
	if size > 0 && free < reserve+uint64(n) {
		return fmt.Errorf("the file system of %s is full: %d MiB are free, and backups leave %d MiB unused", d.root, free>>20, reserve>>20)
	}
	return nil
}

func sameDevice(a, b string) bool {
	var statA, statB unix.Stat_t
	return unix.Stat(a, &statA) == nil && unix.Stat(b, &statB) == nil && statA.Dev == statB.Dev
}

// sweep removes the uploads of crashed processes. It compares their times with that of fresh, a
// file that was just created, because the file server's clock may differ from this machine's.
func (d *directory) sweep(fresh *os.File) {
	if last := d.sweptAt.Load(); last != nil && time.Since(*last) < sweepInterval {
		return
	}
	d.sweptAt.Store(new(time.Now()))
	now, err := fresh.Stat()
	if err != nil {
		return
	}
	entries, _ := os.ReadDir(d.path(uploadsDir))
	for _, entry := range entries {
		info, err := entry.Info()
		if err == nil && now.ModTime().Sub(info.ModTime()) > abandonedAfter {
			_ = os.Remove(d.path(path.Join(uploadsDir, entry.Name())))
		}
	}
}

func (d *directory) create(name string) upload {
	return &fileUpload{dir: d, name: name, temporary: d.path(path.Join(uploadsDir, rand.Text()))}
}

type fileUpload struct {
	dir       *directory
	name      string
	temporary string // path of the file in uploadsDir
	size      int64  // bytes written so far
}

// open opens the temporary file. Only the first part may create it, because a file that a sweep
// has removed would otherwise be committed without its first parts.
func (u *fileUpload) open() (*os.File, error) {
	if u.size > 0 {
		return os.OpenFile(u.temporary, os.O_WRONLY, 0)
	}
	if err := u.dir.makeDirs(uploadsDir); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(u.temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	u.dir.sweep(f)
	return f, nil
}

// append syncs every part. One sync of a whole backup could take minutes, and would delay the log
// of a node on the same disk.
func (u *fileUpload) append(_ context.Context, part []byte) error {
	f, err := u.open()
	if err != nil {
		return err
	}
	// The check follows the sweep, which may free space.
	err = u.dir.checkPlacement(len(part))
	if err == nil {
		_, err = f.WriteAt(part, u.size)
	}
	if err == nil {
		err = f.Sync()
	}
	u.size += int64(len(part))
	return errors.Join(err, f.Close())
}

func (u *fileUpload) commit(ctx context.Context, part []byte) error {
	defer u.abort(ctx)
	if err := u.append(ctx, part); err != nil {
		return err
	}
	reportProgress(ctx, 0, 0)
	if err := u.dir.makeDirs(path.Dir(u.name)); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	file := u.dir.path(u.name)
	// If an NFS response is lost, the repeated request fails although the link was made.
	err := os.Link(u.temporary, file)
	switch {
	case err == nil || sameFile(u.temporary, file):
		return osdisk.SyncDirectory(filepath.Dir(file))
	case errors.Is(err, fs.ErrExist):
		// The caller may rely on the existing object, whose writer may have crashed before its sync.
		if err := osdisk.SyncDirectory(filepath.Dir(file)); err != nil {
			return err
		}
		return archive.ErrExists
	case errors.Is(err, unix.EPERM) || errors.Is(err, errors.ErrUnsupported):
		return remedy.Wrap(err, remedy.Do("check that the file system supports hard links"))
	default:
		return err
	}
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

func (u *fileUpload) abort(context.Context) { _ = os.Remove(u.temporary) }
