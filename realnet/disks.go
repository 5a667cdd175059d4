package realnet

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"time"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// A file of the log gets a sixteenth of its disk at most: the reserve, the file that is
// prepared and those that a restart needs take some of them each, and checkpoints need space
// beside them.
const (
	segmentsPerDisk = 16
	minDisk         = 64 << 20 // bytes with which a node can start
)

// segmentSize is at how many bytes a file of the log is full.
func (c *Config) segmentSize(log disk.Disk) (int64, error) {
	segment := c.TLogMaxSize
	orDefault64(&segment, replica.DefaultTLogMaxSize)
	_, _ = log.Free() // refreshes what spaceOn reports; after an error the size is unknown
	size := spaceOn(log).Size
	switch limit := int64(size) / segmentsPerDisk &^ 4095; {
	case size == 0 || limit >= segment:
		return segment, nil
	case size < minDisk:
		return 0, fmt.Errorf("realnet: the disk of the log has %d MiB, a node needs %d MiB at least: %w", size>>20, minDisk>>20, disk.ErrFull)
	default:
		c.Log.Info("the log has small files, for its disk is small", "node", c.Name, "disk_mib", size>>20, "file_mib", limit>>20)
		return limit, nil
	}
}

// diskSize is the size of the disk of log or store, whichever has less space; 0: not known.
func (s *Server) diskSize() uint64 {
	log, store := spaceOn(s.logDisk), spaceOn(s.storeDisk)
	if store.Size > 0 && store.Free < log.Free {
		return store.Size
	}
	return log.Size
}

// lostFile says which file somebody else has removed from under the node; "" if none. The
// node goes on: what the file held would be gone with its process.
func (s *Server) lostFile() string {
	for _, d := range []disk.Disk{s.logDisk, s.storeDisk} {
		if path := spaceOn(d).MissingFile; path != "" {
			return fmt.Sprintf("%s was removed or moved, or another disk is mounted there: what this node writes is lost when it stops. "+
				"Before you stop it, see that the others are well, or save the data: arakoon range --limit 0 -o plain", path)
		}
	}
	return ""
}

// watchFiles tells the node's log of a lost file, until the node ends.
func (s *Server) watchFiles() {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for told := ""; ; {
		select {
		case <-tick.C:
			now := s.lostFile()
			if now != "" && now != told {
				s.cfg.Log.Error("a file of this node is lost", "node", s.cfg.Name, "reason", now)
			}
			told = now
		case <-s.workers.ended:
			return
		}
	}
}

// resolve makes a directory relative to Home and follows symbolic links, so that equal directories
// compare equal.
func (c *Config) resolve(dir string) string {
	if !path.IsAbs(dir) {
		dir = path.Join(c.Home, dir)
	}
	if at, err := filepath.EvalSymlinks(dir); err == nil {
		return at
	}
	return dir // it is yet to be made
}

// tlxDir is where compressed segments lie.
func (c *Config) tlxDir() string { return c.resolve(cmp.Or(c.TLXDir, c.TLogDir)) }

// logDisk is where the log lives.
func (c *Config) logDisk() (disk.Disk, error) {
	if c.Disk != nil {
		return c.Disk, nil
	}
	log, err := osdisk.New(c.resolve(c.TLogDir))
	if err != nil {
		return nil, fmt.Errorf("realnet: log directory: %w", err)
	}
	if c.tlxDir() == c.resolve(c.TLogDir) {
		return log, nil
	}
	archive, err := osdisk.New(c.tlxDir())
	if err != nil {
		return nil, fmt.Errorf("realnet: directory of compressed segments: %w", err)
	}
	return &splitDisk{log, archive}, nil
}

// openStoreDisk is where the store lives, and the lock on its directory.
func (c *Config) openStoreDisk() (d disk.Disk, lock disk.Unlocker, err error) {
	d = c.Disk
	if d == nil {
		if d, err = osdisk.New(c.resolve(c.StoreDir)); err != nil {
			return nil, nil, fmt.Errorf("realnet: directory of the store: %w", err)
		}
	}
	lock, err = d.Lock(".")
	return d, lock, err
}

// storeSharesLogDir says that the store's directory is one that the log locks.
func (c *Config) storeSharesLogDir() bool {
	dir := c.resolve(c.StoreDir)
	return c.Disk != nil || dir == c.resolve(c.TLogDir) || dir == c.tlxDir()
}

// spaceReporter is a disk that remembers its size and free space.
type spaceReporter interface{ Space() osdisk.Space }

var _ spaceReporter = (*osdisk.Disk)(nil)

// spaceOn returns the last known size and free space of a disk, or zero if it reports none.
func spaceOn(d disk.Disk) osdisk.Space {
	switch d := d.(type) {
	case *splitDisk:
		return spaceOn(d.log)
	case spaceReporter:
		return d.Space()
	default:
		return osdisk.Space{}
	}
}
