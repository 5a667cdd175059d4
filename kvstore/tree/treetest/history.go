package treetest

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Options configures Run. The zero value selects the defaults.
type Options struct {
	// Checkpoints is the number of checkpoints to attempt. The default is 8.
	Checkpoints int
	// Images is the number of random power loss outcomes to check per disk operation when there are
	// too many to check exhaustively. The default is 3.
	Images int
}

// Result holds the statistics of a run.
type Result struct {
	Checkpoints int // completed checkpoints
	TwoTrees    int // completed checkpoints that have a second tree
	Operations  int // disk operations at which a power loss was simulated
	Images      int // disk images checked after a power loss
	Twice       int // images that suffered a second power loss after recovery
	FailedSyncs int // injected fsync failures that were followed by a restart
	Full        int // checkpoints aborted by a full disk
	FullWrites  int // writes that failed for lack of space on a copy of the disk
	Older       int // checks of the checkpoint in the older meta slot
	Cuts        int // maintenance checkpoints that truncated the file
}

// Add adds the counters of o to r.
func (r *Result) Add(o Result) {
	r.Checkpoints += o.Checkpoints
	r.TwoTrees += o.TwoTrees
	r.Operations += o.Operations
	r.Images += o.Images
	r.Twice += o.Twice
	r.FailedSyncs += o.FailedSyncs
	r.Full += o.Full
	r.FullWrites += o.FullWrites
	r.Older += o.Older
	r.Cuts += o.Cuts
}

// String formats the counters as key=value pairs.
func (r Result) String() string {
	return fmt.Sprintf("checkpoints=%d two_trees=%d operations=%d images=%d twice=%d failed_syncs=%d "+
		"full=%d full_writes=%d older=%d cuts=%d",
		r.Checkpoints, r.TwoTrees, r.Operations, r.Images, r.Twice, r.FailedSyncs, r.Full, r.FullWrites, r.Older, r.Cuts)
}

// Run executes the random sequence of checkpoints that seed determines, and simulates a power loss
// at every disk operation and a full disk at every write. It returns an error that describes the first
// failed check.
func Run(seed uint64, o Options) (Result, error) {
	o.Checkpoints = cmp.Or(o.Checkpoints, 8)
	o.Images = cmp.Or(o.Images, 3)
	h := &history{o: o, rng: rand.New(rand.NewPCG(seed, 0x7472656574657374)), mem: simdisk.NewMem(0)}
	h.profile = profiles[h.rng.IntN(len(profiles))]
	h.secondProfile = profiles[h.rng.IntN(len(profiles))]
	h.secondFrom = core.Instance(2 + h.rng.IntN(o.Checkpoints*3/2)) // in some runs, the second tree is never created
	h.packedFrom = core.Instance(h.rng.IntN(o.Checkpoints * 3 / 2))
	h.models = map[core.Instance]model{0: {}}
	err := h.run()
	if err != nil {
		err = fmt.Errorf("seed %d, instance %d, operation %d: %w", seed, h.at, h.result.Operations, err)
	}
	return h.result, err
}

// history holds the state of a call to Run.
type history struct {
	o       Options
	rng     *rand.Rand
	mem     *simdisk.Mem
	profile profile
	result  Result

	secondProfile profile
	secondFrom    core.Instance // instance of the first checkpoint with two trees
	packedFrom    core.Instance // instance of the first checkpoint with Meta.Packed

	tree    *tree.Tree
	at      core.Instance // instance of the newest checkpoint that may be durable
	models  map[core.Instance]model
	durable core.Instance // lowest instance that recovery may return after a power loss
	held    *tree.Root    // root retained by a simulated reader, or nil
	exists  bool          // set once the file has been created durably
	// lateSyncFault is set if an fsync may have falsely reported success, in which case a later
	// fsync may fail.
	lateSyncFault bool
}

func (h *history) chance(percent int) bool { return h.rng.IntN(100) < percent }

func (h *history) run() error {
	if err := h.create(); err != nil {
		return err
	}
	for range h.o.Checkpoints {
		if h.chance(25) && h.held == nil {
			h.held = h.tree.Root()
		}
		if err := h.checkpoint(); err != nil {
			return err
		}
		if h.chance(60) {
			h.releaseRoot()
		}
		h.evictPageCache()
		if h.chance(20) {
			if err := h.reopen(); err != nil {
				return err
			}
		}
		for h.chance(60) && h.tree.Stats().NeedsMaintenance {
			if err := h.checkFullDisk((*tree.Tree).BeginMaintenance, h.at); err != nil {
				return err
			}
			before := h.tree.Stats().FileBytes
			if err := h.finish(h.tree.BeginMaintenance(), h.at); err != nil {
				return err
			}
			if h.tree.Stats().FileBytes < before {
				h.result.Cuts++
			}
		}
	}
	h.releaseRoot()
	return h.tree.Close()
}

func (h *history) releaseRoot() {
	if h.held != nil {
		h.held.Release()
		h.held = nil
	}
}

// faultyDisk returns a wrapper around the in-memory disk that calls checkPowerLoss before every
// operation that modifies the disk.
func (h *history) faultyDisk() disk.Disk { return &hookDisk{h.mem, h.checkPowerLoss} }

func (h *history) create() error {
	h.models[1] = model{}
	h.at = 1
	t, err := tree.Create(h.faultyDisk(), path, metaOf(1), h.options())
	if err != nil {
		return err
	}
	h.tree = t
	h.durable = 1
	h.exists = true
	return nil
}

func (h *history) options() tree.Options {
	return tree.Options{Cache: tree.NewCache(64 << 10), VacuumPages: 8}
}

// changes generates random changes for the checkpoint at instance i, which follows the state old. If
// the file has two trees, one of them is sometimes left unchanged.
func (h *history) changes(i core.Instance, old model) bothChanges {
	c := bothChanges{first: h.profile.changes(h.rng, old.first), packed: i >= h.packedFrom}
	if i < h.secondFrom {
		return c
	}
	c.second = h.secondProfile.changes(h.rng, old.second)
	switch h.rng.IntN(6) {
	case 0:
		c.first = &changes{}
	case 1:
		c.second = &changes{}
	}
	return c
}

// begin starts a checkpoint at instance i.
func begin(t *tree.Tree, i core.Instance, c bothChanges) *tree.Checkpoint {
	m := metaOf(i)
	m.TwoTrees = c.second != nil
	m.Packed = c.packed
	if m.TwoTrees {
		return t.BeginBoth(m, c.first, c.second)
	}
	return t.Begin(m, c.first)
}

// checkpoint applies random changes in a new checkpoint. Occasionally it abandons the checkpoint,
// fills the disk or injects an fsync failure.
func (h *history) checkpoint() error {
	i := h.at + 1
	c := h.changes(i, h.models[h.at])
	h.models[i] = h.models[h.at].with(c)
	if err := h.checkFullDisk(func(t *tree.Tree) *tree.Checkpoint { return begin(t, i, c) }, i); err != nil {
		return err
	}
	switch {
	case h.chance(8):
		return h.abandonCheckpoint(c)
	case h.chance(8):
		return h.checkpointOnFullDisk(c)
	case h.chance(15):
		return h.checkpointWithFailedSync(i, c)
	}
	return h.finish(begin(h.tree, i, c), i)
}

// finish runs a checkpoint to completion and verifies the result.
func (h *history) finish(c *tree.Checkpoint, i core.Instance) error {
	h.at = i
	var err error
	for err == nil && !c.Done() {
		err = c.Run()
	}
	if finished := h.tree.Finish(c); finished != nil {
		if h.lateSyncFault && errors.Is(finished, simdisk.ErrSync) {
			return h.reopen()
		}
		return finished
	}
	h.durable = h.durableInstance(h.tree)
	h.result.Checkpoints++
	if h.tree.Meta().TwoTrees {
		h.result.TwoTrees++
	}
	return h.verify()
}

// evictPageCache randomly drops data from the simulated page cache, so that later reads return the
// contents of the disk.
func (h *history) evictPageCache() {
	if h.chance(50) {
		h.mem.Evict(func(simdisk.Op) bool { return h.chance(70) })
	}
}

// verify compares the open tree and any retained root with the model, and checks the integrity of
// the file.
func (h *history) verify() error {
	r := h.tree.Root()
	defer r.Release()
	if got := h.tree.Meta(); got.Applied != h.at {
		return fmt.Errorf("newest checkpoint is at unexpected instance %d", got.Applied)
	}
	if h.held != nil {
		if err := h.models[h.held.Meta().Applied].compare(h.held); err != nil {
			return fmt.Errorf("retained root at instance %d: %w", h.held.Meta().Applied, err)
		}
	}
	return errors.Join(h.models[h.at].compare(r), checkFile(h.mem))
}

// abandonCheckpoint starts a checkpoint and abandons it after a random number of calls to Run,
// unless it finishes first.
func (h *history) abandonCheckpoint(c bothChanges) error {
	at := h.at
	h.at++
	cp := begin(h.tree, h.at, c)
	for h.chance(50) && !cp.Done() {
		if cp.Run() != nil {
			return h.finish(cp, h.at)
		}
	}
	if cp.Done() {
		return h.finish(cp, h.at)
	}
	h.tree.Abandon(cp)
	h.at = at
	return nil
}

// checkpointOnFullDisk runs a checkpoint on a nearly full disk and then removes the capacity limit.
func (h *history) checkpointOnFullDisk(c bothChanges) error {
	at := h.at
	h.at++
	h.mem.SetCapacity(max(h.mem.Used()+int64(h.rng.IntN(4))*tree.PageSize, 1))
	cp := begin(h.tree, h.at, c)
	var err error
	for err == nil && !cp.Done() {
		err = cp.Run()
	}
	h.mem.SetCapacity(0)
	if err == nil || h.lateSyncFault && errors.Is(err, simdisk.ErrSync) {
		return h.finish(cp, h.at)
	}
	if !errors.Is(err, disk.ErrFull) || !errors.Is(h.tree.Finish(cp), disk.ErrFull) {
		return fmt.Errorf("unexpected error on a full disk: %w", err)
	}
	h.result.Full++
	h.at = at
	return h.verify()
}

// checkpointWithFailedSync runs a checkpoint with a random type of fsync failure injected. If the
// checkpoint fails, it simulates a process restart.
func (h *history) checkpointWithFailedSync(i core.Instance, c bothChanges) error {
	h.at = i
	faults := []simdisk.SyncFault{simdisk.SyncFails, simdisk.SyncKeeps, simdisk.SyncReverts, simdisk.SyncLate, simdisk.SyncFalseAlarm}
	fault := faults[h.rng.IntN(len(faults))]
	h.lateSyncFault = h.lateSyncFault || fault == simdisk.SyncLate
	h.mem.FailSyncAs(1+h.rng.IntN(4), fault, func(simdisk.Op) bool { return h.chance(50) })
	cp := begin(h.tree, i, c)
	var err error
	for err == nil && !cp.Done() {
		err = cp.Run()
	}
	h.mem.FailSync(0)
	if err == nil {
		return h.finish(cp, i)
	}
	if !errors.Is(h.tree.Finish(cp), simdisk.ErrSync) {
		return fmt.Errorf("unexpected error after an injected fsync failure: %w", err)
	}
	h.result.FailedSyncs++
	return h.reopen()
}

// reopen simulates a process crash, then opens and verifies the file.
func (h *history) reopen() error {
	h.held = nil
	h.mem.Crash()
	h.evictPageCache()
	t, err := tree.Open(h.faultyDisk(), path, h.options())
	if err != nil {
		return err
	}
	h.tree = t
	i := t.Meta().Applied
	if i < h.durable || i > h.at {
		return fmt.Errorf("restart recovered instance %d, expected %d to %d", i, h.durable, h.at)
	}
	h.at = i
	h.durable = h.durableInstance(t)

	return h.verify()
}

// durableInstance returns the lowest instance that recovery may return after a power loss. This is
// the instance of the older checkpoint, because the record that the newest one was synced may
// itself be lost. If the older meta slot is invalid, it returns the previous bound.
func (h *history) durableInstance(t *tree.Tree) core.Instance {
	if older := t.OlderApplied(); older > 0 {
		return older
	}
	return h.durable
}
