package transfercmd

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

	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/dump"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// LoadInput is the input of a load as the text of a dump. It can be read several times, because
// the load checks all of it before the first write.
type LoadInput struct {
	Name     string
	encoding term.Encoding // --hex and --base64, which apply until the first header
	isBackup bool
	// Open returns the text from its beginning. The previous reader must have been read to its end.
	Open     func() (io.ReadCloser, error)
	sum      []byte   // SHA-256 of the text, or nil until it has been read once
	cleanups []func() // called by close, in reverse order
}

// read calls visit for each key in the input, and returns the reader that describes the dump.
func (in *LoadInput) read(visit func(dump.Entry) error) (*dump.Reader, error) {
	text, err := in.Open()
	if err != nil {
		return nil, err
	}
	defer func() { _ = text.Close() }() // only read
	hash := sha256.New()
	d := &dump.Reader{Encoding: in.encoding, Visit: visit}
	if err := d.Read(in.Name, io.TeeReader(text, hash)); err != nil {
		return nil, err
	}
	if in.sum != nil && !slices.Equal(in.sum, hash.Sum(nil)) {
		return nil, fmt.Errorf("%s: %w", in.Name, errInputChanged)
	}
	in.sum = hash.Sum(nil)
	return d, nil
}

var errInputChanged = errors.New("the file was modified during the load")

func (in *LoadInput) close() {
	for _, cleanup := range slices.Backward(in.cleanups) {
		cleanup()
	}
}

// openLoadInput opens the file at path, or standard input if path is "-". The caller must
// close the result.
func openLoadInput(ctx context.Context, a *term.App, path string) (*LoadInput, error) {
	if path == "-" {
		return streamInput(a, "standard input", a.Input()), nil
	}
	err := datafile.RefuseWrongKind(path, "a dump", datafile.FormatDump, datafile.FormatBackup, datafile.FormatStore)
	if err != nil {
		return nil, fmt.Errorf("%w; nothing was stored", err)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	in := &LoadInput{Name: path, encoding: a.Flags.Encoding}
	var begin [8]byte
	n, err := f.ReadAt(begin[:], 0)
	switch {
	case err != nil && !errors.Is(err, io.EOF): // a pipe
		in = streamInput(a, path, term.NewInterruptibleReader(ctx, f))
	case tree.HasMagic(begin[:n]):
		readStore(a, in, path)
	case archive.IsBackup(begin[:n]):
		if err := unpackBackup(ctx, a, in, f); err != nil {
			in.close()
			return nil, errors.Join(fmt.Errorf("%w; nothing was stored", err), f.Close())
		}
	default:
		in.Open = func() (io.ReadCloser, error) { return fromStart(f), nil }
	}
	in.cleanups = append(in.cleanups, func() { _ = f.Close() }) // only read
	return in, nil
}

func fromStart(f *os.File) io.ReadCloser {
	return io.NopCloser(io.NewSectionReader(f, 0, math.MaxInt64))
}

// streamInput returns the input for a stream that can be read only once. The first pass copies the
// stream to a temporary file.
func streamInput(a *term.App, name string, stream io.Reader) *LoadInput {
	in := &LoadInput{Name: name, encoding: a.Flags.Encoding}
	in.Open = func() (io.ReadCloser, error) {
		copied, err := in.newSpoolFile()
		if err != nil {
			return nil, err
		}
		in.Open = func() (io.ReadCloser, error) { return fromStart(copied.file), nil }
		return io.NopCloser(io.TeeReader(stream, copied)), nil
	}
	return in
}

// spoolFile is a temporary file without a name, so that no copy of the data outlives the process.
type spoolFile struct{ file *os.File }

func (in *LoadInput) newSpoolFile() (spoolFile, error) {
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
func unpackBackup(ctx context.Context, a *term.App, in *LoadInput, f *os.File) error {
	decoder, err := archive.NewDecoder(in.Name, bufio.NewReader(f))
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
	readStore(a, in, filepath.Join(dir, name))
	return nil
}

// readStore makes in read the store file at path, in the format of --dump-store -dump-values.
func readStore(a *term.App, in *LoadInput, path string) {
	in.isBackup = true
	in.Open = func() (io.ReadCloser, error) {
		f, err := datafile.OpenStore(a, []string{path}, "")
		if err != nil {
			return nil, err
		}
		problems := a.Stderr
		if in.sum != nil {
			problems = io.Discard // reported by the first pass
		}
		r, w := io.Pipe()
		go func() {
			text := bufio.NewWriter(w)
			err := dump.WriteStore(text, problems, f, true)
			if errors.Is(err, term.ErrIntegrity) { // the dump's trailer reports the corruption
				err = nil
			}
			f.Close()
			_ = w.CloseWithError(errors.Join(err, text.Flush())) // always returns nil
		}()
		return r, nil
	}
}
