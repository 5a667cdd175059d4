package tlog

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// Names of the zero-filled files in the log directory, and of their temporary versions.
const (
	// reserveName is the file that is deleted to free space when the disk is full.
	reserveName = "reserve"
	reserveTemp = "reserve.tmp"
	// aheadName is the preallocated file that becomes the next segment.
	aheadName = "ahead"
	aheadTemp = "ahead.tmp"
)

// space tracks the zero-filled files.
type space struct {
	hasReserve bool // true if the reserve file exists
	hasAhead   bool // true if the preallocated next segment exists
}

// findZeroFiles records whether the reserve file and the preallocated next segment exist.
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

// hasFileOfSize reports whether name is listed in names and the file is non-empty and at least the
// given size.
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

// freeSpace lets Open proceed on a full disk by deleting stray segments, temporary files, the
// preallocated segment and the reserve file.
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
	return removeAll(l.d, l.opts.Dir, segmentName(chain.id.newest+1), aheadName, reserveName)
}

// zeroFile tracks the incremental creation of a zero-filled file.
type zeroFile struct {
	name, temp    string
	size, written int64
	slice         int64
	created       bool // true if the temporary file exists
}

// run writes and syncs the next chunk of zeros. After the last chunk, it renames the file to its
// final name and returns true.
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
	err = cmp.Or(err, f.Close())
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

// headroomSegments is the free space, in segments, that must remain after the reserve file or a
// preallocated segment is created. Without it, creating such a file could make the node reject
// updates for lack of space.
const headroomSegments = 4

// nextZeros sets up j to write the next chunk of a zero-filled file, and reports whether there is
// such work to do. The reserve file takes priority over the preallocated segment.
func (l *Log) nextZeros(j *MaintenanceJob) bool {
	u := &l.maintenance
	if u.zeros == nil {
		slice := l.opts.stepBytes(sliceBytes)
		leave := (headroomSegments - 1) * l.opts.TLogMaxSize
		switch {
		case l.opts.Reserve > 0 && !l.space.hasReserve:
			if l.hasSpace(l.opts.Reserve + leave) {
				u.zeros = &zeroFile{name: reserveName, temp: reserveTemp, size: l.opts.Reserve, slice: slice}
			}
		case l.opts.Preallocate > 0 && !l.space.hasAhead && !l.batchSizes.large:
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

// aheadBytes estimates the size of the next segment. If an entry limit is configured, segments may
// roll before they reach the maximum size, so the size of the last completed segment is used.
func (l *Log) aheadBytes() int64 {
	if n := len(l.segments); l.opts.TLogMaxEntries > 0 && n > 1 && !l.segments[n-2].superseded {
		return min(padded(l.segments[n-2].end), l.opts.TLogMaxSize)
	}
	return l.opts.TLogMaxSize
}

// finishZeros records that the reserve file or the preallocated segment has been created.
func (l *Log) finishZeros(kind MaintenanceKind) {
	l.maintenance.zeros = nil
	if kind == MaintenanceReserve {
		l.space.hasReserve = true
	} else {
		l.space.hasAhead = true
	}
}
