package guard

import "sync"

// IOMutex is a mutex that may be held during a read or a write on a connection. The zero value is
// unlocked.
//
// A goroutine that waits for a sync.Mutex stops the virtual time of package testing/synctest, so the I/O of
// the holder would never complete in a simulation. Waiting for a sync.Cond does not have that effect.
type IOMutex struct {
	mu       sync.Mutex
	released sync.Cond
	held     bool
}

// Lock waits until the mutex is free, and takes it.
func (m *IOMutex) Lock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.released.L == nil {
		m.released.L = &m.mu
	}
	for m.held {
		m.released.Wait()
	}
	m.held = true
}

// Unlock releases the mutex.
func (m *IOMutex) Unlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.held = false
	m.released.Signal()
}
