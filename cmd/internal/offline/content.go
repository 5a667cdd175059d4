package offline

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// content is a copy-on-write file that is shared by all its handles. Reads go to the real file
// until the first modification, and to an in-memory copy afterwards.
type content struct {
	mu       sync.Mutex
	f        *os.File // the real file, or nil if the file was created in memory
	b        []byte   // the in-memory copy
	inMemory bool     // true if b is used instead of f
	size     int64    // size of f in bytes
}

// read behaves like io.ReaderAt.ReadAt.
func (c *content) read(p []byte, off int64) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.inMemory && c.f != nil {
		return c.f.ReadAt(p, off)
	}
	if off < 0 {
		return 0, fmt.Errorf("negative offset %d", off)
	}
	n := copy(p, c.b[min(off, int64(len(c.b))):])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// loadIntoMemory copies the real file into memory unless that has already happened. The caller must
// hold mu.
func (c *content) loadIntoMemory() error {
	if c.inMemory || c.f == nil {
		c.inMemory = true
		return nil
	}
	b := make([]byte, c.size)
	if _, err := c.f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	c.b = b
	c.inMemory = true
	return nil
}

func (c *content) resize(size int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case size < 0:
		return fmt.Errorf("negative size %d", size)
	case size == 0:
		c.b = nil
		c.inMemory = true
		return nil
	}
	if err := c.loadIntoMemory(); err != nil {
		return err
	}
	c.grow(size)
	c.b = c.b[:size]
	return nil
}

// grow pads the content with zeros to at least size bytes. The caller must hold mu.
func (c *content) grow(size int64) {
	if n := int64(len(c.b)); size > n {
		c.b = append(c.b, make([]byte, size-n)...)
	}
}

func (c *content) write(p []byte, off int64) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.loadIntoMemory(); err != nil {
		return 0, err
	}
	if len(p) == 0 {
		return 0, nil
	}
	if off < 0 {
		return 0, fmt.Errorf("negative offset %d", off)
	}
	c.grow(off + int64(len(p)))
	return copy(c.b[off:], p), nil
}

func (c *content) length() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.inMemory && c.f != nil {
		return c.size
	}
	return int64(len(c.b))
}

// handle implements disk.File for an open copy-on-write file.
type handle struct {
	content *content
	closed  atomic.Bool
}

func (h *handle) checkOpen() error {
	if h.closed.Load() {
		return disk.ErrClosed
	}
	return nil
}

// ReadAt implements disk.File.
func (h *handle) ReadAt(p []byte, off int64) (int, error) {
	if err := h.checkOpen(); err != nil {
		return 0, err
	}
	return h.content.read(p, off)
}

// WriteAt implements disk.File.
func (h *handle) WriteAt(p []byte, off int64) (int, error) {
	if err := h.checkOpen(); err != nil {
		return 0, err
	}
	return h.content.write(p, off)
}

// Truncate implements disk.File.
func (h *handle) Truncate(size int64) error {
	if err := h.checkOpen(); err != nil {
		return err
	}
	return h.content.resize(size)
}

// Size implements disk.File.
func (h *handle) Size() (int64, error) { return h.content.length(), h.checkOpen() }

// Sync implements disk.File.
func (h *handle) Sync() error { return h.checkOpen() }

// Close implements disk.File.
func (h *handle) Close() error {
	if h.closed.Swap(true) {
		return disk.ErrClosed
	}
	return nil
}

// Detached implements disk.File. It returns false, because writes never reach the real file.
func (h *handle) Detached() bool { return false }
