package simdisk

// LandingKind specifies whether a synced write reaches its intended location.
type LandingKind uint8

// The possible destinations of a write during a sync configured with LieOnSync.
const (
	InPlace   LandingKind = iota
	Nowhere               // the write is dropped and the old data remains (a phantom write)
	Elsewhere             // the data overwrites a different location (a misdirected write)
)

// Landing describes the actual destination of one write.
type Landing struct {
	Kind LandingKind
	Path string // target file for Elsewhere, which must have a durable name
	Off  int64
}

// LieOnSync makes one future file sync report success while dropping or misdirecting writes. n
// selects the sync, where 1 is the next one and 0 cancels the fault.
//
// lands is called for each write, in the order issued, and returns its actual destination. A write
// that is misdirected outside the durable contents of the target file is dropped. Reads keep
// returning the intended data until it is evicted (see Evict) or power is lost. No later sync
// reports an error.
func (m *Mem) LieOnSync(n int, lands func(Op) Landing) {
	m.faults.syncIn = n
	m.faults.syncAs = SyncLies
	m.faults.lands = lands
}

// syncMisdirected performs a sync with the SyncLies fault, sending each write to the destination
// that lands returns.
func (m *Mem) syncMisdirected(covered func(*pendingOp) bool, lands func(Op) Landing) {
	m.markStale(func(op *pendingOp) bool {
		if !covered(op) || op.Kind != OpWrite {
			return false
		}
		at := lands(op.Op)
		if at.Kind == Elsewhere {
			m.misplace(op, at)
		}
		if at.Kind != InPlace {
			op.node.markCorrupt(op.Off, int64(op.Len))
		}
		return at.Kind != InPlace
	})
	m.makeDurable(covered)
}

// misplace writes the data of op to the wrong location given by at.
func (m *Mem) misplace(op *pendingOp, at Landing) {
	// drop the write if the destination does not exist
	_ = m.Damage(at.Path, at.Off, op.Len, func(b []byte) { copy(b, op.data) })
}
