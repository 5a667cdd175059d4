package cluster

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file injects a disk operation that fails once, without an effect.

// maxFailingOp is the highest position of the failing operation among those of a job.
const maxFailingOp = 12

// armIOError may make one of the node's upcoming disk operations fail.
func (n *Node) armIOError(id choice.Identity) {
	w := n.W
	if w.Healed {
		return
	}
	n.ioErrorIn = w.Choose(id, choice.DecideIOError,
		choice.Odds{PPM: w.Opts.Rates[config.FaultIOError], Outcomes: maxFailingOp})
	if n.ioErrorIn > 0 {
		n.ioErrorCause = w.noEffect(id, choice.DecideIOError,
			"the job has fewer operations, or the fault budget does not allow it")
	}
}

// failOp counts a disk operation, and returns an error if it is the one that must fail.
//
// A node cannot tell a failed read from an unreadable sector, and takes any failure to open its files for damage. Both
// therefore count as corruption, and need room in the loss budget.
func (n *Node) failOp(op, path string, reads bool) error {
	w := n.W
	if n.ioErrorIn == 0 {
		return nil
	}
	n.ioErrorIn--
	if n.ioErrorIn > 0 || n.Disk.Crashed() {
		return nil
	}
	if reads || n.Replica == nil {
		if w.Nemesis.Swapped().Has(n.Seat) || !w.Budget.Recoverable(w.Budget.Unavailable().With(n.Seat), n, LosesNothing) {
			return nil
		}
		n.MarkCorrupted(false)
		n.MarkFileCorrupted(path)
		n.Exempt(ExemptNeedsRepair)
	}
	n.MayStop = true
	w.Counts[config.FaultIOError]++
	w.TookEffect(n.ioErrorCause)
	w.Line(trace.Disk, n.Id(), "a call of %s fails", op)
	return fmt.Errorf("%s: %w", op, disk.ErrIO)
}

// ReadAt implements disk.File.
func (f *observedFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.n.failOp("read", f.path, true); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, off)
}

// WriteAt implements disk.File.
func (f *observedFile) WriteAt(p []byte, off int64) (int, error) {
	if err := f.n.failOp("write", f.path, false); err != nil {
		return 0, err
	}
	return f.File.WriteAt(p, off)
}

// Truncate implements disk.File.
func (f *observedFile) Truncate(size int64) error {
	if err := f.n.failOp("truncate", f.path, false); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

// Remove implements disk.Disk.
func (t *tap) Remove(path string) error {
	if len(t.unpublished) > 0 && path == SegmentPath(t.unpublished[0].Segment) {
		t.unpublished = nil // the log has abandoned the segment, even if it cannot be removed
	}
	if err := t.n.failOp("remove", path, false); err != nil {
		return err
	}
	return t.Mem.Remove(path)
}
