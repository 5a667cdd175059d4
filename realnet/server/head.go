package server

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// HeadFile is the name of the copy of the store that a log collapse writes to Config.HeadDir.
// Scripts written for the OCaml Arakoon expect the file there. A running node does not use its
// data, but a node without a store file restores from it at startup. On a witness, it is the store
// file itself.
const HeadFile = "head.db"

// errNoSpace aborts a copy that would use disk space that the log or the store may need.
var errNoSpace = errors.New("the copy would use more than half of the free disk space or leave too little for the log")

// headSpareSegments is the number of log segments that must still fit on the disk after head.db is
// written, so that writing it never causes updates to be rejected.
const headSpareSegments = 4

// keepsHead reports whether the node maintains a head.db in addition to its store file.
func (c *Config) keepsHead() bool { return c.HeadDir != "" && c.StoreFile != HeadFile }

func (c *Config) headPath() string { return filepath.Join(c.resolve(c.HeadDir), HeadFile) }

// WriteHead writes a checkpoint and replaces head.db with a copy of it, calling progress with the
// fraction completed. It does nothing if HeadDir is empty or head.db is the store file. Concurrent
// calls run one at a time. If there is not enough disk space, WriteHead logs a warning and returns
// nil, because a collapse must still be able to free space. For the same reason, the node does not
// have to reach a master. A node without a valid state keeps its old head.db, which may be the last
// copy of its data.
func (s *Server) WriteHead(cancel <-chan struct{}, progress func(part float64)) error {
	if !s.cfg.keepsHead() {
		return nil
	}
	select {
	case s.headLock <- struct{}{}:
		defer func() { <-s.headLock }()
	case <-cancel:
		return host.ErrStopped
	}
	err := s.writeHead(cancel, progress)
	if errors.Is(err, errNoSpace) || errors.Is(err, disk.ErrFull) {
		s.cfg.Log.Warn("skipped writing the optional head.db because of insufficient disk space", "node", s.cfg.Name, "file", s.cfg.headPath(), "reason", err)
		return nil
	}
	if errors.Is(err, replica.ErrNoBackupState) || errors.Is(err, replica.ErrUnconfirmed) {
		s.cfg.Log.Warn("skipped writing the optional head.db because the store is incomplete", "node", s.cfg.Name, "file", s.cfg.headPath(), "reason", err)
		return nil
	}
	return err
}

func (s *Server) writeHead(cancel <-chan struct{}, progress func(part float64)) error {
	d := s.headDisk
	e, err := s.openCheckpoint(replica.BackupRequest{}, cancel)
	if err != nil {
		return err
	}
	defer e.Close()
	// Remove a partial copy that a crash has left, because overwriting it would free its space all at once.
	if err := d.Remove(HeadFile + ".part"); err != nil && !errors.Is(err, disk.ErrNotExist) {
		return err
	}
	size := e.Bytes
	free, err := d.Free()
	if err != nil {
		return err
	}
	spare := max(free/2, headSpareSegments*uint64(s.segmentBytes))
	if s.Status().DiskLow || uint64(size)+spare > free {
		return errNoSpace
	}
	if err := s.setForeignHeadAside(d); err != nil {
		return err
	}
	copied := 0
	began := time.Now()
	return kvstore.Copy{Disk: d, Path: HeadFile, Owner: s.Status().Incarnation, BeforeChunk: func(bytes int) error {
		progress(float64(copied) / float64(max(size, 1)))
		copied += bytes
		pause(cancel, time.Duration(float64(time.Since(began))*s.cfg.HeadThrottling))
		began = time.Now()
		if left, err := d.Free(); err == nil && left < spare {
			return errNoSpace
		}
		return errIfCanceled(cancel)
	}}.Build(e)
}

// pause sleeps for d or until cancel is closed.
func pause(cancel <-chan struct{}, d time.Duration) {
	select {
	case <-time.After(d):
	case <-cancel:
	}
}

// setForeignHeadAside renames an existing head.db that was not written by this implementation,
// because it may be the only remaining copy of an older cluster's data.
func (s *Server) setForeignHeadAside(d disk.Disk) error {
	f, err := d.Open(HeadFile)
	if errors.Is(err, disk.ErrNotExist) {
		return nil
	}
	if err != nil {
		return s.setHeadAside(d, err.Error())
	}
	begin := make([]byte, 16)
	_, err = f.ReadAt(begin, 0)
	_ = f.Close() // the file was only read
	if err != nil && err != io.EOF || tree.HasMagic(begin) {
		return err
	}
	return s.setHeadAside(d, "the file was not written by this implementation of Arakoon")
}

// setHeadAside renames head.db to head.db.old-N, using the lowest unused N.
func (s *Server) setHeadAside(d disk.Disk, why string) error {
	names, err := d.List(".")
	if err != nil || !slices.Contains(names, HeadFile) {
		return err
	}
	aside := HeadFile
	for k := 1; slices.Contains(names, aside); k++ {
		aside = fmt.Sprintf("%s.old-%d", HeadFile, k)
	}
	s.cfg.Log.Warn("moving an old head.db aside: remove it if it is no longer needed", "node", s.cfg.Name, "reason", why, "new_name", aside)
	return errors.Join(d.Rename(HeadFile, aside), d.SyncDir("."))
}

// prepareStore opens the directory of head.db, the copy of the store that a log collapse writes. It
// also handles the case in which only that copy is left. It reports whether the store file was
// restored from head.db. The caller must hold the lock on the store directory.
func (s *Server) prepareStore() (fromHead bool, err error) {
	c := &s.cfg
	if c.StoreFile == HeadFile && c.resolve(c.StoreDir) != c.resolve("") {
		return false, s.dropOldWitnessStore()
	}
	if !c.keepsHead() {
		return false, nil
	}
	if s.headDisk, err = osdisk.New(c.resolve(c.HeadDir)); err != nil {
		return false, err
	}
	names, err := s.storeDisk.List(".")
	if err != nil || slices.Contains(names, c.StoreFile) {
		return false, err
	}
	hasLog, _ := tlog.Exists(s.logDisk, ".") // any error is reported when the log is opened
	switch err := s.copyHeadToStore(); {
	case err == nil:
		c.Log.Warn("restored the missing store file from head.db", "node", c.Name, "file", c.headPath())
		return true, nil
	case errors.Is(err, tree.ErrOCaml) && !hasLog: // starting with an empty store would look like data loss
		return false, err
	case !errors.Is(err, disk.ErrNotExist):
		c.Log.Warn("the store file is missing and cannot be restored from head.db: the state will be recovered from the log or from other nodes",
			"node", c.Name, "file", c.headPath(), "reason", err)
	}
	return false, nil
}

// dropOldWitnessStore moves a witness's store file aside if the witness has no log. The store file
// is kept outside the home directory, so it survives when an operator wipes that directory. The
// witness must then start from scratch, because the file may belong to a cluster that no longer
// exists.
func (s *Server) dropOldWitnessStore() error {
	if exists, err := tlog.Exists(s.logDisk, "."); exists || err != nil {
		return err
	}
	return s.setHeadAside(s.storeDisk, "this witness no longer has a log")
}

// copyHeadToStore creates the store file from head.db. The result is validated against the cluster
// in the same way as any other store file whose log was lost. The file must have been written by a
// node. A backup is rejected because it contains no users and may have been edited.
func (s *Server) copyHeadToStore() error {
	head, err := kvstore.Open(kvstore.Options{Disk: s.headDisk, Path: HeadFile})
	if err != nil {
		return err
	}
	defer func() { _ = head.Close() }() // the file was only read
	e := head.Export()
	if e == nil {
		return disk.ErrNotExist
	}
	defer e.Close()
	if head.Owner().IsZero() || head.Cluster().IsZero() {
		return errors.New("the file is a backup or does not record which cluster it belongs to")
	}
	return kvstore.Copy{Disk: s.storeDisk, Path: s.cfg.StoreFile, Owner: head.Owner()}.Build(e)
}

// undoStoreFromHead removes a store file that was restored from head.db during a failed startup, so
// that the operator has only one file to deal with. It returns the startup error, annotated with
// the path of head.db.
func (s *Server) undoStoreFromHead(failure error) error {
	return errors.Join(fmt.Errorf("%w (the store was restored from %s)", failure, s.cfg.headPath()), s.storeDisk.Remove(s.cfg.StoreFile))
}
