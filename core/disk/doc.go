// Package disk defines the storage interface. All durable state is accessed through Disk and File,
// so that the simulator can observe, delay, fail or crash every operation that a production node
// performs.
//
// # Guarantees
//
//   - A write is immediately visible to reads, but it is durable only after Sync on the same file
//     has returned nil. Until then, writes may or may not reach stable storage, in any order.
//     Callers must not assume that unsynced data is lost in a crash.
//   - File.Sync makes a file's contents and size durable, but not its name. SyncDir makes the names
//     in one directory durable, but not the contents of its files. No other operation is a write
//     barrier. MkdirAll is durable when it returns.
//   - Rename is atomic, but it may become durable before the contents of the renamed file, so sync
//     the file first. Rename cannot move a file between directories.
//   - After a failed Sync, it is unknown which writes are durable. The caller must stop instead of
//     retrying. On restart, it must copy the data that it reads into a new file before relying on
//     that data.
//
// A change becomes durable in two steps:
//
//	WriteAt ────────────────> page cache ──File.Sync──> durable contents
//	Create, Rename, Remove ─> page cache ──SyncDir────> durable names
//
// Package simdisk provides an in-memory Disk with fault injection, and realnet/osdisk provides a
// Disk backed by real files. Package disktest is the conformance suite for both.
//
// # Reading order
//
//	disk.go   both interfaces and their errors
//	batch.go  several reads at the same time
package disk
