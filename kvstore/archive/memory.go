package archive

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// Memory is a Bucket that maps names to contents. Unlike other buckets, it is not safe for
// concurrent use. Tests may modify the map to damage an archive.
type Memory map[string][]byte

// Create implements Bucket.
func (m Memory) Create(name string) (Writer, error) { return &memoryWriter{bucket: m, name: name}, nil }

// Open implements Bucket.
func (m Memory) Open(name string) (io.ReadCloser, error) {
	data, found := m[name]
	if !found {
		return nil, fmt.Errorf("%s: %w", name, ErrNotFound)
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}

// List implements Bucket.
func (m Memory) List(prefix string) ([]Object, error) {
	var objects []Object
	for _, name := range slices.Sorted(maps.Keys(m)) {
		if strings.HasPrefix(name, prefix) {
			objects = append(objects, Object{Name: name, Size: int64(len(m[name]))})
		}
	}
	return objects, nil
}

// Delete implements Bucket.
func (m Memory) Delete(name string) error {
	delete(m, name)
	return nil
}

// Interrupt implements Bucket. It does nothing, because no call blocks.
func (Memory) Interrupt() {}

// Transferred implements Bucket.
func (Memory) Transferred() int64 { return 0 }

type memoryWriter struct {
	bucket Memory
	name   string
	data   []byte
	ended  bool
}

var errEnded = errors.New("the object was already committed or aborted")

func (w *memoryWriter) Write(p []byte) (int, error) {
	if w.ended {
		return 0, errEnded
	}
	w.data = append(w.data, p...)
	return len(p), nil
}

func (w *memoryWriter) Commit() error {
	if w.ended {
		return errEnded
	}
	w.ended = true
	if _, found := w.bucket[w.name]; found {
		return fmt.Errorf("%s: %w", w.name, ErrExists)
	}
	w.bucket[w.name] = w.data
	return nil
}

func (w *memoryWriter) Abort() { w.ended = true }
