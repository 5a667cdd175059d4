package osdisk

import (
	"errors"
	"io/fs"
	"os"
	"sync"
)

// openFiles tracks the path of every open file, so that the disk notices when another process
// removes or moves one, or mounts another disk over it. Writes to such a file still succeed, but
// the next start would not find them.
type openFiles struct {
	mu    sync.Mutex
	paths map[*os.File]string
}

// open opens a file and notes its path.
func (p *openFiles) open(path string, flags int) (*os.File, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f, err := os.OpenFile(path, flags, 0o600)
	if err != nil {
		return nil, err
	}
	if p.paths == nil {
		p.paths = make(map[*os.File]string)
	}
	p.paths[f] = path
	return f, nil
}

// close forgets a file and closes it.
func (p *openFiles) close(f *os.File) error {
	p.mu.Lock()
	delete(p.paths, f)
	p.mu.Unlock()
	return f.Close()
}

// rename renames a file. An open file that it replaces is no longer tracked.
func (p *openFiles) rename(from, to string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := os.Rename(from, to)
	if err != nil {
		return err
	}
	p.forget(to)
	for f, path := range p.paths {
		if path == from {
			p.paths[f] = to
		}
	}
	return nil
}

// remove removes a file by the given call.
func (p *openFiles) remove(path string, unlink func(path string) error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := unlink(path)
	if err == nil {
		p.forget(path)
	}
	return err
}

// forget forgets the open files of a path. The caller holds mu.
func (p *openFiles) forget(path string) {
	for f, at := range p.paths {
		if at == path {
			delete(p.paths, f)
		}
	}
}

// firstMissing returns the lowest path that no longer leads to its open file; "" if all do.
func (p *openFiles) firstMissing() (first string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for f, path := range p.paths {
		open, err := f.Stat()
		there, err2 := os.Stat(path)
		gone := errors.Is(err2, fs.ErrNotExist) || err == nil && err2 == nil && !os.SameFile(open, there)
		if gone && (first == "" || path < first) {
			first = path
		}
	}
	return first
}
