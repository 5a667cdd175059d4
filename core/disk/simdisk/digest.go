package simdisk

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
)

// Digest returns a checksum of the names, sizes and contents of all visible files. It is not subject
// to faults, and does not count as an operation.
func (m *Mem) Digest() uint32 {
	h := crc32.NewIEEE()
	for _, dir := range slices.Sorted(maps.Keys(m.dirs)) {
		files := m.dirs[dir].visible
		for _, name := range slices.Sorted(maps.Keys(files)) {
			contents := &files[name].visible
			fmt.Fprintf(h, "%s/%s %d\n", dir, name, contents.size)
			for _, c := range contents.chunks {
				if c == nil {
					h.Write(zeros[:chunkBytes])
				} else {
					h.Write(c[:])
				}
			}
		}
	}
	return h.Sum32()
}
