package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/offline"
)

// target is what a command writes a file's worth of data to. An ordinary file keeps its
// content until the new one is whole; a pipe or a device is written to as it is, and
// never replaced.
type target struct {
	io.Writer
	file *os.File // nil: standard output
	path string   // of the ordinary file that file will be; empty: file is there already
}

// openTarget opens the target that path names; "-" is standard output. What the command
// prints besides then goes to standard error.
func (a *app) openTarget(ctx context.Context, path string) (*target, error) {
	info, err := os.Stat(path)
	switch {
	case path == "-" || err == nil && a.isOutput(info):
		t := &target{Writer: a.stdout}
		a.stdout = a.stderr
		return t, nil
	case errors.Is(err, os.ErrNotExist) || err == nil && info.Mode().IsRegular():
		return newFile(path, info)
	case err != nil:
		return nil, err
	case info.IsDir():
		return nil, &usageError{fmt.Sprintf("%s is a directory; name a file in it", path)}
	}
	f, err := openWaiting(ctx, path)
	return &target{Writer: f, file: f}, err
}

// isOutput reports whether a file is standard output under another name, as /dev/stdout
// is: opened anew it would be written to from its beginning.
func (a *app) isOutput(info os.FileInfo) bool {
	f, ok := a.stdout.(*os.File)
	if !ok {
		return false
	}
	out, err := f.Stat()
	return err == nil && os.SameFile(info, out)
}

// openWaiting opens an existing file for writing. A named pipe blocks until it has a reader or ctx
// ends.
func openWaiting(ctx context.Context, path string) (*os.File, error) {
	type opened struct {
		f   *os.File
		err error
	}
	done := make(chan opened, 1)
	go func() {
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		done <- opened{f, err}
	}()
	select {
	case o := <-done:
		return o.f, o.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// newFile makes the file that will be the one at path, beside it. A symbolic link stays:
// it is the file behind it that is replaced. old is what path has now, nil if nothing.
func newFile(path string, old os.FileInfo) (*target, error) {
	for range 40 { // as many links as the kernel follows
		link, err := os.Readlink(path)
		if err != nil {
			break
		}
		if !filepath.IsAbs(link) {
			link = filepath.Join(filepath.Dir(path), link)
		}
		path = link
	}
	if running, err := offline.Running(filepath.Dir(path)); running && err == nil {
		return nil, &usageError{fmt.Sprintf("%s is in the directory of a node that runs; choose another one", path)}
	}
	f, err := os.CreateTemp(filepath.Dir(path), "arakoon-*.part")
	if err != nil {
		return nil, err
	}
	if old != nil {
		if err := f.Chmod(old.Mode().Perm()); err != nil {
			return nil, errors.Join(err, f.Close(), os.Remove(f.Name()))
		}
	}
	return &target{Writer: f, file: f, path: path}, nil
}

// finish ends the target: whole and durable, or, if err says what was in the way, as it
// was before.
func (t *target) finish(err error) error {
	switch {
	case t.file == nil:
		return err
	case t.path == "":
		if serr := t.file.Sync(); !errors.Is(serr, syscall.EINVAL) && !errors.Is(serr, syscall.ENOTSUP) { // a pipe has none
			err = errors.Join(err, serr)
		}
		return errors.Join(err, t.file.Close())
	case err != nil:
		return errors.Join(err, t.file.Close(), os.Remove(t.file.Name()))
	}
	if err := errors.Join(t.file.Sync(), t.file.Close()); err != nil {
		return errors.Join(err, os.Remove(t.file.Name()))
	}
	if err := os.Rename(t.file.Name(), t.path); err != nil {
		return fmt.Errorf("all of it is in %s, which can't take the place of %s: %w", t.file.Name(), t.path, err)
	}
	return syncDirectory(filepath.Dir(t.path))
}

// syncDirectory makes the names in a directory durable.
func syncDirectory(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
