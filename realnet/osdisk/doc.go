// Package osdisk implements disk.Disk using the operating system's file system, under one root
// directory per node. It passes the same conformance suite as the in-memory disk
// (core/disk/disktest). Package core/disk documents the durability guarantees of both.
//
// Files are created with mode 0600 and directories with mode 0700. A path name cannot escape the
// root, but symbolic links below the root are followed and are the operator's responsibility.
//
// # Reading order
//
//	osdisk.go                     Disk and its files
//	sync_linux.go, sync_other.go  system calls that differ between platforms
//	batch.go                      several reads at the same time
//	direct.go                     direct I/O
//	openfiles.go                  detection of files that are removed while open
//	reclaim.go                    freeing large files in steps
package osdisk
