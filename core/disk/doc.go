// Package disk is the border to storage. Everything durable below the hosts
// goes through Disk and File, so that the simulator sees, delays, breaks and
// crashes every operation that production makes.
//
// # What callers may rely on
//
//   - A write is visible to later reads at once, and durable only once Sync of
//     that file has returned nil. Before that it may reach the platter or not,
//     in any order, so "not synced" never means "gone".
//   - File.Sync makes a file's bytes and size durable, not its name. SyncDir
//     makes the names in one directory durable, not the bytes of its files.
//     Nothing else is a barrier. MkdirAll is durable when it returns.
//   - Rename is atomic, but may become durable before the bytes of the renamed
//     file: sync the file first. It doesn't move between directories.
//   - After a Sync that failed nothing is known about what it covered. It is
//     never retried: the caller stops, and a fresh open copies what it reads
//     back into a new file before it trusts it.
//
// # Where to read on
//
// disk.go has both interfaces and their errors.
//
//	WriteAt ────────────────> page cache ──File.Sync──> durable bytes
//	Create, Rename, Remove ─> page cache ──SyncDir────> durable names
//
// Package simdisk is a Disk in memory that fails as real ones do; package disktest holds every
// Disk to the same promises; realnet/osdisk is the Disk on real files.
package disk
