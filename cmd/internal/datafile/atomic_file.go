package datafile

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// Output is the destination of a backup or dump. A regular file is replaced atomically once the
// new content is complete. A pipe or device is written directly and never replaced.
type Output struct {
	to      io.Writer
	File    *os.File // nil for standard output
	Path    string   // final name of File, or "" if File is written directly
	written int64    // number of bytes that have been written
	Failure error    // error of a failed write

	replacement *safepath.Replacement // nil if File is written directly
}

// writebackBytes is the interval at which the data of a regular file is passed to the drive. One sync of a whole backup
// would delay the log of a node on the same drive for a second.
const writebackBytes = 1 << 20

// Write implements io.Writer.
func (t *Output) Write(p []byte) (int, error) {
	n, err := t.to.Write(p)
	if t.Path != "" && t.written%writebackBytes+int64(n) >= writebackBytes {
		osdisk.StartWriteback(t.File, 0, 0)
	}
	t.written += int64(n)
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
	if t.written == 0 {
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
		return newAtomicFile(path)
	case err != nil:
		return nil, err
	case info.Mode().IsRegular():
		// An unreadable file is not known to belong to an archive.
		if format, _, _ := FormatOf(path); format == formatArchivePart {
			return nil, term.UsageErrorf("%s is part of a backup archive, and replacing it would damage the archive; "+
				"choose another name for the output", path)
		}
		return newAtomicFile(path)
	case info.IsDir():
		return nil, term.UsageErrorf("%s is a directory; specify a file name", path)
	}
	// Opening a named pipe blocks until the pipe has a reader.
	f, err := term.CallUntilDone(ctx, func() (*os.File, error) { return safepath.OpenFile(path, os.O_WRONLY, 0) })
	if err != nil {
		return nil, err
	}
	// Another user may have prepared a pipe in order to read the output.
	info, err = f.Stat()
	if err != nil || info.Mode()&os.ModeDevice == 0 && term.OwnerOf(info) != 0 && term.OwnerOf(info) != os.Geteuid() {
		return nil, errors.Join(cmp.Or(err, term.UsageErrorf(
			"%s belongs to another user; to write to it anyway, specify - and redirect the output", path)), f.Close())
	}
	return &Output{to: f, File: f}, nil
}

// OpenDumpOutput is like OpenOutput, but never replaces a file that FormatOf recognises, except for a dump.
// Such a file may be the command's own input, or the only copy of data, keys or settings.
func OpenDumpOutput(ctx context.Context, a *term.App, path string) (*Output, error) {
	if info, err := os.Stat(path); path != "-" && err == nil && info.Mode().IsRegular() && !isStdout(a, info) {
		format, _, err := FormatOf(path)
		if err != nil {
			return nil, err
		}
		if format != formatOther && format != FormatDump {
			return nil, term.UsageErrorf(
				"%s is a backup, a store, a log, a configuration file or a compressed file, "+
					"and a dump would destroy it; choose another name for the output", path)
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

// newAtomicFile creates a temporary file that Finish later renames to path. The permissions of an existing
// file are preserved if it belongs to the caller. Another user could have chosen them to read the output.
func newAtomicFile(path string) (*Output, error) {
	r, err := safepath.Replace(path)
	if err != nil {
		return nil, err
	}
	if running, err := offline.Running(filepath.Dir(r.Path)); running && err == nil {
		return nil, r.Finish(term.UsageErrorf("%s is in the directory of a running node; choose another directory", path))
	}
	if r.Old != nil && int(r.Old.Uid) == os.Geteuid() {
		if err := r.File.Chmod(os.FileMode(r.Old.Mode).Perm()); err != nil {
			return nil, r.Finish(err)
		}
	}
	r.Keep = true
	return &Output{to: r.File, File: r.File, Path: r.Path, replacement: r}, nil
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
	}
	return t.replacement.Finish(err)
}
