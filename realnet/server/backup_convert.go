package server

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
)

var errManyConversions = &command.Error{Code: command.CodeMaxConnections,
	Message: "this node is still preparing another snapshot: try again later or use another node"}

// ConvertBackup implements backend.Node.
func (s *Server) ConvertBackup(atLeast core.Instance, cancel <-chan struct{}, convert backend.Converter) (size int64, from io.ReadCloser, err error) {
	// Wait for the turn before the slot, so that a queue of conversions leaves a slot to other backups.
	if err := s.backups.beginConversion(cancel, backupWait); err != nil {
		return 0, nil, err
	}
	defer s.backups.endConversion()
	stream, err := s.beginBackup(replica.BackupRequest{AtLeast: atLeast}, cancel)
	if err != nil {
		return 0, nil, err
	}
	stream.scratch = &scratch{server: s, cancel: cancel}
	size, write, err := convert(stream.checkpoint, stream.scratch)
	if errors.Is(err, disk.ErrFull) {
		err = fmt.Errorf("%w: %w", backend.ErrNoSpace, err)
	}
	if err != nil {
		return 0, nil, errors.Join(err, stream.Close())
	}
	stream.encodeWith(write)
	return size, stream, nil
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
		return host.ErrStopped
	}
}

func (b *backups) endConversion() { <-b.converting }

// scratch implements backend.Scratch in the store directory. Its user must hold a backup slot.
type scratch struct {
	server *Server
	cancel <-chan struct{}
	files  []scratchFile
}

type scratchFile struct {
	disk.File
	name string
}

// Create implements backend.Scratch. If the process is killed, removeCopies finds the file.
func (s *scratch) Create() (backend.ScratchFile, error) {
	name := fmt.Sprintf("%s%s%d", s.server.cfg.StoreFile, backupInfix, s.server.backups.number.Add(1))
	file, err := s.server.storeDisk.Create(name)
	if err != nil {
		return nil, err
	}
	s.files = append(s.files, scratchFile{file, name})
	return file, nil
}

// Reserve implements backend.Scratch. On a small disk, the node may need more than the reserve of
// all backups in order to accept updates.
func (s *scratch) Reserve(bytes int64) error {
	if err := errIfCanceled(s.cancel); err != nil {
		return err
	}
	if bytes == 0 && len(s.files) == 0 {
		return nil
	}
	return s.server.backups.checkSpace(s.server.Status().DiskNeeded, bytes)
}

// checkStillFits returns an error if the node needs the space that the files occupy. s may be nil.
func (s *scratch) checkStillFits() error {
	if s == nil {
		return nil
	}
	return s.Reserve(0)
}

// removeAll closes and removes the files. s may be nil.
func (s *scratch) removeAll() (err error) {
	if s == nil {
		return nil
	}
	for _, f := range s.files {
		err = errors.Join(err, f.Close(), s.server.storeDisk.Remove(f.name))
	}
	return err
}
