package cluster

import (
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// tears lists how a write may be torn, by rule.
var tears = map[string][]simdisk.FateKind{ // looked up, never ranged over
	config.SectorsAny:    {simdisk.TornHead, simdisk.TornTail, simdisk.Garbled, simdisk.GarbledSector},
	config.SectorsPSOW:   {simdisk.TornHead, simdisk.TornTail, simdisk.Garbled},
	config.SectorsAtomic: nil,
}

// enumerated is up to how many pending operations a power loss leaves one of all
// images that are legal.
const maxEnumeratedOps = 10

// losePower lets the decider say what becomes of the pending operations: one image of
// all, or each operation on its own, or by a rule.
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

// imageRules say which of many pending operations are lost: what has found bugs.
var imageRules = []func(k, from int, op simdisk.Op) bool{
	func(int, int, simdisk.Op) bool { return false },
	func(k, from int, _ simdisk.Op) bool { return k < from }, // newest kept, oldest lost
	func(k, from int, _ simdisk.Op) bool { return k >= from },
	func(k, from int, _ simdisk.Op) bool { return k == from }, // all but one
	func(k, from int, _ simdisk.Op) bool { return k != from },
	func(_, _ int, op simdisk.Op) bool { return op.Kind == simdisk.OpWrite }, // names and sizes only
	func(_, _ int, op simdisk.Op) bool { return op.Kind != simdisk.OpWrite },
}

// loseEach asks about each operation whether it is lost, and whether it is torn then.
func (n *Node) loseEach(id choice.Identity, lost func(choice.Identity, simdisk.Op) bool) {
	w := n.W
	n.Disk.PowerLoss(func(op simdisk.Op) simdisk.Fate {
		id.M++
		if !lost(id, op) {
			return simdisk.Fate{Kind: simdisk.Kept}
		}
		if tears[w.Opts.Sectors] == nil {
			return simdisk.Fate{Kind: simdisk.Lost}
		}
		cut := w.Choose(id, choice.DecideTorn, choice.Odds{PPM: w.Opts.Torn, Outcomes: disk.SectorSize - 1})
		if cut == 0 || op.Kind != simdisk.OpWrite {
			return simdisk.Fate{Kind: simdisk.Lost}
		}
		return n.torn(cut)
	})
}

// torn is the fate of a write that is torn at a place, which also says how.
func (n *Node) torn(cut int) simdisk.Fate {
	n.W.Counts[config.FaultTorn]++
	kinds := tears[n.W.Opts.Sectors]
	return simdisk.Fate{Kind: kinds[cut%len(kinds)], Cut: cut, Seed: uint64(cut)}
}
