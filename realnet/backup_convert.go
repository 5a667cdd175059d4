package realnet

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

var errManyConversions = &command.Error{Code: command.CodeMaxConnections,
	Message: "this node is still building another snapshot: try again later or use another node"}

// ConvertBackup implements backend.Node.
func (s *Server) ConvertBackup(atLeast core.Instance, cancel <-chan struct{}, convert backend.Converter) (size int64, from io.ReadCloser, err error) {
	// Wait for the turn before the slot, so that a queue of conversions leaves a slot to other backups.
	if err := s.backups.beginConversion(cancel, backupWait); err != nil {
		return 0, nil, err
	}
	defer s.backups.endConversion()
	if err := s.backups.begin(cancel, backupWait); err != nil {
		return 0, nil, err
	}
	defer func() {
		if err != nil {
			s.backups.end()
		}
	}()
	checkpoint, err := s.openCheckpoint(replica.BackupRequest{AtLeast: atLeast}, cancel)
	if err != nil {
		return 0, nil, err
	}
	defer checkpoint.Close()
	space := scratch{server: s, cancel: cancel}
	file, err := convert(checkpoint, space)
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		err = fmt.Errorf("%w: %w", backend.ErrNoSpace, err)
	}
	if err != nil {
		return 0, nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return 0, nil, errors.Join(err, file.Close())
	}
	return info.Size(), &convertedBackup{scratch: space, file: file, began: time.Now()}, nil
}

// beginConversion waits until no other conversion is running. It fails if cancel is closed or wait
// has passed.
func (b *backups) beginConversion(cancel <-chan struct{}, wait time.Duration) error {
	select {
	case b.converting <- struct{}{}:
		return nil
	case <-time.After(wait):
		return errManyConversions
	case <-cancel:
		return native.ErrStopped
	}
}

func (b *backups) endConversion() { <-b.converting }

// scratch implements backend.Scratch in the store directory. Its user must hold a backup slot.
type scratch struct {
	server *Server
	cancel <-chan struct{}
}

// Create implements backend.Scratch. It removes the name of the file at once, so that the space is
// freed even if the process is killed. If that happens in between, removeCopies finds the empty file.
func (s scratch) Create() (*os.File, error) {
	cfg := &s.server.cfg
	path := filepath.Join(cfg.resolve(cfg.StoreDir), s.server.nextCopyName())
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(path); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// Reserve implements backend.Scratch. On a small disk, the node may need more than the reserve of
// all backups in order to accept updates.
func (s scratch) Reserve(bytes int64) error {
	if err := errIfCanceled(s.cancel); err != nil {
		return err
	}
	return s.server.backups.checkSpaceAbove(s.server.Status().DiskNeeded, bytes)
}

// convertedBackup is an io.ReadCloser for the result of a conversion.
type convertedBackup struct {
	scratch scratch
	file    *os.File
	began   time.Time
	offset  int64
}

// Read implements io.Reader. It fails if the node needs the space that the file occupies.
func (c *convertedBackup) Read(p []byte) (int, error) {
	if c.scratch.server.backups.tooSlow(c.offset, c.began) {
		return 0, errSlowBackup
	}
	if err := c.scratch.Reserve(0); err != nil {
		return 0, err
	}
	n, err := c.file.ReadAt(p, c.offset)
	c.offset += int64(n)
	return n, err
}

// Close frees the file and releases the backup slot.
func (c *convertedBackup) Close() error {
	defer c.scratch.server.backups.end()
	return c.file.Close()
}
