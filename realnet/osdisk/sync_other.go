//go:build !linux

package osdisk

import "os"

// syncData makes a file's bytes and size durable. On macOS Sync is F_FULLFSYNC, which also empties
// the drive's cache.
func syncData(f *os.File) error { return f.Sync() }
