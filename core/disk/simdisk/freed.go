package simdisk

import "github.com/openvstorage/arakoon-go/core/disk"

// A file system may reuse the blocks of a deleted file. If power fails after a file's new size is
// durable but before its data is, the file may expose the old contents of those blocks.

// keptFreed is the number of deleted files whose contents are retained, so that they can show up in
// reused blocks after a power loss.
const keptFreed = 4

// ShowFreed controls the contents of file ranges that are allocated but unwritten after a power
// loss. If on is true, they expose data from deleted files. Otherwise they read as zeros.
func (m *Mem) ShowFreed(on bool) { m.showFreed = on }

// rememberFreed retains the contents of a file that is being removed or replaced. It ignores nil
// and empty files.
func (m *Mem) rememberFreed(n *inode) {
	if n == nil || n.visible.size == 0 {
		return
	}
	if len(m.freed) == keptFreed {
		m.freed = m.freed[1:]
	}
	m.freed = append(m.freed[:len(m.freed):len(m.freed)], n.visible.share())
}

// holes tracks the sectors that are added to a file but whose data is lost in a power loss.
type holes struct {
	from   map[*inode]int64 // offset at which the newly allocated part of each file starts
	landed map[sectorKey]bool
}

func (m *Mem) newHoles() *holes {
	if !m.showFreed || len(m.freed) == 0 {
		return nil
	}
	h := &holes{map[*inode]int64{}, map[sectorKey]bool{}}
	for _, op := range m.pending {
		if op.Kind == OpSize {
			h.from[op.node] = min(op.node.durable.size, op.node.durableSize)
		}
	}
	return h
}

// markWritten records that a write persisted, so that its sector is not filled with old data.
func (h *holes) markWritten(op *pendingOp) {
	if h != nil && op.Kind == OpWrite {
		h.landed[sectorKey{op.node, op.Off / disk.SectorSize}] = true
	}
}

// fill fills each newly allocated but unwritten sector of n from the most recently deleted file
// that has data at the same offset.
func (h *holes) fill(n *inode, freed []image) {
	if h == nil {
		return
	}
	from, grows := h.from[n]
	for s := (from + disk.SectorSize - 1) / disk.SectorSize; grows && s*disk.SectorSize < n.durable.size; s++ {
		if h.landed[sectorKey{n, s}] {
			continue
		}
		for k := len(freed) - 1; k >= 0; k-- {
			b := make([]byte, min(disk.SectorSize, n.durable.size-s*disk.SectorSize))
			if freed[k].readAt(b, s*disk.SectorSize) > 0 {
				n.durable.writeAt(b, s*disk.SectorSize)
				break
			}
		}
	}
}
