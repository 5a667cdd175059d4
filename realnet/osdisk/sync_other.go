//go:build !linux

package osdisk

import "os"

// syncData makes the contents and size of f durable. On macOS, os.File.Sync uses F_FULLFSYNC, which
// also flushes the drive's write cache.
func syncData(f *os.File) error { return f.Sync() }
