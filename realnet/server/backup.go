package server

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/internal/ahead"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

// Backup returns a reader for a backup of a new checkpoint, and its size, which is 0 unless the format is
// native.StoreFile. The backup is encoded while it is read, and needs no disk space. If maxBackups backups
// are already running, Backup waits up to backupWait for one to finish. It fails if cancel is closed.
func (s *Server) Backup(req native.BackupRequest, cancel <-chan struct{}) (size int64, from io.ReadCloser, err error) {
	stream, err := s.beginBackup(req.BackupRequest, cancel)
	if err != nil {
		return 0, nil, err
	}
	switch req.Format {
	case native.FullBackup:
		err = s.encodeFullBackup(stream, !req.Confirm && req.AtLeast == 0)
	case native.StoreFileHeaderLast:
		stream.encodeStoreFileHeaderLast()
	case native.StoreFile:
		size, err = stream.encodeStoreFile(cancel)
	}
	if err != nil {
		return 0, nil, errors.Join(err, stream.Close())
	}
	return size, stream, nil
}

// beginBackup acquires a backup slot and opens a checkpoint. The caller must choose the encoding of the
// stream, and close it.
func (s *Server) beginBackup(req replica.BackupRequest, cancel <-chan struct{}) (*backupStream, error) {
	if err := s.backups.begin(cancel, backupWait); err != nil {
		return nil, err
	}
	checkpoint, err := s.openCheckpoint(req, cancel)
	if err != nil {
		s.backups.end()
		return nil, err
	}
	return &backupStream{backups: s.backups, checkpoint: checkpoint}, nil
}

// openCheckpoint writes a checkpoint that satisfies req, and opens it. The caller must close it.
func (s *Server) openCheckpoint(req replica.BackupRequest, cancel <-chan struct{}) (*replica.Backup, error) {
	responses := make(chan replica.Response, 1)
	var claimed atomic.Bool // set by the response or the cancellation, whichever is first
	tag := func(a replica.Response) {
		if claimed.CompareAndSwap(false, true) {
			responses <- a
		} else if a.Err == nil {
			a.Result.(*replica.Backup).Close()
		}
	}
	if err := s.host.Do(func(r *replica.Replica, now core.Time) { r.OpenBackup(now, req, tag) }); err != nil {
		return nil, err
	}
	var a replica.Response
	select {
	case a = <-responses:
	case <-cancel:
		if claimed.CompareAndSwap(false, true) {
			return nil, host.ErrStopped
		}
		a = <-responses
	}
	if a.Err != nil {
		return nil, a.Err
	}
	return a.Result.(*replica.Backup), nil
}

// backupStream is an io.ReadCloser that encodes a checkpoint while it is read. It holds a backup slot.
// Close must not be called during a Read.
type backupStream struct {
	backups    *backups
	checkpoint *replica.Backup
	scratch    *scratch // temporary files of the encoder, or nil

	// next resumes the encoder until it has written the next piece, and stop ends it.
	next  func() ([]byte, bool)
	stop  func()
	err   error  // result of the encoder
	piece []byte // encoded bytes that have not been read yet

	began time.Time
	// taken is the approximate number of bytes read before compression. The compressed size would make
	// a fast client look slow if the data compresses well.
	taken int64
}

var errBackupClosed = errors.New("the backup was closed")

// writerFunc implements io.Writer with a function.
type writerFunc func(p []byte) error

// Write implements io.Writer.
func (f writerFunc) Write(p []byte) (int, error) {
	if err := f(p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// encodeWith makes the stream return the bytes that encode writes. encode runs only during calls to Read.
func (b *backupStream) encodeWith(encode func(io.Writer) error) {
	b.began = time.Now()
	b.next, b.stop = iter.Pull(func(yield func([]byte) bool) {
		open := true
		b.err = encode(writerFunc(func(p []byte) error {
			open = open && yield(p)
			if !open {
				return errBackupClosed
			}
			return nil
		}))
		if errors.Is(b.err, io.EOF) {
			// The reader must not mistake a short read of the encoder for the end of the backup.
			b.err = fmt.Errorf("backup: %v", b.err)
		}
	})
}

// Read implements io.Reader.
func (b *backupStream) Read(p []byte) (n int, err error) {
	if b.backups.tooSlow(b.taken, b.began) {
		return 0, errSlowBackup
	}
	for len(b.piece) == 0 {
		if err := b.scratch.checkStillFits(); err != nil {
			return 0, err
		}
		piece, more := b.next()
		if !more {
			return 0, cmp.Or(b.err, io.EOF)
		}
		b.piece = piece
		b.taken += int64(len(piece))
	}
	n = copy(p, b.piece)
	b.piece = b.piece[n:]
	return n, nil
}

// Close releases the checkpoint, the temporary files and the backup slot.
func (b *backupStream) Close() error {
	defer b.backups.end()
	if b.stop != nil {
		b.stop()
	}
	b.checkpoint.Close()
	return b.scratch.removeAll()
}

// readAheadExport reads a checkpoint while its earlier chunks are compressed. It can be read only once, in order.
type readAheadExport struct {
	core.RevocableExport
	chunks *ahead.Reader
}

func (e *readAheadExport) start(chunkBytes int) {
	var last []byte
	begin, done := true, false
	e.chunks = ahead.Start(func() (chunk []byte, err error) {
		if done {
			return nil, io.EOF
		}
		chunk, last, done, err = e.RevocableExport.Read(last, begin, chunkBytes)
		begin = false
		if err == io.EOF {
			err = io.ErrUnexpectedEOF // a short read must not pass for the end of the checkpoint
		}
		return chunk, err
	})
}

// Read implements core.Export. The last chunk is empty.
func (e *readAheadExport) Read([]byte, bool, int) (chunk, last []byte, done bool, err error) {
	chunk, err = e.chunks.Next()
	if err == io.EOF {
		return kvstore.EmptyChunk(), nil, true, nil
	}
	return chunk, nil, false, err
}

func (s *Server) encodeFullBackup(b *backupStream, stale bool) error {
	origin := archive.Origin{Genesis: b.checkpoint.Genesis, Node: s.cfg.Name, Taken: core.WallTimeOf(time.Now()), Stale: stale, Bytes: b.checkpoint.Bytes}
	checkpoint := &readAheadExport{RevocableExport: b.checkpoint}
	encoder, err := archive.NewEncoder(checkpoint, origin)
	if err != nil {
		return err
	}
	b.encodeWith(func(w io.Writer) error {
		checkpoint.start(encoder.ChunkBytes)
		defer checkpoint.chunks.Stop()
		for {
			piece, err := encoder.Next()
			if err == io.EOF {
				return nil
			}
			if err != nil {
				return err
			}
			b.taken += int64(max(encoder.ChunkBytes-len(piece), 0))
			if _, err := w.Write(piece); err != nil {
				return err
			}
		}
	})
	return nil
}

func (b *backupStream) encodeStoreFileHeaderLast() {
	b.encodeWith(func(w io.Writer) error {
		header, err := kvstore.StreamBackup(b.checkpoint, w)
		if err == nil {
			_, err = w.Write(header)
		}
		return err
	})
}

// encodeStoreFile returns the size of the store file. The size and the header are known only once the
// whole file has been produced, so it is produced twice and discarded the first time.
func (b *backupStream) encodeStoreFile(cancel <-chan struct{}) (size int64, err error) {
	header, err := kvstore.StreamBackup(b.checkpoint, writerFunc(func(p []byte) error {
		size += int64(len(p))
		return errIfCanceled(cancel)
	}))
	if err != nil {
		return 0, fmt.Errorf("backup: %w", err)
	}
	b.encodeWith(func(w io.Writer) error {
		if _, err := w.Write(header); err != nil {
			return err
		}
		_, err := kvstore.StreamBackup(b.checkpoint, w)
		return err
	})
	return size + int64(len(header)), nil
}

// errIfCanceled returns an error if cancel is closed, and nil otherwise.
func errIfCanceled(cancel <-chan struct{}) error {
	select {
	case <-cancel:
		return errors.New("the client disconnected")
	default:
		return nil
	}
}

// backupInfix separates the store file name from the sequence number in the name of a temporary
// backup file.
const backupInfix = ".backup-"

// removeCopies removes temporary backup files left behind by a crash.
func removeCopies(d disk.Disk, storeFile string) error {
	names, err := d.List(".")
	if err != nil {
		return err
	}
	for _, name := range names {
		if strings.HasPrefix(name, storeFile+backupInfix) {
			if err := d.Remove(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// These constants limit the resources used by backups.
const (
	maxBackups = 2           // maximum number of concurrent backups
	backupWait = time.Minute // how long a client waits for a backup slot
	// backupReserve is the number of bytes that temporary files must leave free on the disk. It is
	// capped at half of the space that was free when the backups started.
	backupReserve = 512 << 20
	// minBackupRate is the minimum rate, in bytes per second, at which a client must read its
	// backup while another client is waiting for a slot.
	minBackupRate = 1 << 20
	backupGrace   = 10 * time.Second // time before minBackupRate is enforced
)

var (
	errManyBackups = &command.Error{Code: command.CodeMaxConnections,
		Message: fmt.Sprintf("%d backups of this node are already running: try again later or use another node", maxBackups)}
	errSlowBackup = errors.New("the client is reading too slowly while another client is waiting for a backup")
)

// backups limits the number of concurrent backups on a node and the total disk space used by their
// temporary files.
type backups struct {
	disk    disk.Disk
	slots   chan struct{} // semaphore with capacity maxBackups
	waiting atomic.Int32  // number of clients waiting for a slot
	number  atomic.Uint64 // sequence number of the most recent temporary file
	// converting is a semaphore that is held while ConvertBackup prepares a conversion.
	converting chan struct{}

	mu      sync.Mutex
	running int
	reserve uint64 // bytes to keep free, set by the first running backup
}

func newBackups(d disk.Disk) *backups {
	return &backups{disk: d, slots: make(chan struct{}, maxBackups), converting: make(chan struct{}, 1)}
}

// begin acquires a backup slot. It fails if cancel is closed or no slot becomes free within wait.
func (b *backups) begin(cancel <-chan struct{}, wait time.Duration) error {
	b.waiting.Add(1)
	defer b.waiting.Add(-1)
	late := time.NewTimer(wait)
	defer late.Stop()
	select {
	case b.slots <- struct{}{}:
		b.mu.Lock()
		defer b.mu.Unlock()
		b.running++
		return nil
	case <-late.C:
		return errManyBackups
	case <-cancel:
		return host.ErrStopped
	}
}

// end releases a backup slot. The temporary file must already have been removed.
func (b *backups) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running--
	if b.running == 0 {
		b.reserve = 0
	}
	<-b.slots
}

// checkSpace returns an error if writing the given number of additional bytes would reduce the free
// space below the reserve, or below floor.
func (b *backups) checkSpace(floor uint64, more int64) error {
	free, err := b.disk.Free()
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.reserve == 0 {
		b.reserve = min(backupReserve, free/2)
	}
	reserve := max(b.reserve, floor)
	if free < reserve || int64(min(free-reserve, math.MaxInt64)) < more {
		return &spaceError{free: free, more: more, reserve: reserve}
	}
	return nil
}

// spaceError reports that a temporary file does not fit on the disk. All fields are in bytes.
type spaceError struct {
	free, reserve uint64
	more          int64
}

// Error implements error.
func (e *spaceError) Error() string {
	return fmt.Sprintf("not enough disk space for a temporary file: %d MiB are free, the file needs %d MiB, and %d MiB must stay free",
		e.free>>20, e.more>>20, e.reserve>>20)
}

// Is makes the error match backend.ErrNoSpace.
func (*spaceError) Is(target error) bool { return target == backend.ErrNoSpace }

// tooSlow reports whether a backup download should be aborted because it is slower than
// minBackupRate while another client is waiting. taken is the number of bytes downloaded so far,
// and began is the start of the download.
func (b *backups) tooSlow(taken int64, began time.Time) bool {
	d := time.Since(began)
	return b.waiting.Load() > 0 && d > backupGrace && float64(taken) < minBackupRate*d.Seconds()
}
