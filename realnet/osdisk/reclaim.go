package osdisk

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"
)

// A file system frees all blocks of a file when its last name and its last descriptor are gone. For a
// file of many gigabytes, that can delay every sync on the disk for seconds. Remove and Rename therefore
// keep a large file open while it loses its name, and then truncate it in steps, in the background. If the
// process exits first, the file system frees the rest.

const (
	// minReclaimBytes is the size of the smallest file that is freed in the background.
	minReclaimBytes = 8 << 20
	// reclaimStepBytes is the number of bytes that one step frees.
	reclaimStepBytes = 32 << 20
	// minReclaimPause is the shortest pause after a step. A step that takes longer is followed by a
	// pause of its own duration.
	minReclaimPause = 20 * time.Millisecond
	// reclaimDelay is the time between the removal of a file and its first step. It lets an open call
	// that has already found the name complete, so that openElsewhere sees it.
	reclaimDelay = time.Second
	// reclaimPoll is the interval at which files that cannot be freed yet are checked again.
	reclaimPoll = 100 * time.Millisecond
	// plentyBytes is the free space below which files are freed without delay, because a writer may
	// need their space at once.
	plentyBytes = 1 << 30
)

// reclaimer frees removed files, one step at a time. It is safe for concurrent use.
type reclaimer struct {
	plenty uint64 // plentyBytes, except in tests
	// after calls f on another goroutine after the delay. Tests replace it in order to take single steps.
	after func(delay time.Duration, f func())

	mu    sync.Mutex
	files []*removedFile // oldest first, with a step scheduled unless this is empty
}

// processReclaimer serves all Disks, because their directories usually share a file system.
var processReclaimer = &reclaimer{plenty: plentyBytes, after: func(delay time.Duration, f func()) { time.AfterFunc(delay, f) }}

// removedFile is an open file that has lost its name.
type removedFile struct {
	f         *os.File
	disk      *Disk
	dir       string
	device    uint64
	removedAt time.Time
	durable   bool // true once the removal has been synced

	// The reclaimer's mutex protects these fields.
	bytes  int64 // disk space that has not been freed yet
	unused bool  // true once no other descriptor was found
}

// unlinking calls unlink, which removes the name path or replaces the file with that name. If that file
// is large, its space is freed in the background.
func (d *Disk) unlinking(path string, unlink func() error) error {
	file := d.holdIfLarge(path)
	err := unlink()
	switch {
	case file == nil:
	case err != nil:
		_ = file.f.Close() // nothing was written
	default:
		d.reclaimer.add(file)
	}
	return err
}

// holdIfLarge opens the file at path if it should be freed in steps, and returns nil otherwise.
func (d *Disk) holdIfLarge(path string) *removedFile {
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() < minReclaimBytes || !d.hasPlenty() {
		return nil
	}
	// A file with a second name is left alone. That name may be removed next, and we could not make its
	// removal durable.
	stat := info.Sys().(*syscall.Stat_t)
	if stat.Nlink != 1 {
		return nil
	}
	f, err := os.OpenFile(path, os.O_RDWR|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	const blockBytes = 512 // unit of Stat_t.Blocks
	return &removedFile{f: f, disk: d, dir: filepath.Dir(path), device: deviceOf(info), removedAt: time.Now(), bytes: stat.Blocks * blockBytes}
}

func deviceOf(info os.FileInfo) uint64 { return uint64(info.Sys().(*syscall.Stat_t).Dev) }

func (d *Disk) hasPlenty() bool {
	space, err := d.statSpace()
	return err == nil && space.Free >= d.reclaimer.plenty
}

func (r *reclaimer) add(file *removedFile) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.files = append(r.files, file)
	if len(r.files) == 1 {
		r.after(reclaimDelay, r.run)
	}
}

// pending returns the number of bytes that are about to be freed on the file system of dir.
func (r *reclaimer) pending(dir string) (bytes uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.files) == 0 {
		return 0
	}
	info, err := os.Stat(dir)
	if err != nil {
		return 0
	}
	for _, file := range r.files {
		if file.device == deviceOf(info) && file.checkUnused() {
			bytes += uint64(file.bytes)
		}
	}
	return bytes
}

// checkUnused reports whether the file's space no longer depends on a reader. If that cannot be
// determined, it returns true, and shrink gives the file up. The caller must hold the reclaimer's mutex.
func (f *removedFile) checkUnused() bool {
	if !f.unused {
		open, err := openElsewhere(f.f)
		f.unused = err != nil || !open
	}
	return f.unused
}

// run takes one step and schedules the next.
func (r *reclaimer) run() {
	if pause, more := r.step(time.Now()); more {
		r.after(pause, r.run)
	}
}

// step frees a part of the oldest file that is ready. It returns the time to wait before the next step,
// and false if no file is left.
func (r *reclaimer) step(now time.Time) (pause time.Duration, more bool) {
	file := r.next(now)
	if file == nil {
		return reclaimPoll, true
	}
	began := time.Now()
	if !file.shrink() {
		_ = file.f.Close() // the contents no longer matter
		return minReclaimPause, r.forget(file)
	}
	if !file.disk.hasPlenty() {
		return 0, true
	}
	return max(time.Since(began), minReclaimPause), true
}

// next returns the oldest file that is ready for a step, or nil. It stops counting the bytes of that step
// as pending, so that Free never counts them twice.
func (r *reclaimer) next(now time.Time) *removedFile {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, file := range r.files {
		if now.Sub(file.removedAt) >= reclaimDelay && file.checkUnused() {
			file.bytes = max(file.bytes-reclaimStepBytes, 0)
			return file
		}
	}
	return nil
}

// forget removes a file from the list, and reports whether other files remain.
func (r *reclaimer) forget(file *removedFile) (more bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.files = slices.DeleteFunc(r.files, func(f *removedFile) bool { return f == file })
	return len(r.files) > 0
}

// shrink truncates the file by one step. It returns false if the file should be closed instead, because
// little of it is left or because truncating it is not known to be safe. Closing is always safe.
func (f *removedFile) shrink() bool {
	// A hard link may have been created since holdIfLarge, for example by a backup script.
	info, err := f.f.Stat()
	if err != nil || info.Sys().(*syscall.Stat_t).Nlink != 0 || info.Size() <= reclaimStepBytes {
		return false
	}
	// The removal must be durable first. Otherwise a power loss could restore the name of a truncated
	// file, such as the only store file or a segment that the log still refers to.
	if !f.durable {
		if err := SyncDirectory(f.dir); err != nil {
			f.disk.noteBackgroundSyncError(err)
			return false
		}
		f.durable = true
	}
	// A reader, such as a program that copies head.db, must see the whole file.
	if open, err := openElsewhere(f.f); open || err != nil {
		return false
	}
	// Without the sync, the file system would collect many steps and free their blocks in one commit.
	return f.f.Truncate(info.Size()-reclaimStepBytes) == nil && f.f.Sync() == nil
}
