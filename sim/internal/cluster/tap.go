package cluster

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// tap is the disk as a process sees it: a memory disk on whose wire the ledger
// listens. It reads what is written to log segments by the boxes in core/tlog
// (batch.go, segment.go) with a reader of its own, so that a bug in tlog's reader
// can't hide itself; what a successful sync covered is durable from then on.
type tap struct {
	*simdisk.Mem
	n       *Node
	written map[string][]oracle.Batch // by path, not synced yet; never ranged over
	synced  []oracle.Batch            // durable, not yet in the ledger
	err     error
	Failed  bool // a sync did: from now on more may be durable than is known
}

func (n *Node) tap() disk.Disk {
	n.Tap = &tap{Mem: n.Disk, n: n, written: map[string][]oracle.Batch{}}
	return n.Tap
}

// Scan takes what has become durable into the ledger.
func (n *Node) Scan() (found *oracle.Violation) {
	t := n.Tap
	if t.err != nil {
		found = oracle.Violated("exact-recovery", "n%d: %v", n.Seat, t.err)
	}
	if n.Installed && len(t.synced) > 0 {
		n.Installed = false
		found = oracle.Earlier(found, oracle.CheckSegmentAfterSnapshot(n.Seat, t.synced))
	}
	if n.Ledger.SyncReported {
		n.Ledger.JustBootstrapped = false
		n.Ledger.SyncReported = false
	}
	for i := range t.synced {
		found = oracle.Earlier(found, n.Ledger.Add(&t.synced[i], n.W.Truth.Ghost))
	}
	t.synced = t.synced[:0]
	if n.Damaged || n.Diverged {
		return found
	}
	return oracle.Earlier(found, n.Ledger.CheckCommitDurable(n.W.Truth.Ghost))
}

// Open implements disk.Disk.
func (t *tap) Open(path string) (disk.File, error) {
	f, err := t.Mem.Open(path)
	return t.wrap(f, path), err
}

// Create implements disk.Disk.
func (t *tap) Create(path string) (disk.File, error) {
	f, err := t.Mem.Create(path)
	delete(t.written, path)
	if segment, _, ok := SegmentOf(path); ok {
		t.n.Ledger.ForgetSegment(segment)
	}
	return t.wrap(f, path), err
}

// Rename implements disk.Disk. A segment that takes its compressed form keeps what
// was wrong with it.
func (t *tap) Rename(oldPath, newPath string) error {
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
	t.n.maybeCrashAfterRename()
	return nil
}

// Remove implements disk.Disk. A segment is gone with the last of its two forms.
func (t *tap) Remove(path string) error {
	if segment, tlx, ok := SegmentOf(path); ok && t.n.hasFile(path) {
		other := compressedPath(segment)
		if tlx {
			other = SegmentPath(segment)
		}
		if !t.n.hasFile(other) {
			t.n.W.Report(t.n.CheckSegmentRemoval(segment, t.n.running.issuedAt))
		}
	}
	return t.Mem.Remove(path)
}

// SyncDir implements disk.Disk.
func (t *tap) SyncDir(dir string) error {
	if !t.Crashed() {
		t.n.W.Checks.InsideJob(t.n)
	}
	return t.Mem.SyncDir(dir)
}

func (t *tap) wrap(f disk.File, path string) disk.File {
	if f != nil && path == StorePath {
		return &storeFile{f, t.n}
	}
	if f == nil || !strings.HasSuffix(path, ".tlog") {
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
		f.t.err = fmt.Errorf("%s at %d: %w", f.path, off, err)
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
	if err == nil {
		f.t.synced = append(f.t.synced, oracle.HeaderFirst(f.t.written[f.path])...)
		delete(f.t.written, f.path)
	}
	return err
}

// Durable returns what is left of the node's disk if power fails now.
func (n *Node) DurableImage() *simdisk.Mem {
	d := n.Disk.Clone()
	d.SetCapacity(0)
	d.PowerLoss(simdisk.LoseAll)
	return d
}
