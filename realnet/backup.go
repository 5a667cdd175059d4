package realnet

import (
	"errors"
	"fmt"
	"io"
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
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

// Backup returns a reader for a backup of a new checkpoint. A full backup is encoded while it is read.
// A store file is first written to a temporary file, which is removed when the reader is closed. If
// maxBackups backups are already running, Backup waits up to backupWait for one to finish. It fails if
// cancel is closed.
func (s *Server) Backup(req native.BackupRequest, cancel <-chan struct{}) (size int64, from io.ReadCloser, err error) {
	if err := s.backups.begin(cancel, backupWait); err != nil {
		return 0, nil, err
	}
	defer func() {
		if err != nil {
			s.backups.end()
		}
	}()
	checkpoint, err := s.openCheckpoint(req.BackupRequest, cancel)
	if err != nil {
		return 0, nil, err
	}
	if !req.StoreFile {
		from, err = s.streamBackup(checkpoint, !req.Confirm && req.AtLeast == 0)
		return 0, from, err
	}
	defer checkpoint.Close()
	c, err := s.copyStore(checkpoint, cancel)
	if err != nil {
		return 0, nil, err
	}
	return c.size, c, nil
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
	if err := s.mail.putTask(func(r *replica.Replica, now core.Time) { r.OpenBackup(now, req, tag) }); err != nil {
		return nil, err
	}
	var a replica.Response
	select {
	case a = <-responses:
	case <-cancel:
		if claimed.CompareAndSwap(false, true) {
			return nil, native.ErrStopped
		}
		a = <-responses
	}
	if a.Err != nil {
		return nil, a.Err
	}
	return a.Result.(*replica.Backup), nil
}

// backupStream is an io.ReadCloser that encodes a checkpoint as a full backup.
type backupStream struct {
	backups    *backups
	checkpoint *replica.Backup
	encoder    *archive.Encoder
	piece      []byte // encoded bytes that have not been read yet
	began      time.Time
	// taken is the approximate number of bytes read before compression. The compressed size would make
	// a fast client look slow if the data compresses well.
	taken int64
}

// streamBackup takes ownership of checkpoint. The caller must hold a backup slot.
func (s *Server) streamBackup(checkpoint *replica.Backup, stale bool) (io.ReadCloser, error) {
	now := time.Now()
	origin := archive.Origin{Genesis: checkpoint.Genesis, Node: s.cfg.Name, Taken: core.WallTimeOf(now), Stale: stale, Bytes: checkpoint.Bytes}
	encoder, err := archive.NewEncoder(checkpoint, origin)
	if err != nil {
		checkpoint.Close()
		return nil, err
	}
	return &backupStream{backups: s.backups, checkpoint: checkpoint, encoder: encoder, began: now}, nil
}

// Read implements io.Reader.
func (b *backupStream) Read(p []byte) (n int, err error) {
	if b.backups.tooSlow(b.taken, b.began) {
		return 0, errSlowBackup
	}
	if len(b.piece) == 0 {
		if b.piece, err = b.encoder.Next(); err != nil {
			return 0, err
		}
		b.taken += int64(max(len(b.piece), b.encoder.ChunkBytes))
	}
	n = copy(p, b.piece)
	b.piece = b.piece[n:]
	return n, nil
}

// Close releases the checkpoint and the backup slot.
func (b *backupStream) Close() error {
	b.checkpoint.Close()
	b.backups.end()
	return nil
}

// copyStore creates the temporary copy of a checkpoint. The caller must hold a backup slot.
func (s *Server) copyStore(checkpoint *replica.Backup, cancel <-chan struct{}) (*storeCopy, error) {
	if err := s.backups.checkSpace(checkpoint.Bytes); err != nil {
		return nil, err
	}
	path := s.nextCopyName()
	err := kvstore.Copy{Disk: s.storeDisk, Path: path, BeforeChunk: func(bytes int) error {
		// Check the free space before every chunk, because other writers share the disk.
		return errors.Join(errIfCanceled(cancel), s.backups.checkSpace(int64(bytes)))
	}}.Build(checkpoint)
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	return openCopy(s.backups, path)
}

// nextCopyName returns a new name for a temporary file in the store directory.
func (s *Server) nextCopyName() string {
	return fmt.Sprintf("%s%s%d", s.cfg.StoreFile, backupInfix, s.backups.number.Add(1))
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

// storeCopy is an io.ReadCloser for the temporary file of a backup.
type storeCopy struct {
	disk.File
	backups      *backups
	path         string
	began        time.Time // time at which the copy was opened for reading
	offset, size int64
}

func openCopy(b *backups, path string) (*storeCopy, error) {
	f, err := b.disk.Open(path)
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err != nil {
		return nil, errors.Join(err, f.Close(), b.disk.Remove(path))
	}
	return &storeCopy{File: f, backups: b, path: path, began: time.Now(), size: size}, nil
}

// Read implements io.Reader.
func (c *storeCopy) Read(p []byte) (int, error) {
	if c.backups.tooSlow(c.offset, c.began) {
		return 0, errSlowBackup
	}
	n, err := c.ReadAt(p[:min(int64(len(p)), c.size-c.offset)], c.offset)
	c.offset += int64(n)
	if n > 0 {
		return n, nil
	}
	if err == nil {
		err = io.EOF
	}
	return 0, err
}

// Close removes the temporary file and releases the backup slot.
func (c *storeCopy) Close() error {
	defer c.backups.end()
	return errors.Join(c.File.Close(), c.backups.disk.Remove(c.path))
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
	// backupReserve is the number of bytes that backups must leave free on the disk. The reserve is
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
	// converting is a semaphore that is held while ConvertBackup builds a file.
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
		return native.ErrStopped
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
// space below the reserve.
func (b *backups) checkSpace(more int64) error { return b.checkSpaceAbove(0, more) }

// checkSpaceAbove is like checkSpace with a reserve of at least floor bytes.
func (b *backups) checkSpaceAbove(floor uint64, more int64) error {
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
	return fmt.Sprintf("not enough disk space for a copy of the store: %d MiB are free, the copy needs %d MiB, and %d MiB must stay free",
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
