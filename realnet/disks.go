package realnet

import (
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// A file of the log gets a sixteenth of its disk at most: the reserve, the file that is
// prepared and those that a restart needs take some of them each, and checkpoints need room
// beside them.
const (
	segmentsPerDisk = 16
	leastDisk       = 64 << 20 // bytes with which a node can start
)

// segment is at how many bytes a file of the log is full.
func (c *Config) segment(log disk.Disk) (int64, error) {
	segment := c.SegmentBytes
	orDefault64(&segment, replica.DefaultSegmentBytes)
	_, _ = log.Free() // has it look; after an error nothing is known
	size := roomOn(log).Size
	switch most := int64(size) / segmentsPerDisk &^ 4095; {
	case size == 0 || most >= segment:
		return segment, nil
	case size < leastDisk:
		return 0, fmt.Errorf("realnet: the disk of the log has %d MiB, a node needs %d MiB at least: %w", size>>20, leastDisk>>20, disk.ErrFull)
	default:
		c.Log.Info("the log has small files, for its disk is small", "node", c.Name, "disk_mib", size>>20, "file_mib", most>>20)
		return most, nil
	}
}

// diskSize is the size of the disk of log or store, whichever has less room; 0: not known.
func (s *Server) diskSize() uint64 {
	log, store := roomOn(s.logDisk), roomOn(s.storeDisk)
	if store.Size > 0 && store.Free < log.Free {
		return store.Size
	}
	return log.Size
}

// lostFile says which file somebody else has removed from under the node; "" if none. The
// node goes on: what the file held would be gone with its process.
func (s *Server) lostFile() string {
	for _, d := range []disk.Disk{s.logDisk, s.storeDisk} {
		if path := roomOn(d).Lost; path != "" {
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
