package cluster

import (
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file injects two transient faults: a read that returns wrong data once, and a write that is
// cut short because its process is killed.

// Misreadings lists the kinds of wrong data that a read can return. If Shift is 0, the read returns
// the contents from before the current job. Otherwise it returns the contents that are Shift bytes
// away from the requested offset. Word is the name used in saved schedules.
var Misreadings = [...]struct {
	Word  string
	Shift int64
}{
	{},
	{"stale data", 0},
	{"the next sector", disk.SectorSize},
	{"the previous sector", -disk.SectorSize},
	{"the next page", PageSize},
	{"the previous page", -PageSize},
	{"a distant later page", 16 * PageSize},
}

// MisreadWords returns the names under which schedules record the entries of Misreadings.
func MisreadWords(*config.Options, choice.Identity) (words []string) {
	for _, m := range Misreadings {
		words = append(words, m.Word)
	}
	return words
}

// MisreadAt lists the possible positions of the faulty read among the upcoming reads, counting from
// 1.
var MisreadAt = [...]int{1, 2, 3, 5, 8, 13, 21, 34}

// misread may make one of the node's upcoming reads return wrong data, or any of its disk operations fail.
func (n *Node) misread(id choice.Identity) {
	n.armIOError(id)
	w := n.W
	if w.Healed {
		return
	}
	c := w.Choose(id, choice.DecideMisread, choice.Odds{PPM: w.Opts.Misread, Outcomes: len(Misreadings) - 1})
	if c == 0 {
		return
	}
	w.misreadCause = w.noEffect(id, choice.DecideMisread, "the job makes no such read")
	if w.Choose(id, choice.DecideMisreadAgain, choice.Odds{PPM: 500_000, Outcomes: 1}) != 0 {
		n.Disk.MisreadAgain(Misreadings[c].Shift)
		w.Line(trace.Disk, n.Id(), "next repeated read will return wrong data: %s", Misreadings[c].Word)
		return
	}
	at := MisreadAt[w.Choose(id, choice.DecideMisreadAt, choice.Always(len(MisreadAt)-1))]
	n.Disk.Misread(at, Misreadings[c].Shift)
	w.Line(trace.Disk, n.Id(), "read %d from now will return wrong data: %s", at, Misreadings[c].Word)
}

// endMisread disarms the fault that misread set up. If a read did return wrong data, the process is
// allowed to exit with an error.
func (n *Node) endMisread() {
	if n.Disk.MisreadOccurred() {
		n.W.Counts[config.FaultMisread]++
		n.W.TookEffect(n.W.misreadCause)
		n.MayStop = true
	}
	n.Disk.Misread(0, 1)
	n.ioErrorIn = 0
}

// CutWrites lists how many bytes of a write may take effect when the process is killed during that
// write.
var CutWrites = [...]int{0, 100, disk.SectorSize, PageSize, 3*PageSize + 1}

// failAfter makes the process crash after ops more disk operations, possibly in the middle of a
// write.
func (n *Node) failAfter(ops int) {
	n.injectedCrashes++
	n.Disk.FailAfter(ops)
	w := n.W
	if c := w.Choose(choice.Identity{A: n.Id(), N: n.injectedCrashes}, choice.DecidePartialWrite, choice.Odds{PPM: w.Opts.PartialWrite, Outcomes: len(CutWrites) - 1}); c > 0 {
		w.Counts[config.FaultPartialWrite]++
		n.Disk.FailInside(CutWrites[c])
	}
}
