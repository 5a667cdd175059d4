package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/internal/destination"
)

// Bucket is an archive.Bucket on real storage. Its methods are safe for concurrent use, but those
// of a single reader or writer are not.
type Bucket interface {
	archive.Bucket
	// Close is like Interrupt, but all later calls fail too.
	Close()
}

// Open returns the bucket at location, which is a directory or an s3:// URL (see
// destination.Parse). It does not access the storage, and fails only if the location or an
// environment variable is invalid.
//
// Neither the directory nor the S3 bucket is ever created, because that would hide a missing mount
// or a misspelled name. If it does not exist, calls fail with an error other than
// archive.ErrNotFound.
//
// A node passes its data directories as dataDirs. Nothing is then written to a directory that
// overlaps one of them, and more free space is left on a file system that holds one of them.
func Open(location string, dataDirs ...string) (Bucket, error) {
	d, err := destination.Parse(location)
	if err != nil {
		return nil, fmt.Errorf("invalid backup location: %w", err)
	}
	if d.Directory != "" {
		return newBucket(newDirectory(d.Directory, dataDirs), directoryStall), nil
	}
	s, err := newS3(d)
	if err != nil {
		return nil, err
	}
	return newBucket(s, s3Stall), nil
}

// A driver performs blocking operations on one kind of storage. An operation that takes long must
// call reportProgress.
type driver interface {
	// create prepares an upload without accessing the storage.
	create(name string) upload
	// read returns up to size bytes of an object. A shorter result means that the object ends.
	read(ctx context.Context, name string, offset, size int64) ([]byte, error)
	// list returns the objects whose names start with prefix, in any order.
	list(ctx context.Context, prefix string) ([]archive.Object, error)
	delete(ctx context.Context, name string) error
}

// An upload is an object that is being written. Its methods are never called concurrently, except
// that abort may overlap an abandoned call.
type upload interface {
	append(ctx context.Context, part []byte) error
	// commit appends the last part, which may be empty, and makes the object visible and durable.
	commit(ctx context.Context, part []byte) error
	// abort releases the storage of an upload that has not been committed.
	abort(ctx context.Context)
}

const (
	// firstRead is the size of the first read from an object. It is small, because many callers
	// need only a header.
	firstRead = 256 << 10
	// partBytes is the size of later reads, and of the parts of an upload.
	partBytes = 8 << 20
	// partsPerSize is the number of parts after which their size doubles. S3 allows 10,000 parts,
	// which then hold 484 GiB.
	partsPerSize = 2000
	// abortWait is how long Abort waits for its cleanup, which then continues in the background.
	abortWait = 250 * time.Millisecond
)

type bucket struct {
	*caller
	driver driver
}

func newBucket(d driver, stall time.Duration) *bucket {
	return &bucket{caller: newCaller(stall), driver: d}
}

// reserved reports whether name is hidden from the users of a bucket.
func reserved(name string) bool {
	return strings.HasPrefix(name, ".") || strings.Contains(name, "/.")
}

func checkName(name string) error {
	if !fs.ValidPath(name) || reserved(name) {
		return fmt.Errorf("%q is not a valid object name", name)
	}
	return nil
}

func (b *bucket) Create(name string) (archive.Writer, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	return &writer{bucket: b, ctx: b.context(), name: name, upload: b.driver.create(name)}, nil
}

func (b *bucket) Open(name string) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	r := &reader{bucket: b, ctx: b.context(), name: name}
	if err := r.fetch(firstRead); err != nil {
		return nil, err
	}
	return r, nil
}

func (b *bucket) List(prefix string) ([]archive.Object, error) {
	if reserved(prefix) {
		return nil, nil
	}
	objects, err := repeat(b.context(), b.caller, func(ctx context.Context) ([]archive.Object, error) {
		return b.driver.list(ctx, prefix)
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list the backup destination: %w", err)
	}
	objects = slices.DeleteFunc(objects, func(o archive.Object) bool { return reserved(o.Name) })
	slices.SortFunc(objects, func(a, b archive.Object) int { return strings.Compare(a.Name, b.Name) })
	return objects, nil
}

func (b *bucket) Delete(name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	err := b.do(b.context(), func(ctx context.Context) error { return b.driver.delete(ctx, name) })
	if err != nil {
		return fmt.Errorf("cannot delete %s: %w", name, err)
	}
	return nil
}

type reader struct {
	bucket *bucket
	ctx    context.Context
	name   string
	offset int64  // of the next fetch
	data   []byte // fetched, but not yet returned
	err    error  // returned after data
}

func (r *reader) fetch(size int64) error {
	offset := r.offset
	data, err := repeat(r.ctx, r.bucket.caller, func(ctx context.Context) ([]byte, error) {
		return r.bucket.driver.read(ctx, r.name, offset, size)
	})
	if err != nil {
		r.err = fmt.Errorf("cannot read %s: %w", r.name, err)
		return r.err
	}
	r.data = data
	r.offset += int64(len(data))
	if int64(len(data)) < size {
		r.err = io.EOF
	}
	return nil
}

func (r *reader) Read(p []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, fmt.Errorf("cannot read %s: %w", r.name, context.Cause(r.ctx))
	}
	for len(r.data) == 0 {
		if r.err != nil {
			return 0, r.err
		}
		if err := r.fetch(partBytes); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.data)
	r.data = r.data[n:]
	return n, nil
}

func (r *reader) Close() error {
	r.data = nil
	r.err = fs.ErrClosed
	return nil
}

var errFinished = errors.New("the object has already been committed or aborted")

type writer struct {
	bucket *bucket
	ctx    context.Context
	name   string
	upload upload // nil after Commit or Abort
	part   []byte // written, but not yet uploaded
	parts  int    // number of uploaded parts
	// err is the first failure. The writer is not used afterwards, because an abandoned operation
	// may still be reading part.
	err error
}

func (w *writer) Write(p []byte) (int, error) {
	written := 0
	for w.check() == nil && written < len(p) {
		size := partBytes << (w.parts / partsPerSize)
		if len(w.part) == size {
			w.send(w.upload.append)
			continue
		}
		n := min(len(p)-written, size-len(w.part))
		w.part = append(w.part, p[written:written+n]...)
		written += n
	}
	return written, w.err
}

// check records an interruption, and returns the first failure.
func (w *writer) check() error {
	if w.err == nil && w.ctx.Err() != nil {
		w.err = fmt.Errorf("cannot write %s: %w", w.name, context.Cause(w.ctx))
	}
	return w.err
}

// send passes the buffered part to an operation of the upload.
func (w *writer) send(operation func(context.Context, []byte) error) {
	part := w.part
	err := w.bucket.do(w.ctx, func(ctx context.Context) error { return operation(ctx, part) })
	if err != nil {
		w.err = fmt.Errorf("cannot write %s: %w", w.name, err)
		return
	}
	w.part = w.part[:0]
	w.parts++
}

func (w *writer) Commit() error {
	if w.check() == nil {
		w.send(w.upload.commit)
	}
	if w.err != nil {
		w.Abort()
		return w.err
	}
	w.upload = nil
	w.part = nil
	w.err = errFinished
	return nil
}

func (w *writer) Abort() {
	upload := w.upload
	if upload == nil {
		return
	}
	w.upload = nil
	w.part = nil
	if w.err == nil {
		w.err = errFinished
	}
	// The cleanup must also run after an interruption. If it fails, a later upload removes the
	// remains.
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = w.bucket.do(context.Background(), func(ctx context.Context) error {
			upload.abort(ctx)
			return nil
		})
	}()
	select {
	case <-done:
	case <-time.After(abortWait):
	}
}
