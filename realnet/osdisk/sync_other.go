//go:build !linux

package osdisk

import (
	"errors"
	"os"
)

// syncData makes the contents and size of f durable. On macOS, os.File.Sync uses F_FULLFSYNC, which
// also flushes the drive's write cache.
func syncData(f *os.File) error { return f.Sync() }

func allocate(*os.File, int64, int64) error { return errors.ErrUnsupported }

func openElsewhere(*os.File) (bool, error) { return false, errors.ErrUnsupported }

// directFlag is 0, because reads bypass the page cache only on Linux.
const directFlag = 0

func dropCache(*os.File, int64, int64) {}

// StartWriteback does nothing, because only Linux can start to write a file without waiting.
func StartWriteback(*os.File, int64, int64) {}
