package server

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// A log segment may use at most one sixteenth of its disk. The disk must also hold the emergency
// space reserve, preallocated segments, the segments to replay after a restart, and checkpoints.
const (
	segmentsPerDisk = 16
	minDisk         = 64 << 20 // minimum size of the log disk, in bytes
)

// segmentSize returns the maximum size of a log segment in bytes, reducing the configured value if
// the disk is small. It returns an error if the disk is too small.
func (c *Config) segmentSize(log disk.Disk) (int64, error) {
	segment := c.TLogMaxSize
	// Refresh the cached values that spaceOn returns. If this fails, the disk size is treated as
	// unknown.
	_, _ = log.Free()
	size := spaceOn(log).Size
	switch limit := int64(size) / segmentsPerDisk &^ 4095; {
	case size == 0 || limit >= segment:
		return segment, nil
	case size < minDisk:
		return 0, fmt.Errorf("realnet: the log disk has %d MiB, but a node needs at least %d MiB: %w", size>>20, minDisk>>20, disk.ErrFull)
	default:
		c.Log.Info("reduced the log file size because the disk is small", "node", c.Name, "disk_mib", size>>20, "file_mib", limit>>20)
		return limit, nil
	}
}

// diskSize returns the total size of the log disk or the store disk, whichever has less free space,
// or 0 if the size is unknown.
func (s *Server) diskSize() uint64 {
	log, store := spaceOn(s.logDisk), spaceOn(s.storeDisk)
	if store.Size > 0 && store.Free < log.Free {
		return store.Size
	}
	return log.Size
}

// resolve interprets dir relative to Home and follows symbolic links, so that different paths to
// the same directory compare equal.
func (c *Config) resolve(dir string) string {
	if !path.IsAbs(dir) {
		dir = path.Join(c.Home, dir)
	}
	if at, err := filepath.EvalSymlinks(dir); err == nil {
		return at
	}
	return dir // the directory may not exist yet
}

// tlxDir returns the directory for compressed log segments.
func (c *Config) tlxDir() string { return c.resolve(cmp.Or(c.TLXDir, c.TLogDir)) }

// logDisk opens the Disk that holds the log.
func (c *Config) logDisk() (disk.Disk, error) {
	if c.Disk != nil {
		return c.Disk, nil
	}
	log, err := osdisk.NewUncached(c.resolve(c.TLogDir))
	if err != nil {
		return nil, fmt.Errorf("realnet: cannot open the log directory: %w", err)
	}
	if c.tlxDir() == c.resolve(c.TLogDir) {
		return log, nil
	}
	archive, err := osdisk.NewUncached(c.tlxDir())
	if err != nil {
		return nil, fmt.Errorf("realnet: cannot open the directory for compressed segments: %w", err)
	}
	return &splitDisk{log, archive}, nil
}

// openStoreDisk opens the Disk that holds the store file.
func (c *Config) openStoreDisk() (disk.Disk, error) {
	if c.Disk != nil {
		return c.Disk, nil
	}
	d, err := osdisk.New(c.resolve(c.StoreDir))
	if err != nil {
		return nil, fmt.Errorf("realnet: cannot open the store directory: %w", err)
	}
	return d, nil
}

// storeSharesLogDir reports whether the store file is in a directory that the log also locks.
func (c *Config) storeSharesLogDir() bool {
	dir := c.resolve(c.StoreDir)
	return c.Disk != nil || dir == c.resolve(c.TLogDir) || dir == c.tlxDir()
}

// spaceReporter is implemented by disks that cache their size and free space.
type spaceReporter interface{ Space() osdisk.Space }

var _ spaceReporter = (*osdisk.Disk)(nil)

// spaceOn returns the last known size and free space of a disk, or the zero value if the disk does
// not report them.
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
