package tlog

import (
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// Files beside the segments. Both hold zeros and nothing else.
const (
	// reserveName is removed when the disk is full.
	reserveName = "reserve"
	reserveTemp = "reserve.tmp"
	// aheadName is the next segment, written ahead of use.
	aheadName = "ahead"
	aheadTemp = "ahead.tmp"
)

// space is what the log knows about free disk space.
type space struct {
	hasReserve bool // the file reserve exists
	hasAhead   bool // the file ahead exists
	full       bool
}

// writeFailed records that a write found no space, even without the reserve.
func (s *space) writeFailed() { s.full = true }

// writeSucceeded records that a batch was written. The disk counts as full until the reserve
// exists again.
func (s *space) writeSucceeded(releasedReserve bool, reserve int64) {
	switch {
	case releasedReserve:
		s.full = true
	case reserve <= 0 || s.hasReserve:
		s.full = false
	}
}

// unknownFree is what Space says when the disk doesn't tell.
const unknownFree = 1 << 62

// Space returns how many bytes the disk has left, whether the reserve exists, and whether the
// disk counts as full. It does from a write that found no space until the reserve exists again,
// or, if none is configured, until a write succeeds.
func (l *Log) Space() (free uint64, reserve, full bool) {
	free, err := l.d.Free()
	if err != nil {
		free = unknownFree
	}
	return free, l.space.hasReserve, l.space.full
}

// findZeroFiles checks whether the files reserve and ahead exist.
func (l *Log) findZeroFiles(names []string) error {
	var err error
	if l.space.hasReserve, err = l.hasFileOfSize(names, reserveName, l.opts.Reserve); err != nil {
		return err
	}
	if l.opts.Preallocate > 0 {
		l.space.hasAhead, err = l.hasFileOfSize(names, aheadName, pageBytes)
	}
	return err
}

// hasFileOfSize reports whether a file has at least so many bytes.
func (l *Log) hasFileOfSize(names []string, name string, bytes int64) (bool, error) {
	if !slices.Contains(names, name) {
		return false, nil
	}
	f, err := l.d.Open(join(l.opts.Dir, name))
	if err != nil {
		return false, err
	}
	defer closeQuietly(f)
	size, err := f.Size()
	return size >= max(bytes, 1), err
}

// freeSpace removes whatever doesn't count, and the reserve, so that a start can go
// on although the disk is full.
func (l *Log) freeSpace(chain *segmentChain, names []string) error {
	if l.w.file != nil {
		closeQuietly(l.w.file)
		l.w.file = nil
	}
	names = slices.DeleteFunc(slices.Clone(names), chain.removedOnlyByManifest)
	if _, err := chain.removeStrays(names, chain.id.newest); err != nil {
		return err
	}
	l.space.hasReserve = false
	l.space.hasAhead = false
	l.space.full = true
	for _, name := range []string{segmentName(chain.id.newest + 1), aheadName, reserveName} {
		err := l.d.Remove(join(l.opts.Dir, name))
		if err != nil && !errors.Is(err, disk.ErrNotExist) {
			return err
		}
	}
	return nil
}

// zeroFile is a file of zeros that is being made, a slice at a time.
type zeroFile struct {
	name, temp    string
	size, written int64
	slice         int64
	created       bool // the temporary file exists
}

// run writes a slice; done when the file is in place.
func (z *zeroFile) run(d disk.Disk, dir string) (done bool, err error) {
	f, err := z.open(d, dir)
	if err != nil {
		return false, err
	}
	for goal := min(z.written+z.slice, z.size); z.written < goal && err == nil; {
		n := min(goal-z.written, int64(len(zeros)))
		if _, err = f.WriteAt(zeros[:n], z.written); err == nil {
			z.written += n
		}
	}
	if err == nil {
		err = failedSync(f.Sync())
	}
	if err2 := f.Close(); err == nil {
		err = err2
	}
	if err != nil || z.written < z.size {
		return false, err
	}
	if err := d.Rename(join(dir, z.temp), join(dir, z.name)); err != nil {
		return false, err
	}
	return true, failedSync(d.SyncDir(dir))
}

func (z *zeroFile) open(d disk.Disk, dir string) (disk.File, error) {
	if z.created {
		return d.Open(join(dir, z.temp))
	}
	f, err := d.Create(join(dir, z.temp))
	z.created = err == nil
	return f, err
}

// leaveSegments is how much space, in segments, a new file of zeros must leave free, so that it
// never causes updates to be refused.
const leaveSegments = 4

// nextZeros plans the next slice of the reserve, and then of the next segment.
func (l *Log) nextZeros(j *MaintenanceJob) bool {
	u := &l.upkeep
	if u.zeros == nil {
		slice := l.opts.stepBytes(sliceBytes)
		leave := (leaveSegments - 1) * l.opts.TLogMaxSize
		switch {
		case l.opts.Reserve > 0 && !l.space.hasReserve:
			if l.hasSpace(l.opts.Reserve + leave) {
				u.zeros = &zeroFile{name: reserveName, temp: reserveTemp, size: l.opts.Reserve, slice: slice}
			}
		case l.opts.Preallocate > 0 && !l.space.hasAhead:
			if size := l.aheadBytes(); l.hasSpace(size + leave) {
				u.zeros = &zeroFile{name: aheadName, temp: aheadTemp, size: size, slice: slice}
			}
		}
	}
	if u.zeros == nil {
		return false
	}
	j.kind = MaintenancePreallocate
	j.zeros = u.zeros
	if u.zeros.name == reserveName {
		j.kind = MaintenanceReserve
	}
	return true
}

// aheadBytes returns how long the next segment will be, about: segments that roll by
// entries stay shorter than they may.
func (l *Log) aheadBytes() int64 {
	if n := len(l.segments); l.opts.TLogMaxEntries > 0 && n > 1 && !l.segments[n-2].superseded {
		return min(padded(l.segments[n-2].end), l.opts.TLogMaxSize)
	}
	return l.opts.TLogMaxSize
}

// finishZeros records that a file of zeros is complete.
func (l *Log) finishZeros(kind MaintenanceKind) {
	l.upkeep.zeros = nil
	if kind == MaintenanceReserve {
		l.space.hasReserve = true
		l.space.full = false
	} else {
		l.space.hasAhead = true
	}
}
