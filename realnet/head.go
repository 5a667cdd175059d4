package realnet

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/native"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// HeadFile is the name of the copy of a checkpoint that a collapse leaves in Config.HeadDir, where
// Arakoon's scripts look for it. A running node never reads it; one that has no store starts from it.
// Of a witness it is the store itself.
const HeadFile = "head.db"

// errNoSpace ends a copy that would take the space that log and store may need.
var errNoSpace = errors.New("it must leave half of what is free on its disk, and space for some files of the log")

// headSpareSegments is how many files of the log must fit beside head.db, so that no update is refused for it.
const headSpareSegments = 4

// keepsHead reports whether the node has a head.db beside its store.
func (c *Config) keepsHead() bool { return c.HeadDir != "" && c.StoreFile != HeadFile }

func (c *Config) headPath() string { return filepath.Join(c.resolve(c.HeadDir), HeadFile) }

// WriteHead replaces head.db by a copy of a new checkpoint, one at a time, and tells which part of it
// is done. Where the disk lacks room it only says so in the log: a collapse is to free space.
func (s *Server) WriteHead(cancel <-chan struct{}, progress func(part float64)) error {
	if !s.cfg.keepsHead() {
		return nil
	}
	select {
	case s.headTurn <- struct{}{}:
		defer func() { <-s.headTurn }()
	case <-cancel:
		return native.ErrStopped
	}
	err := s.writeHead(cancel, progress)
	if errors.Is(err, errNoSpace) || errors.Is(err, disk.ErrFull) {
		s.cfg.Log.Warn("head.db is left out for lack of room; the node doesn't need it", "node", s.cfg.Name, "file", s.cfg.headPath(), "reason", err)
		return nil
	}
	return err
}

func (s *Server) writeHead(cancel <-chan struct{}, progress func(part float64)) error {
	d := s.headDisk
	e, size, err := s.exportStore(cancel)
	if err != nil {
		return err
	}
	defer e.Close()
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
		return goneErr(cancel)
	}}.Build(e)
}

// pause waits for d, or until cancel is closed.
func pause(cancel <-chan struct{}, d time.Duration) {
	select {
	case <-time.After(d):
	case <-cancel:
	}
}

// setForeignHeadAside keeps a head.db that is none of ours: it may be all that is left of an older
// cluster.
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
	_ = f.Close() // it was only read
	if err != nil && err != io.EOF || tree.HasMagic(begin) {
		return err
	}
	return s.setHeadAside(d, "it is no file of this server")
}

// setHeadAside renames head.db to the first head.db.old-N that is free.
func (s *Server) setHeadAside(d disk.Disk, why string) error {
	names, err := d.List(".")
	if err != nil || !slices.Contains(names, HeadFile) {
		return err
	}
	aside := HeadFile
	for k := 1; slices.Contains(names, aside); k++ {
		aside = fmt.Sprintf("%s.old-%d", HeadFile, k)
	}
	s.cfg.Log.Warn("an old head.db is moved aside; remove it if you don't need it", "node", s.cfg.Name, "reason", why, "new_name", aside)
	return errors.Join(d.Rename(HeadFile, aside), d.SyncDir("."))
}

// prepareStore opens the directory of head.db, deals with one that has outlived the node's home, and reports
// whether the store was made from it. The store's directory must be locked.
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
	hasLog, _ := tlog.Exists(s.logDisk, ".") // an error shows when it is opened
	switch err := s.copyHeadToStore(); {
	case err == nil:
		c.Log.Warn("there was no store, so it was made from head.db", "node", c.Name, "file", c.headPath())
		return true, nil
	case errors.Is(err, tree.ErrOCaml) && !hasLog: // an empty store in its place would look like lost data
		return false, err
	case !errors.Is(err, disk.ErrNotExist):
		c.Log.Warn("there is no store, and head.db can't take its place: the state must come from the log or from other nodes",
			"node", c.Name, "file", c.headPath(), "reason", err)
	}
	return false, nil
}

// dropOldWitnessStore lets a witness whose home was wiped begin anew. Its store lies elsewhere, and
// may be of a cluster that is gone.
func (s *Server) dropOldWitnessStore() error {
	if exists, err := tlog.Exists(s.logDisk, "."); exists || err != nil {
		return err
	}
	return s.setHeadAside(s.storeDisk, "this witness has no log any more")
}

// copyHeadToStore makes the store from head.db, if a node wrote that. It is a checkpoint then like
// any store that has outlived its log, and is held against the cluster by the same rules. A backup
// lacks the users, and may have been edited.
func (s *Server) copyHeadToStore() error {
	head, err := kvstore.Open(kvstore.Options{Disk: s.headDisk, Path: HeadFile})
	if err != nil {
		return err
	}
	defer func() { _ = head.Close() }() // it was only read
	e := head.Export()
	if e == nil {
		return disk.ErrNotExist
	}
	defer e.Close()
	if head.Owner().IsZero() || head.Cluster().IsZero() {
		return errors.New("it is a backup, or doesn't say of which cluster it is")
	}
	return kvstore.Copy{Disk: s.storeDisk, Path: s.cfg.StoreFile, Owner: head.Owner()}.Build(e)
}

// undoStoreFromHead removes a store that was made from head.db for a start that failed, so that the
// operator has one file to think about.
func (s *Server) undoStoreFromHead(failure error) error {
	return errors.Join(fmt.Errorf("%w; the store in question is %s", failure, s.cfg.headPath()), s.storeDisk.Remove(s.cfg.StoreFile))
}
