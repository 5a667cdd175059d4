package check

import (
	"fmt"
	"io"
	"strings"

	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// This file implements the part of the liveness check that covers the scrub. A running node must
// find all corruption of its log and store, even in data that nothing else reads, and repair it.

// unrepaired describes each node that is required to recover and still has a damaged file.
func (l *liveness) unrepaired() (all []string) {
	for _, n := range l.required() {
		if s := n.Replica.Status(n.Clk.At(l.W.Now)); s.Repair.Damaged() {
			all = append(all, fmt.Sprintf("n%d is still repairing its files: %s", n.Seat, advice.Repair(&s)))
		} else if damage := n.durableDamage(); damage != "" {
			all = append(all, fmt.Sprintf("n%d has not found the damage on its disk: %s", n.Seat, damage))
		}
	}
	return all
}

// durableDamage describes the damage in the files of a node that scrubs a corrupted disk. It returns
// "" if they are intact.
func (n *node) durableDamage() string {
	if !n.Corrupted || !n.Scrubs() {
		return ""
	}
	return findDamage(n)
}

// findDamage runs the offline checks of the log and the store on the node's disk. It describes the
// damage that they find, or returns "".
func findDamage(n *node) string {
	d := n.Disk.Clone()
	d.PowerLoss(simdisk.KeepAll) // only the page cache is lost
	log, err := tlog.Verify(io.Discard, d, cluster.LogDir)
	if err != nil {
		return err.Error()
	}
	if len(log.Damage) > 0 {
		return strings.Join(log.Damage, ", ")
	}
	store, err := tree.Check(d, cluster.StorePath, nil)
	if err != nil {
		return err.Error()
	}
	// A lost sync marker makes the check fall back to the older checkpoint, which is not scrubbed.
	if !store.Clean() && len(store.Notes) == 0 {
		return store.Findings[0].Text
	}
	return ""
}
