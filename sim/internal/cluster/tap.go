package cluster

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// tap wraps a node's in-memory disk and records which log writes are durable, for use by the
// checks. A write counts as durable once a sync of its file has succeeded. The first writes to a
// segment count only once the ID file has been replaced too, because recovery removes a segment
// that this file does not name.
//
// The tap decodes writes with its own parser, based on the formats documented in core/tlog
// (batch.go and segment.go), so that a bug in the reader of package tlog cannot mask itself.
type tap struct {
	*simdisk.Mem
	n       *Node
	written map[string][]oracle.Batch // unsynced batches by path (only looked up, so map order is irrelevant)
	Synced  []oracle.Batch            // durable batches not yet added to the ledger
	Err     error                     // set if a write to the log could not be parsed
	Failed  bool                      // a sync has failed, so the disk may hold unrecorded writes

	// unpublished holds the synced header and batches of a segment that the ID file does not name yet.
	unpublished []oracle.Batch
}

func (n *Node) tap() disk.Disk {
	n.Tap = &tap{Mem: n.Disk, n: n, written: map[string][]oracle.Batch{}}
	return n.Tap
}

// Scan adds the batches that have become durable to the node's ledger, which is the simulator's
// record of the disk's contents. It returns the first violation that these batches cause.
func (n *Node) Scan() (found *oracle.Violation) {
	t := n.Tap
	if n.Ledger.SyncReported {
		n.Ledger.JustBootstrapped = false
		n.Ledger.SyncReported = false
	}
	for i := range t.Synced {
		if n.replacesUnusedLog(&t.Synced[i]) {
			n.forgetLog()
		}
		n.joinClusterOf(&t.Synced[i])
		found = oracle.Earlier(found, n.Ledger.Add(&t.Synced[i], n.Truth.Log))
		if n.Truth.Log.Override != nil {
			n.W.fork(n.Truth)
		}
	}
	t.Synced = t.Synced[:0]
	return found
}

// replacesUnusedLog reports whether b begins a new log in place of one that has never joined a cluster. Such a log
// is useless without the store file for which it was created, so a node discards it if that file is corrupt or lost.
func (n *Node) replacesUnusedLog(b *oracle.Batch) bool {
	l := n.Ledger
	return b.Header && !l.Incarnation.IsZero() && l.Incarnation != b.Incarnation && l.Genesis == nil && n.storeCorrupted
}

// forgetLog resets the ledger to that of an empty log directory. The disk remains corrupt.
func (n *Node) forgetLog() {
	empty := oracle.NewLedger(n.Seat)
	empty.Damaged = n.Ledger.Damaged
	empty.EverDamaged = n.Ledger.EverDamaged
	*n.Ledger = *empty
	n.Truth.Steps.Wiped(n.Seat)
}

// Open implements disk.Disk.
func (t *tap) Open(path string) (disk.File, error) {
	if err := t.n.failOp("open", path, true); err != nil {
		return nil, err
	}
	f, err := t.Mem.Open(path)
	return t.wrap(f, path), err
}

// Create implements disk.Disk.
func (t *tap) Create(path string) (disk.File, error) {
	if err := t.n.failOp("create", path, false); err != nil {
		return nil, err
	}
	f, err := t.Mem.Create(path)
	delete(t.written, path)
	if segment, _, ok := SegmentOf(path); ok {
		t.n.Ledger.ForgetSegment(segment)
	}
	return t.wrap(f, path), err
}

// Rename implements disk.Disk. When a segment is replaced by its compressed form, batches that were
// corrupt remain marked as lost.
func (t *tap) Rename(oldPath, newPath string) error {
	if err := t.n.failOp("rename", newPath, false); err != nil {
		return err
	}
	if segment, tlx, ok := SegmentOf(newPath); ok && tlx {
		if s := t.n.Ledger.Extents[segment]; s != nil {
			for k := range s.List {
				p := &s.List[k]
				p.Lost = !t.n.intact(segment, p)
			}
		}
	}
	if err := t.Mem.Rename(oldPath, newPath); err != nil {
		return err
	}
	if newPath == IdPath {
		t.Synced = append(t.Synced, t.unpublished...)
		t.unpublished = nil
	}
	t.n.maybeCrashAfterRename()
	return nil
}

// SyncDir implements disk.Disk.
func (t *tap) SyncDir(dir string) error {
	if !t.Crashed() {
		t.n.W.Checks.SyncingDir(t.n)
	}
	return t.n.observeSync(func() error { return t.Mem.SyncDir(dir) })
}

func (t *tap) wrap(f disk.File, path string) disk.File {
	if f == nil {
		return nil
	}
	f = &observedFile{f, t.n, path}
	if path == StorePath {
		return &storeFile{f, t.n}
	}
	if !strings.HasSuffix(path, ".tlog") {
		return f
	}
	return &tapFile{File: f, t: t, path: path}
}

type tapFile struct {
	disk.File
	t    *tap
	path string
}

// WriteAt implements disk.File.
func (f *tapFile) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.File.WriteAt(p, off)
	if err != nil {
		return n, err
	}
	b, err := oracle.ParseWrite(p)
	if err != nil {
		f.t.Err = fmt.Errorf("%s at %d: %w", f.path, off, err)
	} else if b != nil {
		b.Segment, _, _ = SegmentOf(f.path)
		b.Off = off
		b.Size = int64(len(p))
		b.At = f.t.n.W.Now
		f.t.written[f.path] = append(f.t.written[f.path], *b)
	}
	return n, nil
}

// Sync implements disk.File.
func (f *tapFile) Sync() error {
	err := f.File.Sync()
	f.t.Failed = f.t.Failed || err != nil
	if err != nil {
		return err
	}
	batches := oracle.HeaderFirst(f.t.written[f.path])
	delete(f.t.written, f.path)
	if len(batches) > 0 && batches[0].Header {
		f.t.unpublished = batches
	} else {
		f.t.Synced = append(f.t.Synced, batches...)
	}
	return nil
}

// DurableImage returns a copy of the node's disk without any unsynced operations, as after a
// worst-case power loss.
func (n *Node) DurableImage() *simdisk.Mem {
	d := n.Disk.Clone()
	d.SetCapacity(0)
	d.PowerLoss(simdisk.LoseAll)
	return d
}
