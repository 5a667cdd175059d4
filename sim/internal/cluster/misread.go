package cluster

import (
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// What a process may meet that is over the next time: a read that gives other bytes, and
// a write whose process is killed in the middle.

// Misreadings are what a read may give, once: what stood there before the job, or what
// stands beside it.
var Misreadings = [...]struct {
	Word  string
	Shift int64
}{
	{},
	{"what-was-there-before", 0},
	{"the-sector-behind", disk.SectorSize},
	{"the-sector-before", -disk.SectorSize},
	{"the-page-behind", PageSize},
	{"the-page-before", -PageSize},
	{"a-page-far-behind", 16 * PageSize},
}

// MisreadWords says in schedules how a read goes wrong.
func MisreadWords(*config.Options, choice.Identity) (words []string) {
	for _, m := range Misreadings {
		words = append(words, m.Word)
	}
	return words
}

// MisreadAt is which of the next reads it is.
var MisreadAt = [...]int{1, 2, 3, 5, 8, 13, 21, 34}

// misread makes one of the node's next reads wrong.
func (n *Node) misread(id choice.Identity) {
	w := n.W
	c := w.Choose(id, choice.DecideMisread, choice.Odds{PPM: w.Opts.Misread, Outcomes: len(Misreadings) - 1})
	if c == 0 || w.Healed {
		return
	}
	if w.Choose(id, choice.DecideMisreadAgain, choice.Odds{PPM: 500_000, Outcomes: 1}) != 0 {
		n.Disk.MisreadAgain(Misreadings[c].Shift)
		w.Line(trace.Disk, n.Id(), "the next second look gives %s", Misreadings[c].Word)
		return
	}
	at := MisreadAt[w.Choose(id, choice.DecideMisreadAt, choice.Always(len(MisreadAt)-1))]
	n.Disk.Misread(at, Misreadings[c].Shift)
	w.Line(trace.Disk, n.Id(), "read %d from now gives %s", at, Misreadings[c].Word)
}

// endMisread ends that. A node that got wrong bytes may end its process.
func (n *Node) endMisread() {
	if n.Disk.MisreadOccurred() {
		n.W.Counts[config.FaultMisread]++
		n.MayStop = true
	}
	n.Disk.Misread(0, 1)
}

// CutWrites is how many bytes are there of a write that its process was killed in.
var CutWrites = [...]int{0, 100, disk.SectorSize, PageSize, 3*PageSize + 1}

// failAfter lets the process end after so many more operations, maybe inside a write.
func (n *Node) failAfter(ops int) {
	n.injectedCrashes++
	n.Disk.FailAfter(ops)
	w := n.W
	if c := w.Choose(choice.Identity{A: n.Id(), N: n.injectedCrashes}, choice.DecidePartialWrite, choice.Odds{PPM: w.Opts.PartialWrite, Outcomes: len(CutWrites) - 1}); c > 0 {
		w.Counts[config.FaultPartialWrite]++
		n.Disk.FailInside(CutWrites[c])
	}
}
