// Package simdisk provides an in-memory disk.Disk for simulation. It tracks durable data separately
// from data that a power loss may discard, and it can inject every fault in the model below. It is
// deterministic, so failures can be replayed.
//
// # Fault model
//
// A sector is 512 bytes. Each file has a durable image and an ordered list of pending operations,
// one for each sector written and one for each size change. Each directory likewise has durable
// names and pending creations, removals and renames. Reads see the durable image with all pending
// operations applied.
//
// A process crash changes neither the visible data nor the pending operations. A power loss keeps
// the durable image and any subset of the pending operations that respects these ordering
// constraints:
//
//   - Writes to the same sector of a file persist in order.
//   - Size changes of a file persist in order. A write past the point where the file was truncated
//     persists only if the truncation does.
//   - Operations on the same name in a directory persist in order.
//
// There is no ordering between different sectors, between size and data, between names and
// contents, or between files. Data past the durable size is invisible, and a range whose size
// persisted without its data reads as zeros.
//
// The last write to a sector may be torn, leaving a new head with an old tail, an old head with a
// new tail, or arbitrary bytes. The arbitrary bytes may fill the written range or the whole sector,
// because the model does not assume "powersafe overwrite". Callers must therefore never rewrite a
// sector that contains acknowledged data.
//
// A file sync can fail in five ways that have been observed in real file systems (see SyncFault and
// Mem.FailWriteback):
//
//   - The data stays in the page cache but is marked clean and never persisted. Eviction may
//     restore the old data at any time.
//   - The new data is discarded.
//   - The error is reported one sync late.
//   - An error is reported although the data is durable.
//   - The error occurs after the writing process has exited.
//
// Data that is read back after a restart is therefore not necessarily durable.
//
// Durable data can also be corrupted. A sector can be unreadable until it is rewritten
// (Unreadable), bytes can be flipped or zeroed (Damage), and a file can be truncated (CutShort) or
// disappear (Lose). A sync can report success although its writes were dropped or went to the wrong
// location (LieOnSync).
//
// Other faults are transient. A read can return stale data or data from another offset
// ([Mem.Misread]), and a process can be killed in the middle of a write (FailInside). After a power
// loss, the unwritten parts of a file can expose the contents of deleted files (ShowFreed).
//
// # Reading order
//
//	mem.go                       Mem, the disk itself
//	image.go                     copy-on-write file contents
//	pending.go                   pending operations and power loss
//	outcomes.go                  enumeration of the states that a power loss can produce
//	faults.go                    crashes, bad reads and full disks
//	writeback.go                 sync and writeback failures
//	corruption.go, misdirect.go  corruption of durable data
//	freed.go                     exposure of data from deleted files
//	digest.go                    a checksum of all visible files
package simdisk
