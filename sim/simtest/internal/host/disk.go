package host

import (
	"time"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// processDisk is a simulated disk as one process sees it. It is safe for concurrent use. A sync takes
// virtual time, and every operation fails once the process has crashed. The methods in this file must
// be called without the mutex.
type processDisk struct {
	p   *process
	mem *simdisk.Mem
}

// onDisk runs a disk operation for p.
func onDisk[T any](p *process, operation func() (T, error)) (result T, err error) {
	loop := p.node.c.loop
	loop.Lock()
	defer loop.Unlock()
	if p.dead {
		return result, disk.ErrCrashed
	}
	return operation()
}

// do is like onDisk for an operation without a result.
func (p *process) do(operation func() error) error {
	_, err := onDisk(p, func() (struct{}, error) { return struct{}{}, operation() })
	return err
}

// sync waits for the duration of an fsync of the given path, and then runs the operation. The writes
// can therefore be lost until sync returns.
func (p *process) sync(path string, operation func() error) error {
	n := p.node
	c := n.c
	done := make(chan struct{})
	err := p.do(func() error {
		key := choice.StreamKey(uint64(n.index), path)
		d := 1 + time.Duration(c.loop.Random(key)%uint64(c.tuning.syncTime))
		// The limit is needed because Heal cannot shorten an fsync that has already started.
		d += min(max(time.Duration(n.slowUntil-c.Now()), 0), 2*c.opts.Lease)
		c.loop.After(d, key, func() {
			if !p.dead {
				c.loop.Record(key)
			}
			close(done)
		})
		return nil
	})
	if err != nil {
		return err
	}
	<-done
	return p.do(operation)
}

func (d processDisk) open(path string, open func(string) (disk.File, error)) (disk.File, error) {
	f, err := onDisk(d.p, func() (disk.File, error) { return open(path) })
	if err != nil {
		return nil, err
	}
	return processFile{d.p, f, path}, nil
}

// The remaining methods implement disk.Disk, disk.Unlocker and disk.File.

func (d processDisk) Open(path string) (disk.File, error)   { return d.open(path, d.mem.Open) }
func (d processDisk) Create(path string) (disk.File, error) { return d.open(path, d.mem.Create) }
func (d processDisk) Free() (uint64, error)                 { return onDisk(d.p, d.mem.Free) }

func (d processDisk) OpenDirect(path string) (disk.File, error) {
	return d.open(path, d.mem.OpenDirect)
}

func (d processDisk) Lock(dir string) (disk.Unlocker, error) {
	lock, err := onDisk(d.p, func() (disk.Unlocker, error) { return d.mem.Lock(dir) })
	if err != nil {
		return nil, err
	}
	return processLock{d.p, lock}, nil
}

func (d processDisk) Rename(oldPath, newPath string) error {
	return d.p.do(func() error { return d.mem.Rename(oldPath, newPath) })
}

func (d processDisk) Remove(path string) error {
	return d.p.do(func() error { return d.mem.Remove(path) })
}

func (d processDisk) List(dir string) ([]string, error) {
	return onDisk(d.p, func() ([]string, error) { return d.mem.List(dir) })
}

func (d processDisk) MkdirAll(dir string) error {
	return d.p.do(func() error { return d.mem.MkdirAll(dir) })
}

func (d processDisk) SyncDir(dir string) error {
	return d.p.sync(dir, func() error { return d.mem.SyncDir(dir) })
}

type processLock struct {
	p    *process
	lock disk.Unlocker
}

func (l processLock) Unlock() error { return l.p.do(l.lock.Unlock) }

type processFile struct {
	p    *process
	file disk.File
	path string
}

func (f processFile) Size() (int64, error) { return onDisk(f.p, f.file.Size) }
func (f processFile) Sync() error          { return f.p.sync(f.path, f.file.Sync) }
func (f processFile) Close() error         { return f.p.do(f.file.Close) }

func (f processFile) ReadAt(b []byte, offset int64) (int, error) {
	return onDisk(f.p, func() (int, error) { return f.file.ReadAt(b, offset) })
}

func (f processFile) WriteAt(b []byte, offset int64) (int, error) {
	return onDisk(f.p, func() (int, error) { return f.file.WriteAt(b, offset) })
}

func (f processFile) Truncate(size int64) error {
	return f.p.do(func() error { return f.file.Truncate(size) })
}

func (f processFile) Detached() bool {
	detached, _ := onDisk(f.p, func() (bool, error) { return f.file.Detached(), nil })
	return detached
}
