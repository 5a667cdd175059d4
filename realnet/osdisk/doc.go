// Package osdisk implements disk.Disk using the operating system's file system, under one root
// directory per node. It passes the same conformance suite as the in-memory disk
// (core/disk/disktest). Package core/disk documents the durability guarantees of both.
//
// Files are created with mode 0600 and directories with mode 0700. A path name cannot escape the
// root, but symbolic links below the root are followed and are the operator's responsibility.
//
// Read osdisk.go first (Disk and its files), then sync_linux.go and sync_other.go (system calls
// that differ between platforms), openfiles.go (detection of files that are removed while open) and
// reclaim.go (freeing large files in steps).
package osdisk
