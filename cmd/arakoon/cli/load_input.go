package cli

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// loadInput is the input of a load as the text of a dump. It can be read several times, because
// the load checks all of it before the first write.
type loadInput struct {
	name     string
	words    flags // --hex and --base64, which apply until the first header
	isBackup bool
	// open returns the text from its beginning. The previous reader must have been read to its end.
	open     func() (io.ReadCloser, error)
	sum      []byte   // SHA-256 of the text, or nil until it has been read once
	cleanups []func() // called by close, in reverse order
}

// read calls visit for each key in the input, and returns the reader that describes the dump.
func (in *loadInput) read(visit func(dumpEntry) error) (*dumpReader, error) {
	text, err := in.open()
	if err != nil {
		return nil, err
	}
	defer func() { _ = text.Close() }() // only read
	hash := sha256.New()
	d := &dumpReader{words: app{flags: in.words}, visit: visit}
	if err := d.read(in.name, io.TeeReader(text, hash)); err != nil {
		return nil, err
	}
	if in.sum != nil && !slices.Equal(in.sum, hash.Sum(nil)) {
		return nil, fmt.Errorf("%s: %w", in.name, errInputChanged)
	}
	in.sum = hash.Sum(nil)
	return d, nil
}

var errInputChanged = errors.New("the file was modified during the load")

func (in *loadInput) close() {
	for _, cleanup := range slices.Backward(in.cleanups) {
		cleanup()
	}
}

// openLoadInput opens the file at path, or standard input if path is "-". The caller must
// close the result.
func (a *app) openLoadInput(ctx context.Context, path string) (*loadInput, error) {
	if path == "-" {
		return a.streamInput("standard input", a.input()), nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	in := &loadInput{name: path, words: a.flags}
	var begin [8]byte
	n, err := f.ReadAt(begin[:], 0)
	switch {
	case err != nil && !errors.Is(err, io.EOF): // a pipe
		in = a.streamInput(path, &interruptibleReader{ctx, f})
	case tree.HasMagic(begin[:n]):
		a.readStore(in, path)
	case archive.IsBackup(begin[:n]):
		if err := a.unpackBackup(ctx, in, f); err != nil {
			in.close()
			return nil, errors.Join(fmt.Errorf("%w; nothing was stored", err), f.Close())
		}
	default:
		in.open = func() (io.ReadCloser, error) { return fromStart(f), nil }
	}
	in.cleanups = append(in.cleanups, func() { _ = f.Close() }) // only read
	return in, nil
}

func fromStart(f *os.File) io.ReadCloser {
	return io.NopCloser(io.NewSectionReader(f, 0, math.MaxInt64))
}

// streamInput returns the input for a stream that can be read only once. The first pass copies the
// stream to a temporary file.
func (a *app) streamInput(name string, stream io.Reader) *loadInput {
	in := &loadInput{name: name, words: a.flags}
	in.open = func() (io.ReadCloser, error) {
		copied, err := in.newSpoolFile()
		if err != nil {
			return nil, err
		}
		in.open = func() (io.ReadCloser, error) { return fromStart(copied.file), nil }
		return io.NopCloser(io.TeeReader(stream, copied)), nil
	}
	return in
}

// spoolFile is a temporary file without a name, so that no copy of the data outlives the process.
type spoolFile struct{ file *os.File }

func (in *loadInput) newSpoolFile() (spoolFile, error) {
	f, err := os.CreateTemp("", "arakoon-load-")
	if err != nil {
		return spoolFile{}, tempFileError(err)
	}
	in.cleanups = append(in.cleanups, func() { _ = f.Close() }) // the contents are no longer needed
	return spoolFile{f}, tempFileError(os.Remove(f.Name()))
}

// Write implements io.Writer.
func (s spoolFile) Write(p []byte) (int, error) {
	n, err := s.file.Write(p)
	return n, tempFileError(err)
}

func tempFileError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot write a temporary file (set TMPDIR to a directory with enough free space): %w", err)
}

// unpackBackup checks a file of "arakoon backup create" and converts it to a temporary store file,
// from which in then reads.
func (a *app) unpackBackup(ctx context.Context, in *loadInput, f *os.File) error {
	decoder, err := archive.NewDecoder(in.name, bufio.NewReader(f))
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "arakoon-load-")
	if err != nil {
		return tempFileError(err)
	}
	in.cleanups = append(in.cleanups, func() { _ = os.RemoveAll(dir) }) // a failure does not affect the load
	d, err := osdisk.New(dir)
	if err != nil {
		return err
	}
	const name = "backup.db"
	// Build requires an owner, but no node ever starts from this file.
	if err := decoder.Build(d, name, core.Incarnation{1}, ctx.Err); err != nil {
		return err
	}
	a.readStore(in, filepath.Join(dir, name))
	return nil
}

// readStore makes in read the store file at path, in the format of --dump-store -dump-values.
func (a *app) readStore(in *loadInput, path string) {
	in.isBackup = true
	in.open = func() (io.ReadCloser, error) {
		f, err := a.openStore([]string{path}, "")
		if err != nil {
			return nil, err
		}
		problems := a.stderr
		if in.sum != nil {
			problems = io.Discard // reported by the first pass
		}
		r, w := io.Pipe()
		go func() {
			text := bufio.NewWriter(w)
			err := dumpAsArakoon(text, problems, f, true)
			if errors.Is(err, errIntegrity) { // the dump's trailer reports the corruption
				err = nil
			}
			f.Close()
			_ = w.CloseWithError(errors.Join(err, text.Flush())) // always returns nil
		}()
		return r, nil
	}
}
