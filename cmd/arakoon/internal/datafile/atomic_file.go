package datafile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// Output is the destination of a backup or dump. A regular file is replaced atomically once the
// new content is complete. A pipe or device is written directly and never replaced.
type Output struct {
	to      io.Writer
	File    *os.File // nil for standard output
	Path    string   // final name of File, or "" if File is written directly
	written bool     // true once a byte has been written
	Failure error    // error of a failed write
}

// Write implements io.Writer.
func (t *Output) Write(p []byte) (int, error) {
	n, err := t.to.Write(p)
	t.written = t.written || n > 0
	t.Failure = cmp.Or(t.Failure, err)
	return n, err
}

// MoveToFront reads the last len(p) bytes of a regular file, which start at offset off, into p. It writes
// them over the beginning of the file and removes them from the end.
func (t *Output) MoveToFront(p []byte, off int64) error {
	_, err := t.File.ReadAt(p, off)
	if err == nil {
		_, err = t.File.WriteAt(p, 0)
	}
	if err == nil {
		err = t.File.Truncate(off)
	}
	t.Failure = cmp.Or(t.Failure, err)
	return err
}

// Restart discards the data that has been written. That is impossible for a pipe or a device.
func (t *Output) Restart() error {
	if !t.written {
		return nil
	}
	if t.Path == "" {
		return errors.New("the output is incomplete and must be discarded")
	}
	if _, err := t.File.Seek(0, io.SeekStart); err != nil {
		return err
	}
	return t.File.Truncate(0)
}

// OpenOutput opens path for writing. If path is "-" or refers to standard output, the data goes
// to standard output and the command's other output is redirected to standard error. It refuses to
// replace a log segment or a record of an archive.
func OpenOutput(ctx context.Context, a *term.App, path string) (*Output, error) {
	info, err := os.Stat(path)
	switch {
	case path == "-" || err == nil && isStdout(a, info):
		t := &Output{to: a.Stdout}
		a.Stdout = a.Stderr
		return t, nil
	case errors.Is(err, os.ErrNotExist):
		return newAtomicFile(path, nil)
	case err != nil:
		return nil, err
	case info.Mode().IsRegular():
		// An unreadable file is not known to belong to an archive.
		if format, _, _ := FormatOf(path); format == formatArchivePart {
			return nil, term.UsageErrorf("%s is part of a backup archive, and replacing it would damage the archive; "+
				"choose another name for the output", path)
		}
		return newAtomicFile(path, info)
	case info.IsDir():
		return nil, term.UsageErrorf("%s is a directory; specify a file name", path)
	}
	// Opening a named pipe blocks until the pipe has a reader.
	f, err := term.CallUntilDone(ctx, func() (*os.File, error) { return os.OpenFile(path, os.O_WRONLY, 0) })
	return &Output{to: f, File: f}, err
}

// OpenDumpOutput is like OpenOutput, but never replaces a backup or a store file, which may be the
// command's own input or the only copy of the data.
func OpenDumpOutput(ctx context.Context, a *term.App, path string) (*Output, error) {
	if info, err := os.Stat(path); path != "-" && err == nil && info.Mode().IsRegular() && !isStdout(a, info) {
		format, _, err := FormatOf(path)
		if err != nil {
			return nil, err
		}
		if format != formatOther && format != formatArchivePart { // OpenOutput protects the latter
			return nil, term.UsageErrorf(
				"%s is a backup or a store file, and a dump would destroy it; choose another name for the output", path)
		}
	}
	return OpenOutput(ctx, a, path)
}

// isStdout reports whether info describes the same file as standard output, for example
// /dev/stdout. Such a file must not be reopened, because writes would then start at offset 0.
func isStdout(a *term.App, info os.FileInfo) bool {
	f, ok := a.Stdout.(*os.File)
	if !ok {
		return false
	}
	out, err := f.Stat()
	return err == nil && os.SameFile(info, out)
}

// newAtomicFile creates a temporary file in the directory of path, which Finish later renames to
// path. If path is a symbolic link, the link is kept and its target is replaced. old describes the
// existing file, whose permissions are preserved, or is nil if there is none.
func newAtomicFile(path string, old os.FileInfo) (*Output, error) {
	for range 40 { // the Linux limit on nested symbolic links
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
		return nil, term.UsageErrorf("%s is in the directory of a running node; choose another directory", path)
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
	return &Output{to: f, File: f, Path: path}, nil
}

// Finish closes the file. If err is nil, it syncs the data and renames the temporary file to its
// final name. Otherwise it removes the temporary file, leaving any previous file intact, and
// returns err.
func (t *Output) Finish(err error) error {
	switch {
	case t.File == nil:
		return err
	case t.Path == "":
		// pipes do not support fsync
		if serr := t.File.Sync(); !errors.Is(serr, syscall.EINVAL) && !errors.Is(serr, syscall.ENOTSUP) {
			err = errors.Join(err, serr)
		}
		return errors.Join(err, t.File.Close())
	case err != nil:
		return errors.Join(err, t.File.Close(), os.Remove(t.File.Name()))
	}
	if err := errors.Join(t.File.Sync(), t.File.Close()); err != nil {
		return errors.Join(err, os.Remove(t.File.Name()))
	}
	if err := os.Rename(t.File.Name(), t.Path); err != nil {
		return fmt.Errorf("output written to %s, but renaming it to %s failed: %w", t.File.Name(), t.Path, err)
	}
	return osdisk.SyncDirectory(filepath.Dir(t.Path))
}
