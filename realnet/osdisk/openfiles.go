package osdisk

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"sync"
)

// openFiles tracks the path of every open file in order to detect when another process removes or
// moves the file, or mounts a file system over it. Writes to such a file still succeed, but the
// data would be missing after a restart.
type openFiles struct {
	mu    sync.Mutex
	paths map[*os.File]string
}

// open opens a file and starts tracking its path.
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

// close stops tracking f and closes it.
func (p *openFiles) close(f *os.File) error {
	p.mu.Lock()
	delete(p.paths, f)
	p.mu.Unlock()
	return f.Close()
}

// rename renames a file and updates the tracked paths. Any open file that the rename replaces is no
// longer tracked.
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

// remove deletes a file using unlink and stops tracking its open handles.
func (p *openFiles) remove(path string, unlink func(path string) error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := unlink(path)
	if err == nil {
		p.forget(path)
	}
	return err
}

// forget stops tracking all open files with the given path. The caller must hold p.mu.
func (p *openFiles) forget(path string) {
	maps.DeleteFunc(p.paths, func(_ *os.File, at string) bool { return at == path })
}

// detached reports whether the tracked path of f no longer refers to f.
func (p *openFiles) detached(f *os.File) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	path, tracked := p.paths[f]
	if !tracked {
		return true
	}
	there, err := os.Stat(path)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	open, err := f.Stat()
	return err == nil && !os.SameFile(open, there)
}
