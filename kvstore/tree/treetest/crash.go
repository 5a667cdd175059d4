package treetest

import (
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// maxExhaustiveOps is the maximum number of unsynced disk operations for which every legal
// combination of kept and lost operations is checked.
const maxExhaustiveOps = 8

// checkPowerLoss simulates power losses on copies of the disk and verifies that each copy recovers
// correctly. It is called before every operation that modifies the disk.
func (h *history) checkPowerLoss() error {
	h.result.Operations++
	if len(h.mem.Pending()) <= maxExhaustiveOps {
		for label, image := range h.mem.Images(maxExhaustiveOps, true) {
			if err := h.checkRecovery(image, h.chance(10)); err != nil {
				return fmt.Errorf("power loss %s: %w", label, err)
			}
		}
		return nil
	}
	for k := range h.o.Images {
		image := h.mem.Clone()
		image.PowerLoss(randomFate(h.rng, k))
		if err := h.checkRecovery(image, h.chance(20)); err != nil {
			return fmt.Errorf("power loss: %w", err)
		}
	}
	return nil
}

// randomFate returns a function that randomly decides whether an unsynced operation is lost, torn
// or kept in a power loss. The k argument selects one of four survival probabilities: 0, 50, 95 or
// 5 percent.
func randomFate(rng *rand.Rand, k int) func(simdisk.Op) simdisk.Fate {
	kept := []int{0, 50, 95, 5}[k%4]
	return func(simdisk.Op) simdisk.Fate {
		switch {
		case rng.IntN(100) >= kept:
			return simdisk.Fate{}
		case rng.IntN(20) == 0:
			kinds := []simdisk.FateKind{simdisk.TornHead, simdisk.TornTail, simdisk.Garbled, simdisk.GarbledSector}
			return simdisk.Fate{Kind: kinds[rng.IntN(len(kinds))], Cut: rng.IntN(disk.SectorSize), Seed: rng.Uint64()}
		default:
			return simdisk.Fate{Kind: simdisk.Kept}
		}
	}
}

// checkRecovery verifies a disk image after a power loss. If again is set, it also simulates a
// second power loss during the first checkpoint after recovery.
func (h *history) checkRecovery(image *simdisk.Mem, again bool) error {
	h.result.Images++
	image.SetCapacity(0)
	at, err := h.openAndCompare(image)
	if err != nil || at == 0 {
		return err
	}
	if h.chance(20) {
		if err := h.checkOlderCheckpoint(image.Clone()); err != nil {
			return err
		}
	}
	if !again {
		return nil
	}
	h.result.Twice++
	return h.checkSecondPowerLoss(image, at)
}

// openAndCompare opens the store file in image and compares it with the model. It returns the
// recovered instance, or 0 if the file has not been created yet.
func (h *history) openAndCompare(image *simdisk.Mem) (core.Instance, error) {
	t, err := tree.Open(image, path, h.options())
	if errors.Is(err, disk.ErrNotExist) && !h.exists {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer t.Close()
	i := t.Meta().Applied
	if i < h.durable || i > h.at {
		return 0, fmt.Errorf("recovered instance %d, expected %d to %d", i, h.durable, h.at)
	}
	r := t.Root()
	defer r.Release()
	if err := errors.Join(h.models[i].compare(r), checkFile(image)); err != nil {
		return 0, fmt.Errorf("recovered instance %d: %w", i, err)
	}
	return i, nil
}

// checkOlderCheckpoint corrupts the newest meta slot and verifies the checkpoint in the other slot.
// This checks that no page of the older checkpoint has been reused.
func (h *history) checkOlderCheckpoint(image *simdisk.Mem) error {
	st, err := tree.Stat(image, path)
	if err != nil {
		return err
	}
	newest, older := 0, 1
	if st.Slots[1].Newest {
		newest = 1
		older = 0
	}
	if st.Slots[older].Bad != "" || st.Slots[older].Checkpoint == 0 {
		return nil
	}
	if err := image.Flip(path, int64(newest)*tree.PageSize+100, 1); err != nil {
		return err
	}
	t, err := tree.Open(image, path, h.options())
	if err != nil {
		return fmt.Errorf("cannot open the older checkpoint: %w", err)
	}
	defer t.Close()
	r := t.Root()
	defer r.Release()
	h.result.Older++
	i := t.Meta().Applied
	if i != st.Slots[older].Meta.Applied {
		return fmt.Errorf("older checkpoint is at instance %d, but its meta slot records %d", i, st.Slots[older].Meta.Applied)
	}
	if err := h.models[i].compare(r); err != nil {
		return fmt.Errorf("older checkpoint at instance %d: %w", i, err)
	}
	return nil
}

// checkSecondPowerLoss starts a checkpoint on a recovered disk image, simulates another power loss
// during it, and verifies the result. It then checks that a further checkpoint succeeds.
func (h *history) checkSecondPowerLoss(image *simdisk.Mem, at core.Instance) error {
	c := h.changes(h.at+1, h.models[at])
	next := h.models[at].with(c)
	later := h.at + 1
	t, err := tree.Open(image, path, h.options())
	if err != nil {
		return err
	}
	image.FailAfter(h.rng.IntN(12))
	cp := begin(t, later, c)
	for err == nil && !cp.Done() {
		err = cp.Run()
	}
	if err != nil && !errors.Is(err, disk.ErrCrashed) {
		return fmt.Errorf("the first checkpoint after a power loss: %w", err)
	}
	if err == nil {
		if err := t.Finish(cp); err != nil {
			return err
		}
	}
	least := h.durableInstance(t)
	image.PowerLoss(randomFate(h.rng, h.rng.IntN(4)))
	t, err = tree.Open(image, path, h.options())
	if err != nil {
		return fmt.Errorf("after the second power loss: %w", err)
	}
	r := t.Root()
	got := t.Meta().Applied
	want := h.models[got]
	if got == later {
		want = next
	} else if got < least || got > at {
		return fmt.Errorf("recovered instance %d after the second power loss, expected %d to %d", got, least, at)
	}
	if err := want.compare(r); err != nil {
		return fmt.Errorf("after the second power loss: %w", err)
	}
	r.Release()
	cp = begin(t, later+1, h.changes(later+1, want))
	for !cp.Done() {
		if err := cp.Run(); err != nil {
			return err
		}
	}
	return errors.Join(t.Finish(cp), checkFile(image), t.Close())
}

// hookDisk is a disk.Disk that calls a hook before every file creation, rename, write, truncation
// and sync.
type hookDisk struct {
	disk.Disk
	before func() error
}

type hookFile struct {
	disk.File
	before func() error
}

func (d *hookDisk) file(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return &hookFile{f, d.before}, nil
}

func (d *hookDisk) Open(path string) (disk.File, error) { return d.file(d.Disk.Open(path)) }

func (d *hookDisk) Create(path string) (disk.File, error) {
	if err := d.before(); err != nil {
		return nil, err
	}
	return d.file(d.Disk.Create(path))
}

func (d *hookDisk) Rename(from, to string) error {
	return errors.Join(d.before(), d.Disk.Rename(from, to))
}

func (d *hookDisk) SyncDir(dir string) error {
	return errors.Join(d.before(), d.Disk.SyncDir(dir))
}

func (f *hookFile) WriteAt(p []byte, off int64) (int, error) {
	if err := f.before(); err != nil {
		return 0, err
	}
	return f.File.WriteAt(p, off)
}

func (f *hookFile) Truncate(size int64) error {
	return errors.Join(f.before(), f.File.Truncate(size))
}

func (f *hookFile) Sync() error { return errors.Join(f.before(), f.File.Sync()) }
