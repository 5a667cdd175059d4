package cluster

import (
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// tears lists the ways in which a write can be torn under each sector atomicity model.
var tears = map[string][]simdisk.FateKind{ // used only for lookups, so map order does not matter
	config.SectorsAny:    {simdisk.TornHead, simdisk.TornTail, simdisk.Garbled, simdisk.GarbledSector},
	config.SectorsPSOW:   {simdisk.TornHead, simdisk.TornTail, simdisk.Garbled},
	config.SectorsAtomic: nil,
}

// maxEnumeratedOps is the largest number of unsynced operations for which a power loss chooses
// among all possible disk states.
const maxEnumeratedOps = 10

// losePower decides which unsynced disk operations survive a power loss. By default, each operation
// is decided independently. With Options.Images, losePower picks uniformly among all possible disk
// states. If there are too many states, it applies one of the patterns in imageRules instead.
func (n *Node) losePower(id choice.Identity) {
	w := n.W
	if !w.Opts.Images {
		n.loseEach(id, func(id choice.Identity, _ simdisk.Op) bool {
			return w.Choose(id, choice.DecideImage, choice.Odds{PPM: w.Opts.Lost, Outcomes: 1}) != 0
		})
		return
	}
	if labels := n.Disk.Outcomes(maxEnumeratedOps, w.Opts.Torn > 0 && tears[w.Opts.Sectors] != nil); labels != nil {
		w.Counts[config.FaultImage]++
		label := labels[w.Choose(id, choice.DecideImages, choice.Uniform(len(labels)))]
		n.Disk.PowerLossAs(label, func(op simdisk.Op) simdisk.Fate {
			id.M++
			return n.torn(w.Choose(id, choice.DecideTorn, choice.Always(disk.SectorSize-1)))
		})
		return
	}
	rule := imageRules[w.Choose(id, choice.DecideImages, choice.Uniform(len(imageRules)))]
	id.M = 1
	from := w.Choose(id, choice.DecideImages, choice.Uniform(len(n.Disk.Pending())))
	id.M = 0
	n.loseEach(id, func(id choice.Identity, op simdisk.Op) bool { return rule(int(id.M)-1, from, op) })
}

// imageRules lists patterns of lost operations that have exposed bugs in the past. Each rule
// reports whether the unsynced operation op, at index k, is lost. The parameter from is a randomly
// chosen index.
var imageRules = []func(k, from int, op simdisk.Op) bool{
	func(int, int, simdisk.Op) bool { return false },
	func(k, from int, _ simdisk.Op) bool { return k < from }, // keep newer operations and lose older ones
	func(k, from int, _ simdisk.Op) bool { return k >= from },
	func(k, from int, _ simdisk.Op) bool { return k == from }, // lose exactly one operation
	func(k, from int, _ simdisk.Op) bool { return k != from },
	func(_, _ int, op simdisk.Op) bool { return op.Kind == simdisk.OpWrite }, // keep only changes of names and sizes
	func(_, _ int, op simdisk.Op) bool { return op.Kind != simdisk.OpWrite },
}

// loseEach simulates a power loss that discards each unsynced operation for which lost returns
// true. A discarded write may be torn instead of lost completely.
func (n *Node) loseEach(id choice.Identity, lost func(choice.Identity, simdisk.Op) bool) {
	w := n.W
	n.Disk.PowerLoss(func(op simdisk.Op) simdisk.Fate {
		id.M++
		if !lost(id, op) {
			return simdisk.Fate{Kind: simdisk.Kept}
		}
		if tears[w.Opts.Sectors] == nil || op.Kind != simdisk.OpWrite {
			return simdisk.Fate{Kind: simdisk.Lost}
		}
		cut := w.Choose(id, choice.DecideTorn, choice.Odds{PPM: w.Opts.Torn, Outcomes: disk.SectorSize - 1})
		if cut == 0 {
			return simdisk.Fate{Kind: simdisk.Lost}
		}
		return n.torn(cut)
	})
}

// torn returns the fate of a write that is torn at byte offset cut. The offset also selects the
// kind of tear.
func (n *Node) torn(cut int) simdisk.Fate {
	n.W.Counts[config.FaultTorn]++
	kinds := tears[n.W.Opts.Sectors]
	return simdisk.Fate{Kind: kinds[cut%len(kinds)], Cut: cut, Seed: uint64(cut)}
}
