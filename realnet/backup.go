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
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

// Backup writes a checkpoint, copies it to a compact and verified store file, and returns that file
// for reading; closing the reader removes it. It waits while maxBackups are running, and gives up when
// cancel is closed.
func (s *Server) Backup(cancel <-chan struct{}) (size int64, from io.ReadCloser, err error) {
	if err := s.backups.begin(cancel, backupWait); err != nil {
		return 0, nil, err
	}
	c, err := s.copyStore(cancel)
	if err != nil {
		s.backups.end()
		return 0, nil, err
	}
	return c.size, c, nil
}

// copyStore makes a copy for a backup that has its turn.
func (s *Server) copyStore(cancel <-chan struct{}) (*storeCopy, error) {
	e, size, err := s.exportStore(cancel)
	if err != nil {
		return nil, err
	}
	defer e.Close()
	if err := s.backups.checkSpace(size); err != nil {
		return nil, err
	}
	path := fmt.Sprintf("%s%s%d", s.cfg.StoreFile, backupInfix, s.backups.number.Add(1))
	err = kvstore.Copy{Disk: s.storeDisk, Path: path, BeforeChunk: func(bytes int) error {
		return errors.Join(goneErr(cancel), s.backups.checkSpace(int64(bytes))) // others take space too
	}}.Build(e)
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	return openCopy(s.backups, path)
}

// exportStore writes a checkpoint and opens it. size is about the bytes of a copy.
func (s *Server) exportStore(cancel <-chan struct{}) (e core.Export, size int64, err error) {
	written := make(chan error, 1)
	s.Checkpoint(func(err error) { written <- err })
	select {
	case err = <-written:
	case <-cancel:
		err = native.ErrStopped
	}
	if err != nil {
		return nil, 0, err
	}
	var opened core.Export // the loop may set it after a cancel
	var bytes int64
	err = s.onLoop(cancel, func() {
		file := &s.loop.sample.Load().Store.Tree
		opened = s.store.Export()
		bytes = file.FileBytes - int64(file.FreePages)*tree.PageSize
	})
	if err != nil {
		return nil, 0, err
	}
	if opened == nil {
		return nil, 0, errors.New("there is no checkpoint yet")
	}
	return opened, bytes, nil
}

// goneErr returns an error once cancel is closed.
func goneErr(cancel <-chan struct{}) error {
	select {
	case <-cancel:
		return errors.New("the client has gone")
	default:
		return nil
	}
}

// storeCopy is a backup that is being read.
type storeCopy struct {
	disk.File
	backups      *backups
	path         string
	began        time.Time // being read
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

// Close removes the copy.
func (c *storeCopy) Close() error {
	defer c.backups.end()
	return errors.Join(c.File.Close(), c.backups.disk.Remove(c.path))
}

// backupInfix is in the names of copies.
const backupInfix = ".backup-"

// removeCopies removes what a crash left of backups.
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

// Bounds of the copies of the store that are made for backups.
const (
	maxBackups    = 2                // at a time; the next client waits
	backupWait    = time.Minute      // for so long
	backupReserve = 512 << 20        // bytes that they leave free, but not more than half of what there was
	minBackupRate = 1 << 20          // bytes per second that a client takes at least, while another one waits
	backupGrace   = 10 * time.Second // before that counts
)

var (
	errManyBackups = &command.Error{Code: command.CodeMaxConnections,
		Message: fmt.Sprintf("%d backups of this node are under way: try again later, or another node", maxBackups)}
	errSlowBackup = errors.New("its client takes too little at a time, and another one waits for its backup")
)

// backups limits the running backups of a node: their number, and the disk space of their copies
// together.
type backups struct {
	disk    disk.Disk
	slots   chan struct{} // as many as may be under way
	waiting atomic.Int32  // clients that wait for a turn
	number  atomic.Uint64 // of the newest copy; it is in its name

	mu      sync.Mutex
	running int
	reserve uint64 // bytes that stay free; set by the first of those under way
}

func newBackups(d disk.Disk) *backups {
	return &backups{disk: d, slots: make(chan struct{}, maxBackups)}
}

// begin waits for a slot, until cancel is closed or wait has passed.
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

// end frees the slot, after the copy has been removed.
func (b *backups) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running--
	if b.running == 0 {
		b.reserve = 0
	}
	<-b.slots
}

// checkSpace returns an error if writing more bytes would eat into the reserve.
func (b *backups) checkSpace(more int64) error {
	free, err := b.disk.Free()
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.reserve == 0 {
		b.reserve = min(backupReserve, free/2)
	}
	if free < b.reserve || int64(min(free-b.reserve, math.MaxInt64)) < more {
		return fmt.Errorf("the disk has no room for a copy of the store: %d MiB are free, the copy takes %d, and %d must stay free",
			free>>20, more>>20, b.reserve>>20)
	}
	return nil
}

// tooSlow reports whether a client that has taken so many bytes since began holds up another
// one.
func (b *backups) tooSlow(taken int64, began time.Time) bool {
	d := time.Since(began)
	return b.waiting.Load() > 0 && d > backupGrace && float64(taken) < minBackupRate*d.Seconds()
}
